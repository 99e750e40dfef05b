{{- $name := include "qonnect.fullname" . }}
# `helm test` connects as agents do: through the Service, and only if its certificate is valid for that name.
apiVersion: v1
kind: Pod
metadata:
  {{- include "qonnect.metadata" (dict "root" . "name" (printf "%s-test" $name)) | nindent 2 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  securityContext:
    {{- include "qonnect.podSecurityContext" . | nindent 4 }}
  {{- with .Values.imagePullSecrets }}
  imagePullSecrets:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  containers:
    - name: test
      image: {{ include "qonnect.image" . | quote }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      command: [sh, -c]
      args:
        - |
          host={{ $name }}.{{ .Release.Namespace }}.svc
          answer=$(printf 'GET /readyz HTTP/1.0\r\nHost: %s\r\n\r\n' "$host" | timeout 20 openssl s_client -quiet \
              -connect "$host:{{ .Values.service.port }}" -CAfile /tls/ca.crt -verify_hostname "$host" -verify_return_error 2>&1)
          echo "$answer"
          # Leads that wait for a restore answer 200, too, with another text.
          echo "$answer" | grep -qx ok
      resources:
        requests: {cpu: 10m, memory: 16Mi}
        limits: {memory: 64Mi}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}
      volumeMounts:
        - {name: tls, mountPath: /tls, readOnly: true}
  volumes:
    - name: tls
      secret:
        {{- $authority := include "qonnect.authority" . | fromYaml }}
        secretName: {{ $authority.name }}
        items: [{key: {{ $authority.key }}, path: ca.crt}]
