{{/* Names and labels. Most templates get a dict with `root` (the chart's own dot) and `role`. */}}

{{- define "emporium.name" -}}
{{- .Values.nameOverride | default .Chart.Name | trunc 40 | trimSuffix "-" -}}
{{- end }}

{{/* Names of Services begin with a letter and have no dot; a release may be called 1234 or a.b. */}}
{{- define "emporium.fullname" -}}
{{- $release := .Release.Name | replace "." "-" -}}
{{- if .Values.fullnameOverride -}}
{{- .Values.fullnameOverride -}}
{{- else if regexMatch "^[0-9]" $release -}}
{{- printf "%s-%s" .Chart.Name $release | trunc 40 | trimSuffix "-" -}}
{{- else if contains (include "emporium.name" .) $release -}}
{{- $release | trunc 40 | trimSuffix "-" -}}
{{- else -}}
{{- printf "%s-%s" $release (include "emporium.name" .) | trunc 40 | trimSuffix "-" -}}
{{- end -}}
{{- end }}

{{/* A map of strings, and a list of them. Everything is quoted, since 1e3, 0x10, yes, ~ and
2026-01-01 are texts here and something else in YAML. */}}
{{- define "emporium.strings" -}}
{{- $lines := list -}}
{{- range $key, $value := . -}}
{{- $lines = append $lines (printf "%s: %s" (quote $key) (quote $value)) -}}
{{- end -}}
{{- $lines | join "\n" -}}
{{- end }}

{{- define "emporium.list" -}}
{{- $lines := list -}}
{{- range . -}}
{{- $lines = append $lines (printf "- %s" (quote .)) -}}
{{- end -}}
{{- $lines | join "\n" -}}
{{- end }}

{{- define "emporium.roleName" -}}
{{- printf "%s-%s" (include "emporium.fullname" .root) .role -}}
{{- end }}

{{/* The account of a role: the chart's own, or the user's. */}}
{{- define "emporium.accountName" -}}
{{- get .root.Values.serviceAccount.existing .role | default (include "emporium.roleName" .) -}}
{{- end }}

{{/* The roles that run: no cache unless it is a server of its own. */}}
{{- define "emporium.roles" -}}
{{- ternary "frontend cache catalog order" "frontend catalog order" (eq .Values.cache.mode "server") -}}
{{- end }}

{{- define "emporium.storeSelector" -}}
app.kubernetes.io/name: {{ include "emporium.name" . | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "emporium.selector" -}}
{{ include "emporium.storeSelector" .root }}
app.kubernetes.io/component: {{ .role | quote }}
{{- end }}

{{/* Labels of objects. Pods get only the selector's and the user's: a new chart version alone
replaces no pod. */}}
{{- define "emporium.storeLabels" -}}
{{ include "emporium.storeSelector" . }}
app.kubernetes.io/part-of: emporium
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service | quote }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" | quote }}
{{- end }}

{{- define "emporium.labels" -}}
{{ include "emporium.storeLabels" .root }}
app.kubernetes.io/component: {{ .role | quote }}
{{- end }}

{{- define "emporium.secretName" -}}
{{- .Values.secrets.existing | default (printf "%s-secrets" (include "emporium.fullname" .)) -}}
{{- end }}

{{/* The image of `role`. `use` selects another of image.contentTags than the role's. */}}
{{- define "emporium.image" -}}
{{- $image := .root.Values.image -}}
{{- $name := printf "%s/%s/%s" $image.registry $image.repository .role -}}
{{- $content := ternary $image.contentTags dict (and (not (empty $image.tag)) (eq $image.tag $image.contentTags.base)) -}}
{{- with get $image.digests .role -}}
{{- printf "%s@%s" $name . -}}
{{- else -}}
{{- printf "%s:%s" $name (coalesce (get $image.tags .role) (get $content (.use | default .role)) $image.tag .root.Chart.AppVersion) -}}
{{- end -}}
{{- end }}

{{/* The image of the archivers, and of the catalog's init container. */}}
{{- define "emporium.archiveImage" -}}
{{- include "emporium.image" (dict "root" . "role" "client" "use" "archive") -}}
{{- end }}
