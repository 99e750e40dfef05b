{{/* Names and labels. */}}

{{- define "qonnect.name" -}}
{{ .Values.nameOverride | default .Chart.Name | trunc 40 | trimSuffix "-" }}
{{- end }}

{{- define "qonnect.fullname" -}}
{{- $name := include "qonnect.name" . }}
{{- $full := contains $name .Release.Name | ternary .Release.Name (printf "%s-%s" .Release.Name $name) }}
{{- .Values.fullnameOverride | default $full | trunc 40 | trimSuffix "-" }}
{{- end }}

{{/* The labels that only the pods of leads have. */}}
{{- define "qonnect.selector" -}}
app.kubernetes.io/name: {{ include "qonnect.name" . }}
app.kubernetes.io/instance: {{ .Release.Name }}
app.kubernetes.io/component: lead
{{- end }}

{{- define "qonnect.labels" -}}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version | replace "+" "_" }}
app.kubernetes.io/name: {{ include "qonnect.name" . }}
app.kubernetes.io/instance: {{ .Release.Name }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/part-of: qonnect
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- with .Values.commonLabels }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{- define "qonnect.metadata" -}}
name: {{ .name }}
namespace: {{ .root.Release.Namespace }}
labels:
  {{- include "qonnect.labels" .root | nindent 2 }}
  {{- with .labels }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end }}

{{/* The Service in which each lead has a DNS name. */}}
{{- define "qonnect.headless" -}}
{{ include "qonnect.fullname" . }}-leads
{{- end }}

{{- define "qonnect.image" -}}
{{- $image := .Values.image }}
{{- $image.repository }}{{ with $image.digest }}@{{ . }}{{ else }}:{{ $image.tag | default .Chart.AppVersion }}{{ end }}
{{- end }}

{{- define "qonnect.tlsSecret" -}}
{{ .Values.tls.secretName | default (printf "%s-tls" (include "qonnect.fullname" .)) }}
{{- end }}

{{/* Whether somebody provides the certificate of the leads. Otherwise they issue it themselves. */}}
{{- define "qonnect.hasCertificate" -}}
{{ if or .Values.tls.secretName .Values.tls.certManager.enabled (not .Values.tls.authoritySecretName) }}true{{ end }}
{{- end }}

{{/* The Secret and the key with the authority that has signed the certificate of the leads. */}}
{{- define "qonnect.authority" -}}
{{- if include "qonnect.hasCertificate" . -}}
{name: {{ include "qonnect.tlsSecret" . }}, key: ca.crt}
{{- else -}}
{name: {{ .Values.tls.authoritySecretName }}, key: tls.crt}
{{- end }}
{{- end }}

{{- define "qonnect.readerSecret" -}}
{{ .Values.metrics.readerSecretName | default (printf "%s-reader" (include "qonnect.fullname" .)) }}
{{- end }}

{{/* The DNS names in the certificate of the leads, as a JSON list. Names below `qonnect.internal` identify leads to each other. There is one for
each lead that the group may ever have, so that a larger group needs no new certificate. */}}
{{- define "qonnect.dnsNames" -}}
{{- $name := include "qonnect.fullname" . }}
{{- $names := list }}
{{- range $i := until 5 }}
{{- $names = append $names (printf "%s-%d.lead.qonnect.internal" $name $i) }}
{{- end }}
{{- range $service := list $name (printf "*.%s" (include "qonnect.headless" .)) }}
{{- $names = append $names (printf "%s.%s.svc" $service $.Release.Namespace) }}
{{- end }}
{{- range .Values.tls.hosts }}
{{- if not (include "qonnect.isAddress" .) }}{{ $names = append $names . }}{{ end }}
{{- end }}
{{- toJson $names }}
{{- end }}

{{- define "qonnect.isAddress" -}}
{{ if regexMatch "^[0-9.]+$|:" . }}true{{ end }}
{{- end }}
