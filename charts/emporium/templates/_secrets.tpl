{{/* Not empty if the chart cannot read the cluster, as under `helm template` and Argo CD. Every lookup
is then empty; with a cluster, even a list without items is not. */}}
{{- define "emporium.offline" -}}
{{- if not (or (lookup "v1" "Secret" .Release.Namespace (include "emporium.secretName" .)) (lookup "v1" "Secret" .Release.Namespace "")) -}}
true
{{- end -}}
{{- end }}

{{/* Who maintains the Secret: `user`, `helm` (secrets.yaml) or `job` (setup/secret.yaml). Helm can keep
a generated Secret only if it can read the cluster. */}}
{{- define "emporium.secretOwner" -}}
{{- if .Values.secrets.existing -}}
user
{{- else if include "emporium.offline" . -}}
job
{{- else -}}
helm
{{- end -}}
{{- end }}

{{/* The key that the setup Job adds when it completes a rotation step; empty before any rotation.
`kubectl apply` starts the Job and the rollout together. New pods mount this key, so they wait for
the Job instead of reading the old secrets. Markers stay, because old pods may still restart. */}}
{{- define "emporium.rotationMarker" -}}
{{- $v := .Values.secrets -}}
{{- $step := printf "%d-%t-%d" (int $v.generation) $v.acceptPrevious (int $v.operatorTokenGeneration) -}}
{{- with include "emporium.scopedGenerations" . }}{{ $step = printf "%s-%s" $step . }}{{ end -}}
{{- $step = print $step (include "emporium.acceptedSuffix" .) -}}
{{- if and (ne $step "1-false-1") (eq (include "emporium.secretOwner" .) "job") -}}
rotated-{{ $step }}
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
operator-token: operator-token-{{ int .Values.secrets.operatorTokenGeneration }}
manage-token: manage-token-{{ int .Values.secrets.manageTokenGeneration }}
sell-token: sell-token-{{ int .Values.secrets.sellTokenGeneration }}
read-token: read-token-{{ int .Values.secrets.readTokenGeneration }}
{{- end }}
