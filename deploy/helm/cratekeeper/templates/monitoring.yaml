{{- with .Values.metrics }}
{{- if .serviceMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "cratekeeper.metadata" (dict "root" $ "name" (include "cratekeeper.fullname" $) "component" "node" "labels" .serviceMonitor.labels) | nindent 2 }}
spec:
  selector:
    matchLabels:
      {{- include "cratekeeper.selectorLabels" $ | nindent 6 }}
      app.kubernetes.io/component: peers
  namespaceSelector:
    matchNames:
      - {{ $.Release.Namespace | quote }}
  endpoints:
    - port: ops
      path: /metrics
      interval: {{ .serviceMonitor.interval | quote }}
      scrapeTimeout: {{ .serviceMonitor.scrapeTimeout | quote }}
{{- end }}
{{- $rules := $.Files.Get "files/alerts.yaml" }}
{{- if .serviceMonitor.enabled }}
{{- /* Prometheus gives these labels to the nodes. With them, a cluster that it has never reached raises an alert, too. */}}
{{- $labels := printf "namespace=%q, job=%q" $.Release.Namespace (include "cratekeeper.headless" $) }}
{{- $rules = replace "absent(cratekeeper_ready)" (printf "absent(cratekeeper_ready{%s})" $labels) $rules }}
{{- end }}
{{- with .prometheusRule.runbooks }}
{{- $rules = replace "https://cratekeeper.example/runbooks" (trimSuffix "/" .) $rules }}
{{- else }}
{{- $rules = regexReplaceAll "\n +runbook_url: .*" $rules "" }}
{{- end }}
{{- if and .prometheusRule.enabled $rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "cratekeeper.metadata" (dict "root" $ "name" (include "cratekeeper.fullname" $) "component" "node" "labels" .prometheusRule.labels) | nindent 2 }}
spec:
  {{- $rules | nindent 2 }}
{{- end }}
{{- if .dashboards.enabled }}
{{- range $path, $_ := $.Files.Glob "files/dashboards/*.json" }}
{{- $file := base $path }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "cratekeeper.metadata" (dict "root" $ "name" (printf "%s-dashboard-%s" (include "cratekeeper.fullname" $) (trimSuffix ".json" $file)) "component" "dashboard" "labels" $.Values.metrics.dashboards.labels "annotations" $.Values.metrics.dashboards.annotations) | nindent 2 }}
data:
  cratekeeper-{{ $file }}: |
    {{- $.Files.Get $path | trim | nindent 4 }}
{{- end }}
{{- end }}
{{- end }}
