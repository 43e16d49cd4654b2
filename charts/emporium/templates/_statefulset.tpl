{{/* The number of pods, unless an autoscaler has it. Then it is the present one: without any, Kubernetes
would go down to one pod when the autoscaler is turned on. An autoscaler does not start a stopped store. */}}
{{- define "emporium.fixedReplicas" -}}
{{- $own := index .root.Values .role -}}
{{- if (get $own "autoscaling" | default dict).enabled -}}
{{- with (lookup "apps/v1" "StatefulSet" .root.Release.Namespace (include "emporium.roleName" .) | default dict).spec -}}
{{- int (.replicas | default $own.replicas) -}}
{{- end -}}
{{- else -}}
{{- int $own.replicas -}}
{{- end -}}
{{- end }}

{{/* The annotations that the next upgrade reads. */}}
{{- define "emporium.recordedChoices" -}}
{{- if and (eq .role "frontend") .root.Values.localRequests }}
emporium/requests: local
{{- end }}
{{- with include "emporium.finalizeLevel" .root }}
emporium/finalize: {{ quote . }}
{{- end }}
{{- end }}

{{/* The StatefulSet of a role. Pods start in parallel, and have DNS names before they are ready. */}}
{{- define "emporium.statefulset" -}}
{{- $v := .root.Values -}}
{{- $own := index $v .role -}}
{{- $group := has .role (list "catalog" "order") -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "emporium.roleName" . | quote }}
  namespace: {{ .root.Release.Namespace | quote }}
  labels:
    {{- include "emporium.labels" . | nindent 4 }}
  {{- with merge (include "emporium.recordedChoices" . | fromYaml) $v.annotations }}
  annotations:
    {{- include "emporium.strings" . | nindent 4 }}
  {{- end }}
spec:
  {{- with include "emporium.fixedReplicas" . }}
  replicas: {{ . }}
  {{- end }}
  serviceName: "{{ include "emporium.roleName" . }}-headless"
  podManagementPolicy: Parallel
  minReadySeconds: {{ int $v.minReadySeconds }}
  revisionHistoryLimit: 5
  updateStrategy:
    type: RollingUpdate
    {{- /* Without this field, Kubernetes recreates some deleted pods from the old revision, and can
    loop forever on a pod that cannot be scheduled. The partition defaults to 0. */}}
    rollingUpdate: {}
  selector:
    matchLabels:
      {{- include "emporium.selector" . | nindent 6 }}
  {{- if $group }}
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  {{- end }}
  template:
    metadata:
      {{- /* A rotation replaces the pods, because settings are read once. */}}
      {{- $secrets := printf "%d %t %d" (int $v.secrets.generation) $v.secrets.acceptPrevious (int $v.secrets.operatorTokenGeneration) }}
      {{- $annotations := merge (dict "kubectl.kubernetes.io/default-container" .role "emporium/secrets" $secrets) $own.podAnnotations }}
      {{- with include "emporium.scopedGenerations" .root }}{{ $_ := set $annotations "emporium/tokens" . }}{{ end }}
      {{- include "emporium.podMetadata" (dict "root" .root "role" .role "annotations" $annotations) | nindent 6 }}
    spec:
      {{- $delay := include "emporium.stopDelay" . }}
      terminationGracePeriodSeconds: {{ add $v.terminationGracePeriodSeconds $delay }}
      {{- include "emporium.podSpec" . | nindent 6 }}
      {{- include "emporium.spread" . | nindent 6 }}
      {{- if and (eq .role "catalog") (include "emporium.restoreSource" .root) }}
      initContainers:
        {{- include "emporium.restoreContainer" .root | nindent 8 }}
      {{- end }}
      containers:
        - name: {{ .role | quote }}
          image: {{ include "emporium.image" . | quote }}
          imagePullPolicy: {{ $v.image.pullPolicy | quote }}
          securityContext:
            {{- include "emporium.containerSecurity" . | nindent 12 }}
          env:
            {{- include "emporium.env" . | nindent 12 }}
          ports:
            {{- range include "emporium.listeners" . | fromYamlArray }}
            - name: {{ .name }}
              containerPort: {{ .port }}
            {{- end }}
            - name: internal
              containerPort: {{ add $own.port $v.ports.internalOffset }}
            - name: health
              containerPort: {{ add $own.port $v.ports.healthOffset }}
          {{- with $delay }}
          lifecycle: {preStop: {exec: {command: [sleep, {{ quote . }}]}}}
          {{- end }}
          startupProbe:
            {{- include "emporium.probe" (dict "path" "/healthz" "times" $v.probes.startup) | nindent 12 }}
          readinessProbe:
            {{- include "emporium.probe" (dict "path" "/readyz" "times" $v.probes.readiness) | nindent 12 }}
          livenessProbe:
            {{- include "emporium.probe" (dict "path" "/healthz" "times" $v.probes.liveness) | nindent 12 }}
          resources:
            {{- include "emporium.resources" . | nindent 12 }}
          volumeMounts:
            {{- include "emporium.mounts" . | nindent 12 }}
            {{- if $group }}
            - name: data
              mountPath: /data
            {{- end }}
        {{- with $v.extraContainers }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      volumes:
        {{- include "emporium.volumes" . | nindent 8 }}
        {{- if and $group (not $own.persistence.enabled) }}
        - name: data
          emptyDir:
            sizeLimit: {{ $own.persistence.size | quote }}
        {{- end }}
  {{- if and $group $own.persistence.enabled }}
  volumeClaimTemplates:
    # The API server adds apiVersion and kind, which Argo CD would report as a difference.
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        labels:
          {{- include "emporium.selector" . | nindent 10 }}
        {{- with $own.persistence.annotations }}
        annotations:
          {{- include "emporium.strings" . | nindent 10 }}
        {{- end }}
      spec:
        accessModes:
          {{- toYaml $own.persistence.accessModes | nindent 10 }}
        {{- with $own.persistence.storageClass }}
        storageClassName: {{ ternary "" . (eq . "-") | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ $own.persistence.size | quote }}
  {{- end }}
{{- end }}
