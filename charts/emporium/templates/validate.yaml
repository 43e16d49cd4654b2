{{- include "emporium.applyDefaults" . -}}
{{- /* What a schema can't say: values that don't fit each other. */}}
{{- $v := .Values }}
{{- $timeout := int64 ($v.heartbeat.failureTimeoutMs | default (mul 4 (int64 $v.heartbeat.intervalMs))) }}
{{- if gt (mul 4 (int64 $v.heartbeat.intervalMs)) $timeout }}
{{- fail (printf "heartbeat.intervalMs is %d: must be at most a quarter of heartbeat.failureTimeoutMs (%d)" (int64 $v.heartbeat.intervalMs) $timeout) }}
{{- end }}
{{- with $v.lease.ms }}
{{- if gt (mul 2 (int64 .)) $timeout }}
{{- fail (printf "lease.ms is %d: must be at most half of the failure timeout (%d)" (int64 .) $timeout) }}
{{- end }}
{{- end }}
{{- if eq (int $v.ports.internalOffset) (int $v.ports.healthOffset) }}
{{- fail (printf "ports.internalOffset and ports.healthOffset are both %d: they must differ" (int $v.ports.healthOffset)) }}
{{- end }}
{{- if and $v.secrets.acceptPrevious (lt (int $v.secrets.generation) 2) }}
{{- fail "secrets.acceptPrevious is true, but secrets.generation is 1: it must be at least 2" }}
{{- end }}
{{- if and $v.secrets.existing (ne $v.secrets.tokenRotation "none") }}
{{- fail (printf "secrets.tokenRotation is %q: with secrets.existing it must be none. Put both tokens in your Secret's key instead, newest first" $v.secrets.tokenRotation) }}
{{- end }}
{{- $dialects := index (dict "shop" (list "course") "bookstore" (list "course") "stocks" (list "course" "002") "toys" (list "course" "003" "004")) $v.edition }}
{{- if not (has ($v.dialect | default "course") $dialects) }}
{{- fail (printf "dialect is %q: edition %s supports %s" $v.dialect $v.edition (join ", " $dialects)) }}
{{- end }}
{{- range $role := list "frontend" "cache" "catalog" "order" }}
{{- $top := add (index $v $role).port (max $v.ports.internalOffset $v.ports.healthOffset) }}
{{- if gt $top 65535 }}
{{- fail (printf "%s.port is %d: adding the port offsets gives %d, which exceeds 65535" $role (int (index $v $role).port) $top) }}
{{- end }}
{{- end }}
{{- if and $v.frontend.autoscaling.enabled (lt (int $v.frontend.autoscaling.maxReplicas) (int $v.frontend.replicas)) }}
{{- fail (printf "frontend.autoscaling.maxReplicas is %d: must be at least frontend.replicas (%d)" (int $v.frontend.autoscaling.maxReplicas) (int $v.frontend.replicas)) }}
{{- end }}
{{- if $v.private }}
{{- if $v.faults }}
{{- fail "private is true, but faults opens every route. Set faults=false" }}
{{- end }}
{{- if $v.client.job.enabled }}
{{- fail "private is true, but the test job's customers have no token. Set client.job.enabled=false" }}
{{- end }}
{{- end }}
{{- if and (eq $v.edition "shop") $v.client.job.enabled (not $v.faults) }}
{{- fail "client.job.enabled is true, but the job places test orders: in the shop edition it requires faults=true" }}
{{- end }}
{{- $installed := include "emporium.installed" (dict "root" . "role" "catalog") | fromJson }}
{{- $edition := dig "env" "EMPORIUM_EDITION" $v.edition $installed }}
{{- if and $installed.pods (ne (eq $edition "shop") (eq $v.edition "shop")) }}
{{- include "emporium.refuseChange" (dict "path" "edition" "new" $v.edition "old" $edition "default" "bookstore" "why" "which cannot change" "installed" $installed) }}
{{- end }}
{{- if and (ne (int $v.priceDecimals) 2) (ne $v.edition "shop") }}
{{- fail (printf "priceDecimals is %d: edition %s supports only 2. Set edition=shop" (int $v.priceDecimals) $v.edition) }}
{{- end }}
{{- $decimals := dig "env" "EMPORIUM_PRICE_DECIMALS" "2" $installed | int }}
{{- if and $installed (ne $decimals (int $v.priceDecimals)) }}
{{- include "emporium.refuseChange" (dict "path" "priceDecimals" "new" (int $v.priceDecimals) "old" $decimals "default" 2 "why" "and a change would alter the value of every price" "installed" $installed) }}
{{- end }}
{{- $wasPrivate := eq (dig "env" "EMPORIUM_PRIVATE" "" $installed) "true" }}
{{- if and $wasPrivate (include "emporium.publicByDefault" .) }}
{{- fail "private is not set, but the installed store is private. Set private=true, or upgrade with --reset-then-reuse-values. To make the store public, set private=false" }}
{{- end }}
{{- if and $installed (not $wasPrivate) (not $v.private) (include "emporium.private" .) }}
{{- fail "private is not set, so the shop would become private, but the installed shop is public. If visitors read its items without a token, set private=false; otherwise set private=true" }}
{{- end }}
{{- with dig "env" "EMPORIUM_ARCHIVE" "" $installed }}
{{- if not (or $v.archive.url $v.acknowledge.noArchive) }}
{{- fail (printf "archive.url is not set, but the installed store archives to %s. Set it, or upgrade with --reset-then-reuse-values. To end the archive, set acknowledge.noArchive=true" .) }}
{{- end }}
{{- end }}
{{- include "emporium.checkModes" . }}
{{- include "emporium.checkImages" . }}
{{- include "emporium.checkArchive" . }}
{{- include "emporium.checkTexts" . }}
{{- include "emporium.checkMaps" . }}
{{- include "emporium.checkEnvironment" . }}
{{- include "emporium.checkExtras" . }}
{{- include "emporium.checkPromises" . }}
{{- include "emporium.checkTlsValues" . }}
{{- include "emporium.checkExposure" . }}
{{- include "emporium.checkTlsRollout" . }}
{{- include "emporium.checkStorageClass" . }}
{{- include "emporium.checkFinalize" . }}
{{- if gt (len .Values.items) 1000000 }}
{{- fail (printf "items has %d bytes: must be at most 1000000 to fit in a ConfigMap. Drop unused columns with `emporium check-items FILE --output NEW`" (len .Values.items)) }}
{{- end }}
{{- if $v.monitoring.prometheusRule.legacyAlertNames }}
{{- fail "monitoring.prometheusRule.legacyAlertNames is true, but the alerts have only their current names. Add the names in docs/CHANGELOG.md#removed-names to your routes and silences, and then set it to false" }}
{{- end }}
{{- if and $v.monitoring.serviceMonitor.enabled $v.networkPolicy.enabled (not $v.networkPolicy.monitoringFrom) }}
{{- fail "networkPolicy.monitoringFrom is empty: it must select your Prometheus pods when monitoring.serviceMonitor is enabled" }}
{{- end }}
{{- /* Last, so that nobody stops a store for an upgrade that then fails. */}}
{{- include "emporium.checkFullStop" . }}
