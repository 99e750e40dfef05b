{{- include "qonnect-agent.check" . }}
{{- $name := include "qonnect-agent.fullname" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "qonnect-agent.metadata" (dict "root" . "name" $name) | nindent 2 }}
data:
  agent.yaml: |
    {{- include "qonnect-agent.config" . | nindent 4 }}
{{- if (include "qonnect-agent.hasVolume" .) }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  {{- include "qonnect-agent.metadata" (dict "root" . "name" $name) | nindent 2 }}
spec:
  accessModes: [ReadWriteOnce]
  {{- with .Values.persistence.storageClassName }}
  storageClassName: {{ . }}
  {{- end }}
  resources: {requests: {storage: {{ .Values.persistence.size }}}}
{{- end }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "qonnect-agent.metadata" (dict "root" . "name" $name) | nindent 2 }}
spec:
  {{- $replicas := .Values.replicas | default "auto" | toString }}
  {{- if ne $replicas "auto" }}
  replicas: {{ $replicas }}
  {{- else if or (include "qonnect-agent.hasVolume" .) (eq (lookup "v1" "Node" "" "" | dig "items" list | len) 1) }}
  replicas: 1
  {{- else }}
  replicas: 2
  {{- end }}
  {{- if include "qonnect-agent.hasVolume" . }}
  # Two agents would wait for the same volume.
  strategy: {type: Recreate}
  {{- else }}
  # The old agents end first, because they may know no election. Recreate would wait for ever for one whose node has died.
  strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 0, maxUnavailable: 100%}}
  {{- end }}
  selector:
    matchLabels:
      {{- include "qonnect-agent.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "qonnect-agent.selector" . | nindent 8 }}
        {{- with merge (deepCopy .Values.podLabels) .Values.commonLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      annotations:
        checksum/config: {{ include "qonnect-agent.config" . | sha256sum }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      {{- include "qonnect-agent.pod" . | nindent 6 }}
      containers:
        - name: agent
          {{- include "qonnect-agent.container" . | nindent 10 }}
          args:
            - --config=/etc/qonnect/agent.yaml
            {{- if not (include "qonnect-agent.hasVolume" .) }}
            {{- /* An older agent would ignore the variable, and act beside the other one. It refuses the flag. */}}
            - --elect-as=$(QONNECT_AGENT_ELECT_AS)
            {{- end }}
            {{- if eq .Values.logs.format "json" }}
            - --log-json
            {{- end }}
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
            {{- toYaml .Values.resources | nindent 12 }}
      volumes:
        {{- include "qonnect-agent.volumes" . | nindent 8 }}
        {{- if (include "qonnect-agent.hasVolume" .) }}
        - {name: data, persistentVolumeClaim: {claimName: {{ $name }}}}
        {{- else }}
        - {name: data, emptyDir: {}}
        {{- end }}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "qonnect-agent.metadata" (dict "root" . "name" $name) | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "qonnect-agent.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: probes}]
{{- end }}
