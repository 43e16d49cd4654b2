{{- include "emporium.applyDefaults" . -}}
{{- /* Replaces voters.yaml where the chart cannot read the cluster. Argo CD removes voters before it
applies anything, and adds them once all pods are ready. `kubectl apply` starts both Jobs at once,
which is harmless because they have the same target. */}}
{{- define "emporium.syncMetadata" -}}
metadata:
  name: {{ .name | quote }}
  namespace: {{ .root.Release.Namespace | quote }}
  labels:
    {{- include "emporium.labels" (dict "root" .root "role" "client") | nindent 4 }}
    emporium/sync: {{ .phase }}
  annotations:
    argocd.argoproj.io/hook: {{ title .phase }}Sync
    argocd.argoproj.io/hook-delete-policy: BeforeHookCreation,HookSucceeded
    argocd.argoproj.io/sync-wave: {{ .wave | quote }}
{{- end }}

{{- /* Jobs are immutable, so the name ends in a hash of the spec. */}}
{{- define "emporium.syncJob" -}}
{{- $metadata := include "emporium.podMetadata" (dict "root" .root "role" "client") | fromYaml -}}
{{- $_ := set $metadata.labels "emporium/sync" .phase -}}
{{- $spec := set .spec "template" (dict "metadata" $metadata "spec" .pod) | toYaml -}}
{{- $name := printf "%s-%s-sync-%s" (include "emporium.fullname" .root) .phase (sha256sum $spec | trunc 8) -}}
apiVersion: batch/v1
kind: Job
{{ include "emporium.syncMetadata" (set . "name" $name) }}
spec:
  {{- $spec | nindent 2 }}
{{- end }}

{{- /* The PreSync Job compares these two with sync-record.yaml of the previous sync. */}}
{{- define "emporium.syncImages" -}}
{{- $images := list -}}
{{- range list "frontend" "cache" "catalog" "order" "client" -}}
{{- $images = append $images (include "emporium.image" (dict "root" $ "role" .) | base) -}}
{{- end -}}
{{- join ", " $images -}}
{{- end }}

{{- define "emporium.syncGenerations" -}}
{{- include "emporium.tokenKeys" . | fromYaml | values | sortAlpha | join ", " -}}
{{- end }}

{{- if and .Values.client.syncJobs (include "emporium.offline" .) }}
{{- $name := printf "%s-sync" (include "emporium.fullname" .) }}
{{- $groups := list }}
{{- range $role := list "catalog" "order" }}
{{- $groups = append $groups (include "emporium.wantedVoters" (dict "root" $ "role" $role)) }}
{{- end }}

{{- /* The PreSync pod must start without any object that this sync is about to create. */}}
{{- $bare := dict "Release" .Release "Chart" .Chart "Values" (omit .Values "extraEnv" "extraVolumes" "extraVolumeMounts") }}
{{- $command := concat (list "python3" "-c" (.Files.Get "files/pre_sync.py")) $groups }}
{{- $pod := include "emporium.clientPod" (dict "root" $bare "role" "client" "beforeRollout" true "command" $command) | fromYaml }}
{{- range $pod.volumes }}
{{- range append (dig "projected" "sources" list .) . }}
{{- with .secret | default .configMap }}{{ $_ := set . "optional" true }}{{ end }}
{{- end }}
{{- end }}
{{- $container := first $pod.containers }}
{{- $_ := set $container "envFrom" (list (dict "prefix" "INSTALLED_" "configMapRef" (dict "name" $name "optional" true))) }}
{{- $oldest := dict "name" "OLDEST_RELEASE" "value" (include "emporium.oldestRelease" .) }}
{{- $advice := dict "name" "FULL_STOP_ADVICE" "value" (include "emporium.fullStopAdvice" .) }}
{{- $_ = set $container "env" (concat $container.env (list $oldest $advice)) }}
{{- if include "emporium.publicByDefault" . }}
{{- $_ = set $container "env" (append $container.env (dict "name" "PUBLIC_BY_DEFAULT" "value" "true")) }}
{{- end }}
{{- if not (or .Values.archive.url .Values.acknowledge.noArchive) }}
{{- $_ = set $container "env" (append $container.env (dict "name" "NO_ARCHIVE_BY_DEFAULT" "value" "true")) }}
{{- end }}
{{- if .Values.upgrade.finalize }}
{{- $_ = set $container "env" (append $container.env (dict "name" "FINALIZED_IMAGES" "value" (include "emporium.syncImages" .))) }}
{{- end }}
{{- with include "emporium.finalizeLevel" . }}
{{- $_ = set $container "env" (append $container.env (dict "name" "FINALIZED_LEVEL" "value" .)) }}
{{- end }}
{{- if and (eq .Values.secrets.tokenRotation "none") (not .Values.secrets.existing) }}
{{- /* These keys show whether a token was prepared. The pod already has the operator token. */}}
{{- $items := list }}
{{- range $token, $_ := include "emporium.tokenKeys" . | fromYaml }}
{{- $items = append $items (dict "key" (print $token "-accepted") "path" $token) }}
{{- end }}
{{- $secret := dict "name" (include "emporium.secretName" .) "optional" true "items" $items }}
{{- $_ = set $pod "volumes" (append $pod.volumes (dict "name" "accepted" "projected" (dict "defaultMode" 288 "sources" (list (dict "secret" $secret))))) }}
{{- $_ = set $container "volumeMounts" (append $container.volumeMounts (dict "name" "accepted" "mountPath" "/etc/emporium/accepted" "readOnly" true)) }}
{{- $_ = set $container "env" (append $container.env (dict "name" "FINAL_GENERATIONS" "value" (include "emporium.syncGenerations" .))) }}
{{- end }}
{{- if include "emporium.clientCa" (dict "root" . "beforeRollout" true) }}
{{- $_ = set $container "env" (append $container.env (dict "name" "NEEDS_CA" "value" "true")) }}
{{- end }}
{{- if not .Values.serviceAccount.existing.client }}
{{- $_ = set $pod "serviceAccountName" $name }}
---
apiVersion: v1
kind: ServiceAccount
{{ include "emporium.syncMetadata" (dict "root" . "name" $name "phase" "pre" "wave" -4) }}
automountServiceAccountToken: false
{{- end }}
---
# Precedes the setup Job, which may replace the token that the running replicas accept.
{{- $spec := dict "backoffLimit" 0 "activeDeadlineSeconds" 600 "ttlSecondsAfterFinished" 3600 }}
{{ include "emporium.syncJob" (dict "root" . "phase" "pre" "wave" -3 "spec" $spec "pod" $pod) }}
---
# Precedes the finalize Job. It retries, because `kubectl apply` runs it during the rollout.
{{- $command = concat (list "python3" "-m" "emporium.admin.voters") $groups }}
{{- $pod = include "emporium.clientPod" (dict "root" . "role" "client" "command" $command) | fromYaml }}
{{- $spec = dict "backoffLimit" 4 "activeDeadlineSeconds" 1800 "ttlSecondsAfterFinished" 120 }}
{{ include "emporium.syncJob" (dict "root" . "phase" "post" "wave" 0 "spec" $spec "pod" $pod) }}
{{- end }}
