{{- include "emporium.applyDefaults" . -}}
{{- if eq (include "emporium.secretOwner" .) "helm" }}
{{- /* Made once: what the cluster already has is kept, by generation. */}}
{{- $name := include "emporium.secretName" . }}
{{- $there := get ((lookup "v1" "Secret" .Release.Namespace $name) | default dict) "data" | default dict }}
{{- $generation := int .Values.secrets.generation }}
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
  {{ $token }}: {{ get $kept $key | quote }}
  {{- end }}
  # The same by generation, for the next upgrade.
  {{- range $key, $value := $kept }}
  {{ $key }}: {{ $value | quote }}
  {{- end }}
{{- end }}
