---
# Builtin: the chart does not create the namespace, so this file does.
apiVersion: v1
kind: Namespace
metadata:
  name: longhorn-system
  labels: {pod-security.kubernetes.io/enforce: privileged}
---
# Source: blocks/templates/priorityclass.yaml
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  name: "blocks-critical"
description: "Keeps the pods of the storage system on nodes that run out of room"
globalDefault: false
preemptionPolicy: PreemptLowerPriority
value: 1000000000
---
# Source: blocks/templates/serviceaccount.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: blocks
  namespace: longhorn-system
---
# Source: blocks/templates/storageclass.yaml
# The manager creates the StorageClass from this text.
apiVersion: v1
kind: ConfigMap
metadata:
  name: blocks-storageclass
  namespace: longhorn-system
data:
  storageclass.yaml: |
    kind: StorageClass
    apiVersion: storage.k8s.io/v1
    metadata:
      name: blocks
    provisioner: blocks.example.org
    volumeBindingMode: Immediate
    parameters:
      numberOfReplicas: "3"
---
# Source: blocks/templates/crds.yaml
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  labels:
    blocks-manager: ""
  name: disks.blocks.example.org
spec:
  group: blocks.example.org
  names:
    kind: Disk
    listKind: DiskList
    plural: disks
    shortNames:
    - bd
    singular: disk
  scope: Namespaced
  versions:
  - name: v1beta1
    schema:
      openAPIV3Schema:
        properties:
          spec:
            x-kubernetes-preserve-unknown-fields: true
          status:
            x-kubernetes-preserve-unknown-fields: true
        type: object
    served: false
    storage: false
    deprecated: true
    deprecationWarning: blocks.example.org/v1beta1 Disk is deprecated
    subresources:
      status: {}
  - additionalPrinterColumns:
    - jsonPath: .spec.size
      name: Size
      type: string
    name: v1beta2
    schema:
      openAPIV3Schema:
        properties:
          spec:
            properties:
              size:
                format: int64
                type: string
              nodeID:
                type: string
            type: object
          status:
            properties:
              conditions:
                items:
                  properties:
                    type:
                      type: string
                  type: object
                nullable: true
                type: array
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
---
# Source: blocks/templates/clusterrole.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: blocks-role
rules:
- apiGroups: [""]
  resources: ["pods", "events", "persistentvolumes", "persistentvolumeclaims","persistentvolumeclaims/status", "nodes"]
  verbs: ["*"]
- apiGroups: ["blocks.example.org"]
  resources: ["disks", "disks/status"]
  verbs: ["*"]
---
# Source: blocks/templates/clusterrolebinding.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: blocks-bind
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: blocks-role
subjects:
- kind: ServiceAccount
  name: blocks
  namespace: longhorn-system
---
# Source: blocks/templates/services.yaml
kind: Service
apiVersion: v1
metadata:
  name: blocks-backend
  namespace: longhorn-system
  labels:
    app: blocks-manager
spec:
  type: ClusterIP
  selector:
    app: blocks-manager
  ports:
  - name: manager
    port: 9500
    targetPort: manager
    nodePort: null
---
# Source: blocks/templates/daemonset.yaml
apiVersion: apps/v1
kind: DaemonSet
metadata:
  labels:
    app: blocks-manager
  name: blocks-manager
  namespace: longhorn-system
spec:
  selector:
    matchLabels:
      app: blocks-manager
  template:
    metadata:
      labels:
        app: blocks-manager
    spec:
      containers:
      - name: blocks-manager
        image: qonnect.test/web:1
        imagePullPolicy: IfNotPresent
        securityContext:
          privileged: true
        command:
        - blocks-manager
        - -d
        - daemon
        ports:
        - containerPort: 9500
          name: manager
        volumeMounts:
        - name: dev
          mountPath: /host/dev/
        - name: disks
          mountPath: /var/lib/blocks/
          mountPropagation: Bidirectional
        - name: grpc-tls
          mountPath: /tls-files/
        env:
        - name: NODE_NAME
          valueFrom:
            fieldRef:
              fieldPath: spec.nodeName
      - name: pre-pull-share-image
        imagePullPolicy: IfNotPresent
        image: qonnect.test/web:1
        command: ["sh", "-c", "echo pulled && sleep infinity"]
      volumes:
      - name: dev
        hostPath:
          path: /dev/
      - name: disks
        hostPath:
          path: /var/lib/blocks/
      - name: grpc-tls
        secret:
          secretName: blocks-grpc-tls
          optional: true
      priorityClassName: "blocks-critical"
      serviceAccountName: blocks
  updateStrategy:
    rollingUpdate:
      maxUnavailable: "100%"
---
# Source: blocks/templates/deployment-driver.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: blocks-driver-deployer
  namespace: longhorn-system
spec:
  replicas: 1
  selector:
    matchLabels:
      app: blocks-driver-deployer
  template:
    metadata:
      labels:
        app: blocks-driver-deployer
    spec:
      initContainers:
        - name: wait-for-manager
          image: qonnect.test/web:1
          command: ['sh', '-c', 'while [ $(curl -m 1 -s -o /dev/null -w "%{http_code}" http://blocks-backend:9500/v1) != "200" ]; do echo waiting; sleep 2; done']
      containers:
        - name: blocks-driver-deployer
          image: qonnect.test/web:1
          command:
          - blocks-manager
          - deploy-driver
          env:
          - name: SERVICE_ACCOUNT
            valueFrom:
              fieldRef:
                fieldPath: spec.serviceAccountName
      priorityClassName: "blocks-critical"
      serviceAccountName: blocks
      securityContext:
        runAsUser: 0
---
# Source: blocks/templates/postupgrade-job.yaml
apiVersion: batch/v1
kind: Job
metadata:
  annotations:
    "helm.sh/hook": post-upgrade
    "helm.sh/hook-delete-policy": hook-succeeded,before-hook-creation
  name: blocks-post-upgrade
  namespace: longhorn-system
spec:
  activeDeadlineSeconds: 900
  backoffLimit: 1
  template:
    metadata:
      name: blocks-post-upgrade
    spec:
      containers:
      - name: blocks-post-upgrade
        image: qonnect.test/web:1
        command:
        - blocks-manager
        - post-upgrade
      restartPolicy: OnFailure
      priorityClassName: "blocks-critical"
      serviceAccountName: blocks
---
# Source: blocks/templates/uninstall-job.yaml
# This Job deletes all volumes. It must never run with the rest of the chart.
apiVersion: batch/v1
kind: Job
metadata:
  annotations:
    "helm.sh/hook": pre-delete
    "helm.sh/hook-delete-policy": before-hook-creation,hook-succeeded
  name: blocks-uninstall
  namespace: longhorn-system
spec:
  activeDeadlineSeconds: 900
  backoffLimit: 1
  template:
    metadata:
      name: blocks-uninstall
    spec:
      containers:
      - name: blocks-uninstall
        image: qonnect.test/web:1
        command:
        - blocks-manager
        - uninstall
        - --force
      restartPolicy: Never
      serviceAccountName: blocks
---
# Source: blocks/templates/validate-psp-install.yaml
#
