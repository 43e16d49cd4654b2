{{/* `env` and `envFrom` of a container that uses a bucket. `s3` has its region, endpoint and
existingSecret, and `env` lists further variables. */}}
{{- define "emporium.s3Environment" -}}
{{- $env := .env | default list -}}
{{- range $name, $value := dict "AWS_DEFAULT_REGION" .s3.region "AWS_ENDPOINT_URL_S3" .s3.endpoint -}}
{{- if $value }}{{ $env = append $env (dict "name" $name "value" $value) }}{{ end -}}
{{- end -}}
{{- range .root.Values.extraEnv }}{{ $env = append $env . }}{{ end -}}
env:
  {{- toYaml $env | nindent 2 }}
{{- with .s3.existingSecret }}
envFrom:
  - secretRef:
      name: {{ . | quote }}
{{- end }}
{{- end }}

{{/* The port of an endpoint URL; an empty URL means AWS. */}}
{{- define "emporium.s3Port" -}}
{{- regexFind "//[^/]*" . | regexFind ":[0-9]+$" | trimPrefix ":" | default (ternary 80 443 (hasPrefix "http:" .)) -}}
{{- end }}

{{/* A string for a command or a variable, where Kubernetes would expand $(NAME). */}}
{{- define "emporium.literal" -}}
{{- replace "$" "$$" . -}}
{{- end }}
