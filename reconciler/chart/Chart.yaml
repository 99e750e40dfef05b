apiVersion: v2
name: qonnect
description: The leads of QONNECT, which decide on which Kubernetes cluster each component of an application runs.
type: application
version: 0.4.0
appVersion: 0.4.0
kubeVersion: ">=1.30.0-0"
keywords: [gitops, multicluster, scheduling]
annotations:
  artifacthub.io/license: Apache-2.0
