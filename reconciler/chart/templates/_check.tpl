{{/* Refuses values with which the leads cannot start. Each message names the value and says what to do. */}}
{{- define "qonnect.check" -}}
{{- $namespace := .Release.Namespace }}
{{- if not .Values.image.repository }}
{{- fail "\n\nimage.repository is empty: build the image from kind-clusters/images/lead.Dockerfile, push it to your registry, and set its name, such as\n  --set image.repository=registry.example.org/qonnect\n" }}
{{- end }}
{{- if not .Values.config.repository.url }}
{{- fail "\n\nconfig.repository.url is empty: set the URL of the Git repository that describes your fleet (`qonnect init` makes one), such as\n  --set config.repository.url=https://git.example.org/fleet.git\n" }}
{{- end }}
{{- if and .Values.tls.certManager.enabled .Values.tls.secretName }}
{{- fail "\n\ntls.secretName and tls.certManager.enabled are both set: remove tls.secretName to let cert-manager issue the certificates\n" }}
{{- end }}
{{- if not (or .Values.tls.certManager.enabled .Values.tls.secretName .Values.tls.authoritySecretName) }}
{{- fail (printf "\n\ntls.authoritySecretName is empty: leads need certificates. Let them issue these themselves:\n  certs=~/qonnect-certs\n  qonnect certs --out $certs\n  kubectl -n %s create secret tls qonnect-authority --cert=$certs/ca.pem --key=$certs/ca.key\nand set tls.authoritySecretName=qonnect-authority. Or set tls.certManager.enabled=true, or tls.secretName to certificates of your own.\n" $namespace) }}
{{- end }}
{{- if and .Values.metrics.serviceMonitor.enabled (not (or .Values.tls.certManager.enabled .Values.metrics.readerSecretName)) }}
{{- fail (printf "\n\nmetrics.readerSecretName is empty: leads show their metrics only to the identity `reader`. `qonnect certs` has made its certificate:\n  certs=~/qonnect-certs\n  kubectl -n %s create secret tls qonnect-reader --cert=$certs/reader.pem --key=$certs/reader.key\nand set metrics.readerSecretName=qonnect-reader\n" $namespace) }}
{{- end }}
{{- if and .Values.service.nodePort (ne .Values.service.type "NodePort") (ne .Values.service.type "LoadBalancer") }}
{{- fail (printf "\n\nservice.nodePort is set, but service.type is %s: set service.type=NodePort, or remove service.nodePort\n" .Values.service.type) }}
{{- end }}
{{- $folders := list "tls" "authority" "git" "tokens" "signing" }}
{{- range $i, $feed := .Values.feeds }}
{{- $folders = append $folders (printf "feed-%d" $i) }}
{{- if and (eq $feed.provider "electricityMaps") (not (or $feed.secretName $feed.tokenFile)) }}
{{- fail (printf "\n\nfeeds[%d].secretName is empty: Electricity Maps needs a token. Create its Secret:\n  kubectl -n %s create secret generic qonnect-maps --from-file=token=FILE\nand set feeds[%d].secretName=qonnect-maps\n" $i $namespace $i) }}
{{- end }}
{{- end }}
{{- range .Values.extraSecrets }}
{{- if has . $folders }}
{{- fail (printf "\n\nextraSecrets names %s, but /etc/qonnect-secrets/%s has files of the chart: give this Secret another name\n" . .) }}
{{- end }}
{{- end }}
{{- end }}
