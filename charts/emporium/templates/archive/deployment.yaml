{{- include "emporium.applyDefaults" . -}}
{{- if .Values.archive.url }}
{{- $v := .Values }}
{{- /* Archivers are too small to need nodes of their own. */}}
{{- $archive := dict "root" . "role" "archive" "spread" (ternary "soft" $v.spread (eq $v.spread "nodes")) }}
{{- $client := dict "root" . "role" "client" }}
{{- $catalog := include "emporium.addresses" (dict "root" . "role" "catalog") }}
{{- $command := list "python3" "-m" "emporium.admin._archiver" (include "emporium.literal" $v.archive.url) "--catalog" $catalog "--retention-days" (int $v.archive.retentionDays) "--base-interval-hours" (int $v.archive.baseIntervalHours) }}
{{- $tokens := "/etc/emporium/archive-token" }}
{{- $token := print $tokens "/archive-token" }}
{{- $start := `until [ -e "$0" ]; do sleep 0.2; done; exec "$@"` }}
{{- $command = concat (list "sh" "-c" $start $token) $command (list "--archive-token-file" $token "--state-file" "/tmp/ready") }}
{{- /* Unlike variables, mounted keys follow changes to their Secret. */}}
{{- $keys := dict "name" "S3_KEYS_DIRECTORY" "value" "/etc/emporium/archive-keys" }}
{{- $env := ternary list (list $keys) (empty $v.archive.existingSecret) }}
{{- $ca := include "emporium.clientCa" $client }}
{{- if $ca }}
{{- $env = append $env (dict "name" "EMPORIUM_HTTPS_CA_FILE" "value" "/etc/emporium/ca/https-ca.crt") }}
{{- $env = append $env (dict "name" "EMPORIUM_HTTPS_OFFSET" "value" (toString (int $v.ports.httpsOffset))) }}
{{- end }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "emporium.roleName" $archive | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "emporium.labels" $archive | nindent 4 }}
  {{- with $v.annotations }}
  annotations:
    {{- include "emporium.strings" . | nindent 4 }}
  {{- end }}
spec:
  replicas: {{ int $v.archive.replicas }}
  minReadySeconds: {{ int $v.minReadySeconds }}
  revisionHistoryLimit: 5
  # Concurrent archivers are safe, so a new one starts before an old one stops.
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels:
      {{- include "emporium.selector" $archive | nindent 6 }}
  template:
    metadata:
      {{- /* The kubelet takes a minute or more to update a mounted token, so a rotation replaces the pods. */}}
      {{- $annotations := dict "kubectl.kubernetes.io/default-container" "archive" "emporium/secrets" (printf "%d %s" (int $v.secrets.operatorTokenGeneration) $v.secrets.tokenRotation) }}
      {{- include "emporium.podMetadata" (dict "root" . "role" "archive" "annotations" $annotations) | nindent 6 }}
    spec:
      {{- $delay := include "emporium.stopDelay" $archive }}
      terminationGracePeriodSeconds: {{ add $v.terminationGracePeriodSeconds $delay }}
      {{- include "emporium.podSpec" $archive | nindent 6 }}
      {{- include "emporium.spread" $archive | nindent 6 }}
      initContainers:
        - name: token
          restartPolicy: Always
          image: {{ include "emporium.archiveImage" . | quote }}
          imagePullPolicy: {{ $v.image.pullPolicy | quote }}
          command:
            - python3
            - -c
            - |
              {{- .Files.Get "files/archive_token.py" | trim | nindent 14 }}
          args: [/etc/emporium/secrets/operator-token, {{ $tokens }}]
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            {{- include "emporium.containerSecurity" . | nindent 12 }}
          {{- /* It keeps the archiver's limits, which a quota may require. */}}
          resources:
            {{- set (include "emporium.resources" $archive | fromYaml) "requests" (dict "cpu" "5m" "memory" "24Mi" "ephemeral-storage" "1Mi") | toYaml | nindent 12 }}
          volumeMounts:
            - name: secrets
              mountPath: /etc/emporium/secrets
              readOnly: true
            - name: emporium-archive-token
              mountPath: {{ $tokens }}
      containers:
        - name: archive
          {{- include "emporium.archiveContainer" (dict "root" . "role" "archive" "command" $command "env" $env) | nindent 10 }}
          lifecycle: {preStop: {exec: {command: [sleep, {{ quote $delay }}]}}}
          # Ready after its first write, or once no other archiver works either. So a broken archiver
          # does not replace a working one, and a bucket outage does not block a rollout.
          readinessProbe:
            exec:
              command: [test, -e, /tmp/ready]
            periodSeconds: 5
            timeoutSeconds: 5
          volumeMounts:
            - name: tmp
              mountPath: /tmp
            - name: emporium-archive-token
              mountPath: {{ $tokens }}
              readOnly: true
            {{- if $ca }}
            - name: emporium-ca
              mountPath: /etc/emporium/ca
              readOnly: true
            {{- end }}
            {{- with $v.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
            {{- if $v.archive.existingSecret }}
            - name: emporium-archive-keys
              mountPath: {{ $keys.value }}
              readOnly: true
            {{- end }}
      volumes:
        {{- include "emporium.volumes" $client | nindent 8 }}
        - name: emporium-archive-token
          emptyDir:
            medium: Memory
            sizeLimit: 1Mi
        {{- with $ca }}
        - name: emporium-ca
          projected:
            sources:
              {{- . | nindent 14 }}
        {{- end }}
        {{- with $v.archive.existingSecret }}
        - name: emporium-archive-keys
          secret:
            secretName: {{ . | quote }}
            defaultMode: 0440
        {{- end }}
{{- end }}
