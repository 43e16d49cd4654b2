{{- include "emporium.applyDefaults" . -}}
{{- $frontend := dict "root" . "role" "frontend" }}
# The number of frontends is no part of their pod template, so changing it replaces no pod.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "emporium.roleName" $frontend | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "emporium.labels" $frontend | nindent 4 }}
data:
  frontend-minimum: {{ int .Values.frontend.replicas | quote }}
