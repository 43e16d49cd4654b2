{{- include "emporium.applyDefaults" . -}}
{{- if .Values.archive.url }}
{{ include "emporium.account" (dict "root" . "role" "archive") }}
{{- end }}
