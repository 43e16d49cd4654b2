{{- include "emporium.applyDefaults" . -}}
{{- if eq (include "emporium.secretOwner" .) "helm" }}
{{- /* Made once: what the cluster already has is kept, by generation. */}}
{{- $name := include "emporium.secretName" . }}
{{- $there := get ((lookup "v1" "Secret" .Release.Namespace $name) | default dict) "data" | default dict }}
{{- $generation := int .Values.secrets.generation }}
{{- $rotation := .Values.secrets.tokenRotation }}
{{- $kept := dict }}
{{- $lines := list }}
{{- range $number := ternary (list $generation (sub $generation 1)) (list $generation) .Values.secrets.acceptPrevious }}
{{- $key := printf "internal-%d" (int $number) }}
{{- $value := get $there $key | default (randAlphaNum 48 | b64enc) }}
{{- $_ := set $kept $key $value }}
{{- $lines = append $lines ($value | b64dec) }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "emporium.storeLabels" . | nindent 4 }}
type: Opaque
data:
  # One or two lines, newest first: what pods read.
  internal: {{ $lines | join "\n" | b64enc | quote }}
  {{- range $token, $key := include "emporium.tokenKeys" . | fromYaml }}
  {{- $_ := set $kept $key (get $there $key | default (randAlphaNum 48 | b64enc)) }}
  {{- $new := get $kept $key | b64dec }}
  {{- $acceptedKey := printf "%s-accepted" $token }}
  {{- $accepted := list $new }}
  {{- if ne $rotation "none" }}
  {{- /* The old token is the published token or, after the switch, the last accepted token. */}}
  {{- $known := list (get $there $token | b64dec) (get $there $acceptedKey | b64dec | splitList "\n" | last) }}
  {{- with without $known $new "" | first }}
  {{- $accepted = append $accepted . }}
  {{- /* Its generation stays, so that the rotation can be reverted. */}}
  {{- range $other, $value := $there }}
  {{- if and (regexMatch (printf "^%s-[0-9]+$" $token) $other) (has (b64dec $value) $accepted) }}
  {{- $_ := set $kept $other $value }}
  {{- end }}
  {{- end }}
  {{- end }}
  {{- end }}
  {{ $token }}: {{ ternary (last $accepted) $new (eq $rotation "prepare") | b64enc | quote }}
  {{- /* The key stays after a rotation, because pods that mount it may still restart. */}}
  {{- if or (ne $rotation "none") (hasKey $there $acceptedKey) }}
  {{ $acceptedKey }}: {{ join "\n" $accepted | b64enc | quote }}
  {{- end }}
  {{- end }}
  # The same by generation, for the next upgrade.
  {{- range $key, $value := $kept }}
  {{ $key }}: {{ $value | quote }}
  {{- end }}
{{- end }}
