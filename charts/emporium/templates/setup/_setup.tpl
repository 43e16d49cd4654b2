{{/* A Job that runs `tasks` of _tasks.tpl, and the account, Role and NetworkPolicy that it needs. */}}
{{- define "emporium.setup" -}}
{{- $setup := dict "root" .root "role" "setup" -}}
{{- $name := include "emporium.roleName" $setup -}}
{{- $metadata := include "emporium.setupMetadata" (dict "root" .root "name" $name "order" 1) -}}
{{- $spec := include "emporium.setupJob" . -}}
{{- if not .root.Values.serviceAccount.existing.setup }}
---
apiVersion: v1
kind: ServiceAccount
{{ $metadata }}
automountServiceAccountToken: false
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ $metadata }}
rules:
  {{- range .tasks }}
  - {{ toJson .rule }}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
{{ $metadata }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name | quote }}
subjects:
  - kind: ServiceAccount
    name: {{ include "emporium.accountName" $setup | quote }}
    namespace: {{ .root.Release.Namespace | quote }}
{{- if .root.Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ $metadata }}
spec:
  podSelector:
    matchLabels:
      {{- include "emporium.setupSelector" .root | nindent 6 }}
  policyTypes: [Ingress, Egress]
  {{- $egress := print (include "emporium.dns" .root) "\n" (include "emporium.apiServer" .root) }}
  {{- include "emporium.extraRules" (dict "root" .root "egress" $egress) | indent 2 }}
{{- end }}
{{- /* Jobs are immutable, and only Helm deletes the previous one first. */}}
{{- if include "emporium.offline" .root }}{{ $name = printf "%s-%s" $name (sha256sum $spec | trunc 8) }}{{ end }}
---
apiVersion: batch/v1
kind: Job
{{ include "emporium.setupMetadata" (dict "root" .root "name" $name "order" 2) }}
spec:
  {{- $spec | nindent 2 }}
{{- end }}

{{/* The Job follows its permissions in `order`, and both follow the removal of voters, which needs
the operator token of the running replicas. In rendered manifests, they are no Helm hooks, so they
survive --no-hooks and tools that drop hooks. */}}
{{- define "emporium.setupMetadata" -}}
metadata:
  name: {{ .name | quote }}
  namespace: {{ .root.Release.Namespace | quote }}
  labels:
    {{- include "emporium.labels" (dict "root" .root "role" "setup") | nindent 4 }}
  annotations:
    {{- if include "emporium.offline" .root }}
    argocd.argoproj.io/hook: PreSync
    argocd.argoproj.io/hook-delete-policy: BeforeHookCreation,HookSucceeded
    argocd.argoproj.io/sync-wave: {{ sub .order 3 | quote }}
    {{- else }}
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
    helm.sh/hook-weight: {{ .order | quote }}
    {{- end }}
{{- end }}

{{/* The pod lacks the store's selector. Otherwise the installed default-deny policy would block it in
an upgrade that disables NetworkPolicies. */}}
{{- define "emporium.setupSelector" -}}
app.kubernetes.io/component: setup
emporium/store: {{ include "emporium.fullname" . | quote }}
{{- end }}

{{/* The pod borrows the frontend's image, resources and scheduling, which every installation has
configured. The client image is optional. */}}
{{- define "emporium.setupJob" -}}
{{- $frontend := dict "root" .root "role" "frontend" "account" "setup" "token" true -}}
# Retry until the deadline, because a failed Job deletes its pod and log.
backoffLimit: 20
activeDeadlineSeconds: 900
# Once the Job is gone, applying the same manifests runs it again.
ttlSecondsAfterFinished: 120
template:
  metadata:
    # A service mesh's sidecar would keep the Job from completing.
    {{- $labels := set (include "emporium.setupSelector" .root | fromYaml) "sidecar.istio.io/inject" "false" }}
    {{- /* `make install` finds a stuck hook by this label. */}}
    {{- if not (include "emporium.offline" .root) }}{{ $_ := set $labels "app.kubernetes.io/instance" .root.Release.Name }}{{ end }}
    {{- include "emporium.podMetadata" (dict "root" .root "labels" $labels "annotations" (dict "linkerd.io/inject" "disabled")) | nindent 4 }}
  spec:
    # Retrying in the same pod gives the network plugin time to apply its policy.
    restartPolicy: OnFailure
    {{- include "emporium.podSpec" $frontend | nindent 4 }}
    containers:
      - name: setup
        image: {{ include "emporium.image" $frontend | quote }}
        imagePullPolicy: {{ .root.Values.image.pullPolicy | quote }}
        command:
          - python3
          - -c
          - |
            {{- .root.Files.Get "files/setup_job.py" | trim | nindent 12 }}
        args:
          {{- range .tasks }}
          {{- include "emporium.list" (list .name (toJson .parameters)) | nindent 10 }}
          {{- end }}
        terminationMessagePolicy: FallbackToLogsOnError
        securityContext:
          {{- include "emporium.containerSecurity" . | nindent 10 }}
        resources:
          {{- include "emporium.resources" $frontend | nindent 10 }}
{{- end }}
