# yaml-language-server: $schema=values.schema.json

# @schema {enum: [shop, bookstore, stocks, toys]}
# -- Store edition: `shop` for real sales, or `bookstore`, `stocks` or `toys`. It cannot change later
edition: bookstore
# @schema {type: [boolean, "null"]}
# -- Require a token on every route with the store's data. Null means true in a shop without `faults`,
# and is rejected if that would change the installed store
private: null

image:
  # -- Image registry. `localhost` means the images of `make images-load`, and gives a new store
  # smaller memory requests where they are `auto`; see docs/operating/sizing.md
  registry: localhost
  # -- Repository prefix. Images are named REGISTRY/REPOSITORY/ROLE
  repository: emporium
  # -- Image tag; empty uses the chart's appVersion
  tag: ""
  # -- Per-role tags, which override `image.tag`
  tags:
    frontend: ""
    cache: ""
    catalog: ""
    order: ""
    client: ""
  # -- Set by `make install` and Terraform, so that only changed roles restart. These tags replace
  # `image.tag` while it equals `base`
  contentTags:
    base: ""
    frontend: ""
    cache: ""
    catalog: ""
    order: ""
    client: ""
    archive: ""
  # -- Per-role digests (`sha256:…`), which override tags
  digests:
    frontend: ""
    cache: ""
    catalog: ""
    order: ""
    client: ""
  # @schema {enum: [IfNotPresent, Always, Never]}
  pullPolicy: IfNotPresent
  # -- Names of image pull Secrets
  pullSecrets: []

## Replicas and storage

catalog:
  # @schema {$ref: '#/definitions/groupSize'}
  # -- 3 or 5; 1 requires `acknowledge.fewerThanThreeReplicas`. Changing it adds or removes voters
  replicas: 3
  persistence:
    # -- Use persistent volumes; false requires `acknowledge.dataLossWithoutPersistence`
    enabled: true
    # -- Volume size per replica; see docs/operating/sizing.md
    size: 1Gi
    # -- Empty uses the default class; `-` uses none, for manually provisioned volumes
    storageClass: ""
    # @schema {minItems: 1, maxItems: 1, items: {enum: [ReadWriteOnce, ReadWriteOncePod]}}
    accessModes: [ReadWriteOnce]
    annotations: {}
  # @schema {enum: ["", primary-backup, leader, raft]}
  # -- Overrides `mode` for this group
  mode: ""
  # @schema {$ref: '#/definitions/publicPort'}
  port: 8001
  # @schema {$ref: '#/definitions/threads'}
  threads: 16
  service:
    annotations: {}
  # @schema {$ref: '#/definitions/resources'}
  resources:
    requests: {cpu: 100m, memory: auto, ephemeral-storage: 64Mi}
    limits: {memory: 1280Mi, ephemeral-storage: 256Mi}
  podAnnotations: {}
  priorityClassName: ""
  nodeSelector: {}
  # @schema {$ref: '#/definitions/tolerations'}
  tolerations: []

order:
  # @schema {$ref: '#/definitions/groupSize'}
  # -- 3 or 5; 1 requires `acknowledge.fewerThanThreeReplicas`. Changing it adds or removes voters
  replicas: 3
  persistence:
    # -- Use persistent volumes; false requires `acknowledge.dataLossWithoutPersistence`
    enabled: true
    # -- Volume size per replica; see docs/operating/sizing.md
    size: 1Gi
    # -- Empty uses the default class; `-` uses none, for manually provisioned volumes
    storageClass: ""
    # @schema {minItems: 1, maxItems: 1, items: {enum: [ReadWriteOnce, ReadWriteOncePod]}}
    accessModes: [ReadWriteOnce]
    annotations: {}
  # @schema {enum: ["", primary-backup, leader, raft]}
  # -- Overrides `mode` for this group
  mode: ""
  # @schema {enum: [sold, recorded]}
  # -- Acknowledge a purchase once the catalog commits it (`sold`) or once the order group does too
  # (`recorded`). Mode `raft` always uses `recorded`
  acknowledge: sold
  # @schema {$ref: '#/definitions/publicPort'}
  port: 8011
  # @schema {$ref: '#/definitions/threads'}
  threads: 16
  # -- Require an order's idempotency key or a token to read it. Always on in the `shop` edition
  private: false
  # -- Require the sell, manage or operator token to place an order. Always on in the `shop` edition
  needsToken: false
  service:
    annotations: {}
  # @schema {$ref: '#/definitions/resources'}
  resources:
    requests: {cpu: 100m, memory: auto, ephemeral-storage: 64Mi}
    limits: {memory: 384Mi, ephemeral-storage: 256Mi}
  podAnnotations: {}
  priorityClassName: ""
  nodeSelector: {}
  # @schema {$ref: '#/definitions/tolerations'}
  tolerations: []

frontend:
  # @schema {minimum: 1, maximum: 100}
  # -- Number of frontends, or the minimum with `autoscaling`
  replicas: 2
  autoscaling:
    # -- Create a HorizontalPodAutoscaler; requires metrics-server
    enabled: false
    # @schema {minimum: 1, maximum: 100}
    # -- Maximum number of frontends. Even without an autoscaler, scaling up to it restarts no pod
    maxReplicas: 6
    # -- Target average CPU usage. A frontend can use little more than one core
    cpu: 600m
  # @schema {$ref: '#/definitions/publicPort'}
  port: 8000
  # @schema {$ref: '#/definitions/threads'}
  # -- Request threads; two are reserved for requests that need no other process
  threads: 16
  service:
    # @schema {enum: [ClusterIP, NodePort, LoadBalancer]}
    # -- `ClusterIP`, `NodePort` or `LoadBalancer`
    type: ClusterIP
    # @schema {minimum: 1, maximum: 65535}
    port: 8000
    # @schema {type: [integer, 'null'], minimum: 1, maximum: 65535}
    # -- Node port for NodePort and LoadBalancer; null assigns one automatically
    nodePort: null
    # @schema {type: [integer, 'null'], minimum: 1, maximum: 65535}
    # -- HTTPS port, with TLS. null means the pods' port (8443) for ClusterIP, and no port otherwise
    httpsPort: null
    # @schema {type: [integer, 'null'], minimum: 1, maximum: 65535}
    # -- Node port for `httpsPort`; null assigns one automatically
    httpsNodePort: null
    # @schema {enum: [Cluster, Local]}
    # -- For NodePort and LoadBalancer; `Local` preserves client addresses
    externalTrafficPolicy: Cluster
    # -- CIDR blocks allowed to reach a LoadBalancer; empty allows all
    loadBalancerSourceRanges: []
    annotations: {}
  # @schema {$ref: '#/definitions/resources'}
  resources:
    requests: {cpu: 50m, memory: auto, ephemeral-storage: 64Mi}
    limits: {memory: 512Mi, ephemeral-storage: 256Mi}
  podAnnotations: {}
  priorityClassName: ""
  nodeSelector: {}
  # @schema {$ref: '#/definitions/tolerations'}
  tolerations: []

cache:
  # @schema {enum: [server, frontend, 'off']}
  # -- Cache location: `server` (cache pods), `frontend` (in each frontend) or `off`
  mode: server
  # @schema {minimum: 1, maximum: 10000000}
  # -- Maximum entries per cache (LRU)
  items: 1024
  # @schema {minimum: 1, maximum: 9}
  # -- Number of cache pods in mode `server`
  replicas: 1
  # @schema {$ref: '#/definitions/publicPort'}
  port: 8031
  # @schema {$ref: '#/definitions/threads'}
  threads: 16
  service:
    annotations: {}
  # @schema {$ref: '#/definitions/resources'}
  resources:
    requests: {cpu: 50m, memory: auto, ephemeral-storage: 64Mi}
    limits: {memory: 256Mi, ephemeral-storage: 256Mi}
  podAnnotations: {}
  priorityClassName: ""
  nodeSelector: {}
  # @schema {$ref: '#/definitions/tolerations'}
  tolerations: []

## Access from outside the cluster

ingress:
  # -- Create an Ingress
  enabled: false
  className: ""
  # -- The chart adds `nginx.ingress.kubernetes.io/proxy-next-upstream: "off"` unless it is set here,
  # because a retried `GET /buy` buys twice. Turn off retries in any other controller yourself
  annotations: {}
  # -- Hostnames; empty matches any
  hosts: []
  # @schema {minItems: 1}
  # -- Exposed paths. `[/v1/items, /v1/availability, /v1/orders]` keeps the rest private
  paths: [/]
  # @schema {enum: [Prefix, Exact, ImplementationSpecific]}
  pathType: Prefix
  # @schema {$ref: '#/definitions/certificates'}
  # -- Ingress TLS configuration
  tls: []
  # -- Create the ServersTransport that Traefik (3.4 or newer) needs for `tls.httpsBackend`
  serversTransport: false

httpRoute:
  # -- Create a Gateway API HTTPRoute
  enabled: false
  annotations: {}
  # @schema {$ref: '#/definitions/parents'}
  # -- Gateways to attach to; at least one is required
  parentRefs: []
  hostnames: []
  # @schema {minItems: 1, maxItems: 64}
  # -- Exposed path prefixes. `[/v1/items, /v1/availability, /v1/orders]` keeps the rest private
  paths: [/]
  # @schema {maxItems: 16, items: {type: object, required: [type]}}
  # -- Gateway API filters for these paths, such as a `RequestHeaderModifier`
  filters: []
  timeouts:
    # @schema {pattern: '^([0-9]{1,5}(h|m|s|ms)){0,4}$'}
    # -- Time for a whole response. Polls and streams last a minute, and a large audit can take
    # longer. `0s` disables the timeout; empty omits it, for gateways without timeout support
    request: 5m
    # @schema {pattern: '^([0-9]{1,5}(h|m|s|ms)){0,4}$'}
    # -- Time for one attempt at a frontend, at most `request`; empty omits it
    backendRequest: ""

## Archive and backups

archive:
  # -- Continuously archive the ledger to `s3://BUCKET[/PREFIX]`, and restore empty volumes from
  # there; empty disables the archive. See docs/operating/archive.md
  url: ""
  # -- Bucket region, also for `restore.from`
  region: ""
  # -- S3 endpoint URL, also for `restore.from`; empty uses AWS
  endpoint: ""
  # -- Secret with `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`, also for `restore.from`. Empty
  # uses the cloud role of the `archive` ServiceAccount, and that of `catalog` for a restore
  existingSecret: ""
  # @schema {minimum: 1, maximum: 3650}
  # -- Days to keep objects that a base backup supersedes; any time can still be restored
  retentionDays: 7
  # @schema {minimum: 1, maximum: 8760}
  # -- Time between base backups
  baseIntervalHours: 24
  # @schema {minimum: 1, maximum: 9}
  # -- Number of archivers. With two, archiving continues when a node fails
  replicas: 2
  # @schema {$ref: '#/definitions/resources'}
  resources:
    requests: {cpu: 50m, memory: auto, ephemeral-storage: 64Mi}
    limits: {memory: 256Mi, ephemeral-storage: 256Mi}

restore:
  # -- Require `archive.url`, and start a new store if `restore.from` names that archive and it is empty
  ifExists: false
  # -- Restore a new store from this archive instead of `archive.url`. The archive must exist. It has
  # no effect on an existing store
  from: ""
  # -- Restore the state at this time, such as `2026-03-01T12:00:00Z`; empty restores everything.
  # Required if the archive is still being written
  until: ""
  # -- ID of the history to restore, if the archive has several
  history: ""

backup:
  # -- Create a CronJob that takes an online backup, verifies it and deletes the oldest backups. See
  # docs/operating/archive.md
  enabled: false
  # -- Cron schedule
  schedule: "17 3 * * *"
  # @schema {minimum: 1, maximum: 1000}
  # -- Number of backups to keep; backups of another history are kept in addition
  keep: 7
  # @schema {minimum: 60, maximum: 86400}
  # -- Backup timeout
  deadlineSeconds: 3600
  volume:
    # -- Existing claim for backups, or with a bucket for their temporary files
    existingClaim: ""
    # -- Must hold a copy of every replica volume, plus `keep` + 1 backups (1 with S3) of 1.5
    # volumes each: 6 + 8 * 1.5 = 18 GiB by default
    size: 20Gi
    # -- Empty uses the default class
    storageClass: ""
  s3:
    # -- Bucket for the backups. Without it or a claim, they go to `backups/` below `archive.url`,
    # with the archive's credentials
    bucket: ""
    # -- Object key prefix, such as `shop/`
    prefix: ""
    # -- Bucket region
    region: ""
    # -- S3 endpoint URL; empty uses AWS
    endpoint: ""
    # -- Secret with `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`; empty uses the
    # ServiceAccount's cloud role
    existingSecret: ""
  # @schema {$ref: '#/definitions/resources'}
  resources:
    requests: {cpu: 100m, memory: auto, ephemeral-storage: 64Mi}
    limits: {memory: 2Gi, ephemeral-storage: 256Mi}

## Items and prices

# @schema {maxLength: 4}
# -- Currency symbol in the web UI, such as `$`
currency: ""
# @schema {minimum: 0, maximum: 3}
# -- Decimal places of the currency in the shop edition, such as 0 for yen. It cannot change later
priceDecimals: 2
# -- Initial catalog (`--set-file items=FILE`; see docs/reference/item-files.md), used only when the
# catalog group forms. Empty uses the edition's items
items: ""
# @schema {propertyNames: {$ref: "#/definitions/itemField"}}
# -- Nonstandard column names in `items`, such as `{price: Retail EUR}`
itemsColumns: {}

itemsOptions:
  # -- No effect; a column of `items` that is not understood is always an error
  strict: false
  # -- Sheet of a workbook; empty uses its only visible sheet
  sheet: ""
  # -- Round prices that have too many decimal places
  roundPrices: false
  # -- Columns of `items` to ignore
  ignoreColumns: []

# @schema {type: [integer, "null"], minimum: 0, maximum: 1000000000}
# -- Initial stock of every item; null uses the stock in `items`
itemsStock: null

## Security

tls:
  # -- Secret with `tls.crt`, `tls.key` and `ca.crt`, which enables HTTPS and internal TLS. The
  # certificate must name every role; see docs/operating/tls.md
  existingSecret: ""
  certManager:
    # -- Issue a certificate per role with cert-manager, so that one role cannot impersonate another
    enabled: false
    issuer:
      # -- Issuer name; empty creates a CA for this release
      name: ""
      # -- `Issuer`, `ClusterIssuer` or an external issuer kind
      kind: Issuer
      group: cert-manager.io
    # @schema {enum: [auto, always, never]}
    # -- Whether to certify `localhost` and the Services' short names: `always`, `never`, or `auto` if the
    # release has its own CA or the installed certificates have them
    shortNames: auto
    # @schema {additionalProperties: true}
    # -- Fields merged into each role's Certificate, such as `commonName`, `duration` and `privateKey`.
    # Names and usages cannot be changed
    extraSpec: {}
  # -- Additional DNS names in the certificate that cert-manager issues for the frontends
  dnsNames: []
  # -- ConfigMap whose `ca.crt` has the trusted CAs; empty uses `ca.crt` of the certificates' Secrets
  caConfigMap: ""
  # @schema {enum: [accept, prefer, require]}
  # -- A running store without TLS needs one upgrade each with `accept`, `prefer` and `require`.
  # Archivers and jobs use HTTPS from `prefer` on. It has no effect without certificates
  mode: require
  # -- Make the Ingress and the HTTPRoute connect to the frontends with HTTPS
  httpsBackend: false
  # -- Also serve plain HTTP. Set it to false when all clients use HTTPS
  plainHttp: true

secrets:
  # -- Existing Secret with `internal` and `operator-token`, and optionally `manage-token`,
  # `sell-token` and `read-token`, each with one or two lines, newest first. If empty, the chart
  # generates one, which survives upgrades, rollbacks and uninstalling
  existing: ""
  # -- Secret whose key `tokens` has the hashes of named tokens; empty uses `FULLNAME-tokens`. It is
  # optional, and `emporium token add` creates it
  namedTokens: ""
  # @schema {minimum: 1, maximum: 1000000}
  # -- Increase to rotate the internal secret; follow the two steps in docs/operating/rotation.md
  generation: 1
  # -- Also accept the previous generation's secret
  acceptPrevious: false
  # @schema {minimum: 1, maximum: 1000000}
  # -- Increase to rotate the operator token
  operatorTokenGeneration: 1
  # @schema {minimum: 1, maximum: 1000000}
  # -- Increase to rotate the manage token
  manageTokenGeneration: 1
  # @schema {minimum: 1, maximum: 1000000}
  # -- Increase to rotate the sell token
  sellTokenGeneration: 1
  # @schema {minimum: 1, maximum: 1000000}
  # -- Increase to rotate the read token
  readTokenGeneration: 1
  # @schema {enum: [none, prepare, switch]}
  # -- Step of a token rotation; see docs/operating/rotation.md. With `prepare` and `switch`, pods
  # accept the old and the new token, and the Secret publishes the old or the new token
  # respectively. With `none`, a new generation revokes the old token
  tokenRotation: none

networkPolicy:
  # -- Allow only the connections that the store needs
  enabled: true
  # @schema {items: {type: object}}
  # -- NetworkPolicy peers allowed to reach the frontends; empty allows all
  frontendFrom: []
  # @schema {items: {type: object}}
  # -- Peers allowed to read health and metrics, in addition to the nodes
  monitoringFrom: []
  # @schema {items: {type: object}}
  # -- Peers that run the trace collector; empty allows any destination on its port
  tracesTo: []
  # @schema {items: {type: object}}
  # -- Peers that serve DNS; empty allows any destination on `dnsPorts`, including node-local
  # resolvers
  dnsTo: []
  # @schema {minItems: 1, items: {type: integer, minimum: 1, maximum: 65535}}
  # -- UDP and TCP ports on which the resolvers listen; OpenShift uses 5353
  dnsPorts: [53, 5353]
  # @schema {items: {type: object}}
  # -- API server peers, for the setup Job, scenario job and backups; empty allows any destination
  # on `apiServerPorts`
  apiServerTo: []
  # @schema {minItems: 1, items: {type: integer, minimum: 1, maximum: 65535}}
  # -- API server ports
  apiServerPorts: [443, 6443]
  # @schema {items: {type: integer, minimum: 1, maximum: 65535}}
  # -- Ports on which the archiver and a restore reach the bucket; empty uses the port of
  # `archive.endpoint`. Set it for a proxy, or for a Service with a different target port
  bucketPorts: []
  # @schema {items: {type: object}}
  # -- Additional NetworkPolicy ingress rules for every pod, such as those of a service mesh
  extraIngress: []
  # @schema {items: {type: object}}
  # -- Additional NetworkPolicy egress rules for every pod
  extraEgress: []

# @schema {additionalProperties: true}
# -- Security context of all pods. An ID of `auto` is 10001, except that OpenShift assigns its own;
# null removes a field
podSecurityContext:
  runAsNonRoot: true
  runAsUser: auto
  runAsGroup: auto
  fsGroup: auto
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

serviceAccount:
  # -- Annotations for every ServiceAccount, such as a cloud IAM role
  annotations: {}
  # -- Existing ServiceAccount per role; empty creates one
  existing:
    frontend: ""
    cache: ""
    catalog: ""
    order: ""
    client: ""
    backup: ""
    archive: ""
    setup: ""

## Upgrades, tests and monitoring

upgrade:
  # @schema {type: [boolean, integer], minimum: 2, maximum: 8}
  # -- Feature level that a hook Job enables, after which older releases cannot run. A level such as
  # `8` can stay set; `true` means the newest level of any release. Raise it in a separate upgrade
  # that changes no image; see docs/operating/upgrading.md
  finalize: false
  # @schema {minimum: 1, maximum: 3600}
  # -- Time that the Job waits for every process to support the level; keep it below Helm's
  # `--timeout`
  waitSeconds: 120

client:
  # -- In rendered manifests (Argo CD, `helm template`), run the Jobs that match the voters to the
  # replicas. They need the client image
  syncJobs: true
  smoke:
    # -- Let `helm test` check that all replicas are caught-up voters, that items can be read,
    # and that the archive works
    enabled: true
    # @schema {minimum: 1, maximum: 3600}
    # -- Smoke test timeout
    deadlineSeconds: 120
  job:
    # -- Run a load test Job; see "Test job" in the README
    enabled: false
    # @schema {enum: [scenarios, client, sweep]}
    # -- Workload: `scenarios` (deletes pods), `client` or `sweep`
    run: scenarios
    # -- Job arguments. `scenarios` takes names, numbers, `--list` and `--help`; empty runs those
    # that fit the store. `client` and `sweep` take the flags of `emporium client`
    args: []
    # @schema {minimum: 1, maximum: 604800}
    # -- Job timeout
    deadlineSeconds: 1800
    # -- Overrides `nodeSelector` for the Job
    nodeSelector: {}
  # @schema {$ref: '#/definitions/resources'}
  resources:
    requests: {cpu: 100m, memory: auto, ephemeral-storage: 64Mi}
    limits: {memory: 384Mi, ephemeral-storage: 256Mi}

# @schema {enum: [debug, info, warning, error]}
# -- `debug`, `info`, `warning` or `error`
logLevel: info

monitoring:
  traces:
    # @schema {pattern: '^(https?://[^/ ]+(/[^ ]*)?)?$'}
    # -- OTLP/HTTP collector URL, such as `http://collector.monitoring:4318`; empty disables tracing
    endpoint: ""
    # @schema {type: number, minimum: 0, maximum: 1}
    # -- Fraction of requests to trace, unless the caller has made a sampling decision
    ratio: 1
  serviceMonitor:
    # -- Create a ServiceMonitor
    enabled: false
    interval: 15s
    # -- Labels that your Prometheus selects
    labels: {}
    # -- Empty uses the release namespace
    namespace: ""
    # @schema {items: {type: object}}
    # -- Target relabeling rules
    relabelings: []
    # @schema {items: {type: object}}
    # -- Metric relabeling rules; alerts need the `namespace` and `pod` labels
    metricRelabelings: []
  prometheusRule:
    # -- Create a PrometheusRule with the alerts
    enabled: false
    labels: {}
    namespace: ""
    # -- Names of alerts to disable
    excluded: []
    # @schema {minimum: 0, maximum: 1}
    # -- EmporiumPurchasesFail: maximum fraction of failed purchases
    failingPurchases: 0.05
    # @schema {minimum: 0, exclusiveMaximum: 1}
    # -- EmporiumBudgetBurns: monthly purchase success objective
    objective: 0.999
    # @schema {minimum: 0, maximum: 100000}
    # -- EmporiumLeaderChanges: maximum leader changes per group in 15 minutes
    leaderChanges: 10
    # @schema {minimum: 0, maximum: 1}
    # -- EmporiumRequestsFail: maximum fraction of 5xx responses
    failingRequests: 0.01
    # @schema {minimum: 0}
    # -- EmporiumSlowDisk: maximum p99 journal sync latency
    slowDiskSeconds: 0.1
    # @schema {minimum: 0, maximum: 1}
    # -- EmporiumRefusalsFill: maximum used fraction of `requests.refusalsMib`
    fullRefusals: 0.8
    # @schema {minimum: 0, maximum: 1}
    # -- EmporiumVolumeFull: minimum free fraction of a volume, unless the free space far exceeds the journal
    freeVolume: 0.5
    # @schema {minimum: 0, maximum: 1}
    # -- EmporiumMemoryNearLimit: maximum used fraction of a container's memory limit. The catalog's
    # is a quarter lower, because a rebuild needs more
    fullMemory: 0.8
    # @schema {type: number, minimum: 0}
    # -- EmporiumCertificateExpires: minimum remaining validity in days. Keep it below the time at
    # which certificates are renewed (30 days before expiry with cert-manager's defaults)
    certificateDays: 14
    # -- URL of the runbook page that alerts link to. Released charts point to their own version
    runbooks: docs/ALERTS.md
  dashboard:
    # -- Create a dashboard ConfigMap for Grafana's sidecar
    enabled: false
    namespace: ""
    # @schema {type: [object, 'null'], additionalProperties: {type: string}}
    labels:
      grafana_dashboard: "1"

## Placement and availability

# @schema {enum: [none, soft, nodes]}
# -- Pod placement: `none`, `soft` (prefer separate nodes for a role's replicas) or `nodes` (require
# a separate node for every pod of the StatefulSets)
spread: soft
# @schema {enum: [soft, hard]}
# -- `soft` leaves zones to `spread`. `hard` keeps every zone below a majority of the catalog and
# order groups, and requires nodes in three zones; see docs/operating/scaling.md
zoneSpread: soft
# -- Node selector, unless a role sets its own
nodeSelector: {}
# @schema {$ref: '#/definitions/tolerations'}
# -- Tolerations, unless a role sets its own
tolerations: []
# @schema {additionalProperties: {type: object}}
# -- Pod affinity; overrides the affinity generated by `spread`
affinity: {}
# @schema {items: {type: object}}
# -- Spread constraints, including `labelSelector`; override those generated by `spread`
topologySpreadConstraints: []
# -- Priority class, unless a role sets its own
priorityClassName: ""

podDisruptionBudget:
  # -- Allow only one eviction per role at a time
  enabled: true

# Values that weaken the store's guarantees must be acknowledged here.
acknowledge:
  # -- Allow a single-replica group. Its downtime stops the store, and losing its disk loses the
  # orders
  fewerThanThreeReplicas: false
  # -- Allow `persistence.enabled: false`. Deleting a majority of a group's pods then loses the
  # orders
  dataLossWithoutPersistence: false
  # -- Allow removing `archive.url` from an installed store. Losing its volumes then loses the orders
  noArchive: false
  # -- Allow publishing a store that needs tokens without TLS in its Service or Ingress, for example
  # because a load balancer has the certificate
  plainHttp: false
  # -- Keep the backups in a claim that the chart creates. It is lost with the namespace
  backupsInNamespace: false

## Names, addresses and additions to the pods

# -- Overrides the chart name in labels and object names
nameOverride: ""
# -- Overrides the prefix of all object names
fullnameOverride: ""
# -- Cluster DNS domain
clusterDomain: cluster.local
# -- Listen address; use `"::"` in an IPv6 cluster
host: 0.0.0.0

ports:
  # @schema {minimum: 1, maximum: 50000}
  # -- Offset from a role's public port to its internal port
  internalOffset: 1000
  # @schema {minimum: 1, maximum: 50000}
  # -- Offset from a role's public port to its health and metrics port
  healthOffset: 2000
  # @schema {minimum: 1, maximum: 50000}
  # -- Offset from a role's public port to its HTTPS port
  httpsOffset: 443

# @schema {items: {type: object}}
# -- Additional `/etc/hosts` entries
hostAliases: []
# -- Annotations for every StatefulSet and Deployment
annotations: {}
# -- Annotations for every pod
podAnnotations: {}
# -- Labels for every pod; selector labels are reserved
podLabels: {}
# @schema {items: {type: object}}
# -- Additional environment variables for all pods; values must be strings
extraEnv: []
# @schema {items: {type: object}}
# -- Additional volumes for all pods
extraVolumes: []
# @schema {items: {type: object}}
# -- Additional volume mounts for all store containers
extraVolumeMounts: []
# @schema {items: {type: object}}
# -- Sidecar containers for every StatefulSet
extraContainers: []
# @schema {items: {type: object}}
# -- Additional manifests, installed verbatim
extraObjects: []

## Tuning

# @schema {enum: [primary-backup, leader, raft]}
# -- Election mode: `primary-backup` (lowest ID leads), `leader` (frontends nominate the highest ID)
# or `raft`. Fixed when a group forms; see docs/operating/scaling.md
mode: primary-backup

requests:
  # @schema {minimum: 1, maximum: 3600000}
  # -- Deadline for a public request, including retries
  timeoutMs: 5000
  # @schema {minimum: 0, maximum: 100000}
  # -- Maximum queued requests per process; more are rejected as overloaded
  waiting: 10000
  # @schema {type: [integer, 'null'], minimum: 1, maximum: 3600000}
  # -- Maximum queue wait; null means half of `timeoutMs`
  patienceMs: null
  # @schema {minimum: 256, maximum: 16777216}
  # -- Maximum request body size; larger bodies get 413. Unless it is lowered, carts and item
  # batches may have at least 1 MiB
  maxBodyBytes: 65536
  # @schema {minimum: 0, maximum: 1000000}
  # -- Maximum purchases per client per minute; more get 429. 0 disables the limit
  purchaseRate: 0
  # @schema {enum: [address, key]}
  # -- Identify clients by `address` (shared behind an ingress controller) or by `key` (the
  # idempotency key up to its first colon)
  purchaseRateBy: address
  # @schema {minimum: 1, maximum: 65536}
  # -- Memory per catalog replica for the idempotency keys of rejected purchases, which are kept for
  # 24 hours. At feature level 5, further rejections are kept for at least a minute
  refusalsMib: 64

heartbeat:
  # @schema {minimum: 1, maximum: 900000}
  # -- Heartbeat interval
  intervalMs: 250
  # @schema {type: [integer, 'null'], minimum: 4, maximum: 3600000}
  # -- Time without a heartbeat before a replica is considered failed; null means 4 intervals
  failureTimeoutMs: null

lease:
  # @schema {type: [integer, 'null'], minimum: 1, maximum: 1800000}
  # -- Cache lease duration; null means min(400, failure timeout / 2). Fixed when the catalog group
  # forms
  ms: null

# @schema {enum: [lease, round]}
# -- How the catalog leader serves linearizable reads: `lease`, or `round` (a round trip to a
# majority, independent of clocks)
reads: lease
# @schema {enum: [auto, manual]}
# -- How cluster time follows the catalog's clocks forward: `auto` (after 15 s), or `manual` (with
# `emporium reset-clock`)
clockReset: auto

journal:
  # @schema {minimum: 0, maximum: 600000}
  # -- Time to wait for a locked data directory
  lockWaitMs: 10000
  # @schema {minimum: 1, maximum: 10000}
  # -- Maximum log entries per message
  batchEntries: 256
  # @schema {minimum: 1, maximum: 10000000}
  # -- Log entries between snapshots
  snapshotEntries: 1000
  # @schema {minimum: 0, maximum: 10000000}
  # -- Log entries retained before a snapshot, so that replicas can catch up
  keepEntries: 2000
  # @schema {minimum: 1, maximum: 1000000}
  # -- Maximum writes in flight; more are rejected as overloaded
  pendingProposals: 1024
  # @schema {minimum: 1, maximum: 10000}
  # -- Maximum events batched into one step and fsync
  stepEvents: 1024

probes:
  # @schema {$ref: '#/definitions/times'}
  # -- Polls `/healthz` until the process first responds
  startup:
    periodSeconds: 1
    timeoutSeconds: 2
    failureThreshold: 120
  # @schema {$ref: '#/definitions/times'}
  # -- `/readyz`: the replica is caught up, reaches a majority, and has been found by its peers.
  # It tolerates 30 s of failures, because a rollout on Kubernetes 1.37 replaces every unready pod at once
  readiness:
    periodSeconds: 1
    timeoutSeconds: 2
    failureThreshold: 30
  # @schema {$ref: '#/definitions/times'}
  # -- `/healthz`: the driver is making progress. Dependencies are not checked
  liveness:
    periodSeconds: 5
    timeoutSeconds: 5
    failureThreshold: 6

# @schema {minimum: 10, maximum: 3600}
# -- Time from SIGTERM to SIGKILL. Leadership transfer and in-flight requests need up to 10 s
terminationGracePeriodSeconds: 10
# @schema {minimum: 0, maximum: 3600}
# -- Time a pod must be ready before the next one is replaced
minReadySeconds: 2

## Lessons and experiments

# @schema {pattern: "^[a-z0-9]*$"}
# -- Response format of the edition's routes: `course` (if empty), `002` (stocks), `003` or `004`
# (toys). See docs/teaching/editions.md
dialect: ""

restock:
  # @schema {type: [integer, 'null'], minimum: 0, maximum: 3600000}
  # -- Automatic restock interval; 0 disables it, null uses the edition's default
  intervalMs: null
  # @schema {type: [integer, 'null'], minimum: 1, maximum: 1000000}
  # -- Restock items whose stock is below this number; null means 1
  below: null
  # @schema {type: [integer, 'null'], minimum: 1, maximum: 1000000}
  # -- Stock after an automatic restock; null means 100
  level: null

# -- Open all routes, including fault injection, without authentication. Use only for lessons on a
# private cluster
faults: false

simulate:
  # @schema {type: [integer, 'null'], minimum: 0, maximum: 60000}
  # -- Simulated latency of catalog and order replicas
  storeDelayMs: null
  # @schema {pattern: '^(order-[0-9]+@order=[1-9][0-9]*)?$'}
  # -- Simulate one disk failure: `order-2@order=5` fails replica order-2 at order 5
  failStore: ""
