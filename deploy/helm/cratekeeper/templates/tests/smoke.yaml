{{- if .Values.test.enabled -}}
{{- $job := dict "root" . "component" "smoke" "args" (list "smoke") "server" .Values.test.server "tokenSecret" .Values.test.tokenSecret "resources" .Values.test.resources -}}
{{- $name := printf "%s-smoke" (include "cratekeeper.fullname" .) -}}
{{- $hook := dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation" -}}
apiVersion: v1
kind: Pod
metadata:
  {{- include "cratekeeper.barePodMetadata" (dict "root" . "name" $name "labels" (include "cratekeeper.jobLabels" $job) "annotations" $hook "own" .Values.test) | nindent 2 }}
spec:
  {{- include "cratekeeper.jobSpec" $job | nindent 2 }}
{{- end }}
