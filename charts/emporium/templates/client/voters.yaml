{{- include "emporium.applyDefaults" . -}}
{{- /* The voters of a group are in its log, and change one at a time. Where an upgrade changes the
number of replicas, a Job makes the voters match: before pods go, or after pods came. */}}
{{- define "emporium.wantedVoters" -}}
{{ .role }}:{{ int (index .root.Values .role).replicas }}:{{ include "emporium.addresses" (dict "root" .root "role" .role "count" 5) }}
{{- end }}
{{- $before := list }}
{{- $after := list }}
{{- range $role := list "catalog" "order" }}
{{- $new := int (index $.Values $role).replicas }}
{{- $old := include "emporium.installed" (dict "root" $ "role" $role) | fromJson }}
{{- $group := include "emporium.wantedVoters" (dict "root" $ "role" $role) }}
{{- if and $old.size (lt $new (int $old.size)) }}
{{- if lt (int $old.replicas) (max $new (add1 (div (int $old.size) 2))) }}
{{- fail (printf "%s.replicas is %d, but the group is scaled to %d of its %d replicas, too few to remove voters. Nothing was changed. Restore them and repeat this upgrade:\n  kubectl --namespace %s scale statefulset %s --replicas=%d" $role $new (int $old.replicas) (int $old.size) $.Release.Namespace (include "emporium.roleName" (dict "root" $ "role" $role)) (int $old.size)) }}
{{- end }}
{{- $before = append $before $group }}
{{- else if and $old.size (gt $new (int $old.size)) }}
{{- $after = append $after $group }}
{{- end }}
{{- end }}
{{- range $hook, $groups := dict "pre-upgrade" $before "post-upgrade" $after }}
{{- if $groups }}
{{- $job := dict "root" $ "role" "client" "token" false "beforeRollout" (eq $hook "pre-upgrade") "command" (concat (list "python3" "-m" "emporium.admin.voters") $groups) }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: "{{ include "emporium.fullname" $ }}-voters-{{ $hook }}"
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "emporium.labels" $job | nindent 4 }}
  annotations:
    helm.sh/hook: {{ $hook }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 300
  template:
    metadata:
      {{- include "emporium.podMetadata" $job | nindent 6 }}
    spec:
      {{- include "emporium.clientPod" $job | nindent 6 }}
{{- end }}
{{- end }}
