{{- /* The default limit of a request: none. GKE's controller, which comes with these policies, rejects routes that have the field. */ -}}
{{- define "cratekeeper.routeLimit" -}}
{{- if not (.Capabilities.APIVersions.Has "networking.gke.io/v1/GCPBackendPolicy") }}0s{{ end -}}
{{- end -}}
{{- with .Values.httpRoute -}}
{{- if .enabled -}}
{{- $name := include "cratekeeper.fullname" $ -}}
{{- $own := list -}}
{{- with .hostnames }}{{ $own = concat . (include "cratekeeper.docsHosts" $ | fromJsonArray) | uniq }}{{ end -}}
{{- $routes := list (dict "name" $name "hosts" $own "paths" (list "/")) -}}
{{- /* The paths of a route apply to all its hosts, so each old host has a route of its own. */ -}}
{{- range $host, $paths := include "cratekeeper.oldPaths" $ | fromJson -}}
{{- if not (has $host $own) }}{{ $routes = append $routes (dict "name" (printf "%s-%s" $name $host) "hosts" (list $host) "paths" $paths) }}{{ end -}}
{{- end -}}
{{- range $at, $route := $routes -}}
{{- if $at }}
---
{{ end -}}
{{- with $.Values.httpRoute -}}
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  {{- include "cratekeeper.metadata" (dict "root" $ "name" $route.name "component" "service" "annotations" .annotations) | nindent 2 }}
spec:
  parentRefs:
    {{- /* Both references contain the defaults that the API server adds. Otherwise, Argo CD would always report a difference. */}}
    {{- range .parentRefs }}
    {{- toYaml (list (mergeOverwrite (dict "group" "gateway.networking.k8s.io" "kind" "Gateway") .)) | nindent 4 }}
    {{- end }}
  {{- with $route.hosts }}
  hostnames:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  rules:
    - matches:
        {{- range $route.paths }}
        - path:
            type: PathPrefix
            value: {{ toYaml . }}
        {{- end }}
      backendRefs:
        - group: ""
          kind: Service
          name: {{ include "cratekeeper.fullname" $ | quote }}
          port: {{ include "cratekeeper.servicePort" $ }}
          weight: 1
      {{- with .timeouts }}
      {{- $times := dict }}
      {{- with default (include "cratekeeper.routeLimit" $) .request }}{{ $_ := set $times "request" . }}{{ end }}
      {{- with .backendRequest }}{{ $_ := set $times "backendRequest" . }}{{ end }}
      {{- with $times }}
      timeouts:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
