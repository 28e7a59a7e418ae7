{{- if .Values.networkPolicy.enabled -}}
{{- $nodes := include "cratekeeper.nodeLabels" . -}}
{{- /* Ports have numbers here. For a name, the network of OpenShift opens all ports. */ -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "cratekeeper.metadata" (dict "root" . "name" (include "cratekeeper.fullname" .) "component" "node") | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- $nodes | nindent 6 }}
  policyTypes:
    - Ingress
    {{- if .Values.networkPolicy.egress }}
    - Egress
    {{- end }}
  ingress:
    - ports:
        - port: 8081
          protocol: TCP
      from:
        - podSelector:
            matchLabels:
              {{- $nodes | nindent 14 }}
    - ports:
        - port: 8080
          protocol: TCP
      {{- with .Values.networkPolicy.http.from }}
      from:
        # The jobs of this release.
        - podSelector:
            matchLabels:
              {{- include "cratekeeper.selectorLabels" $ | nindent 14 }}
        {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- with .Values.networkPolicy.ops.from }}
    - ports:
        - port: 9090
          protocol: TCP
      from:
        {{- toYaml . | nindent 8 }}
    {{- end }}
  {{- with .Values.networkPolicy.egress }}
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
        - port: 8081
          protocol: TCP
      to:
        - podSelector:
            matchLabels:
              {{- $nodes | nindent 14 }}
    {{- if include "cratekeeper.needsInternet" $ }}
    # Mirrored registries, advisories, the sign-in provider, issuers and webhooks.
    - ports:
        - port: 443
          protocol: TCP
      to:
        - ipBlock:
            cidr: 0.0.0.0/0
            except:
              - 10.0.0.0/8
              - 100.64.0.0/10
              - 169.254.0.0/16
              - 172.16.0.0/12
              - 192.168.0.0/16
        - ipBlock:
            cidr: "::/0"
            except:
              - fc00::/7
              - fe80::/10
    {{- end }}
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}
