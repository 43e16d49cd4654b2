{{/* Not empty if no value says where the backups go. */}}
{{- define "emporium.backupsLackPlace" -}}
{{- $v := .Values.backup -}}
{{- if and $v.enabled (not (or $v.s3.bucket $v.volume.existingClaim .Values.acknowledge.backupsInNamespace)) }}true{{ end -}}
{{- end }}

{{/* Such backups go below the archive's prefix, to which its keys or its cloud role may be limited. A
cloud role trusts only certain ServiceAccounts, so without keys the Job uses that of the archivers. */}}
{{- define "emporium.resolveBackups" -}}
{{- $v := .Values -}}
{{- if and $v.archive.url (include "emporium.backupsLackPlace" .) -}}
{{- $parts := printf "%s/backups/" (trimSuffix "/" $v.archive.url) | trimPrefix "s3://" | splitn "/" 2 -}}
{{- $_ := merge $v.backup.s3 (dict "bucket" $parts._0 "prefix" $parts._1) (pick $v.archive "region" "endpoint" "existingSecret") -}}
{{- if not $v.backup.s3.existingSecret -}}
{{- $_ = merge $v.serviceAccount.existing (dict "backup" (include "emporium.accountName" (dict "root" . "role" "archive"))) -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* What the backups' volume asks for. */}}
{{- define "emporium.backupClaim" -}}
accessModes: [ReadWriteOnce]
resources:
  requests:
    storage: {{ .Values.backup.volume.size | quote }}
{{- with .Values.backup.volume.storageClass }}
storageClassName: {{ . | quote }}
{{- end }}
{{- end }}

{{/* The spec of a Job that makes one backup. */}}
{{- define "emporium.backupJob" -}}
{{- $v := .Values.backup -}}
{{- $backup := dict "root" . "role" "backup" "token" true -}}
{{- $command := list "python3" "-m" "emporium.admin.backup_job" "/backups" "--store" (include "emporium.fullname" .) "--keep" (toString (int $v.keep)) -}}
{{- if $v.s3.bucket -}}
{{- $command = concat $command (list "--bucket" $v.s3.bucket "--prefix" (include "emporium.literal" $v.s3.prefix)) -}}
{{- end -}}
{{- $scratch := and $v.s3.bucket (not $v.volume.existingClaim) -}}
backoffLimit: 2
activeDeadlineSeconds: {{ int $v.deadlineSeconds }}
{{- if $scratch }}
# A finished pod keeps its scratch volume. It stays for about six hours after EmporiumBackupFails fires.
ttlSecondsAfterFinished: {{ add $v.deadlineSeconds 21600 }}
{{- end }}
template:
  metadata:
    {{- include "emporium.podMetadata" $backup | nindent 4 }}
  spec:
    restartPolicy: Never
    {{- include "emporium.podSpec" $backup | nindent 4 }}
    containers:
      - name: backup
        image: {{ include "emporium.image" (dict "root" . "role" "client") | quote }}
        imagePullPolicy: {{ .Values.image.pullPolicy | quote }}
        command:
          {{- include "emporium.list" $command | nindent 10 }}
        # `kubectl describe` has the reason of a failure.
        terminationMessagePolicy: FallbackToLogsOnError
        securityContext:
          {{- include "emporium.containerSecurity" . | nindent 10 }}
        {{- $data := dict "name" "EMPORIUM_DATA_DIR" "value" "/backups" }}
        {{- include "emporium.s3Environment" (dict "root" . "s3" $v.s3 "env" (list $data)) | nindent 8 }}
        resources:
          {{- include "emporium.resources" $backup | nindent 10 }}
        volumeMounts:
          - name: tmp
            mountPath: /tmp
          - name: backups
            mountPath: /backups
          {{- with .Values.extraVolumeMounts }}
          {{- toYaml . | nindent 10 }}
          {{- end }}
    volumes:
      - name: tmp
        emptyDir:
          medium: Memory
          sizeLimit: 16Mi
      - name: backups
        {{- if $scratch }}
        ephemeral:
          volumeClaimTemplate:
            spec:
              {{- include "emporium.backupClaim" . | nindent 14 }}
        {{- else }}
        persistentVolumeClaim:
          claimName: {{ $v.volume.existingClaim | default (include "emporium.roleName" $backup) | quote }}
        {{- end }}
      {{- with .Values.extraVolumes }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
{{- end }}
