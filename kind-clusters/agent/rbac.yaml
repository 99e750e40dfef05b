# What an agent may do in its cluster.
#
# The agent itself reads what runs there, but no Secrets. It makes the namespaces of applications, and a service account in each of them, which
# writes the objects of that application. The policy at the end keeps the agent out of all other namespaces. So neither the agent nor an
# application can take over the cluster. An application that brings further kinds needs a further rule in `qonnect-application`, and one that
# manages the cluster itself has to be trusted: agent/README.md says how.
apiVersion: v1
kind: Namespace
metadata:
  name: qonnect-system
  labels: {pod-security.kubernetes.io/enforce: restricted}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: agent, namespace: qonnect-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: qonnect-agent}
rules:
  - apiGroups: [""]
    resources: [nodes, pods, services, configmaps, serviceaccounts, persistentvolumeclaims]
    verbs: [get, list, watch]
  - apiGroups: [apps, batch, networking.k8s.io, autoscaling, policy]
    resources: ["*"]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get, list, watch, create, patch, update, delete]
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    verbs: [get, list, watch]
  - apiGroups: [metrics.k8s.io]
    resources: [nodes]
    verbs: [list]
  # What the cluster offers to components. IngressClasses belong to networking.k8s.io, above.
  - apiGroups: [storage.k8s.io]
    resources: [storageclasses]
    verbs: [get, list, watch]
  - apiGroups: [gateway.networking.k8s.io]
    resources: [gatewayclasses]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [resourcequotas, persistentvolumes]
    verbs: [get, list, watch]
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [rolebindings, clusterrolebindings]
    verbs: [get, list, watch]
  # The accounts of applications, and the only role that the agent can give to them.
  - apiGroups: [""]
    resources: [serviceaccounts]
    verbs: [create, patch]
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [rolebindings]
    verbs: [get, create, patch]
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [clusterroles]
    resourceNames: [qonnect-application]
    verbs: [get, bind]
  - apiGroups: [""]
    resources: [serviceaccounts]
    resourceNames: [qonnect]
    verbs: [impersonate]
  # The user of trusted applications. It has no rights until the owner of the cluster trusts one.
  - apiGroups: [""]
    resources: [users]
    resourceNames: ["qonnect:trusted"]
    verbs: [impersonate]
  # They lead callers to components on other clusters.
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [get, list, watch, create, patch, delete]
  # The same through an Istio mesh.
  - apiGroups: [networking.istio.io]
    resources: [workloadentries, destinationrules]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [gateway.networking.k8s.io]
    resources: [listenersets]
    verbs: [get, list, watch, create, patch, delete]
  # The same by the Multi-Cluster Services API.
  - apiGroups: [multicluster.x-k8s.io, networking.fleet.azure.com, net.gke.io]
    resources: [serviceexports]
    verbs: [get, list, watch, create, patch, delete]
  # `qonnect-agent check` looks whether the mesh is complete.
  - apiGroups: [gateway.networking.k8s.io]
    resources: [gateways]
    resourceNames: [east-west]
    verbs: [get]
  # Claims get a label before their StatefulSet is deleted, so that they stay.
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: qonnect-agent}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: qonnect-agent}
subjects:
  - {kind: ServiceAccount, name: agent, namespace: qonnect-system}
---
# The agent's own records.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: qonnect-agent, namespace: qonnect-system}
rules:
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get, list, watch, create, patch, update, delete]
  # Its certificate, if it gets that itself, and the copy of its release.
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [qonnect-identity, qonnect-release]
    verbs: [get, patch]
  # Several agents elect the one that acts. RBAC cannot limit `create` to a name.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [qonnect-agent]
    verbs: [get, update]
---
# The agent keeps a copy of its release here. It may create no Secret itself.
apiVersion: v1
kind: Secret
metadata: {name: qonnect-release, namespace: qonnect-system}
type: Opaque
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: qonnect-agent, namespace: qonnect-system}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: qonnect-agent}
subjects:
  - {kind: ServiceAccount, name: agent, namespace: qonnect-system}
---
# What an application may do in its own namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: qonnect-application}
rules:
  - apiGroups: ["*"]
    resources: ["*"]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [pods, services, configmaps, secrets, serviceaccounts, persistentvolumeclaims]
    verbs: [create, patch, update, delete]
  - apiGroups: [apps]
    resources: [deployments, statefulsets, daemonsets, replicasets]
    verbs: [create, patch, update, delete]
  - apiGroups: [batch]
    resources: [jobs, cronjobs]
    verbs: [create, patch, update, delete]
  - apiGroups: [networking.k8s.io]
    resources: [ingresses, networkpolicies]
    verbs: [create, patch, update, delete]
  - apiGroups: [autoscaling]
    resources: [horizontalpodautoscalers]
    verbs: [create, patch, update, delete]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [create, patch, update, delete]
  # Kubernetes lets a Role grant only what its writer may do. Those of many programs are for events and for electing a leader.
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [roles, rolebindings]
    verbs: [create, patch, update, delete]
  - apiGroups: ["", events.k8s.io]
    resources: [events]
    verbs: [create, patch, update, delete]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create, patch, update, delete]
  # Common custom resources.
  - apiGroups: [gateway.networking.k8s.io]
    resources: [httproutes, grpcroutes, tlsroutes, tcproutes, udproutes, referencegrants]
    verbs: [create, patch, update, delete]
  - apiGroups: [cert-manager.io]
    resources: [certificates, issuers]
    verbs: [create, patch, update, delete]
  - apiGroups: [monitoring.coreos.com]
    resources: [servicemonitors, podmonitors, prometheusrules]
    verbs: [create, patch, update, delete]
  - apiGroups: [bitnami.com]
    resources: [sealedsecrets]
    verbs: [create, patch, update, delete]
  - apiGroups: [external-secrets.io]
    resources: [externalsecrets, secretstores]
    verbs: [create, patch, update, delete]
---
# RBAC cannot say "only in namespaces that the agent has made" or "not below this pod security", and this policy does.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: qonnect-agent}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE, UPDATE, DELETE]
        resources: [namespaces, serviceaccounts, persistentvolumeclaims]
      - apiGroups: [rbac.authorization.k8s.io]
        apiVersions: [v1]
        operations: [CREATE, UPDATE, DELETE]
        resources: [rolebindings]
      - apiGroups: [discovery.k8s.io]
        apiVersions: [v1]
        operations: [CREATE, UPDATE, DELETE]
        resources: [endpointslices]
      - apiGroups: [networking.istio.io]
        apiVersions: ["*"]
        operations: [CREATE, UPDATE, DELETE]
        resources: [workloadentries, destinationrules]
      - apiGroups: [gateway.networking.k8s.io]
        apiVersions: ["*"]
        operations: [CREATE, UPDATE, DELETE]
        resources: [listenersets]
      - apiGroups: [multicluster.x-k8s.io, networking.fleet.azure.com, net.gke.io]
        apiVersions: ["*"]
        operations: [CREATE, UPDATE, DELETE]
        resources: [serviceexports]
  matchConditions:
    - name: by-the-agent
      expression: request.userInfo.username == 'system:serviceaccount:qonnect-system:agent'
  variables:
    # The namespace as it was before the request, or the one that holds the object. `null` for a new namespace.
    - name: holder
      expression: "request.resource.resource == 'namespaces' ? oldObject : namespaceObject"
    - name: labels
      expression: "variables.holder != null && has(variables.holder.metadata.labels) ? variables.holder.metadata.labels : {}"
    - name: isOurs
      expression: >-
        ('app.kubernetes.io/managed-by' in variables.labels && variables.labels['app.kubernetes.io/managed-by'] == 'qonnect')
        || (request.resource.resource != 'namespaces' && 'qonnect.io/allowed' in variables.labels && variables.labels['qonnect.io/allowed'] == 'true')
    # `podSecurity` of the agent's configuration. The chart, `qonnect join` and `qonnect upgrade` fill it in.
    - name: floor
      expression: "'baseline'"
    - name: ranks
      expression: "{'privileged': 0, 'baseline': 1, 'restricted': 2}"
    - name: enforce
      expression: "'pod-security.kubernetes.io/enforce'"
    - name: levelBefore
      expression: "variables.enforce in variables.labels ? variables.labels[variables.enforce] : 'privileged'"
    - name: level
      expression: >-
        has(object.metadata.labels) && variables.enforce in object.metadata.labels ? object.metadata.labels[variables.enforce] : 'privileged'
  validations:
    - expression: "variables.isOurs || (request.resource.resource == 'namespaces' && request.operation == 'CREATE')"
      message: the agent changes only the namespaces that it has made, or that a person has labelled with qonnect.io/allowed=true
    # A namespace may stay below the floor. The user `qonnect:trusted` lowers those of trusted applications.
    - expression: >-
        request.resource.resource != 'namespaces' || request.operation == 'DELETE'
        || variables.ranks[variables.level] >= variables.ranks[variables.floor]
        || (request.operation == 'UPDATE' && variables.ranks[variables.level] >= variables.ranks[variables.levelBefore])
      message: >-
        the agent may not lower the pod security of a namespace below the variable `floor` of this policy; after a change of the agent's
        podSecurity, run `qonnect upgrade` or change the variable
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: qonnect-agent}
spec:
  policyName: qonnect-agent
  validationActions: [Deny]
