{{- include "emporium.applyDefaults" . -}}
{{- if include "emporium.offline" . }}
{{- /* Argo CD does not compare hooks, and syncs automatically only if something differs. This digest
makes it see every change of a hook. It omits Secrets, because it could confirm a guessed password. */}}
{{- $hooks := list }}
{{- range list "client/finalize.yaml" "client/sync.yaml" "client/sync-start.yaml" "setup/job.yaml" }}
{{- $hooks = append $hooks (include (print $.Template.BasePath "/" .) $) }}
{{- end }}
{{- range .Values.extraObjects }}
{{- if ne (toString .kind) "Secret" }}{{ $hooks = append $hooks . }}{{ end }}
{{- end }}
# The next sync's PreSync Job reads this record before it is replaced.
apiVersion: v1
kind: ConfigMap
metadata:
  name: "{{ include "emporium.fullname" . }}-sync"
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "emporium.labels" (dict "root" . "role" "client") | nindent 4 }}
data:
  CATALOG: {{ int .Values.catalog.replicas | quote }}
  ORDER: {{ int .Values.order.replicas | quote }}
  IMAGES: {{ include "emporium.syncImages" . | quote }}
  {{- if eq .Values.secrets.tokenRotation "prepare" }}
  PREPARED_GENERATIONS: {{ include "emporium.syncGenerations" . | quote }}
  {{- end }}
  {{- with include "emporium.finalizeLevel" . }}
  LEVEL: {{ quote . }}
  {{- end }}
  {{- if include "emporium.private" . }}
  PRIVATE: "true"
  {{- end }}
  {{- with .Values.archive.url }}
  ARCHIVE: {{ quote . }}
  {{- end }}
  HOOKS: {{ toJson $hooks | sha256sum | quote }}
{{- end }}
