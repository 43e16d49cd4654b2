{{/*
The settings of a role, one line each, named as docs/reference/settings.md names them. A pod gets
only the settings that its role reads, so that another number of frontends replaces no catalog pod.
*/}}

{{/* Public addresses of a role, by id, from its number of replicas or of `count`. `offset` is added to
the port. */}}
{{- define "emporium.addresses" -}}
{{- $root := .root -}}
{{- $name := include "emporium.roleName" . -}}
{{- $values := index $root.Values .role -}}
{{- $domain := printf "%s-headless.%s.svc.%s:%d" $name $root.Release.Namespace $root.Values.clusterDomain (add $values.port (.offset | default 0)) -}}
{{- range $id := until (int (.count | default $values.replicas)) -}}
{{- if $id }},{{ end -}}{{ $name }}-{{ $id }}.{{ $domain }}
{{- end -}}
{{- end }}

{{/* Not empty if the store is private. */}}
{{- define "emporium.private" -}}
{{- $default := and (eq .Values.edition "shop") (not .Values.faults) -}}
{{- if ternary .Values.private $default (kindIs "bool" .Values.private) }}true{{ end -}}
{{- end }}

{{/* Not empty if the store is public only because `private` is not set. */}}
{{- define "emporium.publicByDefault" -}}
{{- if not (or (kindIs "bool" .Values.private) (include "emporium.private" .)) }}true{{ end -}}
{{- end }}

{{- define "emporium.settings" -}}
{{- $v := .root.Values -}}
{{- $group := has .role (list "catalog" "order") -}}
{{- $served := ne .role "client" -}}
EMPORIUM_ROLE: {{ .role | quote }}
EMPORIUM_EDITION: {{ $v.edition | quote }}
{{- with $v.dialect }}
EMPORIUM_DIALECT: {{ . | quote }}
{{- end }}
{{- if ne (int $v.priceDecimals) 2 }}
EMPORIUM_PRICE_DECIMALS: {{ int $v.priceDecimals | quote }}
{{- end }}
{{- if $group }}
EMPORIUM_MODE: {{ (index $v .role).mode | default $v.mode | quote }}
{{- else }}
EMPORIUM_CATALOG_MODE: {{ $v.catalog.mode | default $v.mode | quote }}
EMPORIUM_ORDER_MODE: {{ $v.order.mode | default $v.mode | quote }}
{{- end }}
EMPORIUM_CACHE_MODE: {{ $v.cache.mode | quote }}
EMPORIUM_INTERNAL_OFFSET: {{ int64 $v.ports.internalOffset | quote }}
EMPORIUM_HEALTH_OFFSET: {{ int64 $v.ports.healthOffset | quote }}
{{- if and (ne (int $v.ports.httpsOffset) 443) (ne (include "emporium.tlsStep" .root) "off") }}
EMPORIUM_HTTPS_OFFSET: {{ int64 $v.ports.httpsOffset | quote }}
{{- end }}
EMPORIUM_CATALOG: {{ include "emporium.addresses" (dict "root" .root "role" "catalog") | quote }}
EMPORIUM_ORDER: {{ include "emporium.addresses" (dict "root" .root "role" "order") | quote }}
{{- if and (eq $v.cache.mode "server") (not $group) }}
EMPORIUM_CACHE: {{ include "emporium.addresses" (dict "root" .root "role" "cache") | quote }}
{{- end }}
EMPORIUM_HEARTBEAT_INTERVAL_MS: {{ int64 $v.heartbeat.intervalMs | quote }}
{{- with $v.heartbeat.failureTimeoutMs }}
EMPORIUM_FAILURE_TIMEOUT_MS: {{ int64 . | quote }}
{{- end }}
{{- with $v.lease.ms }}
EMPORIUM_LEASE_MS: {{ int64 . | quote }}
{{- end }}
EMPORIUM_OPERATOR_TOKEN_FILE: /etc/emporium/secrets/operator-token
{{- /* EMPORIUM_MANAGE_TOKEN_FILE, EMPORIUM_SELL_TOKEN_FILE, EMPORIUM_READ_TOKEN_FILE,
EMPORIUM_TOKENS_FILE, EMPORIUM_HTTPS_CERT_FILE, EMPORIUM_HTTPS_KEY_FILE and EMPORIUM_HTTPS_CA_FILE stay unset:
they default to the files beside the operator token. */}}
{{- if has .role (list "client" "frontend") }}
{{- /* A frontend also lists the frontends that may be added, so that adding one replaces no pod. */}}
{{- $count := ternary (max $v.frontend.replicas $v.frontend.autoscaling.maxReplicas) 0 (eq .role "frontend") }}
EMPORIUM_FRONTEND: {{ include "emporium.addresses" (dict "root" .root "role" "frontend" "count" $count) | quote }}
{{- end }}
{{- if eq .role "frontend" }}
{{- /* EMPORIUM_SUPERVISOR stays unset: only `emporium up` has one. */}}
{{- /* EMPORIUM_ALLOWED_HOSTS stays unset: a pod accepts any host name. */}}
{{- with $v.currency }}
EMPORIUM_CURRENCY: {{ . | quote }}
{{- end }}
{{- end }}
{{- if $served }}
EMPORIUM_HOST: {{ $v.host | quote }}
EMPORIUM_PORT: {{ int64 (index $v .role).port | quote }}
EMPORIUM_THREADS: {{ int64 (index $v .role).threads | quote }}
EMPORIUM_REQUEST_TIMEOUT_MS: {{ int64 $v.requests.timeoutMs | quote }}
EMPORIUM_WAITING_REQUESTS: {{ int64 $v.requests.waiting | quote }}
{{- with $v.requests.patienceMs }}
EMPORIUM_PATIENCE_MS: {{ int64 . | quote }}
{{- end }}
EMPORIUM_MAX_BODY_BYTES: {{ int64 $v.requests.maxBodyBytes | quote }}
EMPORIUM_PURCHASE_RATE: {{ int64 $v.requests.purchaseRate | quote }}
EMPORIUM_PURCHASE_RATE_BY: {{ $v.requests.purchaseRateBy | quote }}
EMPORIUM_ORDERS_PRIVATE: {{ or $v.order.private (eq $v.edition "shop") | quote }}
{{- if $v.order.needsToken }}
EMPORIUM_ORDERING_NEEDS_TOKEN: "true"
{{- end }}
{{- if or $v.private (eq $v.edition "shop") }}
EMPORIUM_PRIVATE: {{ include "emporium.private" .root | default "false" | quote }}
{{- end }}
EMPORIUM_FAULTS: {{ $v.faults | quote }}
EMPORIUM_LOG_LEVEL: {{ $v.logLevel | quote }}
EMPORIUM_OUTPUT_DIR: ""
EMPORIUM_SECRET_FILE: /etc/emporium/secrets/internal
{{- if include "emporium.tlsSecret" . }}
EMPORIUM_TLS_CERT_FILE: /etc/emporium/tls/tls.crt
EMPORIUM_TLS_KEY_FILE: /etc/emporium/tls/tls.key
EMPORIUM_TLS_CA_FILE: /etc/emporium/tls/ca.crt
{{- if ne $v.tls.mode "require" }}
EMPORIUM_TLS_MODE: {{ $v.tls.mode | quote }}
{{- end }}
{{- if not $v.tls.plainHttp }}
EMPORIUM_PLAIN_HTTP: "false"
{{- end }}
{{- end }}
{{- if $group }}
EMPORIUM_DATA_DIR: /data
EMPORIUM_LOCK_WAIT_MS: {{ int64 $v.journal.lockWaitMs | quote }}
EMPORIUM_BATCH_ENTRIES: {{ int64 $v.journal.batchEntries | quote }}
EMPORIUM_SNAPSHOT_ENTRIES: {{ int64 $v.journal.snapshotEntries | quote }}
EMPORIUM_KEEP_ENTRIES: {{ int64 $v.journal.keepEntries | quote }}
EMPORIUM_PENDING_PROPOSALS: {{ int64 $v.journal.pendingProposals | quote }}
EMPORIUM_STEP_EVENTS: {{ int64 $v.journal.stepEvents | quote }}
{{- with $v.simulate.storeDelayMs }}
EMPORIUM_STORE_DELAY_MS: {{ int64 . | quote }}
{{- end }}
{{- if and $v.simulate.failStore (eq .role "order") }}
EMPORIUM_FAIL_STORE: {{ $v.simulate.failStore | quote }}
{{- end }}
{{- else }}
EMPORIUM_CACHE_ITEMS: {{ int64 $v.cache.items | quote }}
{{- end }}
{{- if eq .role "order" }}
EMPORIUM_ORDER_ACKNOWLEDGE: {{ $v.order.acknowledge | quote }}
{{- end }}
{{- if eq .role "catalog" }}
{{- with $v.archive.url }}
{{- /* EMPORIUM_ARCHIVE_RETENTION_DAYS and EMPORIUM_ARCHIVE_BASE_INTERVAL_HOURS stay unset: the
archiver gets them as flags, so that a change replaces no catalog pod. */}}
EMPORIUM_ARCHIVE: {{ include "emporium.literal" . | quote }}
{{- end }}
EMPORIUM_READS: {{ $v.reads | quote }}
{{- if ne $v.clockReset "auto" }}
EMPORIUM_CLOCK_RESET: {{ $v.clockReset | quote }}
{{- end }}
EMPORIUM_REFUSALS_MIB: {{ int64 $v.requests.refusalsMib | quote }}
{{- if not (kindIs "invalid" $v.restock.intervalMs) }}
EMPORIUM_RESTOCK_INTERVAL_MS: {{ int64 $v.restock.intervalMs | quote }}
{{- end }}
{{- with $v.restock.below }}
EMPORIUM_RESTOCK_BELOW: {{ int64 . | quote }}
{{- end }}
{{- with $v.restock.level }}
EMPORIUM_RESTOCK_LEVEL: {{ int64 . | quote }}
{{- end }}
{{- end }}
{{- if and $v.items (eq .role "catalog") }}
EMPORIUM_ITEMS_FILE: /etc/emporium/items/items
{{- with $v.currency }}
EMPORIUM_CURRENCY: {{ . | quote }}
{{- end }}
{{- if or $v.itemsOptions.strict $v.itemsOptions.sheet $v.itemsOptions.roundPrices $v.itemsOptions.ignoreColumns }}
EMPORIUM_ITEMS_OPTIONS: {{ toJson $v.itemsOptions | quote }}
{{- end }}
{{- with $v.itemsColumns }}
EMPORIUM_ITEMS_COLUMNS: {{ toJson . | quote }}
{{- end }}
{{- end }}
{{- if and (eq .role "catalog") (not (kindIs "invalid" $v.itemsStock)) }}
EMPORIUM_ITEMS_STOCK: {{ int64 $v.itemsStock | quote }}
{{- end }}
{{- end }}
{{- end }}

{{- define "emporium.env" -}}
{{- if ne .role "client" }}
- name: EMPORIUM_ID
  valueFrom:
    fieldRef:
      fieldPath: metadata.name
{{- end }}
{{- if has .role (list "catalog" "order") }}
- name: EMPORIUM_REVISION
  valueFrom:
    fieldRef:
      fieldPath: metadata.labels['controller-revision-hash']
{{- end }}
{{- if eq .role "frontend" }}
{{- /* EMPORIUM_FRONTEND_MINIMUM_FILE stays unset: it defaults to the same key, beside the operator token. */}}
- name: EMPORIUM_FRONTEND_MINIMUM
  valueFrom:
    configMapKeyRef:
      name: {{ include "emporium.roleName" . | quote }}
      key: frontend-minimum
{{- end }}
{{- range $name, $value := fromYaml (include "emporium.settings" .) }}
- name: {{ $name | quote }}
  value: {{ $value | quote }}
{{- end }}
{{- with .root.Values.monitoring.traces }}
{{- if and .endpoint (ne $.role "client") }}
- name: OTEL_EXPORTER_OTLP_ENDPOINT
  value: {{ .endpoint | quote }}
- name: OTEL_RESOURCE_ATTRIBUTES
  value: "service.namespace={{ include "emporium.fullname" $.root }}"
- name: OTEL_TRACES_SAMPLER
  value: parentbased_traceidratio
- name: OTEL_TRACES_SAMPLER_ARG
  value: {{ .ratio | quote }}
{{- end }}
{{- end }}
{{- with .root.Values.extraEnv }}
{{ toYaml . }}
{{- end }}
{{- end }}
