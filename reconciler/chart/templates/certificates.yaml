{{- with .Values.tls.certManager }}
{{- if .enabled }}
{{- $name := include "qonnect.fullname" $ }}
{{- $issuer := .issuerRef | default (dict "kind" "Issuer" "name" (printf "%s-ca" $name)) }}
{{- if not .issuerRef }}
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  {{- include "qonnect.metadata" (dict "root" $ "name" (printf "%s-self-signed" $name)) | nindent 2 }}
spec:
  selfSigned: {}
---
# The authority of the fleet. Its Secret stays when the chart is removed.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "qonnect.metadata" (dict "root" $ "name" (printf "%s-ca" $name)) | nindent 2 }}
spec:
  isCA: true
  commonName: {{ $name }}
  secretName: {{ $name }}-ca
  duration: 87600h
  # A renewed authority keeps its key, so that agents go on to trust the leads.
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Never}
  issuerRef: {kind: Issuer, name: {{ $name }}-self-signed}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  {{- include "qonnect.metadata" (dict "root" $ "name" (printf "%s-ca" $name)) | nindent 2 }}
spec:
  ca: {secretName: {{ $name }}-ca}
---
{{- end }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "qonnect.metadata" (dict "root" $ "name" (printf "%s-tls" $name)) | nindent 2 }}
spec:
  secretName: {{ include "qonnect.tlsSecret" $ }}
  dnsNames:
    - localhost
    {{- include "qonnect.dnsNames" $ | fromJsonArray | toYaml | nindent 4 }}
  ipAddresses:
    - 127.0.0.1
    {{- range $.Values.tls.hosts }}
    {{- if include "qonnect.isAddress" . }}
    - {{ . | quote }}
    {{- end }}
    {{- end }}
  usages: [digital signature, server auth, client auth]
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  issuerRef:
    {{- toYaml $issuer | nindent 4 }}
{{- $clients := dict "reader" "reader" "admin" "admin" }}
{{- range .clusters }}
{{- $clients = set $clients (printf "cluster-%s" .) (printf "%s.cluster" .) }}
{{- end }}
{{- range $client, $identity := $clients }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "qonnect.metadata" (dict "root" $ "name" (printf "%s-%s" $name $client)) | nindent 2 }}
spec:
  secretName: {{ $name }}-{{ $client }}
  dnsNames: [{{ $identity }}.qonnect.internal]
  # People copy these certificates, and cert-manager does not renew the copies.
  duration: 8760h
  usages: [digital signature, client auth]
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  issuerRef:
    {{- toYaml $issuer | nindent 4 }}
{{- end }}
{{- end }}
{{- end }}
