{{/* Who identifies people (`signIn`) and jobs (`issuers`), who gets events (`webhooks`), and the Secrets with their files. */}}

{{/* A list in JSON. Each item has the value of the chart, the section of the configuration, its keys, the Secret, and the keys of the Secret
that the section uses: a file name without a slash is one of them. */}}
{{- define "cratekeeper.identitySections" -}}
{{- $sections := list -}}
{{- with .Values.signIn -}}
{{- $sections = append $sections (dict "value" "signIn" "section" "sign_in" "volume" "sign-in" "keys" .) -}}
{{- end -}}
{{- range $name, $keys := .Values.issuers -}}
{{- $sections = append $sections (dict "value" (printf "issuers.%s" $name) "section" (printf "issuer.%s" $name) "volume" (printf "issuer-%s" $name) "keys" $keys) -}}
{{- end -}}
{{- range $name, $keys := .Values.webhooks -}}
{{- $sections = append $sections (dict "value" (printf "webhooks.%s" $name) "section" (printf "webhook.%s" $name) "volume" (printf "webhook-%s" $name) "keys" $keys) -}}
{{- end -}}
{{- range $section := $sections -}}
{{- $keys := omit $section.keys "existingSecret" -}}
{{- with $keys.client_id }}{{ $_ := set $keys "client_id" (include "cratekeeper.text" .) }}{{ end -}}
{{- $files := list -}}
{{- range $key, $file := $section.keys -}}
{{- if and (hasSuffix "_file" $key) $file (not (hasPrefix "/" (toString $file))) -}}
{{- $files = append $files $file -}}
{{- $_ := set $keys $key (printf "/run/cratekeeper/%s/%s" $section.volume $file) -}}
{{- end -}}
{{- end -}}
{{- $_ := set $section "secret" (default "" $section.keys.existingSecret) -}}
{{- $_ := set $section "files" (uniq $files) -}}
{{- $_ := set $section "keys" $keys -}}
{{- end -}}
{{- toJson $sections -}}
{{- end -}}

{{/* As a list, in YAML; 288 is 0440. */}}
{{- define "cratekeeper.identityVolumes" -}}
{{- $volumes := list -}}
{{- range include "cratekeeper.identitySections" . | fromJsonArray -}}
{{- if .secret -}}
{{- $items := list -}}
{{- range .files }}{{ $items = append $items (dict "key" . "path" .) }}{{ end -}}
{{- $volumes = append $volumes (dict "name" .volume "secret" (dict "secretName" .secret "defaultMode" 288 "items" $items)) -}}
{{- end -}}
{{- end -}}
{{- toYaml $volumes -}}
{{- end -}}

{{- define "cratekeeper.identityMounts" -}}
{{- $mounts := list -}}
{{- range include "cratekeeper.identitySections" . | fromJsonArray -}}
{{- if .secret }}{{ $mounts = append $mounts (dict "name" .volume "mountPath" (printf "/run/cratekeeper/%s" .volume) "readOnly" true) }}{{ end -}}
{{- end -}}
{{- toYaml $mounts -}}
{{- end -}}

{{- define "cratekeeper.checkIdentity" -}}
{{- with .Values.signIn -}}
{{- if not (and .issuer .client_id) -}}
{{- fail "signIn needs issuer and client_id: set them to the URL of the provider, and to the ID that it has given to this registry" -}}
{{- end -}}
{{- end -}}
{{- range include "cratekeeper.identitySections" . | fromJsonArray -}}
{{- if and .files (not .secret) -}}
{{- fail (printf "%s: `%s` is a key of a Secret; name the Secret in %s.existingSecret, or write an absolute path on an extra volume" .value (first .files) .value) -}}
{{- end -}}
{{- if and .secret (not .files) -}}
{{- fail (printf "%s.existingSecret: no setting uses this Secret; set one to a key of it, such as ca_file: ca.crt" .value) -}}
{{- end -}}
{{- end -}}
{{- end -}}
