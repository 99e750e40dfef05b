{{/* The configuration of the leads: what the chart knows, and above it what the user has set. */}}
{{- define "qonnect.config" -}}
{{- $secrets := "/etc/qonnect-secrets" }}
{{- $name := include "qonnect.fullname" . }}
{{- $domain := printf "%s.%s.svc" (include "qonnect.headless" .) .Release.Namespace }}
{{- $peers := list }}
{{- range $i := until (int .Values.replicas) }}
{{- $host := printf "%s-%d.%s" $name $i $domain }}
{{- $peer := dict "name" (printf "%s-%d" $name $i) "node" (add1 $i) "peer" (printf "%s:7481" $host) "api" (printf "https://%s:7480" $host) }}
{{- $peers = append $peers $peer }}
{{- end }}
{{- $certificate := dict "certificate" (printf "%s/tls/tls.crt" $secrets) "key" (printf "%s/tls/tls.key" $secrets) }}
{{- $repository := dict }}
{{- if .Values.git.secretName }}
{{- if regexMatch "^https?://" .Values.config.repository.url }}
{{- $repository = dict "tokenFile" (printf "%s/git/token" $secrets) }}
{{- else }}
{{- $repository = dict "sshKey" (printf "%s/git/ssh-privatekey" $secrets) "knownHosts" (printf "%s/git/known_hosts" $secrets) }}
{{- end }}
{{- end }}
{{- if .Values.signing.secretName }}
{{- $_ := set $repository "signingKey" (printf "%s/signing/key" $secrets) }}
{{- end }}
{{- $config := dict
  "data" "/var/lib/qonnect"
  "listen" "[::]:7480"
  "peerListen" "[::]:7481"
  "peers" $peers
  "repository" $repository }}
{{- if .Values.tls.authoritySecretName }}
{{- $authority := printf "%s/authority" $secrets }}
{{- $_ := set $config "authority" (dict "certificate" (printf "%s/tls.crt" $authority) "key" (printf "%s/tls.key" $authority)) }}
{{- $service := printf "%s.%s.svc" $name .Release.Namespace }}
{{- $_ := set $config "hostNames" (concat .Values.tls.hosts (list $service)) }}
{{- end }}
{{- if include "qonnect.hasCertificate" . }}
{{- $_ := set $config "peerTls" (merge (dict "authority" (printf "%s/tls/ca.crt" $secrets)) $certificate) }}
{{- $_ := set $config "tls" (merge (dict "clientAuthority" (printf "%s/tls/ca.crt" $secrets)) $certificate) }}
{{- end }}
{{- if .Values.tokens.secretName }}
{{- $_ := set $config "tokens" (printf "%s/tokens/tokens" $secrets) }}
{{- end }}
{{- if (.Values.backups).claimName }}
{{- $_ := set $config "backups" (merge (dict "folder" "/var/lib/qonnect-backups/${name}") (pick .Values.backups "every" "keep")) }}
{{- end }}
{{- $feeds := list }}
{{- range $i, $feed := .Values.feeds }}
{{- $entry := omit $feed "secretName" }}
{{- if $feed.secretName }}
{{- $_ := set $entry "tokenFile" (printf "%s/feed-%d/token" $secrets $i) }}
{{- end }}
{{- $feeds = append $feeds $entry }}
{{- end }}
{{- if $feeds }}
{{- $_ := set $config "feeds" $feeds }}
{{- end }}
{{- mergeOverwrite $config (deepCopy .Values.config) | toYaml }}
{{- end }}

{{/* The Secrets of the leads, by their folder in /etc/qonnect-secrets. */}}
{{- define "qonnect.secrets" -}}
{{- if include "qonnect.hasCertificate" . }}
tls: {{ include "qonnect.tlsSecret" . }}
{{- end }}
{{- with .Values.tls.authoritySecretName }}
authority: {{ . }}
{{- end }}
{{- range $folder := list "git" "tokens" "signing" }}
{{- with (index $.Values $folder).secretName }}
{{ $folder }}: {{ . }}
{{- end }}
{{- end }}
{{- range $i, $feed := .Values.feeds }}
{{- with $feed.secretName }}
feed-{{ $i }}: {{ . }}
{{- end }}
{{- end }}
{{- range .Values.extraSecrets }}
{{ . }}: {{ . }}
{{- end }}
{{- end }}

{{/* The security context of all pods. After `helm upgrade --reuse-values` from a chart without this value, the defaults of values.yaml are missing. */}}
{{- define "qonnect.podSecurityContext" -}}
{{- $before := dict "runAsNonRoot" true "runAsUser" 65532 "runAsGroup" 65532 "fsGroup" 65532 "fsGroupChangePolicy" "OnRootMismatch"
  "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- .Values.podSecurityContext | default $before | toYaml }}
{{- end }}
