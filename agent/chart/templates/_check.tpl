{{/* Refuses values with which the agent cannot start. Each message names the value and says what to do. */}}
{{- define "qonnect-agent.check" -}}
{{- if ne .Release.Namespace "qonnect-system" }}
{{- fail (printf "\n\nthe namespace is %s: install the agent with --namespace qonnect-system --create-namespace, because it keeps its records there\n" .Release.Namespace) }}
{{- end }}
{{- if not .Values.image.repository }}
{{- fail "\n\nimage.repository is empty: build the image from kind-clusters/images/agent.Dockerfile, push it to your registry, and set its name, such as\n  --set image.repository=registry.example.org/qonnect-agent\n" }}
{{- end }}
{{- if not .Values.config.cluster }}
{{- fail "\n\nconfig.cluster is empty: set the name of this cluster, as in clusters/NAME.yaml of your repository\n" }}
{{- end }}
{{- if not .Values.config.repository.url }}
{{- fail "\n\nconfig.repository.url is empty: set the URL of the Git repository that the leads use, such as\n  --set config.repository.url=https://git.example.org/fleet.git\n" }}
{{- end }}
{{- if not .Values.config.leads }}
{{- fail "\n\nconfig.leads is empty: set the URLs at which this cluster reaches the leads, such as\n  --set 'config.leads={https://leads.example.org:7480}'\n" }}
{{- end }}
{{- if and (eq .Values.identity.type "join") (ne .Values.identity.secretName "qonnect-identity") }}
{{- fail "\n\nidentity.secretName has to be qonnect-identity for the type join, because the agent may write no other Secret\n" }}
{{- end }}
{{- if not .Values.identity.secretName }}
{{- $cluster := .Values.config.cluster }}
{{- if eq .Values.identity.type "token" }}
{{- fail (printf "\n\nidentity.secretName is empty: create a Secret with the token of this cluster, which `qonnect certs --out ~/qonnect-certs --tokens` makes, and the authority of the leads:\n  certs=~/qonnect-certs\n  kubectl -n qonnect-system create secret generic qonnect-identity --from-file=token=$certs/cluster-%s.token --from-file=ca.crt=$certs/ca.pem\nand set identity.secretName=qonnect-identity\n" $cluster) }}
{{- end }}
{{- fail (printf "\n\nidentity.secretName is empty: create a Secret with the certificate of this cluster, which `qonnect certs --out ~/qonnect-certs --cluster %s` makes:\n  certs=~/qonnect-certs\n  kubectl -n qonnect-system create secret generic qonnect-identity --from-file=tls.crt=$certs/cluster-%s.pem --from-file=tls.key=$certs/cluster-%s.key --from-file=ca.crt=$certs/ca.pem\nand set identity.secretName=qonnect-identity\n" $cluster $cluster $cluster) }}
{{- end }}
{{- if and (include "qonnect-agent.hasVolume" .) (gt (int .Values.replicas) 1) }}
{{- fail "\n\nreplicas is above 1, but only one agent can use the volume: set persistence.enabled=false, and the agents keep their release in a Secret\n" }}
{{- end }}
{{- range .Values.extraSecrets }}
{{- if has . (list "identity" "git") }}
{{- fail (printf "\n\nextraSecrets names %s, but /etc/qonnect-secrets/%s has files of the chart: give this Secret another name\n" . .) }}
{{- end }}
{{- end }}
{{- end }}
