{{/* The spec of a client's pod, but for what it runs; `token`: may it ask the API server?
`nodeSelector`: where it runs, if not where every pod may. The container's `ephemeral-storage` limit
also bounds the report. */}}
{{- define "emporium.clientPod" -}}
{{- $v := .root.Values -}}
restartPolicy: Never
terminationGracePeriodSeconds: 5
{{ include "emporium.podSpec" . }}
volumes:
  {{- include "emporium.volumes" . | nindent 2 }}
  - name: report
    emptyDir: {}
containers:
  - name: client
    image: {{ include "emporium.image" . | quote }}
    imagePullPolicy: {{ $v.image.pullPolicy | quote }}
    command:
      {{- include "emporium.list" .command | nindent 6 }}
    securityContext:
      {{- include "emporium.containerSecurity" . | nindent 6 }}
    env:
      {{- include "emporium.env" . | nindent 6 }}
      - name: STORE_NAMESPACE
        value: {{ .root.Release.Namespace | quote }}
      - name: STORE_NAME
        value: {{ include "emporium.fullname" .root | quote }}
      {{- if .checksArchive }}
      - name: STORE_HAS_ARCHIVE
        value: "true"
      {{- end }}
    resources:
      {{- include "emporium.resources" . | nindent 6 }}
    volumeMounts:
      {{- include "emporium.mounts" . | nindent 6 }}
      - name: report
        mountPath: /report
{{- end }}

{{- define "emporium.jobSpec" -}}
{{- $v := .Values -}}
{{- $scenarios := eq $v.client.job.run "scenarios" -}}
{{- $program := ternary (list "emporium.lab.scenarios.job") (list "emporium.lab.workload.customer_job" $v.client.job.run) $scenarios -}}
{{- $command := concat (list "python3" "-m") $program ($v.client.job.args | default list) -}}
{{- $job := dict "root" . "role" "client" "token" $scenarios "command" $command "nodeSelector" $v.client.job.nodeSelector -}}
backoffLimit: 0
completions: 1
parallelism: 1
activeDeadlineSeconds: {{ int $v.client.job.deadlineSeconds }}
# Gives the eviction of its pod as the reason of a failed Job.
podFailurePolicy:
  rules:
    - action: FailJob
      onPodConditions:
        - type: DisruptionTarget
          status: "True"
template:
  metadata:
    {{- $stay := dict "cluster-autoscaler.kubernetes.io/safe-to-evict" "false" }}
    {{- include "emporium.podMetadata" (dict "root" . "role" "client" "annotations" $stay) | nindent 4 }}
  spec:
    {{- include "emporium.clientPod" $job | nindent 4 }}
{{- end }}

{{/* What a Job runs can't be changed. So its name has a hash of it: other arguments or another image
make another Job, and Helm removes the old one; any other upgrade leaves a running one alone. */}}
{{- define "emporium.jobName" -}}
{{- include "emporium.roleName" (dict "root" . "role" "client") }}-{{ include "emporium.jobSpec" . | sha256sum | trunc 8 }}
{{- end }}
