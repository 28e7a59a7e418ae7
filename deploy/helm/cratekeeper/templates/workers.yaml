{{- range $kind, $worker := dict "docs" .Values.docsWorker "sbom" .Values.sbomWorker -}}
{{- with $worker -}}
{{- if .image -}}
{{- $job := dict "root" $ "component" $kind -}}
{{- $name := printf "%s-%s" (include "cratekeeper.fullname" $) $kind -}}
{{- $outgoing := include "cratekeeper.clientOutgoing" $job | fromJson }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "cratekeeper.metadata" (dict "root" $ "name" $name "component" $kind) | nindent 2 }}
spec:
  replicas: 1
  # Two workers would do the same work.
  strategy:
    type: Recreate
  selector:
    matchLabels:
      {{- include "cratekeeper.jobLabels" $job | nindent 6 }}
  template:
    metadata:
      {{- include "cratekeeper.podMetadata" (dict "root" $ "labels" (include "cratekeeper.jobLabels" $job) "own" .) | nindent 6 }}
    spec:
      # Without the ServiceAccount of the nodes, which can have access to the bucket.
      {{- include "cratekeeper.podSettings" $job | nindent 6 }}
      containers:
        - name: {{ $kind }}
          image: {{ .image | quote }}
          imagePullPolicy: {{ $.Values.image.pullPolicy }}
          command:
            - cratekeeper
            {{- toYaml (ternary (list "docs" "publish" "--follow") (list "sbom" "worker") (eq $kind "docs")) | nindent 12 }}
            {{- if .unconfined }}
            - --unconfined
            {{- end }}
          workingDir: /tmp
          env:
            {{- toYaml $outgoing.env | nindent 12 }}
            - name: CRATEKEEPER_TOKEN_FILE
              value: /run/cratekeeper/{{ $kind }}/token
            - name: HOME
              value: /tmp
            {{- if eq $kind "docs" }}
            - name: CARGO_HOME
              value: /tmp/cargo
            {{- end }}
          {{- with .resources }}
          resources:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          securityContext:
            {{- toYaml $.Values.securityContext | nindent 12 }}
          volumeMounts:
            - name: tmp
              mountPath: /tmp
            - name: token
              mountPath: /run/cratekeeper/{{ $kind }}
              readOnly: true
            {{- with $outgoing.mounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: tmp
          emptyDir:
            sizeLimit: {{ .volumeSize }}
        - name: token
          secret:
            secretName: {{ .tokenSecret | quote }}
            defaultMode: 288
            items:
              - key: token
                path: token
        {{- with $outgoing.volumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- if $.Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "cratekeeper.metadata" (dict "root" $ "name" $name "component" $kind) | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "cratekeeper.jobLabels" $job | nindent 6 }}
  policyTypes:
    - Ingress
    - Egress
  egress:
    # DNS. The pods of OpenShift's DNS listen on 5353, and policies see the port of the pod.
    - ports:
        - port: 53
          protocol: UDP
        - port: 53
          protocol: TCP
        - port: 5353
          protocol: UDP
        - port: 5353
          protocol: TCP
    - ports:
        - port: 8080
          protocol: TCP
      to:
        - podSelector:
            matchLabels:
              {{- include "cratekeeper.nodeLabels" $ | nindent 14 }}
    {{- with .egress }}
    {{- toYaml . | nindent 4 }}
    {{- else }}
    # Everything except the addresses at which clouds give credentials to a machine.
    - to:
        - namespaceSelector: {}
        - ipBlock:
            cidr: 0.0.0.0/0
            except:
              - 100.100.100.200/32
              - 168.63.129.16/32
              - 169.254.0.0/16
              - 192.0.0.192/32
        - ipBlock:
            cidr: "::/0"
            except:
              - 64:ff9b::a9fe:0/112
              - fd00:42::42/128
              - fd00:a9fe:a9fe::1/128
              - fd00:c1::a9fe:a9fe/128
              - fd00:ec2::/32
              - fd20:ce::254/128
              - fe80::/10
    {{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
