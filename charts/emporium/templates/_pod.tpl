{{/* What the pods of all roles have in common. */}}

{{/* The labels and annotations of a pod. `labels` defaults to the selector of `role`. It and
`annotations` take precedence over podLabels and podAnnotations. */}}
{{- define "emporium.podMetadata" -}}
{{- $v := .root.Values -}}
{{- $labels := .labels | default (include "emporium.selector" . | fromYaml) -}}
labels:
  {{- include "emporium.strings" (mergeOverwrite (deepCopy $v.podLabels) $labels) | nindent 2 }}
{{- with mergeOverwrite (deepCopy $v.podAnnotations) (.annotations | default dict) }}
annotations:
  {{- include "emporium.strings" . | nindent 2 }}
{{- end }}
{{- end }}

{{/* User, group and seccomp profile are those of the pod: `podSecurityContext`. */}}
{{- define "emporium.containerSecurity" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities:
  drop: [ALL]
{{- end }}

{{/* Account, registry, rights, and where pods may run: what the role says, else what is said for all.
`token`: may the pod ask the API server? `account`: use the ServiceAccount of this role instead. */}}
{{- define "emporium.podSpec" -}}
{{- $v := .root.Values -}}
{{- $own := index $v .role -}}
serviceAccountName: {{ include "emporium.accountName" (dict "root" .root "role" (.account | default .role)) | quote }}
automountServiceAccountToken: {{ .token | default false }}
# The variables of Services would begin with EMPORIUM_ and be refused as unknown settings.
enableServiceLinks: false
securityContext:
  {{- toYaml $v.podSecurityContext | nindent 2 }}
{{- with $v.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ . | quote }}
  {{- end }}
{{- end }}
{{- with (get $own "priorityClassName") | default $v.priorityClassName }}
priorityClassName: {{ . | quote }}
{{- end }}
{{- with .nodeSelector | default (get $own "nodeSelector") | default $v.nodeSelector }}
nodeSelector:
  {{- include "emporium.strings" . | nindent 2 }}
{{- end }}
{{- with (get $own "tolerations") | default $v.tolerations }}
tolerations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with $v.hostAliases }}
hostAliases:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* `spread` overrides the value of that name. */}}
{{- define "emporium.spread" -}}
{{- $v := .root.Values -}}
{{- $spread := .spread | default $v.spread -}}
{{- $zone := include "emporium.zoneConstraint" . -}}
{{- if $v.topologySpreadConstraints }}
topologySpreadConstraints:
  {{- toYaml $v.topologySpreadConstraints | nindent 2 }}
{{- else if eq $spread "soft" }}
{{- /* Only nodes that have all topology keys are compared for topologySpreadConstraints; so zones,
which many clusters don't have, are not among those. */}}
topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels:
        {{- include "emporium.selector" . | nindent 8 }}
{{- else if $zone }}
topologySpreadConstraints:
{{- end }}
{{- with $zone }}
  {{- . | nindent 2 }}
{{- end }}
{{- if $v.affinity }}
affinity:
  {{- toYaml $v.affinity | nindent 2 }}
{{- else if eq $spread "soft" }}
affinity:
  podAntiAffinity:
    preferredDuringSchedulingIgnoredDuringExecution:
      {{- $place := . }}
      {{- range $weight, $key := dict "100" "kubernetes.io/hostname" "50" "topology.kubernetes.io/zone" }}
      - weight: {{ $weight }}
        podAffinityTerm:
          topologyKey: {{ $key | quote }}
          labelSelector:
            matchLabels:
              {{- include "emporium.selector" $place | nindent 14 }}
      {{- end }}
{{- else if eq $spread "nodes" }}
affinity:
  podAntiAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      - topologyKey: kubernetes.io/hostname
        labelSelector:
          matchLabels:
            {{- include "emporium.storeSelector" .root | nindent 12 }}
          matchExpressions:
            - key: app.kubernetes.io/component
              operator: In
              values: [frontend, cache, catalog, order]
{{- end }}
{{- end }}

{{- define "emporium.probe" -}}
httpGet:
  path: {{ .path | quote }}
  port: health
{{ toYaml .times }}
{{- end }}

{{- define "emporium.volumes" -}}
- name: tmp
  emptyDir:
    medium: Memory
    sizeLimit: 16Mi
{{- $secret := include "emporium.secretName" .root | quote }}
- name: secrets
  projected:
    defaultMode: 0440
    sources:
  {{- if eq .role "client" }}
      - secret:
          name: {{ $secret }}
          items:
            - key: operator-token
              path: operator-token
      {{- with include "emporium.clientCa" . }}
      {{- . | nindent 6 }}
      {{- end }}
  {{- else }}
  {{- $suffix := include "emporium.acceptedSuffix" .root }}
      - secret:
          name: {{ $secret }}
          items:
            - key: internal
              path: internal
            {{- with include "emporium.rotationMarker" .root }}
            - key: {{ . }}
              path: rotated
            {{- end }}
            - key: operator-token{{ $suffix }}
              path: operator-token
      {{- /* A user's Secret may lack these keys. If the setup Job may still add them, the pod must wait. */}}
      - secret:
          name: {{ $secret }}
          optional: {{ not (include "emporium.podsAwaitSetup" .root) }}
          items:
            - key: manage-token{{ $suffix }}
              path: manage-token
            - key: sell-token{{ $suffix }}
              path: sell-token
            - key: read-token{{ $suffix }}
              path: read-token
      {{- /* Helm does not own this Secret, so that a rollback cannot revive a revoked token. */}}
      - secret:
          name: {{ .root.Values.secrets.namedTokens | default (printf "%s-tokens" (include "emporium.fullname" .root)) | quote }}
          optional: true
          items:
            - key: tokens
              path: tokens
      {{- if eq .role "frontend" }}
      - configMap:
          name: {{ include "emporium.roleName" . | quote }}
          items: [{key: frontend-minimum, path: frontend-minimum}]
      {{- end }}
      {{- with include "emporium.tlsSecret" . }}
      - secret:
          name: {{ . | quote }}
          items:
            - key: tls.crt
              path: https.crt
            - key: tls.key
              path: https.key
      {{- end }}
  {{- end }}
{{- with include "emporium.tlsSecret" . }}
- name: tls
  {{- if $.root.Values.tls.caConfigMap }}
  projected:
    defaultMode: 0440
    sources:
      - secret:
          name: {{ . | quote }}
          items: [{key: tls.crt, path: tls.crt}, {key: tls.key, path: tls.key}]
      - configMap:
          name: {{ $.root.Values.tls.caConfigMap | quote }}
          items: [{key: ca.crt, path: ca.crt}]
  {{- else }}
  secret:
    secretName: {{ . | quote }}
    defaultMode: 0440
  {{- end }}
{{- end }}
{{- if and (eq .role "catalog") .root.Values.items }}
- name: items
  configMap:
    name: "{{ include "emporium.fullname" .root }}-items"
{{- end }}
{{- with .root.Values.extraVolumes }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{- define "emporium.mounts" -}}
- name: tmp
  mountPath: /tmp
- name: secrets
  mountPath: /etc/emporium/secrets
  readOnly: true
{{- if include "emporium.tlsSecret" . }}
- name: tls
  mountPath: /etc/emporium/tls
  readOnly: true
{{- end }}
{{- if and (eq .role "catalog") .root.Values.items }}
- name: items
  mountPath: /etc/emporium/items
  readOnly: true
{{- end }}
{{- with .root.Values.extraVolumeMounts }}
{{ toYaml . }}
{{- end }}
{{- end }}
