{{/* A Kubernetes quantity (1Gi, 0.5G, 129e6, 100m, 1024) as a number; empty if it is invalid. */}}
{{- define "emporium.quantity" -}}
{{- $factors := dict "n" 1e-9 "u" 1e-6 "m" 1e-3 "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "E" 1e18 "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 "Pi" 0x1p50 "Ei" 0x1p60 -}}
{{- $text := toString . | trim -}}
{{- with $number := regexFind "^\\+?([0-9]+\\.?[0-9]*|\\.[0-9]+)([eE][-+]?[0-9]+)?" $text -}}
{{- with get $factors (trimPrefix $number $text) -}}
{{- mulf $number . -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* The resources of a role. Defaults change between releases, so an override of one side can put the
request above the limit. The side that still has its default then follows the override. */}}
{{- define "emporium.resources" -}}
{{- $resources := deepCopy ((index .root.Values .role).resources | default dict) -}}
{{- $defaults := deepCopy (index .root.Values.chartDefaults .role).resources -}}
{{- $memory := get (include "emporium.memoryRequests" . | fromYaml) .role -}}
{{- /* The reused values of earlier releases have this default instead of `auto`. */ -}}
{{- $_ := set $defaults.requests "memory" $memory.standard -}}
{{- if eq (toString ($resources.requests).memory) "auto" -}}
{{- if .root.Values.localRequests }}{{ $_ = set $defaults.requests "memory" $memory.local }}{{ end -}}
{{- $_ = set $resources.requests "memory" $defaults.requests.memory -}}
{{- end -}}
{{- range $name, $limit := $resources.limits -}}
{{- if eq (toString $limit) "auto" -}}
{{- fail (printf "%s.resources.limits.%s is auto: must be a quantity. Only the memory request can be auto" $.role $name) -}}
{{- end -}}
{{- $request := get ($resources.requests | default dict) $name -}}
{{- $maximum := include "emporium.quantity" $limit -}}
{{- if and $maximum (gt (float64 (include "emporium.quantity" $request)) (float64 $maximum)) -}}
{{- if eq (toString $request) (get $defaults.requests $name) -}}
{{- $_ := set $resources.requests $name $limit -}}
{{- else if eq (toString $limit) (get $defaults.limits $name) -}}
{{- $_ := set $resources.limits $name $request -}}
{{- else -}}
{{- fail (printf "%s.resources.requests.%s is %v: must be at most its limit (%v)" $.role $name $request $limit) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- toYaml $resources -}}
{{- end }}
