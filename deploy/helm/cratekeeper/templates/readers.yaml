{{- if .Values.readReplicas.enabled -}}
{{- $pods := dict "root" . "role" "reader" -}}
{{- $name := include "cratekeeper.readers" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "cratekeeper.metadata" (dict "root" . "name" $name "component" "node") | nindent 2 }}
spec:
  {{- if not .Values.readReplicas.autoscaling.enabled }}
  replicas: {{ .Values.readReplicas.replicas }}
  {{- else }}
  {{- /* The autoscaler decides. Without the running number, Kubernetes would first scale to 1. An autoscaler never starts a set with 0 replicas. */}}
  {{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  replicas: {{ default $.Values.readReplicas.autoscaling.minReplicas .spec.replicas }}
  {{- end }}
  {{- end }}
  serviceName: {{ include "cratekeeper.headless" . | quote }}
  podManagementPolicy: Parallel
  minReadySeconds: {{ .Values.update.minReadySeconds }}
  updateStrategy:
    type: RollingUpdate
  selector:
    matchLabels:
      {{- include "cratekeeper.roleLabels" $pods | nindent 6 }}
  template:
    {{- include "cratekeeper.podTemplate" $pods | nindent 4 }}
  {{- if .Values.persistence.enabled }}
  {{- include "cratekeeper.claims" $pods | nindent 2 }}
  {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "cratekeeper.metadata" (dict "root" . "name" $name "component" "readers") | nindent 2 }}
spec:
  {{- with .Values.service.ipFamilyPolicy }}
  ipFamilyPolicy: {{ . }}
  {{- end }}
  {{- with .Values.service.trafficDistribution }}
  trafficDistribution: {{ . | quote }}
  {{- end }}
  ports:
    - name: http
      port: {{ include "cratekeeper.servicePort" . }}
      targetPort: http
      appProtocol: {{ ternary "http" "https" (eq (include "cratekeeper.tlsMode" .) "none") }}
  selector:
    {{- include "cratekeeper.roleLabels" $pods | nindent 4 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "cratekeeper.metadata" (dict "root" . "name" $name "component" "node") | nindent 2 }}
spec:
  maxUnavailable: 1
  # Readers have no vote, so the registry does not need those that are not ready.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "cratekeeper.roleLabels" $pods | nindent 6 }}
{{- with .Values.readReplicas.autoscaling }}
{{- if .enabled }}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  {{- include "cratekeeper.metadata" (dict "root" $ "name" $name "component" "node") | nindent 2 }}
spec:
  scaleTargetRef:
    apiVersion: apps/v1
    kind: StatefulSet
    name: {{ $name | quote }}
  minReplicas: {{ .minReplicas }}
  maxReplicas: {{ .maxReplicas }}
  metrics:
    - type: ContainerResource
      containerResource:
        name: cpu
        container: cratekeeper
        target:
          type: Utilization
          averageUtilization: {{ .targetCPUUtilizationPercentage }}
  {{- with .behavior }}
  behavior:
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}
{{- end }}
{{- end }}
