{{- /* The objects of kind-clusters/agent/rbac.yaml. Helm creates the namespace itself. */}}
{{- range splitList "\n---\n" (.Files.Get "files/rbac.yaml") }}
{{- $object := fromYaml . }}
{{- if ne $object.kind "Namespace" }}
{{- $_ := set $object.metadata "labels" (include "qonnect-agent.labels" $ | fromYaml) }}
{{- if eq $object.metadata.name "qonnect-application" }}
{{- $_ := set $object "rules" (concat $object.rules $.Values.applications.rules) }}
{{- end }}
---
{{ toYaml $object }}
{{- end }}
{{- end }}
{{- if (include "qonnect-agent.config" . | fromYaml).trusted }}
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
