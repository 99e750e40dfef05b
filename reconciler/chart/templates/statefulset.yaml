{{- include "qonnect.check" . }}
{{- $name := include "qonnect.fullname" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "qonnect.metadata" (dict "root" . "name" $name) | nindent 2 }}
spec:
  serviceName: {{ include "qonnect.headless" . }}
  replicas: {{ .Values.replicas }}
  # New leads found their group together. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- include "qonnect.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "qonnect.selector" . | nindent 8 }}
        {{- with merge (deepCopy .Values.podLabels) .Values.commonLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      annotations:
        checksum/config: {{ include "qonnect.config" . | sha256sum }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      serviceAccountName: {{ $name }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      # before-stop.sh uses most of this time if another lead is not ready.
      terminationGracePeriodSeconds: 300
      securityContext:
        {{- include "qonnect.podSecurityContext" . | nindent 8 }}
      containers:
        - name: lead
          image: {{ include "qonnect.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [lead, --config, /etc/qonnect/lead.yaml]
          env:
            - name: QONNECT_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - {name: NO_COLOR, value: "1"}
            {{- $onNodes := and (eq .Values.service.type "NodePort") .Values.tls.hosts }}
            - {name: QONNECT_INVITE_PORT, value: {{ and $onNodes .Values.service.nodePort | default .Values.service.port | int | quote }}}
            - {name: QONNECT_LOG_FORMAT, value: {{ .Values.logs.format }}}
            {{- with .Values.logs.level }}
            - {name: RUST_LOG, value: {{ . | quote }}}
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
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
            {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: config, mountPath: /etc/qonnect, readOnly: true}
            - {name: data, mountPath: /var/lib/qonnect}
            - {name: tmp, mountPath: /tmp}
            {{- if (.Values.backups).claimName }}
            - {name: backups, mountPath: /var/lib/qonnect-backups}
            {{- end }}
            {{- range $file, $secret := include "qonnect.secrets" . | fromYaml }}
            - {name: secret-{{ $file | replace "." "-" }}, mountPath: /etc/qonnect-secrets/{{ $file }}, readOnly: true}
            {{- end }}
      volumes:
        - {name: config, configMap: {name: {{ $name }}}}
        - {name: tmp, emptyDir: {}}
        {{- with (.Values.backups).claimName }}
        - {name: backups, persistentVolumeClaim: {claimName: {{ quote . }}}}
        {{- end }}
        {{- range $file, $secret := include "qonnect.secrets" . | fromYaml }}
        - {name: secret-{{ $file | replace "." "-" }}, secret: {secretName: {{ $secret }}, defaultMode: 0440}}
        {{- end }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- range . }}
        {{- $pods := dict "labelSelector" (dict "matchLabels" (include "qonnect.selector" $ | fromYaml)) }}
        {{- list (merge (deepCopy .) $pods) | toYaml | nindent 8 }}
        {{- end }}
      {{- end }}
      {{- with .Values.affinity }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        labels:
          {{- include "qonnect.selector" . | nindent 10 }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClassName }}
        storageClassName: {{ . }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.persistence.size }}}}
