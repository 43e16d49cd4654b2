{{/* Resolves the values whose default is `auto`. Helm does not tell a template which values the user
set, so a numeric default could not be distinguished from the same number in an override.

Earlier choices are read from the frontend's StatefulSet, because those of the groups are deleted
and recreated to change their volumes. */}}
{{- define "emporium.resolveAutomatic" -}}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "emporium.roleName" (dict "root" . "role" "frontend")) -}}
{{- $wasLocal := eq (dig "metadata" "annotations" "emporium/requests" "" $installed) "local" -}}
{{- $_ := set .Values "localRequests" (and (eq .Values.image.registry "localhost") (or (not $installed) $wasLocal)) -}}
{{- $_ = set .Values "podSecurityContext" (include "emporium.podSecurity" (dict "root" . "installed" $installed) | fromYaml) -}}
{{- end }}

{{/* OpenShift assigns IDs from the namespace's range, and by default rejects pods with other IDs. A
store that it admitted with the image's ID keeps that ID, which owns its files. */}}
{{- define "emporium.podSecurity" -}}
{{- $imageId := 10001 -}}
{{- $context := deepCopy .root.Values.podSecurityContext -}}
{{- $openShift := .root.Capabilities.APIVersions.Has "security.openshift.io/v1" -}}
{{- $rejected := and (dig "spec" "replicas" 0 .installed) (not (dig "status" "replicas" 0 .installed)) -}}
{{- range $key, $id := pick $context "runAsUser" "runAsGroup" "fsGroup" -}}
{{- if eq (toString $id) "auto" -}}
{{- $old := dig "spec" "template" "spec" "securityContext" $key 0 $.installed | int -}}
{{- if or (not $openShift) (and (eq $old $imageId) (not $rejected)) -}}
{{- $_ := set $context $key $imageId -}}
{{- else -}}
{{- $_ := unset $context $key -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- toYaml $context -}}
{{- end }}

{{/* The memory requests that `auto` stands for. With the local ones, a store with archivers, a backup
and a smoke test leaves 500 MiB of a 2 GiB node to the system. */}}
{{- define "emporium.memoryRequests" -}}
frontend: {standard: 256Mi, local: 96Mi}
cache: {standard: 256Mi, local: 64Mi}
catalog: {standard: 384Mi, local: 128Mi}
order: {standard: 384Mi, local: 128Mi}
client: {standard: 384Mi, local: 96Mi}
backup: {standard: 256Mi, local: 112Mi}
archive: {standard: 128Mi, local: 80Mi}
{{- end }}
