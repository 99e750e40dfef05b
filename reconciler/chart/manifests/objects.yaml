# Generated from the chart by make charts ARGS=--write.
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: qonnect
  namespace: qonnect
  labels:
    app.kubernetes.io/name: qonnect
    app.kubernetes.io/instance: qonnect
    app.kubernetes.io/version: "0.4.0"
    app.kubernetes.io/part-of: qonnect
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: qonnect
      app.kubernetes.io/instance: qonnect
      app.kubernetes.io/component: lead
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: api}]
    - ports: [{port: api}, {port: leads}]
      from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: qonnect
              app.kubernetes.io/instance: qonnect
              app.kubernetes.io/component: lead
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: qonnect
  namespace: qonnect
  labels:
    app.kubernetes.io/name: qonnect
    app.kubernetes.io/instance: qonnect
    app.kubernetes.io/version: "0.4.0"
    app.kubernetes.io/part-of: qonnect
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: qonnect
      app.kubernetes.io/instance: qonnect
      app.kubernetes.io/component: lead
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: qonnect
  namespace: qonnect
  labels:
    app.kubernetes.io/name: qonnect
    app.kubernetes.io/instance: qonnect
    app.kubernetes.io/version: "0.4.0"
    app.kubernetes.io/part-of: qonnect
automountServiceAccountToken: false
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: qonnect
  namespace: qonnect
  labels:
    app.kubernetes.io/name: qonnect
    app.kubernetes.io/instance: qonnect
    app.kubernetes.io/version: "0.4.0"
    app.kubernetes.io/part-of: qonnect
data:
  lead.yaml: |
    data: /var/lib/qonnect
    listen: '[::]:7480'
    peerListen: '[::]:7481'
    peerTls:
      authority: /etc/qonnect-secrets/tls/ca.crt
      certificate: /etc/qonnect-secrets/tls/tls.crt
      key: /etc/qonnect-secrets/tls/tls.key
    peers:
    - api: https://qonnect-0.qonnect-leads.qonnect.svc:7480
      name: qonnect-0
      node: 1
      peer: qonnect-0.qonnect-leads.qonnect.svc:7481
    - api: https://qonnect-1.qonnect-leads.qonnect.svc:7480
      name: qonnect-1
      node: 2
      peer: qonnect-1.qonnect-leads.qonnect.svc:7481
    - api: https://qonnect-2.qonnect-leads.qonnect.svc:7480
      name: qonnect-2
      node: 3
      peer: qonnect-2.qonnect-leads.qonnect.svc:7481
    repository:
      tokenFile: /etc/qonnect-secrets/git/token
      url: https://git.example.org/fleet.git
    tls:
      certificate: /etc/qonnect-secrets/tls/tls.crt
      clientAuthority: /etc/qonnect-secrets/tls/ca.crt
      key: /etc/qonnect-secrets/tls/tls.key
  before-stop.sh: |
    #!/bin/sh
    # Runs before a lead stops, and lets it go on until the other leads are ready. So an upgrade never stops a second lead while one is missing.
    # Kubernetes ends this script after some minutes at the latest.

    # Prints the hosts of all leads.
    leads() { sed -n 's/^ *peer: \(.*\):[0-9]*$/\1/p' /etc/qonnect/lead.yaml; }

    is_ready() {
        printf 'GET /readyz HTTP/1.0\r\nHost: %s\r\n\r\n' "$1" |
            timeout 3 openssl s_client -quiet -connect "$1:7480" 2>/dev/null | head -n 1 | grep -q ' 200 '
    }

    all_are_ready() { for lead in $(leads); do is_ready "$lead" || return 1; done; }

    # A lead that is not ready itself is of no use to the group, so it does not wait.
    while is_ready localhost && ! all_are_ready; do sleep 1; done
    # If all leads stop at the same time, the slower ones still find this one ready.
    sleep 3
---
# Agents and people reach the leads here.
apiVersion: v1
kind: Service
metadata:
  name: qonnect
  namespace: qonnect
  labels:
    app.kubernetes.io/name: qonnect
    app.kubernetes.io/instance: qonnect
    app.kubernetes.io/version: "0.4.0"
    app.kubernetes.io/part-of: qonnect
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: qonnect
    app.kubernetes.io/instance: qonnect
    app.kubernetes.io/component: lead
  ports:
    - name: api
      port: 7480
      targetPort: api
---
# Leads reach each other here, also before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: qonnect-leads
  namespace: qonnect
  labels:
    app.kubernetes.io/name: qonnect
    app.kubernetes.io/instance: qonnect
    app.kubernetes.io/version: "0.4.0"
    app.kubernetes.io/part-of: qonnect
    app.kubernetes.io/component: leads
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: qonnect
    app.kubernetes.io/instance: qonnect
    app.kubernetes.io/component: lead
  ports:
    - {name: api, port: 7480, targetPort: api}
    - {name: leads, port: 7481, targetPort: leads}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: qonnect
  namespace: qonnect
  labels:
    app.kubernetes.io/name: qonnect
    app.kubernetes.io/instance: qonnect
    app.kubernetes.io/version: "0.4.0"
    app.kubernetes.io/part-of: qonnect
spec:
  serviceName: qonnect-leads
  replicas: 3
  # New leads found their group together. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app.kubernetes.io/name: qonnect
      app.kubernetes.io/instance: qonnect
      app.kubernetes.io/component: lead
  template:
    metadata:
      labels:
        app.kubernetes.io/name: qonnect
        app.kubernetes.io/instance: qonnect
        app.kubernetes.io/component: lead
      annotations:
        checksum/config: 6d072165ffa2ba9aef96e2e3faff19a00693951946ec3a658a2c6f531030330a
    spec:
      serviceAccountName: qonnect
      automountServiceAccountToken: false
      enableServiceLinks: false
      # before-stop.sh uses most of this time if another lead is not ready.
      terminationGracePeriodSeconds: 300
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: lead
          image: "qonnect:local"
          imagePullPolicy: IfNotPresent
          args: [lead, --config, /etc/qonnect/lead.yaml]
          env:
            - name: QONNECT_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - {name: NO_COLOR, value: "1"}
            - {name: QONNECT_INVITE_PORT, value: "7480"}
            - {name: QONNECT_LOG_FORMAT, value: text}
          ports:
            - {name: api, containerPort: 7480}
            - {name: leads, containerPort: 7481}
          # A new lead answers once all leads of the group have started, which may take as long as the slowest image or volume.
          startupProbe:
            httpGet: {path: /healthz, port: api, scheme: HTTPS}
            periodSeconds: 2
            failureThreshold: 450
          livenessProbe:
            httpGet: {path: /healthz, port: api, scheme: HTTPS}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: api, scheme: HTTPS}
            periodSeconds: 5
            timeoutSeconds: 5
          lifecycle:
            preStop: {exec: {command: [timeout, "270", sh, /etc/qonnect/before-stop.sh]}}
          resources:
            limits:
              memory: 512Mi
            requests:
              cpu: 200m
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: config, mountPath: /etc/qonnect, readOnly: true}
            - {name: data, mountPath: /var/lib/qonnect}
            - {name: tmp, mountPath: /tmp}
            - {name: secret-git, mountPath: /etc/qonnect-secrets/git, readOnly: true}
            - {name: secret-tls, mountPath: /etc/qonnect-secrets/tls, readOnly: true}
      volumes:
        - {name: config, configMap: {name: qonnect}}
        - {name: tmp, emptyDir: {}}
        - {name: secret-git, secret: {secretName: qonnect-git, defaultMode: 0440}}
        - {name: secret-tls, secret: {secretName: qonnect-tls, defaultMode: 0440}}
      topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: lead
              app.kubernetes.io/instance: qonnect
              app.kubernetes.io/name: qonnect
          maxSkew: 1
          nodeTaintsPolicy: Honor
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: lead
              app.kubernetes.io/instance: qonnect
              app.kubernetes.io/name: qonnect
          maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        labels:
          app.kubernetes.io/name: qonnect
          app.kubernetes.io/instance: qonnect
          app.kubernetes.io/component: lead
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 2Gi}}
