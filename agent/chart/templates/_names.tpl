{{/* Names and labels. */}}

{{- define "qonnect-agent.name" -}}
{{ .Values.nameOverride | default .Chart.Name | trunc 40 | trimSuffix "-" }}
{{- end }}

{{- define "qonnect-agent.fullname" -}}
{{- $name := include "qonnect-agent.name" . }}
{{- $full := contains $name .Release.Name | ternary .Release.Name (printf "%s-%s" .Release.Name $name) }}
{{- .Values.fullnameOverride | default $full | trunc 40 | trimSuffix "-" }}
{{- end }}

{{/* The labels that only the pod of the agent has. */}}
{{- define "qonnect-agent.selector" -}}
app.kubernetes.io/name: {{ include "qonnect-agent.name" . }}
app.kubernetes.io/instance: {{ .Release.Name }}
app.kubernetes.io/component: agent
{{- end }}

{{- define "qonnect-agent.labels" -}}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version | replace "+" "_" }}
app.kubernetes.io/name: {{ include "qonnect-agent.name" . }}
app.kubernetes.io/instance: {{ .Release.Name }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/part-of: qonnect
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- with .Values.commonLabels }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{- define "qonnect-agent.metadata" -}}
name: {{ .name }}
namespace: {{ .root.Release.Namespace }}
labels:
  {{- include "qonnect-agent.labels" .root | nindent 2 }}
  {{- with .labels }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end }}

{{- define "qonnect-agent.image" -}}
{{- $image := .Values.image }}
{{- $image.repository }}{{ with $image.digest }}@{{ . }}{{ else }}:{{ $image.tag | default .Chart.AppVersion }}{{ end }}
{{- end }}

{{/* Not empty if the agent has a volume. An upgrade takes none away unless it is told to. */}}
{{- define "qonnect-agent.hasVolume" -}}
{{- $enabled := toString .Values.persistence.enabled }}
{{- $claim := include "qonnect-agent.fullname" . }}
{{- if or (eq $enabled "true") (and (eq $enabled "auto") (lookup "v1" "PersistentVolumeClaim" .Release.Namespace $claim)) }}true{{ end }}
{{- end }}
