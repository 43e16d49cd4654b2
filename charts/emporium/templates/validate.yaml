{{- /* What a schema can't say: values that don't fit each other. */}}
{{- $v := .Values }}
{{- $timeout := int64 ($v.heartbeat.failureTimeoutMs | default (mul 4 (int64 $v.heartbeat.intervalMs))) }}
{{- if gt (mul 4 (int64 $v.heartbeat.intervalMs)) $timeout }}
{{- fail (printf "heartbeat.intervalMs is %d: at most a quarter of heartbeat.failureTimeoutMs, %d" (int64 $v.heartbeat.intervalMs) $timeout) }}
{{- end }}
{{- with $v.lease.ms }}
{{- if gt (mul 2 (int64 .)) $timeout }}
{{- fail (printf "lease.ms is %d: at most half of the failure timeout, %d" (int64 .) $timeout) }}
{{- end }}
{{- end }}
{{- if eq (int $v.ports.internalOffset) (int $v.ports.healthOffset) }}
{{- fail "ports.internalOffset and ports.healthOffset are equal: two ports can't be one" }}
{{- end }}
{{- if and $v.secrets.acceptPrevious (lt (int $v.secrets.generation) 2) }}
{{- fail "secrets.acceptPrevious is set, and secrets.generation is 1: there is no secret before the first" }}
{{- end }}
{{- $dialects := index (dict "bookstore" (list "course") "stocks" (list "course" "002") "toys" (list "course" "003" "004")) $v.edition }}
{{- if not (has ($v.dialect | default "course") $dialects) }}
{{- fail (printf "dialect is %q: edition %s has %s" $v.dialect $v.edition (join ", " $dialects)) }}
{{- end }}
{{- range $role := list "frontend" "cache" "catalog" "order" }}
{{- $top := add (index $v $role).port (max $v.ports.internalOffset $v.ports.healthOffset) }}
{{- if gt $top 65535 }}
{{- fail (printf "%s.port is %d: with its offsets it would need port %d" $role (int (index $v $role).port) $top) }}
{{- end }}
{{- end }}
{{- if and $v.frontend.autoscaling.enabled (lt (int $v.frontend.autoscaling.maxReplicas) (int $v.frontend.replicas)) }}
{{- fail (printf "frontend.autoscaling.maxReplicas is %d: at least frontend.replicas, %d" (int $v.frontend.autoscaling.maxReplicas) (int $v.frontend.replicas)) }}
{{- end }}
{{- if and $v.tls.existingSecret $v.tls.certManager.enabled }}
{{- fail (printf "tls.existingSecret is %q, and tls.certManager is enabled: one of them has the certificates" $v.tls.existingSecret) }}
{{- end }}
{{- include "emporium.checkTexts" . }}
{{- include "emporium.checkMaps" . }}
{{- include "emporium.checkEnvironment" . }}
{{- include "emporium.checkExtras" . }}
{{- include "emporium.checkPromises" . }}
{{- if gt (len .Values.items) 1000000 }}
{{- fail (printf "items has %d bytes, and a ConfigMap holds 1000000: `emporium check-items FILE --output NEW` drops the unused columns" (len .Values.items)) }}
{{- end }}
{{- if and $v.monitoring.serviceMonitor.enabled $v.networkPolicy.enabled (not $v.networkPolicy.monitoringFrom) }}
{{- fail "monitoring.serviceMonitor is enabled, and networkPolicy.monitoringFrom is empty: name the pods of your Prometheus" }}
{{- end }}
