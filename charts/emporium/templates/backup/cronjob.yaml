{{- include "emporium.applyDefaults" . -}}
{{- if .Values.backup.enabled }}
{{- $v := .Values.backup }}
{{- $backup := dict "root" . "role" "backup" }}
{{- $name := include "emporium.roleName" $backup }}
{{- $job := include "emporium.backupJob" . }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "emporium.labels" $backup | nindent 4 }}
spec:
  schedule: {{ $v.schedule | quote }}
  concurrencyPolicy: Forbid
  startingDeadlineSeconds: 3600
  successfulJobsHistoryLimit: 1
  failedJobsHistoryLimit: 3
  jobTemplate:
    spec:
      {{- $job | nindent 6 }}
{{- $first := printf "%s-first-%s" $name ($job | sha256sum | trunc 8) }}
{{- $due := false }}
{{- if $v.s3.bucket }}
{{- /* Only with cluster access, where even a list without items is not empty. A GitOps tool would
recreate the Job whenever it expires, and those backups would displace the scheduled ones. */}}
{{- $succeeded := lookup "batch/v1" "CronJob" .Release.Namespace $name | dig "status" "lastSuccessfulTime" "" }}
{{- $due = and (not $succeeded) (lookup "batch/v1" "CronJob" .Release.Namespace "") }}
{{- else if not $v.volume.existingClaim }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $name | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "emporium.labels" $backup | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  {{- include "emporium.backupClaim" . | nindent 2 }}
{{- $bound := eq (lookup "v1" "PersistentVolumeClaim" .Release.Namespace $name | dig "status" "phase" "") "Bound" }}
{{- $begun := lookup "batch/v1" "Job" .Release.Namespace $first }}
{{- /* Most storage classes make a volume for its first pod, and Helm's --wait waits for the volume. */}}
{{- $due = or (not $bound) (and $begun (not (dig "status" "succeeded" 0 $begun))) }}
{{- end }}
{{- if $due }}
---
# The first backup, at once. A later upgrade removes this Job. Its name has a hash, as a Job can't change.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $first | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "emporium.labels" $backup | nindent 4 }}
  {{- if $v.s3.bucket }}
  annotations:
    helm.toolkit.fluxcd.io/driftDetection: disabled
  {{- end }}
spec:
  {{- $job | nindent 2 }}
{{- end }}
{{- end }}
