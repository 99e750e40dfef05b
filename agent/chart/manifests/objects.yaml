# Generated from the chart by make charts ARGS=--write.
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: qonnect-agent
  namespace: qonnect-system
  labels:
    app.kubernetes.io/name: qonnect-agent
    app.kubernetes.io/instance: qonnect-agent
    app.kubernetes.io/version: "0.4.0"
    app.kubernetes.io/part-of: qonnect
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: qonnect-agent
      app.kubernetes.io/instance: qonnect-agent
      app.kubernetes.io/component: agent
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: probes}]
---
apiVersion: v1
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/instance: qonnect-agent
    app.kubernetes.io/name: qonnect-agent
    app.kubernetes.io/part-of: qonnect
    app.kubernetes.io/version: 0.4.0
  name: agent
  namespace: qonnect-system
---
apiVersion: v1
kind: Secret
metadata:
  labels:
    app.kubernetes.io/instance: qonnect-agent
    app.kubernetes.io/name: qonnect-agent
    app.kubernetes.io/part-of: qonnect
    app.kubernetes.io/version: 0.4.0
  name: qonnect-release
  namespace: qonnect-system
type: Opaque
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: qonnect-agent
  namespace: qonnect-system
  labels:
    app.kubernetes.io/name: qonnect-agent
    app.kubernetes.io/instance: qonnect-agent
    app.kubernetes.io/version: "0.4.0"
    app.kubernetes.io/part-of: qonnect
data:
  agent.yaml: |
    authority: /etc/qonnect-secrets/identity/ca.crt
    certificate: /etc/qonnect-secrets/identity/tls.crt
    cluster: fog-1
    data: /var/lib/qonnect
    key: /etc/qonnect-secrets/identity/tls.key
    leads:
    - https://leads.example.org:7480
    probes: '[::]:7481'
    repository:
      tokenFile: /etc/qonnect-secrets/git/token
      url: https://git.example.org/fleet.git
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/instance: qonnect-agent
    app.kubernetes.io/name: qonnect-agent
    app.kubernetes.io/part-of: qonnect
    app.kubernetes.io/version: 0.4.0
  name: qonnect-agent
rules:
- apiGroups:
  - ""
  resources:
  - nodes
  - pods
  - services
  - configmaps
  - serviceaccounts
  - persistentvolumeclaims
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - apps
  - batch
  - networking.k8s.io
  - autoscaling
  - policy
  resources:
  - '*'
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - ""
  resources:
  - namespaces
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - update
  - delete
- apiGroups:
  - apiextensions.k8s.io
  resources:
  - customresourcedefinitions
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - metrics.k8s.io
  resources:
  - nodes
  verbs:
  - list
- apiGroups:
  - storage.k8s.io
  resources:
  - storageclasses
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - gateway.networking.k8s.io
  resources:
  - gatewayclasses
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - ""
  resources:
  - resourcequotas
  - persistentvolumes
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - rbac.authorization.k8s.io
  resources:
  - rolebindings
  - clusterrolebindings
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - ""
  resources:
  - serviceaccounts
  verbs:
  - create
  - patch
- apiGroups:
  - rbac.authorization.k8s.io
  resources:
  - rolebindings
  verbs:
  - get
  - create
  - patch
- apiGroups:
  - rbac.authorization.k8s.io
  resourceNames:
  - qonnect-application
  resources:
  - clusterroles
  verbs:
  - get
  - bind
- apiGroups:
  - ""
  resourceNames:
  - qonnect
  resources:
  - serviceaccounts
  verbs:
  - impersonate
- apiGroups:
  - ""
  resourceNames:
  - qonnect:trusted
  resources:
  - users
  verbs:
  - impersonate
- apiGroups:
  - discovery.k8s.io
  resources:
  - endpointslices
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - networking.istio.io
  resources:
  - workloadentries
  - destinationrules
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - gateway.networking.k8s.io
  resources:
  - listenersets
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - multicluster.x-k8s.io
  - networking.fleet.azure.com
  - net.gke.io
  resources:
  - serviceexports
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - gateway.networking.k8s.io
  resourceNames:
  - east-west
  resources:
  - gateways
  verbs:
  - get
- apiGroups:
  - ""
  resources:
  - persistentvolumeclaims
  verbs:
  - patch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/instance: qonnect-agent
    app.kubernetes.io/name: qonnect-agent
    app.kubernetes.io/part-of: qonnect
    app.kubernetes.io/version: 0.4.0
  name: qonnect-application
rules:
- apiGroups:
  - '*'
  resources:
  - '*'
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - ""
  resources:
  - pods
  - services
  - configmaps
  - secrets
  - serviceaccounts
  - persistentvolumeclaims
  verbs:
  - create
  - patch
  - update
  - delete
- apiGroups:
  - apps
  resources:
  - deployments
  - statefulsets
  - daemonsets
  - replicasets
  verbs:
  - create
  - patch
  - update
  - delete
- apiGroups:
  - batch
  resources:
  - jobs
  - cronjobs
  verbs:
  - create
  - patch
  - update
  - delete
- apiGroups:
  - networking.k8s.io
  resources:
  - ingresses
  - networkpolicies
  verbs:
  - create
  - patch
  - update
  - delete
- apiGroups:
  - autoscaling
  resources:
  - horizontalpodautoscalers
  verbs:
  - create
  - patch
  - update
  - delete
- apiGroups:
  - policy
  resources:
  - poddisruptionbudgets
  verbs:
  - create
  - patch
  - update
  - delete
- apiGroups:
  - rbac.authorization.k8s.io
  resources:
  - roles
  - rolebindings
  verbs:
  - create
  - patch
  - update
  - delete
- apiGroups:
  - ""
  - events.k8s.io
  resources:
  - events
  verbs:
  - create
  - patch
  - update
  - delete
- apiGroups:
  - coordination.k8s.io
  resources:
  - leases
  verbs:
  - create
  - patch
  - update
  - delete
- apiGroups:
  - gateway.networking.k8s.io
  resources:
  - httproutes
  - grpcroutes
  - tlsroutes
  - tcproutes
  - udproutes
  - referencegrants
  verbs:
  - create
  - patch
  - update
  - delete
- apiGroups:
  - cert-manager.io
  resources:
  - certificates
  - issuers
  verbs:
  - create
  - patch
  - update
  - delete
- apiGroups:
  - monitoring.coreos.com
  resources:
  - servicemonitors
  - podmonitors
  - prometheusrules
  verbs:
  - create
  - patch
  - update
  - delete
- apiGroups:
  - bitnami.com
  resources:
  - sealedsecrets
  verbs:
  - create
  - patch
  - update
  - delete
- apiGroups:
  - external-secrets.io
  resources:
  - externalsecrets
  - secretstores
  verbs:
  - create
  - patch
  - update
  - delete
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  labels:
    app.kubernetes.io/instance: qonnect-agent
    app.kubernetes.io/name: qonnect-agent
    app.kubernetes.io/part-of: qonnect
    app.kubernetes.io/version: 0.4.0
  name: qonnect-agent
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: qonnect-agent
subjects:
- kind: ServiceAccount
  name: agent
  namespace: qonnect-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  labels:
    app.kubernetes.io/instance: qonnect-agent
    app.kubernetes.io/name: qonnect-agent
    app.kubernetes.io/part-of: qonnect
    app.kubernetes.io/version: 0.4.0
  name: qonnect-agent
  namespace: qonnect-system
rules:
- apiGroups:
  - ""
  resources:
  - configmaps
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - update
  - delete
- apiGroups:
  - ""
  resourceNames:
  - qonnect-identity
  - qonnect-release
  resources:
  - secrets
  verbs:
  - get
  - patch
- apiGroups:
  - coordination.k8s.io
  resources:
  - leases
  verbs:
  - create
- apiGroups:
  - coordination.k8s.io
  resourceNames:
  - qonnect-agent
  resources:
  - leases
  verbs:
  - get
  - update
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  labels:
    app.kubernetes.io/instance: qonnect-agent
    app.kubernetes.io/name: qonnect-agent
    app.kubernetes.io/part-of: qonnect
    app.kubernetes.io/version: 0.4.0
  name: qonnect-agent
  namespace: qonnect-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: qonnect-agent
subjects:
- kind: ServiceAccount
  name: agent
  namespace: qonnect-system
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: qonnect-agent
  namespace: qonnect-system
  labels:
    app.kubernetes.io/name: qonnect-agent
    app.kubernetes.io/instance: qonnect-agent
    app.kubernetes.io/version: "0.4.0"
    app.kubernetes.io/part-of: qonnect
spec:
  replicas: 2
  # The old agents end first, because they may know no election. Recreate would wait for ever for one whose node has died.
  strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 0, maxUnavailable: 100%}}
  selector:
    matchLabels:
      app.kubernetes.io/name: qonnect-agent
      app.kubernetes.io/instance: qonnect-agent
      app.kubernetes.io/component: agent
  template:
    metadata:
      labels:
        app.kubernetes.io/name: qonnect-agent
        app.kubernetes.io/instance: qonnect-agent
        app.kubernetes.io/component: agent
      annotations:
        checksum/config: 53e3bca364b1cc1375c862375ae89c7f0f9f88eaa70d1865c88f0f9a6f0b8466
    spec:
      serviceAccountName: agent
      enableServiceLinks: false
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/component: agent
                  app.kubernetes.io/instance: qonnect-agent
                  app.kubernetes.io/name: qonnect-agent
              topologyKey: kubernetes.io/hostname
            weight: 100
      containers:
        - name: agent
          image: "qonnect-agent:local"
          imagePullPolicy: IfNotPresent
          env:
            - {name: NO_COLOR, value: "1"}
            - {name: QONNECT_AGENT_ELECT_AS, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: config, mountPath: /etc/qonnect, readOnly: true}
            - {name: data, mountPath: /var/lib/qonnect}
            - {name: tmp, mountPath: /tmp}
            - {name: secret-git, mountPath: /etc/qonnect-secrets/git, readOnly: true}
            - {name: secret-identity, mountPath: /etc/qonnect-secrets/identity, readOnly: true}
          args:
            - --config=/etc/qonnect/agent.yaml
            - --elect-as=$(QONNECT_AGENT_ELECT_AS)
          ports:
            - {name: probes, containerPort: 7481}
          # /healthz does not depend on Git, leads or the API server: without them the agent goes on, and a restart would not help.
          livenessProbe:
            httpGet: {path: /healthz, port: probes}
            periodSeconds: 20
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: probes}
            periodSeconds: 5
          resources:
            limits:
              memory: 128Mi
            requests:
              cpu: 50m
              memory: 32Mi
      volumes:
        - {name: config, configMap: {name: qonnect-agent}}
        - {name: tmp, emptyDir: {}}
        - {name: secret-git, secret: {secretName: qonnect-git, defaultMode: 0440}}
        - {name: secret-identity, secret: {secretName: qonnect-identity, defaultMode: 0440}}
        - {name: data, emptyDir: {}}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  labels:
    app.kubernetes.io/instance: qonnect-agent
    app.kubernetes.io/name: qonnect-agent
    app.kubernetes.io/part-of: qonnect
    app.kubernetes.io/version: 0.4.0
  name: qonnect-agent
spec:
  failurePolicy: Fail
  matchConditions:
  - expression: request.userInfo.username == 'system:serviceaccount:qonnect-system:agent'
    name: by-the-agent
  matchConstraints:
    resourceRules:
    - apiGroups:
      - ""
      apiVersions:
      - v1
      operations:
      - CREATE
      - UPDATE
      - DELETE
      resources:
      - namespaces
      - serviceaccounts
      - persistentvolumeclaims
    - apiGroups:
      - rbac.authorization.k8s.io
      apiVersions:
      - v1
      operations:
      - CREATE
      - UPDATE
      - DELETE
      resources:
      - rolebindings
    - apiGroups:
      - discovery.k8s.io
      apiVersions:
      - v1
      operations:
      - CREATE
      - UPDATE
      - DELETE
      resources:
      - endpointslices
    - apiGroups:
      - networking.istio.io
      apiVersions:
      - '*'
      operations:
      - CREATE
      - UPDATE
      - DELETE
      resources:
      - workloadentries
      - destinationrules
    - apiGroups:
      - gateway.networking.k8s.io
      apiVersions:
      - '*'
      operations:
      - CREATE
      - UPDATE
      - DELETE
      resources:
      - listenersets
    - apiGroups:
      - multicluster.x-k8s.io
      - networking.fleet.azure.com
      - net.gke.io
      apiVersions:
      - '*'
      operations:
      - CREATE
      - UPDATE
      - DELETE
      resources:
      - serviceexports
  validations:
  - expression: variables.isOurs || (request.resource.resource == 'namespaces' &&
      request.operation == 'CREATE')
    message: the agent changes only the namespaces that it has made, or that a person
      has labelled with qonnect.io/allowed=true
  - expression: request.resource.resource != 'namespaces' || request.operation ==
      'DELETE' || variables.ranks[variables.level] >= variables.ranks[variables.floor]
      || (request.operation == 'UPDATE' && variables.ranks[variables.level] >= variables.ranks[variables.levelBefore])
    message: the agent may not lower the pod security of a namespace below the variable
      `floor` of this policy; after a change of the agent's podSecurity, run `qonnect
      upgrade` or change the variable
  variables:
  - expression: 'request.resource.resource == ''namespaces'' ? oldObject : namespaceObject'
    name: holder
  - expression: 'variables.holder != null && has(variables.holder.metadata.labels)
      ? variables.holder.metadata.labels : {}'
    name: labels
  - expression: ('app.kubernetes.io/managed-by' in variables.labels && variables.labels['app.kubernetes.io/managed-by']
      == 'qonnect') || (request.resource.resource != 'namespaces' && 'qonnect.io/allowed'
      in variables.labels && variables.labels['qonnect.io/allowed'] == 'true')
    name: isOurs
  - expression: '''baseline'''
    name: floor
  - expression: '{''privileged'': 0, ''baseline'': 1, ''restricted'': 2}'
    name: ranks
  - expression: '''pod-security.kubernetes.io/enforce'''
    name: enforce
  - expression: 'variables.enforce in variables.labels ? variables.labels[variables.enforce]
      : ''privileged'''
    name: levelBefore
  - expression: 'has(object.metadata.labels) && variables.enforce in object.metadata.labels
      ? object.metadata.labels[variables.enforce] : ''privileged'''
    name: level
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  labels:
    app.kubernetes.io/instance: qonnect-agent
    app.kubernetes.io/name: qonnect-agent
    app.kubernetes.io/part-of: qonnect
    app.kubernetes.io/version: 0.4.0
  name: qonnect-agent
spec:
  policyName: qonnect-agent
  validationActions:
  - Deny
