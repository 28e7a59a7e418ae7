{{/* Text from values that YAML or --set have read as a number or a boolean. */}}

{{/* Helm reads each number in a file as a float, and would print 20270101 with an exponent. Null is empty. */}}
{{- define "cratekeeper.text" -}}
{{- if kindIs "float64" . -}}
{{- if ge . 9007199254740992.0 -}}
{{- fail "a number in the values has 16 or more digits, so Helm may have rounded it; put it in quotes" -}}
{{- end -}}
{{- if ne . (floor .) -}}
{{- fail (printf "the number %v in the values must be text, and YAML may have dropped zeros at its end; put it in quotes" .) -}}
{{- end -}}
{{- toJson . -}}
{{- else if not (kindIs "invalid" .) -}}
{{- . -}}
{{- end -}}
{{- end -}}

{{/* Merges a list of label or annotation maps, as YAML. Later ones win, and null removes a key. */}}
{{- define "cratekeeper.textMap" -}}
{{- $merged := dict -}}
{{- range $map := . -}}
{{- range $key, $value := $map -}}
{{- if kindIs "invalid" $value }}{{ $_ := unset $merged $key }}{{ else }}{{ $_ := set $merged $key (include "cratekeeper.text" $value) }}{{ end -}}
{{- end -}}
{{- end -}}
{{- with $merged }}{{ toYaml . }}{{ end -}}
{{- end -}}
