{{- /* The objects of kind-clusters/agent/rbac.yaml. Helm creates the namespace itself. */}}
{{- $config := include "qonnect-agent.config" . | fromYaml }}
{{- $accounts := $config.impersonate | default dict }}
{{- $makesAccounts := or $accounts.clusterRole (not (or $accounts.serviceAccountName $accounts.applications)) }}
{{- $floor := $config.podSecurity | default (empty $makesAccounts | ternary "privileged" "baseline") }}
{{- range splitList "\n---\n" (.Files.Get "files/rbac.yaml") }}
{{- $object := fromYaml . }}
{{- if ne $object.kind "Namespace" }}
{{- $_ := set $object.metadata "labels" (include "qonnect-agent.labels" $ | fromYaml) }}
{{- if eq $object.metadata.name "qonnect-application" }}
{{- $_ := set $object "rules" (concat $object.rules $.Values.applications.rules) }}
{{- end }}
{{- if eq $object.kind "ValidatingAdmissionPolicy" }}
{{- range $object.spec.variables }}
{{- if eq .name "floor" }}
{{- $_ := set . "expression" (squote $floor) }}
{{- end }}
{{- end }}
{{- end }}
---
{{ toYaml $object }}
{{- end }}
{{- end }}
{{- if $config.trusted }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: qonnect-trusted
  labels:
    {{- include "qonnect-agent.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin}
subjects:
  - {apiGroup: rbac.authorization.k8s.io, kind: User, name: "qonnect:trusted"}
{{- end }}
