{{/* The configuration of the nodes. What they get by environment is in _pod.tpl. */}}

{{- define "cratekeeper.clusterId" -}}
{{- include "cratekeeper.text" .Values.cluster.id | default (include "cratekeeper.fullname" .) -}}
{{- end -}}

{{- define "cratekeeper.adminSecret" -}}
{{- default (printf "%s-admin-token" (include "cratekeeper.fullname" .)) .Values.admin.existingSecret -}}
{{- end -}}

{{/* The Secret with S3 credentials, if they come from one. */}}
{{- define "cratekeeper.s3Secret" -}}
{{- $s3 := .Values.tarballs.s3 -}}
{{- if eq (include "cratekeeper.storageKind" .) "s3" -}}
{{- if $s3.existingSecret }}{{ $s3.existingSecret }}{{ else if $s3.accessKeyId }}{{ include "cratekeeper.fullname" . }}-s3{{ end -}}
{{- end -}}
{{- end -}}

{{/* The Secret with the certificate of the HTTP port, if it has one. */}}
{{- define "cratekeeper.tlsSecret" -}}
{{- if eq (include "cratekeeper.tlsMode" .) "existingSecret" }}{{ .Values.tls.existingSecret }}{{ else if eq (include "cratekeeper.tlsMode" .) "certManager" }}{{ include "cratekeeper.fullname" . }}-tls{{ end -}}
{{- end -}}

{{/* The Secret with the certificate between nodes, if there is one. */}}
{{- define "cratekeeper.peerSecret" -}}
{{- $mode := include "cratekeeper.peerMode" . -}}
{{- if eq $mode "existingSecret" }}{{ .Values.peerTls.existingSecret }}{{ end -}}
{{- if eq $mode "certManager" }}{{ include "cratekeeper.fullname" . }}-peer-tls{{ end -}}
{{- if eq $mode "selfSigned" }}{{ include "cratekeeper.selfSigned" . }}-tls{{ end -}}
{{- end -}}

{{/* Start of the names of the Secrets of `selfSigned`. Those that an older chart created are called like those of cert-manager. They stay in use,
because other names would mean another CA. */}}
{{- define "cratekeeper.selfSigned" -}}
{{- $old := printf "%s-peer" (include "cratekeeper.fullname" .) -}}
{{- $annotations := dig "metadata" "annotations" dict (lookup "v1" "Secret" .Release.Namespace (printf "%s-ca" $old)) -}}
{{- $ours := and (hasKey $annotations "helm.sh/resource-policy") (not (hasKey $annotations "cert-manager.io/certificate-name")) -}}
{{- ternary $old (printf "%s-self" $old) $ours -}}
{{- end -}}

{{/* The keys that the chart sets, as JSON. If they change, the pods restart. */}}
{{- define "cratekeeper.fixedConfig" -}}
{{- $listen := .Values.listenAddress -}}
{{- if and (contains ":" $listen) (not (hasPrefix "[" $listen)) }}{{ $listen = printf "[%s]" $listen }}{{ end -}}
{{- $secrets := "/run/cratekeeper" -}}
{{- $node := dict "data_dir" "/var/lib/cratekeeper" "drain_wait_seconds" .Values.drain.waitSeconds "drain_linger_seconds" .Values.drain.lingerSeconds -}}
{{- with include "cratekeeper.trustedCaFile" . }}{{ $_ := set $node "ca_file" . }}{{ end -}}
{{- $http := dict "listen" (printf "%s:8080" $listen) "public_url" (include "cratekeeper.publicUrl" .) -}}
{{- if ne (include "cratekeeper.tlsMode" .) "none" -}}
{{- $_ := set $http "tls_certificate" (printf "%s/tls/tls.crt" $secrets) -}}
{{- $_ := set $http "tls_key" (printf "%s/tls/tls.key" $secrets) -}}
{{- end -}}
{{- $cluster := dict "start" "ordinal" "id" (include "cratekeeper.clusterId" .) "admin_login" (include "cratekeeper.text" .Values.admin.login) "admin_token_file" (printf "%s/admin/token" $secrets) -}}
{{- $config := dict "node" $node "http" $http "cluster" $cluster -}}
{{- $peer := include "cratekeeper.peerConfig" . | fromJson -}}
{{- $peerHost := ternary (ternary "[::1]" "127.0.0.1" (contains ":" $listen)) $listen (empty $peer) -}}
{{- $_ := set $config "peer" (set $peer "listen" (printf "%s:8081" $peerHost)) -}}
{{- $_ := set $config "ops" (dict "listen" (printf "%s:9090" $listen)) -}}
{{- $_ := set $config "log" (dict "format" .Values.log.format "level" .Values.log.level) -}}
{{- $_ := set $config "tarballs" (include "cratekeeper.tarballsConfig" . | fromJson) -}}
{{- with include "cratekeeper.cacheConfig" . | fromJson }}{{ $_ := set $config "cache" . }}{{ end -}}
{{- with .Values.oldAddresses }}{{ $_ := set $config "registry" (dict "old_addresses" .) }}{{ end -}}
{{- range $name, $keys := .Values.upstreams }}{{ $_ := set $config (printf "upstream.%s" $name) $keys }}{{ end -}}
{{- range include "cratekeeper.identitySections" . | fromJsonArray }}{{ $_ := set $config .section .keys }}{{ end -}}
{{- $policy := dict -}}
{{- range $key, $source := .Values.policy }}
{{- /* YAML reads `off` without quotes as false. */ -}}
{{- if kindIs "bool" $source }}{{ $_ := set $policy $key "off" }}{{ else if $source }}{{ $_ := set $policy $key $source }}{{ end -}}
{{- end -}}
{{- with $policy }}{{ $_ := set $config "policy" . }}{{ end -}}
{{- with include "cratekeeper.backupConfig" .Values.backup | fromJson }}{{ $_ := set $config "backup" . }}{{ end -}}
{{- toJson $config -}}
{{- end -}}

{{- define "cratekeeper.peerConfig" -}}
{{- $mode := include "cratekeeper.peerMode" . -}}
{{- $config := dict -}}
{{- if eq $mode "insecure" -}}
{{- $config = dict "insecure" true -}}
{{- else if $mode -}}
{{- $files := "/run/cratekeeper/peer-tls" -}}
{{- $config = dict "tls_certificate" (printf "%s/tls.crt" $files) "tls_key" (printf "%s/tls.key" $files) "tls_ca" (printf "%s/ca.crt" $files) -}}
{{- end -}}
{{- toJson $config -}}
{{- end -}}

{{/* Do the nodes connect to the internet, for mirrors, advisories, sign-ins, the keys of issuers or webhooks? */}}
{{- define "cratekeeper.needsInternet" -}}
{{- range .Values.policy }}{{ if hasPrefix "http" (toString .) }}yes{{ end }}{{ end -}}
{{- if or .Values.signIn .Values.webhooks (.Values.config).old_tokens }}yes{{ end -}}
{{- range .Values.issuers }}{{ if not .keys_file }}yes{{ end }}{{ end -}}
{{- range .Values.upstreams }}{{ if not .offline }}yes{{ end }}{{ end -}}
{{- end -}}

{{/* Argument: the values in `backup`. Nodes copy packages and save events unless a key turns that off. */}}
{{- define "cratekeeper.backupConfig" -}}
{{- $config := dict -}}
{{- if and .to (not .cronJob.enabled) -}}
{{- $config = dict "to" .to "every" (default nil .every) -}}
{{- if eq (toString .bucketPackages) "false" }}{{ $_ := set $config "bucket_packages" false }}{{ end -}}
{{- end -}}
{{- if eq (toString .packages) "false" }}{{ $_ := set $config "packages" false }}{{ end -}}
{{- if kindIs "bool" .eventsInBucket }}{{ $_ := set $config "events_in_bucket" .eventsInBucket }}{{ end -}}
{{- toJson $config -}}
{{- end -}}

{{- define "cratekeeper.tarballsConfig" -}}
{{- $config := dict "kind" (include "cratekeeper.storageKind" .) -}}
{{- if eq (include "cratekeeper.storageKind" .) "disk" -}}
{{- $_ := set $config "directory" (ternary "/var/lib/cratekeeper-tarballs" "/var/lib/cratekeeper/tarballs" (not (empty .Values.tarballs.disk.existingClaim))) -}}
{{- else -}}
{{- with .Values.tarballs.s3 -}}
{{- range $key, $value := dict "bucket" .bucket "prefix" .prefix "region" .region "endpoint" .endpoint "encryption" .encryption "kms_key_id" .kmsKeyId -}}
{{- with include "cratekeeper.text" $value }}{{ $_ := set $config $key . }}{{ end -}}
{{- end -}}
{{- if eq (toString .checksums) "false" }}{{ $_ := set $config "checksums" false }}{{ end -}}
{{- if .pathStyle }}{{ $_ := set $config "path_style" true }}{{ end -}}
{{- if .redirectSeconds }}{{ $_ := set $config "redirect_seconds" .redirectSeconds }}{{ end -}}
{{- end -}}
{{- if include "cratekeeper.s3Secret" . }}{{ $_ := set $config "secret_access_key_file" "/run/cratekeeper/s3/secret-access-key" }}{{ end -}}
{{- end -}}
{{- toJson $config -}}
{{- end -}}

{{/* The keys that apply unless another value sets them, as JSON. They are written out, because a pinned image can have other defaults. */}}
{{- define "cratekeeper.defaultConfig" -}}
{{- $config := dict "registry" (dict "read_access" "authenticated") -}}
{{- if include "cratekeeper.sharedStorage" . }}{{ $_ := set $config "backup" (dict "events_in_bucket" true) }}{{ end -}}
{{- if .Values.tarballs.s3.bucket }}{{ $_ := set $config.backup "bucket_packages" (ne (toString .Values.backup.bucketPackages) "false") }}{{ end -}}
{{- if include "cratekeeper.peerSecret" . -}}
{{- /* Helm cannot put the cluster's name into the certificate of `selfSigned`, but that CA signs nothing else. */ -}}
{{- $_ := set $config "peer" (dict "require_cluster_in_certificate" (ne (include "cratekeeper.peerMode" .) "selfSigned")) -}}
{{- end -}}
{{- toJson $config -}}
{{- end -}}

{{/* `fixedConfig` with the values in `config` and `defaultConfig`, as JSON. Rejects keys that the chart sets itself, so that no two values contradict each other. */}}
{{- define "cratekeeper.stableConfig" -}}
{{- $config := include "cratekeeper.fixedConfig" . | fromJson -}}
{{- range $section, $keys := .Values.config -}}
{{- $fixed := default dict (get $config $section) -}}
{{- range $key, $value := $keys -}}
{{- if kindIs "invalid" $value }}{{ continue }}{{ end -}}
{{- if or (hasKey $fixed $key) (has (printf "%s.%s" $section $key) (list "node.name" "node.role" "peer.advertise" "cluster.peers" "cluster.restore_from" "cluster.restore_until" "cluster.restore_replaces" "tarballs.access_key_id" "sign_in.issuer")) -}}
{{- fail (printf "config.%s.%s: the chart sets this key from other values (see the table in its README); remove it from config" $section $key) -}}
{{- end -}}
{{- if has $key (list "admin_token" "secret_access_key") -}}
{{- fail (printf "config.%s.%s: secrets cannot be in a ConfigMap; use admin.existingSecret, tarballs.s3.existingSecret or extraEnv with a secretKeyRef" $section $key) -}}
{{- end -}}
{{- $_ := set $fixed $key $value -}}
{{- end -}}
{{- $_ := set $config $section $fixed -}}
{{- end -}}
{{- $config = mergeOverwrite (include "cratekeeper.defaultConfig" . | fromJson) $config -}}
{{- range $section, $keys := $config -}}
{{- if and (hasPrefix "webhook." $section) $keys.url (has $keys.format (list "slack" "teams")) -}}
{{- $value := printf "webhooks.%s" (trimPrefix "webhook." $section) -}}
{{- fail (printf "%s.url: the URL of a chat is a secret, and secrets cannot be in a ConfigMap. Put it into a Secret, name that in %s.existingSecret, and its key in %s.url_file" $value $value $value) -}}
{{- end -}}
{{- end -}}
{{- /* With a short grace period, transfers have less time. Otherwise, Kubernetes would kill the node. */ -}}
{{- with .Values.terminationGracePeriodSeconds -}}
{{- $left := sub (int .) (add (include "cratekeeper.drainSeconds" $) 10) -}}
{{- $_ := set $config.node "drain_finish_seconds" (min $left (int (dig "drain_finish_seconds" 120 $config.node))) -}}
{{- end -}}
{{- toJson $config -}}
{{- end -}}

{{/* The complete configuration. A running member ignores the additional keys, peers and restore. */}}
{{- define "cratekeeper.config" -}}
{{- $root := . -}}
{{- $config := include "cratekeeper.stableConfig" . | fromJson -}}
{{- $peers := list -}}
{{- range $ordinal := until (int (include "cratekeeper.replicas" .)) -}}
{{- $peers = append $peers (printf "%s-%d.%s:8081" (include "cratekeeper.fullname" $root) $ordinal (include "cratekeeper.peerDomain" $root)) -}}
{{- end -}}
{{- $_ := set $config.cluster "peers" $peers -}}
{{- if .Values.restore.from }}{{ $_ := set $config.cluster "restore_from" .Values.restore.from }}{{ end -}}
{{- with include "cratekeeper.text" .Values.restore.until }}{{ $_ := set $config.cluster "restore_until" . }}{{ end -}}
{{- with .Values.restore.replaces }}{{ $_ := set $config.cluster "restore_replaces" . }}{{ end -}}
{{- toJson $config -}}
{{- end -}}
