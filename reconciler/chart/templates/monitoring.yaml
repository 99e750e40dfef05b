{{- $name := include "qonnect.fullname" . }}
{{- $pods := printf "namespace=%q,service=%q" .Release.Namespace (include "qonnect.headless" .) }}
{{- with .Values.metrics }}
{{- if .serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "qonnect.metadata" (dict "root" $ "name" $name "labels" .serviceMonitor.labels) | nindent 2 }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/instance: {{ $.Release.Name }}
      app.kubernetes.io/component: leads
  endpoints:
    - port: api
      scheme: https
      interval: {{ .serviceMonitor.interval }}
      tlsConfig:
        serverName: {{ $name }}.{{ $.Release.Namespace }}.svc
        ca: {secret: {{ include "qonnect.authority" $ }}}
        cert: {secret: {name: {{ include "qonnect.readerSecret" $ }}, key: tls.crt}}
        keySecret: {name: {{ include "qonnect.readerSecret" $ }}, key: tls.key}
---
{{- end }}
{{- if .prometheusRule.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "qonnect.metadata" (dict "root" $ "name" $name "labels" .prometheusRule.labels) | nindent 2 }}
spec:
  {{- $.Files.Get "files/alerts.yaml" | replace "LEADS" $pods | replace "REPLICAS" (toString $.Values.replicas) | trim | nindent 2 }}
---
{{- end }}
{{- if .dashboard.enabled }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "qonnect.metadata" (dict "root" $ "name" (printf "%s-dashboard" $name) "labels" .dashboard.labels) | nindent 2 }}
data:
  qonnect.json: |
    {{- $.Files.Get "files/dashboard.json" | trim | nindent 4 }}
{{- end }}
{{- end }}
