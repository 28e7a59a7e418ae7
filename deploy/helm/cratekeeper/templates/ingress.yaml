{{- with .Values.ingress -}}
{{- if .enabled -}}
{{- $annotations := mergeOverwrite (dict) (default dict $.Values.commonAnnotations) (default dict .annotations) -}}
{{- with include "cratekeeper.traefikFailover" $ -}}
{{- $key := "traefik.ingress.kubernetes.io/router.middlewares" -}}
{{- $_ := set $annotations $key (list (get $annotations $key) . | compact | join ",") -}}
{{- end -}}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  {{- include "cratekeeper.metadata" (dict "root" $ "name" (include "cratekeeper.fullname" $) "component" "service" "annotations" $annotations) | nindent 2 }}
spec:
  {{- with .className }}
  ingressClassName: {{ . | quote }}
  {{- end }}
  {{- with .tls }}
  tls:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  rules:
    {{- $own := concat .hosts (include "cratekeeper.docsHosts" $ | fromJsonArray) | uniq }}
    {{- $old := include "cratekeeper.oldPaths" $ | fromJson }}
    {{- range concat $own (keys $old | sortAlpha) | uniq }}
    - host: {{ . | quote }}
      http:
        paths:
          {{- range ternary (list "/") (get $old .) (has . $own) }}
          - path: {{ . | toYaml }}
            pathType: Prefix
            backend:
              service:
                name: {{ include "cratekeeper.fullname" $ | quote }}
                port:
                  name: http
          {{- end }}
    {{- end }}
{{- end }}
{{- end }}
