{{/* What the archiver's and the restore's containers share. `role` selects the resources, and `env`
lists further variables. */}}
{{- define "emporium.archiveContainer" -}}
image: {{ include "emporium.archiveImage" .root | quote }}
imagePullPolicy: {{ .root.Values.image.pullPolicy | quote }}
command:
  {{- include "emporium.list" .command | nindent 2 }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  {{- include "emporium.containerSecurity" . | nindent 2 }}
{{- /* The place tells this release from another that has a copy of its volumes. */}}
{{- $place := dict "name" "ARCHIVE_PLACE" "value" (printf "%s/%s" .root.Release.Namespace .root.Release.Name) }}
{{ include "emporium.s3Environment" (dict "root" .root "s3" .root.Values.archive "env" (append .env $place)) }}
resources:
  {{- include "emporium.resources" . | nindent 2 }}
{{- end }}

{{/* Seconds by which a role's SIGTERM is delayed. When all pods are deleted at once, the order group
stops within 2 s, and the archivers then need a catalog with a majority to copy the last orders. */}}
{{- define "emporium.stopDelay" -}}
{{- if .root.Values.archive.url }}{{ get (dict "archive" 3 "catalog" 5) .role }}{{ end -}}
{{- end }}

{{/* The archive that empty volumes are restored from, if any. */}}
{{- define "emporium.restoreSource" -}}
{{- .Values.restore.from | default .Values.archive.url -}}
{{- end }}

{{/* Not empty if a new store starts when that archive is empty. An archive that restore.from names
must exist, unless it is the store's own and restore.ifExists is set. */}}
{{- define "emporium.restoreIsOptional" -}}
{{- $restore := .Values.restore -}}
{{- $own := eq (trimSuffix "/" $restore.from) (trimSuffix "/" .Values.archive.url) -}}
{{- if or (not $restore.from) (and $own $restore.ifExists) }}true{{ end -}}
{{- end }}

{{/* The catalog's init container. The order group needs none, because it copies the catalog's ledger. */}}
{{- define "emporium.restoreContainer" -}}
{{- $v := .Values -}}
{{- $peers := include "emporium.addresses" (dict "root" . "role" "catalog" "offset" $v.ports.healthOffset) -}}
{{- $source := include "emporium.restoreSource" . -}}
{{- $orders := include "emporium.addresses" (dict "root" . "role" "order" "offset" $v.ports.healthOffset) -}}
{{- $env := list -}}
{{- if include "emporium.restoreIsOptional" . }}{{ $env = list (dict "name" "RESTORE_IF_EXISTS" "value" "true") (dict "name" "RESTORE_ORDER" "value" $orders) }}{{ end -}}
{{- if include "emporium.publicByDefault" . }}{{ $env = append $env (dict "name" "RESTORE_PRIVATE_UNSET" "value" "true") }}{{ end -}}
{{- $command := list "python3" "-m" "emporium.admin._restore_replica" (include "emporium.literal" $source) "--data" "/data" "--catalog" $peers "--edition" $v.edition "--price-decimals" (int $v.priceDecimals) -}}
{{- with $v.archive.url }}{{ $command = concat $command (list "--archive" (include "emporium.literal" .)) }}{{ end -}}
{{- with $v.restore.until }}{{ $command = concat $command (list "--until" .) }}{{ end -}}
{{- with $v.restore.history }}{{ $command = concat $command (list "--history" .) }}{{ end -}}
- name: restore
  {{- include "emporium.archiveContainer" (dict "root" . "role" "catalog" "command" $command "env" $env) | nindent 2 }}
  volumeMounts:
    - name: tmp
      mountPath: /tmp
    - name: data
      mountPath: /data
    {{- with $v.extraVolumeMounts }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}

{{/* Egress rules for the archive's bucket and credentials. */}}
{{- define "emporium.archiveEgress" -}}
{{- $v := .Values -}}
- ports:
    {{- range $v.networkPolicy.bucketPorts | default (list (include "emporium.s3Port" $v.archive.endpoint | atoi)) }}
    - protocol: TCP
      port: {{ int . }}
    {{- end }}
{{- if not $v.archive.existingSecret }}
# STS, for web identity tokens.
- ports:
    - protocol: TCP
      port: 443
# The EKS Pod Identity agent, and the role of an EC2 instance.
- to:
    {{- range list "169.254.170.23/32" "fd00:ec2::23/128" "169.254.169.254/32" "fd00:ec2::254/128" }}
    - ipBlock:
        cidr: {{ . | quote }}
    {{- end }}
  ports:
    - protocol: TCP
      port: 80
{{- end }}
{{- end }}

{{- define "emporium.checkArchive" -}}
{{- $v := .Values -}}
{{- range $path, $url := dict "archive.url" $v.archive.url "restore.from" $v.restore.from -}}
{{- include "emporium.checkText" (dict "path" $path "text" $url "form" `^s3://[a-z0-9][-.a-z0-9]{1,61}[a-z0-9](/([^/\pC\pZ]| )+)*/?$` "allowed" "must be s3://BUCKET or s3://BUCKET/PREFIX, with a bucket name of 3 to 63 lowercase letters, digits, hyphens and dots, and a printable prefix without empty segments") -}}
{{- if or (gt (len $url) 900) (regexMatch `/\.\.?(/|$)` $url) -}}
{{- fail (printf "%s is %q: must have at most 900 bytes, and no segment . or .." $path $url) -}}
{{- end -}}
{{- end -}}
{{- include "emporium.checkText" (dict "path" "archive.endpoint" "text" $v.archive.endpoint "form" `^https?://([-.\w]+|\[[0-9A-Fa-f:.]+\])(:[1-9][0-9]{0,4})?(/\S*)?$` "allowed" "must be http://HOST[:PORT] or https://HOST[:PORT]") -}}
{{- if gt (include "emporium.s3Port" $v.archive.endpoint | atoi) 65535 -}}
{{- fail (printf "archive.endpoint is %q: its port must be at most 65535" $v.archive.endpoint) -}}
{{- end -}}
{{- if and $v.restore.until (toDate "2006-01-02T15:04:05Z07:00" $v.restore.until).IsZero -}}
{{- fail (printf "restore.until is %q: must be an RFC 3339 time with an offset, such as 2026-03-01T12:00:00Z" $v.restore.until) -}}
{{- end -}}
{{- include "emporium.checkText" (dict "path" "restore.history" "text" $v.restore.history "form" "^[0-9a-f]{16}-[0-9]+$" "allowed" "must be a history ID from the restore's log, such as 0123456789abcdef-1") -}}
{{- $source := include "emporium.restoreSource" . -}}
{{- if and $v.restore.ifExists (not $source) -}}
{{- fail "restore.ifExists is true, so the store needs an archive. Set archive.url=s3://BUCKET/PREFIX; see docs/operating/archive.md" -}}
{{- end -}}
{{- range $key, $text := pick $v.restore "until" "history" -}}
{{- if and $text (not $source) -}}
{{- fail (printf "restore.%s is %q, but there is no archive to restore: set restore.from" $key $text) -}}
{{- end -}}
{{- end -}}
{{- end }}
