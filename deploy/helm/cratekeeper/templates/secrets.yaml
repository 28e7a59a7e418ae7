{{- if not .Values.admin.existingSecret }}
{{- $name := include "cratekeeper.adminSecret" . }}
{{- $live := lookup "v1" "Secret" .Release.Namespace $name }}
{{- $token := dig "data" "token" "" (default dict $live) }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "cratekeeper.metadata" (dict "root" . "name" $name "component" "node" "annotations" (dict "helm.sh/resource-policy" "keep")) | nindent 2 }}
type: Opaque
data:
  token: {{ default (include "cratekeeper.newToken" . | b64enc) $token }}
{{- end }}
{{- with .Values.tarballs.s3 }}
{{- if and (eq $.Values.tarballs.kind "s3") .accessKeyId }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "cratekeeper.metadata" (dict "root" $ "name" (include "cratekeeper.s3Secret" $) "component" "node") | nindent 2 }}
type: Opaque
data:
  access-key-id: {{ include "cratekeeper.text" .accessKeyId | b64enc }}
  secret-access-key: {{ include "cratekeeper.text" .secretAccessKey | b64enc }}
{{- end }}
{{- end }}
