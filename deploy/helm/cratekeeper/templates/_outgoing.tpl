{{/* CAs and the proxy for outgoing connections. With --reuse-values, the values of an older release have no `trustedCa` and no `proxy`. */}}

{{- define "cratekeeper.trustedCaFile" -}}
{{- if or (.Values.trustedCa).configMap (.Values.trustedCa).secret }}/run/cratekeeper/outgoing-ca/ca.crt{{ end -}}
{{- end -}}

{{/* `env`, `volumes` and `mounts` of a node, as JSON. Its configuration names the CA file. Arguments: root, and for a client its server. */}}
{{- define "cratekeeper.outgoing" -}}
{{- $parts := dict "env" (include "cratekeeper.proxyEnv" . | fromJsonArray) "volumes" list "mounts" list -}}
{{- with $file := include "cratekeeper.trustedCaFile" .root -}}
{{- $ca := $.root.Values.trustedCa -}}
{{- $items := list (dict "key" (default "ca.crt" $ca.key) "path" (base $file)) -}}
{{- $volume := dict "configMap" (dict "name" $ca.configMap "items" $items) -}}
{{- if $ca.secret }}{{ $volume = dict "secret" (dict "secretName" $ca.secret "items" $items) }}{{ end -}}
{{- $_ := set $parts "volumes" (list (set $volume "name" "outgoing-ca")) -}}
{{- $_ := set $parts "mounts" (list (dict "name" "outgoing-ca" "mountPath" (dir $file) "readOnly" true)) -}}
{{- end -}}
{{- toJson $parts -}}
{{- end -}}

{{/* The same for jobs and workers, with their connection to the registry. Arguments: root, and if needed server. */}}
{{- define "cratekeeper.clientOutgoing" -}}
{{- $test := .root.Values.test -}}
{{- $server := coalesce .server (and $test.caSecret $test.server) (include "cratekeeper.askUrl" .root) -}}
{{- $parts := include "cratekeeper.outgoing" (dict "root" .root "server" $server) | fromJson -}}
{{- $env := prepend $parts.env (dict "name" "CRATEKEEPER_SERVER" "value" $server) -}}
{{- $file := include "cratekeeper.trustedCaFile" .root -}}

{{- with $test.caSecret -}}
{{- if $file -}}
{{- /* The CLI accepts one CA file, so the other becomes a system CA. The directory keeps the public ones. */ -}}
{{- $env = concat $env (list (dict "name" "SSL_CERT_FILE" "value" $file) (dict "name" "SSL_CERT_DIR" "value" "/etc/ssl/certs")) -}}
{{- end -}}
{{- $file = "/run/cratekeeper/registry-ca/ca.crt" -}}
{{- $secret := dict "secretName" . "items" (list (dict "key" "ca.crt" "path" "ca.crt")) -}}
{{- $_ := set $parts "volumes" (append $parts.volumes (dict "name" "registry-ca" "secret" $secret)) -}}
{{- $_ := set $parts "mounts" (append $parts.mounts (dict "name" "registry-ca" "mountPath" (dir $file) "readOnly" true)) -}}
{{- end -}}

{{- with $file }}{{ $env = append $env (dict "name" "CRATEKEEPER_CA_FILE" "value" .) }}{{ end -}}
{{- toJson (set $parts "env" $env) -}}
{{- end -}}

{{- define "cratekeeper.proxyEnv" -}}
{{- $proxy := default dict .root.Values.proxy -}}
{{- $env := list -}}
{{- if or $proxy.url $proxy.existingSecret -}}
{{- $source := dict "value" $proxy.url -}}
{{- with $proxy.existingSecret }}{{ $source = dict "valueFrom" (dict "secretKeyRef" (dict "name" . "key" "url")) }}{{ end -}}
{{- range list "HTTPS_PROXY" "HTTP_PROXY" }}{{ $env = append $env (merge (dict "name" .) $source) }}{{ end -}}
{{- $env = append $env (dict "name" "NO_PROXY" "value" (include "cratekeeper.noProxy" .)) -}}
{{- end -}}
{{- toJson $env -}}
{{- end -}}

{{/* The two networks contain the addresses at which AWS gives credentials to pods and machines. */}}
{{- define "cratekeeper.noProxy" -}}
{{- $values := .root.Values -}}
{{- $hosts := list "localhost" "127.0.0.1" "::1" "169.254.0.0/16" "fd00:ec2::/32" ".svc" (printf ".%s" $values.clusterDomain) -}}
{{- range compact (list (include "cratekeeper.publicUrl" .root) .server) }}{{ $hosts = append $hosts (urlParse .).hostname }}{{ end -}}

{{- /* A name without a dot is a Service in this namespace. */ -}}
{{- with $values.tarballs.s3.endpoint -}}
{{- if not (regexMatch "[.:]" (urlParse .).hostname) }}{{ $hosts = append $hosts (urlParse .).hostname }}{{ end -}}
{{- end -}}

{{- /* Go programs accept `*.domain` and `host:port`, so companies' lists contain them. Cargo would ignore such entries. */ -}}
{{- range regexSplit "[,\\s]+" (join "," $values.proxy.noProxy) -1 -}}
{{- $hosts = append $hosts (regexReplaceAll "^([^:]+):[0-9]+$" (replace "*." "." .) "${1}") -}}
{{- end -}}
{{- $hosts | compact | uniq | join "," -}}
{{- end -}}

{{- define "cratekeeper.checkOutgoing" -}}
{{- if and (.Values.trustedCa).configMap (.Values.trustedCa).secret -}}
{{- fail "trustedCa.configMap and trustedCa.secret are both set: put all certificates into one of them, and leave the other empty" -}}
{{- end -}}
{{- with (.Values.proxy).url -}}
{{- if or (contains "@" .) $.Values.proxy.existingSecret -}}
{{- fail "proxy.url: a URL with a password is a secret; put it into the key `url` of proxy.existingSecret, and leave proxy.url empty" -}}
{{- end -}}
{{- end -}}
{{- end -}}
