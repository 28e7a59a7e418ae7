{{/* One sentence for the notes: what the loss of blob storage, or of the nodes' volumes, would cost. */}}
{{- define "cratekeeper.losses" -}}
{{- $config := include "cratekeeper.stableConfig" . | fromJson -}}
{{- $backup := default dict $config.backup -}}
{{- $savesEvents := ne (toString $backup.events_in_bucket) "false" -}}
{{- if .Values.backup.cronJob.enabled -}}
{{- $backup = dict "to" .Values.backup.to "packages" .Values.backup.packages "bucket_packages" .Values.backup.bucketPackages -}}
{{- end -}}

{{- $isBucket := eq (include "cratekeeper.storageKind" .) "s3" -}}
{{- $storage := ternary (printf "s3://%v/" $config.tarballs.bucket) (printf "%v/" $config.tarballs.directory) $isBucket -}}
{{- $to := printf "%v/" $backup.to -}}
{{- $endpoint := toString $config.tarballs.endpoint -}}
{{- $isApart := or (not (hasPrefix $storage $to)) (ne $endpoint (default $endpoint ($config.backup).endpoint)) -}}
{{- $hasPackages := and $backup.to $isApart (ne (toString $backup.packages) "false") (or (ne (toString $backup.bucket_packages) "false") (not $isBucket)) -}}

{{- $packages := ternary "all packages" "the packages since the last backup" (not $hasPackages) -}}
{{- $changes := ternary "the whole registry" "the changes since the last backup" (not $backup.to) -}}
{{- if or $isBucket (include "cratekeeper.sharedDisk" .) -}}
{{- if $savesEvents }}{{ $changes = "the last minute of changes" }}{{ end -}}
Losing the {{ ternary "bucket" "shared volume" $isBucket }} would cost {{ $packages }}; losing all node volumes would cost {{ $changes }}.
{{- else -}}
Losing the volume would cost {{ if and $backup.to (not $hasPackages) }}all packages, and {{ end }}{{ $changes }}.
{{- end -}}
{{- end -}}
