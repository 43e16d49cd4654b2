{{/* The tasks of the setup Job. Each has the `name` and `parameters` for files/setup_job.py and the
RBAC `rule` that it needs, or is empty if there is nothing to do. */}}

{{/* Charts before 0.8.0 rendered the Secret, so Helm deletes it in the upgrade to this chart unless
the installed object has this policy. */}}
{{- define "emporium.keepTask" -}}
{{- $name := printf "%s-secrets" (include "emporium.fullname" .) -}}
{{- $annotations := lookup "v1" "Secret" .Release.Namespace $name | dig "metadata" "annotations" dict -}}
{{- if and (hasKey $annotations "meta.helm.sh/release-name") (not (hasKey $annotations "helm.sh/resource-policy")) -}}
name: keep
rule: {apiGroups: [""], resources: [secrets], resourceNames: [{{ quote $name }}], verbs: [patch]}
parameters: {namespace: {{ quote .Release.Namespace }}, name: {{ quote $name }}}
{{- end -}}
{{- end }}

{{/* Generates or rotates the Secret. Its keys are those of setup/first-secret.yaml. */}}
{{- define "emporium.secretTask" -}}
{{- $v := .Values.secrets -}}
{{- if not (or $v.existing (include "emporium.needsFirstSecret" .) (include "emporium.secretIsCurrent" .)) -}}
{{- include "emporium.checkGenerations" . -}}
{{- $name := include "emporium.secretName" . -}}
name: secret
rule: {apiGroups: [""], resources: [secrets], resourceNames: [{{ quote $name }}], verbs: [create, patch]}
parameters:
  internal:
    - internal-{{ int $v.generation }}
    {{- if $v.acceptPrevious }}
    - internal-{{ sub (int $v.generation) 1 }}
    {{- end }}
  tokens:
    {{- include "emporium.tokenKeys" . | nindent 4 }}
  rotation: {{ $v.tokenRotation | quote }}
  marker: {{ include "emporium.rotationMarker" . | quote }}
  metadata:
    name: {{ $name | quote }}
    namespace: {{ .Release.Namespace | quote }}
    labels:
      {{- include "emporium.storeLabels" . | nindent 6 }}
    annotations:
      # Chart 0.1.0 rendered the Secret, so these tools would now prune it.
      argocd.argoproj.io/sync-options: Prune=false
      argocd.argoproj.io/compare-options: IgnoreExtraneous
      kustomize.toolkit.fluxcd.io/prune: disabled
      kubectl.kubernetes.io/last-applied-configuration: null
{{- end -}}
{{- end }}

{{/* `kubectl scale` and autoscalers take ownership of spec.replicas, and Helm 4's server-side apply
then refuses to change it. This removes their ownership, only when that conflict is ahead. */}}
{{- define "emporium.replicasTask" -}}
{{- $names := list -}}
{{- range splitList " " (include "emporium.roles" .) -}}
{{- $role := dict "root" $ "role" . -}}
{{- with lookup "apps/v1" "StatefulSet" $.Release.Namespace (include "emporium.roleName" $role) -}}
{{- $applied := false -}}
{{- $scaled := false -}}
{{- range .metadata.managedFields -}}
{{- if eq .operation "Apply" -}}
{{- $applied = true -}}
{{- else if hasKey (dig "fieldsV1" "f:spec" dict .) "f:replicas" -}}
{{- $scaled = true -}}
{{- end -}}
{{- end -}}
{{- if and $applied $scaled (ne (int .spec.replicas) (int (include "emporium.fixedReplicas" $role))) -}}
{{- $names = append $names .metadata.name -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- if $names -}}
name: replicas
rule: {apiGroups: [apps], resources: [statefulsets], resourceNames: {{ toJson $names }}, verbs: [get, patch]}
parameters: {namespace: {{ quote .Release.Namespace }}, names: {{ toJson $names }}}
{{- end -}}
{{- end }}
