{{- include "emporium.applyDefaults" . -}}
{{- if .Values.client.smoke.enabled }}
{{- $smoke := dict "root" . "role" "client" "token" false "checksArchive" .Values.archive.url "command" (list "python3" "-m" "emporium.admin.smoke" "--seconds" (toString (int .Values.client.smoke.deadlineSeconds))) }}
# `helm test`: the store can sell, no problem blocks a rollout, and items can be read. It buys nothing.
# The pod stays until the next test, because Helm 3 applies `hook-succeeded` before `--logs`.
apiVersion: v1
kind: Pod
metadata:
  name: "{{ include "emporium.fullname" . }}-smoke"
  namespace: {{ .Release.Namespace | quote }}
  {{- $hook := dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation" }}
  {{- include "emporium.podMetadata" (dict "root" . "labels" (include "emporium.labels" $smoke | fromYaml) "annotations" $hook) | nindent 2 }}
spec:
  activeDeadlineSeconds: {{ add (int .Values.client.smoke.deadlineSeconds) 60 }}
  {{- include "emporium.clientPod" $smoke | nindent 2 }}
{{- end }}
