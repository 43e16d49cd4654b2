{{- include "emporium.applyDefaults" . -}}
{{- /* Without a cluster to read, a Job generates the Secret, which keeps rendering deterministic. It
is not a Helm hook, so it survives --no-hooks and tools that drop hooks. */}}
{{- define "emporium.secretTask" -}}
{{- $name := include "emporium.secretName" . -}}
{{- $v := .Values.secrets -}}
task: secret
annotations:
  argocd.argoproj.io/hook: PreSync
  argocd.argoproj.io/hook-delete-policy: BeforeHookCreation,HookSucceeded
orderBy: argocd.argoproj.io/sync-wave
rule:
  apiGroups: [""]
  resources: [secrets]
  resourceNames: [{{ $name | quote }}]
  verbs: [create, patch]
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
      # A later `helm install` adopts the Secret.
      meta.helm.sh/release-name: {{ .Release.Name | quote }}
      meta.helm.sh/release-namespace: {{ .Release.Namespace | quote }}
{{- end }}
{{- if eq (include "emporium.secretOwner" .) "job" }}
{{- include "emporium.setup" (set (include "emporium.secretTask" . | fromYaml) "root" .) }}
{{- end }}
