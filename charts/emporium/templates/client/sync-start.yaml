{{- include "emporium.applyDefaults" . -}}
{{- /* Argo CD 3.4 discards a failed attempt's results only if the retry's first step has a result of its
own. Deleting a leftover hook has none, so the retry would fail again, or skip the account that it has
just deleted. This hook comes first and needs no deletion. */}}
{{- if and (include "emporium.offline" .) (or .Values.client.syncJobs (not .Values.secrets.existing)) }}
# Makes Argo CD run every hook again when it retries a sync.
apiVersion: v1
kind: ConfigMap
metadata:
  name: "{{ include "emporium.fullname" . }}-sync-start"
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "emporium.labels" (dict "root" . "role" "client") | nindent 4 }}
  annotations:
    argocd.argoproj.io/hook: PreSync
    argocd.argoproj.io/hook-delete-policy: HookSucceeded
    argocd.argoproj.io/sync-wave: "-5"
{{- end }}
