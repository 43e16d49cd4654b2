{{- include "emporium.applyDefaults" . -}}
{{- /* It does not depend on tls.httpsBackend, so that it can exist before the Service refers to it. */}}
{{- if and .Values.ingress.serversTransport (ne (include "emporium.tlsStep" .) "off") }}
{{- $frontend := dict "root" . "role" "frontend" }}
{{- $ca := include "emporium.caObject" . | fromYaml }}
apiVersion: traefik.io/v1alpha1
kind: ServersTransport
metadata:
  name: {{ include "emporium.roleName" $frontend | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "emporium.labels" $frontend | nindent 4 }}
spec:
  serverName: {{ include "emporium.frontendHost" . | quote }}
  rootCAs:
    - {{ untitle $ca.kind }}: {{ $ca.name | quote }}
{{- end }}
