{{/* What the pods of nodes, jobs, workers and rescues have in common. */}}

{{/* Arguments: root, labels, `own` (the values of this kind of pod), and if needed annotations. Jobs and workers never get the nodes'
podAnnotations, which can grant cloud roles, or inject secrets and sidecars. */}}
{{- define "cratekeeper.podMetadata" -}}
{{- $values := .root.Values -}}
{{- $podLabels := ternary .own.podLabels $values.podLabels (kindIs "map" .own.podLabels) -}}
labels:
  {{- include "cratekeeper.textMap" (list $values.commonLabels $podLabels (fromYaml .labels)) | nindent 2 }}
{{- with include "cratekeeper.textMap" (list $values.commonPodAnnotations .own.podAnnotations .annotations) }}
annotations:
  {{- . | nindent 2 }}
{{- end }}
{{- end -}}

{{/* The same for a pod without a controller. Also needs name. */}}
{{- define "cratekeeper.barePodMetadata" -}}
{{- $pod := include "cratekeeper.podMetadata" . | fromYaml -}}
{{- include "cratekeeper.metadata" (dict "root" .root "name" .name "labels" $pod.labels "annotations" $pod.annotations) -}}
{{- end -}}

{{/* Arguments: root, and role for the placement of a reader. */}}
{{- define "cratekeeper.podSettings" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  {{- include "cratekeeper.podSecurity" .root | nindent 2 }}
{{- with .root.Values.imagePullSecrets }}
imagePullSecrets:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .root.Values.priorityClassName }}
priorityClassName: {{ . | quote }}
{{- end }}
{{- range $key := list "nodeSelector" "tolerations" }}
{{- with include "cratekeeper.placement" (dict "root" $.root "role" (default "voter" $.role) "key" $key) }}
{{ . }}
{{- end }}
{{- end }}
{{- end -}}

{{/* A value of readReplicas, or the voters' one where it is null. */}}
{{- define "cratekeeper.placement" -}}
{{- $values := .root.Values -}}
{{- /* Some releases of Helm leave out values that are null. `get` would then return a string. */ -}}
{{- $own := index $values.readReplicas .key -}}
{{- $value := get $values .key -}}
{{- if and (eq .role "reader") (not (kindIs "invalid" $own)) }}{{ $value = $own }}{{ end -}}
{{- if and $value (eq .key "nodeSelector") }}{{ $value = include "cratekeeper.textMap" (list $value) | fromYaml }}{{ end -}}
{{- with $value -}}
{{ $.key }}:
  {{- toYaml . | nindent 2 }}
{{- end -}}
{{- end -}}

{{/* OpenShift gives each namespace its own IDs, and refuses pods with others. So the default IDs are left out there. */}}
{{- define "cratekeeper.podSecurity" -}}
{{- $context := deepCopy (default dict .Values.podSecurityContext) -}}
{{- if .Capabilities.APIVersions.Has "security.openshift.io/v1" -}}
{{- range $key := list "runAsUser" "runAsGroup" "fsGroup" -}}
{{- if eq (get $context $key | toString) "65532" }}{{ $_ := unset $context $key }}{{ end -}}
{{- end -}}
{{- end -}}
{{- toYaml $context -}}
{{- end -}}
