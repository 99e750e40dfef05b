# The manifests of the operator. scenarios.sh fills in the certificate of the webhook and its key.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: lamps.example.org}
spec:
  group: example.org
  scope: Namespaced
  names: {kind: Lamp, plural: lamps}
  versions:
    - name: v1
      served: true
      storage: true
      subresources: {status: {}}
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec: {type: object, properties: {watts: {type: integer}, admitted: {type: boolean}}}
            status: {type: object, properties: {lit: {type: boolean}}}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: controller}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: lamps}
rules:
  - {apiGroups: [example.org], resources: [lamps], verbs: [list]}
  - {apiGroups: [example.org], resources: [lamps/status], verbs: [patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: lamps}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: lamps}
subjects: [{kind: ServiceAccount, name: controller, namespace: lamps}]
---
apiVersion: v1
kind: Secret
metadata: {name: webhook}
type: kubernetes.io/tls
data:
  tls.crt: THE_CERTIFICATE
  tls.key: THE_KEY
---
apiVersion: v1
kind: Service
metadata: {name: webhook}
spec:
  selector: {app: controller}
  ports: [{name: https, port: 443, targetPort: https}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: controller}
spec:
  selector: {matchLabels: {app: controller}}
  template:
    metadata: {labels: {app: controller}}
    spec:
      serviceAccountName: controller
      containers:
        - name: controller
          image: registry.example.org/lamps:1
          ports: [{name: https, containerPort: 8443}]
          readinessProbe: {tcpSocket: {port: https}, periodSeconds: 2}
          resources: {requests: {cpu: 10m, memory: 32Mi}}
          volumeMounts: [{name: tls, mountPath: /tls, readOnly: true}]
      volumes: [{name: tls, secret: {secretName: webhook}}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: lamps}
webhooks:
  - name: lamps.example.org
    admissionReviewVersions: [v1]
    sideEffects: None
    failurePolicy: Fail
    rules: [{apiGroups: [example.org], apiVersions: [v1], resources: [lamps], operations: [CREATE]}]
    clientConfig:
      service: {name: webhook, namespace: lamps, path: /admit}
      caBundle: THE_CERTIFICATE
