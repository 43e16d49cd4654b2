{{- include "emporium.applyDefaults" . -}}
{{- $tasks := list }}
{{- range list "keepTask" "secretTask" "replicasTask" }}
{{- with include (print "emporium." .) $ | fromYaml }}{{ $tasks = append $tasks . }}{{ end }}
{{- end }}
{{- if $tasks }}
{{- include "emporium.setup" (dict "root" . "tasks" $tasks) }}
{{- end }}
