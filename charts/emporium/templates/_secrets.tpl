{{/* Not empty if the chart cannot read the cluster, as under `helm template` and Argo CD. Every lookup
is then empty; with a cluster, even a list without items is not. */}}
{{- define "emporium.offline" -}}
{{- if not (or (lookup "v1" "Secret" .Release.Namespace (include "emporium.secretName" .)) (lookup "v1" "Secret" .Release.Namespace "")) -}}
true
{{- end -}}
{{- end }}

{{/* Not empty if pods may be created before the setup Job has written the Secret. Helm runs the Job
first, but `kubectl apply` does not. */}}
{{- define "emporium.podsAwaitSetup" -}}
{{- if not .Values.secrets.existing }}{{ include "emporium.offline" . }}{{ end -}}
{{- end }}

{{/* The value under `secrets` with the generation of each key that pods read. */}}
{{- define "emporium.generationValues" -}}
internal: generation
operator-token: operatorTokenGeneration
manage-token: manageTokenGeneration
sell-token: sellTokenGeneration
read-token: readTokenGeneration
{{- end }}

{{/* The generations in the installed Secret and in the values, by the key that pods read. */}}
{{- define "emporium.generations" -}}
{{- $keys := lookup "v1" "Secret" .Release.Namespace (include "emporium.secretName" .) | dig "data" dict | keys -}}
{{- range $name, $value := include "emporium.generationValues" . | fromYaml }}
{{- $stored := list }}
{{- range $keys }}
{{- if regexMatch (printf "^%s-[0-9]+$" $name) . }}{{ $stored = append $stored (trimPrefix (print $name "-") . | atoi) }}{{ end }}
{{- end }}
{{ $name }}: {value: secrets.{{ $value }}, wanted: {{ int (get $.Values.secrets $value) }}, stored: {{ toJson $stored }}}
{{- end }}
{{- end }}

{{/* Not empty if the installed Secret has exactly the wanted generations, outside a rotation. */}}
{{- define "emporium.secretIsCurrent" -}}
{{- $current := and (eq .Values.secrets.tokenRotation "none") (not .Values.secrets.acceptPrevious) -}}
{{- range include "emporium.generations" . | fromYaml -}}
{{- $current = and $current (deepEqual .stored (list .wanted)) -}}
{{- end -}}
{{- if $current }}true{{ end -}}
{{- end }}

{{/* A rollback restores the values but not the Secret. The Job would then replace a token that the
pods still use, although no pod restarts. */}}
{{- define "emporium.checkGenerations" -}}
{{- range include "emporium.generations" . | fromYaml -}}
{{- $newest := 0 -}}
{{- range .stored }}{{ $newest = max $newest . }}{{ end -}}
{{- if and $.Release.IsUpgrade (gt $newest (int .wanted)) (not (has .wanted .stored)) -}}
{{- fail (printf "%s is %d, but that generation was revoked. To keep the current one, set %s=%d. To replace it, set a higher number" .value (int .wanted) .value $newest) -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* Not empty if Helm installs a store that has no Secret and wants the first generations. */}}
{{- define "emporium.needsFirstSecret" -}}
{{- $first := and .Release.IsInstall (not .Values.secrets.existing) (not (include "emporium.rotationStep" .)) -}}
{{- if and $first (not (include "emporium.offline" .)) (not (lookup "v1" "Secret" .Release.Namespace (include "emporium.secretName" .))) }}true{{ end -}}
{{- end }}

{{/* A name for the values of the rotation; empty before any rotation. */}}
{{- define "emporium.rotationStep" -}}
{{- $v := .Values.secrets -}}
{{- $step := printf "%d-%t-%d" (int $v.generation) $v.acceptPrevious (int $v.operatorTokenGeneration) -}}
{{- with include "emporium.scopedGenerations" . }}{{ $step = printf "%s-%s" $step . }}{{ end -}}
{{- $step = print $step (include "emporium.acceptedSuffix" .) -}}
{{- if ne $step "1-false-1" }}{{ $step }}{{ end -}}
{{- end }}

{{/* The key that the setup Job adds when it completes a rotation step; empty before any rotation.
`kubectl apply` starts the Job and the rollout together. New pods mount this key, so they wait for
the Job instead of reading the old secrets. Markers stay, because old pods may still restart. */}}
{{- define "emporium.rotationMarker" -}}
{{- if include "emporium.podsAwaitSetup" . -}}
{{- with include "emporium.rotationStep" . }}rotated-{{ . }}{{ end -}}
{{- end -}}
{{- end }}

{{/* The generations of the sell, read and manage tokens; empty before any is rotated. The manage
token's is omitted while it is 1, which keeps the markers that chart 0.2.0 added to the Secret. */}}
{{- define "emporium.scopedGenerations" -}}
{{- $all := printf "%d-%d" (int .Values.secrets.sellTokenGeneration) (int .Values.secrets.readTokenGeneration) -}}
{{- $manage := int .Values.secrets.manageTokenGeneration -}}
{{- if ne $manage 1 }}{{ $all = printf "%s-%d" $all $manage }}{{ end -}}
{{- if ne $all "1-1" }}{{ $all }}{{ end -}}
{{- end }}

{{/* During a token rotation, replicas mount keys with this suffix, which hold both tokens. The plain
keys always hold one token, for clients and for the pods of earlier charts. */}}
{{- define "emporium.acceptedSuffix" -}}
{{- if ne .Values.secrets.tokenRotation "none" }}-accepted{{ end -}}
{{- end }}

{{/* The Secret key of each token's current generation, by the key that clients read. */}}
{{- define "emporium.tokenKeys" -}}
{{- range $name, $value := omit (include "emporium.generationValues" . | fromYaml) "internal" }}
{{ $name }}: {{ $name }}-{{ int (get $.Values.secrets $value) }}
{{- end }}
{{- end }}
