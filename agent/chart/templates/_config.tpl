{{/* The configuration of the agent: what the chart knows, and above it what the user has set. */}}
{{- define "qonnect-agent.config" -}}
{{- $secrets := "/etc/qonnect-secrets" }}
{{- $repository := dict }}
{{- if .Values.git.secretName }}
{{- if regexMatch "^https?://" .Values.config.repository.url }}
{{- $repository = dict "tokenFile" (printf "%s/git/token" $secrets) }}
{{- else }}
{{- $repository = dict "sshKey" (printf "%s/git/ssh-privatekey" $secrets) "knownHosts" (printf "%s/git/known_hosts" $secrets) }}
{{- end }}
{{- end }}
{{- $config := dict
  "data" "/var/lib/qonnect"
  "probes" "[::]:7481"
  "repository" $repository }}
{{- with .Values.applications.trusted }}
{{- $_ := set $config "trusted" . }}
{{- end }}
{{- if eq .Values.identity.type "join" }}
{{- $_ := set $config "enrolment" (dict "secretName" .Values.identity.secretName) }}
{{- else if eq .Values.identity.type "token" }}
{{- $_ := set $config "authority" (printf "%s/identity/ca.crt" $secrets) }}
{{- $_ := set $config "tokenFile" (printf "%s/identity/token" $secrets) }}
{{- else }}
{{- $_ := set $config "authority" (printf "%s/identity/ca.crt" $secrets) }}
{{- $_ := set $config "certificate" (printf "%s/identity/tls.crt" $secrets) }}
{{- $_ := set $config "key" (printf "%s/identity/tls.key" $secrets) }}
{{- end }}
{{- mergeOverwrite $config (deepCopy .Values.config) | toYaml }}
{{- end }}

{{/* The Secrets of the agent, by their folder in /etc/qonnect-secrets. */}}
{{- define "qonnect-agent.secrets" -}}
{{- if ne .Values.identity.type "join" }}
identity: {{ .Values.identity.secretName }}
{{- end }}
{{- with .Values.git.secretName }}
git: {{ . }}
{{- end }}
{{- range .Values.extraSecrets }}
{{ . }}: {{ . }}
{{- end }}
{{- end }}
