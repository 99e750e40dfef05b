apiVersion: v2
name: qonnect-agent
description: The agent of QONNECT, which applies in its cluster what the leads have decided.
type: application
version: 0.4.0
appVersion: 0.4.0
kubeVersion: ">=1.30.0-0"
keywords: [gitops, multicluster, scheduling]
annotations:
  artifacthub.io/license: Apache-2.0
