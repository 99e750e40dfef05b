{{/* What the pods of the agent and of `helm test` have in common. */}}

{{- define "qonnect-agent.pod" -}}
serviceAccountName: agent
enableServiceLinks: false
securityContext:
  {{- /* `helm upgrade --reuse-values` brings no defaults for new values. */}}
  {{- $before := dict "runAsNonRoot" true "runAsUser" 65532 "runAsGroup" 65532 "fsGroup" 65532 "fsGroupChangePolicy" "OnRootMismatch"
    "seccompProfile" (dict "type" "RuntimeDefault") }}
  {{- .Values.podSecurityContext | default $before | toYaml | nindent 2 }}
{{- /* A rule that is only preferred leaves no pod Pending. */}}
{{- $agents := dict "matchLabels" (include "qonnect-agent.selector" . | fromYaml) }}
{{- $apart := dict "weight" 100 "podAffinityTerm" (dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $agents) }}
{{- $affinity := .Values.affinity | default dict | deepCopy }}
{{- $preferred := "preferredDuringSchedulingIgnoredDuringExecution" }}
{{- $all := append (dig "podAntiAffinity" $preferred list $affinity) $apart }}
affinity:
  {{- mergeOverwrite $affinity (dict "podAntiAffinity" (dict $preferred $all)) | toYaml | nindent 2 }}
{{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- with index $.Values $field }}
{{ dict $field . | toYaml }}
{{- end }}
{{- end }}
{{- end }}

{{- define "qonnect-agent.container" -}}
image: {{ include "qonnect-agent.image" . | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
{{- $level := .Values.logs.level | empty | ternary list (list (dict "name" "RUST_LOG" "value" .Values.logs.level)) }}
env:
  - {name: NO_COLOR, value: "1"}
  {{- if not (include "qonnect-agent.hasVolume" .) }}
  - {name: QONNECT_AGENT_ELECT_AS, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
  {{- end }}
  {{- with concat $level .Values.extraEnv }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
volumeMounts:
  - {name: config, mountPath: /etc/qonnect, readOnly: true}
  - {name: data, mountPath: /var/lib/qonnect}
  - {name: tmp, mountPath: /tmp}
  {{- range $folder, $secret := include "qonnect-agent.secrets" . | fromYaml }}
  - {name: secret-{{ $folder | replace "." "-" }}, mountPath: /etc/qonnect-secrets/{{ $folder }}, readOnly: true}
  {{- end }}
{{- end }}

{{- define "qonnect-agent.volumes" -}}
- {name: config, configMap: {name: {{ include "qonnect-agent.fullname" . }}}}
- {name: tmp, emptyDir: {}}
{{- range $folder, $secret := include "qonnect-agent.secrets" . | fromYaml }}
- {name: secret-{{ $folder | replace "." "-" }}, secret: {secretName: {{ $secret }}, defaultMode: 0440}}
{{- end }}
{{- end }}
