{{- include "emporium.applyDefaults" . -}}
{{- if .Values.upgrade.finalize }}
{{- $wait := int .Values.upgrade.waitSeconds }}
{{- if and (include "emporium.restoreSource" .) .Release.IsInstall }}
{{- /* Without --wait, this hook starts while the catalog is still being restored. */}}
{{- $wait = add $wait 3600 }}
{{- end }}
{{- $frontend := include "emporium.roleName" (dict "root" . "role" "frontend") }}
{{- $url := printf "http://%s.%s.svc.%s:%d" $frontend .Release.Namespace .Values.clusterDomain (int .Values.frontend.service.port) }}
{{- if include "emporium.clientCa" (dict "root" .) }}
{{- $url = printf "https://%s:%d" (include "emporium.frontendHost" .) (add .Values.frontend.port .Values.ports.httpsOffset) }}
{{- end }}
{{- $command := list "python3" "-m" "emporium.admin.upgrade" "--url" $url "--token-file" "/etc/emporium/secrets/operator-token" "--wait" (toString $wait) }}
{{- $level := include "emporium.finalizeLevel" . }}
{{- with $level }}{{ $command = append $command (print "--level=" .) }}{{ end }}
{{- $job := dict "root" . "role" "client" "token" false "command" $command }}
{{- /* A level stays set while the pod changes, but `kubectl apply` cannot change a Job. */}}
{{- $suffix := "" }}
{{- if and $level (include "emporium.offline" .) }}
{{- $suffix = print (include "emporium.podMetadata" $job) (include "emporium.clientPod" $job) | sha256sum | trunc 8 | print "-" }}
{{- end }}
# Runs `emporium upgrade finalize` after any change of voters. A failed Job is kept, and its log
# names the processes that block the new feature level.
apiVersion: batch/v1
kind: Job
metadata:
  name: "{{ include "emporium.fullname" . }}-finalize{{ $suffix }}"
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "emporium.labels" $job | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-weight: "1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  {{- if $suffix }}
  ttlSecondsAfterFinished: 3600
  {{- end }}
  # Kubernetes deletes the pod and its log at this deadline, so the command must give up first.
  activeDeadlineSeconds: {{ add $wait 300 }}
  template:
    metadata:
      {{- include "emporium.podMetadata" $job | nindent 6 }}
    spec:
      {{- include "emporium.clientPod" $job | nindent 6 }}
{{- end }}
