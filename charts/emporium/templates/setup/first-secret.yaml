{{- include "emporium.applyDefaults" . -}}
{{- /* A hook is no part of the release, so no upgrade, rollback or uninstallation touches this Secret.
Unlike the setup Job, it does not make `helm install` wait for an image or need a Role. */}}
{{- if include "emporium.needsFirstSecret" . }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "emporium.secretName" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "emporium.storeLabels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install
type: Opaque
data:
  {{- range $name, $_ := include "emporium.generationValues" . | fromYaml }}
  {{- $value := randAlphaNum 48 | b64enc | quote }}
  {{ $name }}: {{ $value }}
  {{ $name }}-1: {{ $value }}
  {{- end }}
{{- end }}
