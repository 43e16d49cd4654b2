{{- include "emporium.applyDefaults" . -}}
{{- if .Values.archive.url }}
{{ include "emporium.budget" (dict "root" . "role" "archive") }}
{{- end }}
