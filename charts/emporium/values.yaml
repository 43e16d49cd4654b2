# yaml-language-server: $schema=values.schema.json

# @schema.root
# title: Values of the chart emporium
# properties:
#   global: {type: object, description: set by Helm for a subchart; not used}
# definitions:
#   publicPort: {type: integer, minimum: 1, maximum: 15535, description: the internal
#       and the health port are above it}
#   threads: {type: integer, minimum: 4, maximum: 512}
#   resources:
#     type: [object, 'null']
#     additionalProperties: false
#     properties:
#       requests:
#         type: [object, 'null']
#         additionalProperties:
#           type: [string, number]
#       limits:
#         type: [object, 'null']
#         additionalProperties:
#           type: [string, number]
#   times:
#     type: object
#     additionalProperties: false
#     properties:
#       periodSeconds: {type: integer, minimum: 1, maximum: 300}
#       timeoutSeconds: {type: integer, minimum: 1, maximum: 300}
#       failureThreshold: {type: integer, minimum: 1, maximum: 1000}
#     required: [periodSeconds, timeoutSeconds, failureThreshold]
#   groupSize:
#     enum: [1, 3, 5]
#     description: so that there is a majority; 1 needs acknowledge.fewerThanThreeReplicas
#   tolerations:
#     type: [array, 'null']
#     items:
#       type: object
#       additionalProperties: false
#       properties:
#         key: {type: string}
#         operator:
#           enum: [Exists, Equal]
#         value: {type: string}
#         effect:
#           enum: [NoSchedule, PreferNoSchedule, NoExecute, '']
#         tolerationSeconds: {type: integer}
#   certificates:
#     type: [array, 'null']
#     items:
#       type: object
#       additionalProperties: false
#       properties:
#         hosts:
#           type: array
#           items: {type: string}
#         secretName: {type: string}
#   parents:
#     type: [array, 'null']
#     items:
#       type: object
#       properties:
#         group: {type: string}
#         kind: {type: string}
#         namespace: {type: string}
#         name: {type: string}
#         sectionName: {type: string}
#         port: {type: integer}
# @schema.root

# -- Replaces the chart's name in labels and names
nameOverride: ""
# -- Replaces the beginning of all names
fullnameOverride: ""
# -- The domain of the cluster's services
clusterDomain: cluster.local

# @schema {enum: [bookstore, stocks, toys]}
# -- What is sold: `bookstore`, `stocks` or `toys`
edition: bookstore
# @schema {pattern: "^[a-z0-9]*$"}
# -- The form in which the edition's routes answer: `course`, or `002` (stocks), `003`, `004` (toys) as the
# programs of these course designs expect it; empty: `course`
dialect: ""
# @schema {maxLength: 4}
# -- The sign before prices on the page, such as `$`; empty: none
currency: ""
# @schema {enum: [primary-backup, leader, raft]}
# -- How the groups elect their leaders: `primary-backup` (the smallest id), `leader` (the greatest
# id, picked by the frontends) or `raft`. A group keeps its mode: docs/SETTINGS.md
mode: primary-backup
# -- The initial catalog (`--set-file items=FILE`), in any format of docs/ITEMS.md; empty: the
# edition's own. It is used only when the catalog group first forms
items: ""
# @schema {propertyNames: {enum: [id, title, price, stock, topic]}}
# -- Columns of `items` that have unusual names, such as `{price: Retail EUR}`
itemsColumns: {}
# @schema {type: [integer, "null"], minimum: 0, maximum: 1000000000}
# -- The initial stock of every item; null: as in `items`
itemsStock: null

# Values that weaken the store's promises need an acknowledgement.
acknowledge:
  # -- Needed for a group of one replica: when it is down, the store is down; when its disk is lost,
  # so are the orders
  fewerThanThreeReplicas: false
  # -- Needed for `persistence.enabled: false`: a pod loses its data when it is deleted, and the
  # orders are lost with a majority of the pods
  dataLossWithoutPersistence: false

image:
  # -- Where the images come from
  registry: localhost
  # -- The images are REGISTRY/REPOSITORY/ROLE
  repository: emporium
  # -- Empty: the chart's appVersion
  tag: ""
  tags:
    # -- A role's own tag; empty: `image.tag`
    frontend: ""
    # -- As above
    cache: ""
    # -- As above
    catalog: ""
    # -- As above
    order: ""
    # -- As above
    client: ""
  digests:
    # -- `sha256:…` of a role's image; wins over any tag
    frontend: ""
    # -- As above
    cache: ""
    # -- As above
    catalog: ""
    # -- As above
    order: ""
    # -- As above
    client: ""
  # @schema {enum: [IfNotPresent, Always, Never]}
  pullPolicy: IfNotPresent
  # -- Names of Secrets
  pullSecrets: []

heartbeat:
  # @schema {minimum: 1, maximum: 900000}
  # -- Time between two heartbeats
  intervalMs: 250
  # @schema {type: [integer, 'null'], minimum: 4, maximum: 3600000}
  # -- Silence after which a replica counts as failed; null: 4 heartbeats
  failureTimeoutMs: null
lease:
  # @schema {type: [integer, 'null'], minimum: 1, maximum: 1800000}
  # -- The lease on copies; null: min(400, failure timeout / 2). It is fixed when the catalog's
  # group forms
  ms: null
# @schema {enum: [lease, round]}
# -- How the catalog's leader answers linearizable reads: by its own `lease`, or after a `round` to a
# majority, which depends on no clock
reads: lease
requests:
  # @schema {minimum: 1, maximum: 3600000}
  # -- Deadline of a public request over all its tries
  timeoutMs: 5000
  # @schema {minimum: 0, maximum: 100000}
  # -- Requests that may wait for their turn at one process; one more is refused as overloaded
  waiting: 1000
  # @schema {type: [integer, 'null'], minimum: 1, maximum: 3600000}
  # -- How long one may wait for its turn. By default half of `timeoutMs`
  patienceMs: null
  # @schema {minimum: 256, maximum: 16777216}
  # -- A longer body is answered 413
  maxBodyBytes: 65536
  # @schema {minimum: 0, maximum: 1000000}
  # -- Purchases of one client in a minute; one more is answered 429. 0: no bound
  purchaseRate: 0
  # @schema {enum: [address, key]}
  # -- What identifies a client: `address` (behind an ingress controller all have its address), or
  # `key`, its request ids up to the first colon
  purchaseRateBy: address
  # @schema {minimum: 1, maximum: 65536}
  # -- Memory of a catalog replica for refused request ids, in MiB. Each is kept for 24 hours
  refusalsMib: 64
restock:
  # @schema {type: [integer, 'null'], minimum: 0, maximum: 3600000}
  # -- Between two automatic restocks of what is sold out; 0: never; null: as the edition does
  intervalMs: null
  # @schema {type: [integer, 'null'], minimum: 1, maximum: 1000000}
  # -- Items with fewer pieces are restocked; null: 1
  below: null
  # @schema {type: [integer, 'null'], minimum: 1, maximum: 1000000}
  # -- Pieces of an item after an automatic restock; null: 100
  level: null
simulate:
  # @schema {type: [integer, 'null'], minimum: 0, maximum: 60000}
  # -- Answers of catalog and order replicas are so much slower; null: not
  storeDelayMs: null
  # @schema {pattern: '^(order-[0-9]+@order=[1-9][0-9]*)?$'}
  # -- `order-2@order=5`: the disk of that replica fails once, at that order; empty: none fails
  failStore: ""
journal:
  # @schema {minimum: 0, maximum: 600000}
  # -- How long to wait for a data folder that is still in use
  lockWaitMs: 10000
  # @schema {minimum: 1, maximum: 10000}
  # -- Entries in one message at most
  batchEntries: 256
  # @schema {minimum: 1, maximum: 10000000}
  # -- Entries between two snapshots
  snapshotEntries: 1000
  # @schema {minimum: 0, maximum: 10000000}
  # -- Entries kept before a snapshot, for replicas that return
  keepEntries: 2000
  # @schema {minimum: 1, maximum: 1000000}
  # -- Writes in flight; one more is refused as overloaded
  pendingProposals: 1024
  # @schema {minimum: 1, maximum: 10000}
  # -- Events that share one step and one sync
  stepEvents: 1024
# -- Opens operator and fault routes to everybody. Only for lessons on a cluster of your own
faults: false
# @schema {enum: [debug, info, warning, error]}
# -- `debug`, `info`, `warning` or `error`
logLevel: info
# -- The address that processes listen on; `"::"` in a cluster of IPv6
host: 0.0.0.0
ports:
  # @schema {minimum: 1, maximum: 50000}
  # -- Distance from a role's public port to its internal one
  internalOffset: 1000
  # @schema {minimum: 1, maximum: 50000}
  # -- Distance from a role's public port to that of health and metrics
  healthOffset: 2000
tls:
  # -- A Secret with `tls.crt`, `tls.key` and `ca.crt` for the internal ports, whose certificate names
  # every role: see UPGRADING.md. Without TLS messages are authenticated all the same
  existingSecret: ""
  certManager:
    # -- Certificates by cert-manager: one for each role, that makes nobody a replica of another
    enabled: false
    issuer:
      # -- Who signs them; empty: an authority of this release alone
      name: ""
      # -- `Issuer`, `ClusterIssuer`, or another one's kind
      kind: Issuer
      group: cert-manager.io

secrets:
  # -- A Secret of yours with `internal` (one or two lines, newest first) and `operator-token`;
  # empty: the chart makes one and keeps its values over upgrades
  existing: ""
  # @schema {minimum: 1, maximum: 1000000}
  # -- A higher number makes a new internal secret; see UPGRADING.md for the two steps of a rotation
  generation: 1
  # -- Also accept the secret of the generation before
  acceptPrevious: false
  # @schema {minimum: 1, maximum: 1000000}
  # -- A higher number makes a new operator token
  operatorTokenGeneration: 1

# @schema {enum: [none, soft, nodes]}
# -- How pods are spread over nodes: `none`; `soft`, replicas of a role on different nodes where
# that can be; `nodes`, every pod of the release on a node of its own
spread: soft
# @schema {additionalProperties: {type: object}}
# -- As in a pod; replaces what `spread` makes
affinity: {}
# @schema {items: {type: object}}
# -- As in a pod, with their `labelSelector`; replaces what `spread` makes
topologySpreadConstraints: []
# @schema {items: {type: object}}
# -- Further names in `/etc/hosts`, as in a pod
hostAliases: []
# @schema {items: {type: object}}
# -- Further environment of all pods; values are texts
extraEnv: []
# @schema {items: {type: object}}
# -- Further volumes of all pods
extraVolumes: []
# @schema {items: {type: object}}
# -- Where all containers of the store have them
extraVolumeMounts: []
# @schema {items: {type: object}}
# -- Further containers of every StatefulSet's pods, behind the role's own
extraContainers: []
# @schema {items: {type: object}}
# -- Whole objects, installed with the release as they are written
extraObjects: []
# @schema {additionalProperties: true}
# -- Of all pods. `null` takes a key away: OpenShift gives `runAsUser`, `runAsGroup` and `fsGroup` itself
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
serviceAccount:
  # -- On the account of every role, such as a cloud's role
  annotations: {}
  existing:
    # -- An account of yours for this role; empty: the chart makes one
    frontend: ""
    # -- As above
    cache: ""
    # -- As above
    catalog: ""
    # -- As above
    order: ""
    # -- As above
    client: ""
    # -- As above
    backup: ""
# -- On every StatefulSet
annotations: {}
# -- On every pod
podAnnotations: {}
# -- On every pod; the selectors' labels are reserved
podLabels: {}
# -- Of every pod whose role has none of its own
priorityClassName: ""
# -- Of every pod whose role has none of its own
nodeSelector: {}
# @schema {$ref: '#/definitions/tolerations'}
# -- Of every pod whose role has none of its own
tolerations: []
# @schema {minimum: 10, maximum: 3600}
# -- From SIGTERM to SIGKILL; leadership transfer and open answers need up to 10 s
terminationGracePeriodSeconds: 10
# @schema {minimum: 0, maximum: 3600}
# -- How long a pod has to be ready before the next one is replaced
minReadySeconds: 2

probes:
  # @schema {$ref: '#/definitions/times'}
  # -- `/healthz`, until the process answers for the first time
  startup:
    periodSeconds: 1
    timeoutSeconds: 2
    failureThreshold: 120
  # @schema {$ref: '#/definitions/times'}
  # -- `/readyz`: caught up and in contact with a majority
  readiness:
    periodSeconds: 1
    timeoutSeconds: 2
    failureThreshold: 2
  # @schema {$ref: '#/definitions/times'}
  # -- `/healthz`: the age of the driver's last step, never a dependency
  liveness:
    periodSeconds: 5
    timeoutSeconds: 5
    failureThreshold: 6

podDisruptionBudget:
  # -- Evictions take one pod of a role at a time
  enabled: true

frontend:
  # @schema {minimum: 1, maximum: 100}
  # -- Any number; with `autoscaling` the least
  replicas: 2
  autoscaling:
    # -- A HorizontalPodAutoscaler; needs the cluster's metrics server
    enabled: false
    # @schema {minimum: 1, maximum: 100}
    maxReplicas: 6
    # -- There are more when their CPU, on average, is above this. A frontend uses little more than one core
    cpu: 600m
  # @schema {$ref: '#/definitions/publicPort'}
  port: 8000
  # @schema {$ref: '#/definitions/threads'}
  # -- Request threads; two of them never wait for other processes
  threads: 16
  service:
    # @schema {enum: [ClusterIP, NodePort, LoadBalancer]}
    # -- `ClusterIP`, `NodePort` or `LoadBalancer`
    type: ClusterIP
    # @schema {minimum: 1, maximum: 65535}
    port: 8000
    # @schema {type: [integer, 'null'], minimum: 1, maximum: 65535}
    # -- Only with NodePort and LoadBalancer; null: one is picked
    nodePort: null
    # @schema {enum: [Cluster, Local]}
    # -- Only with NodePort and LoadBalancer; `Local` keeps the clients' addresses
    externalTrafficPolicy: Cluster
    # -- Only with LoadBalancer: who may connect, as `203.0.113.0/24`; empty: all
    loadBalancerSourceRanges: []
    annotations: {}
  # @schema {$ref: '#/definitions/resources'}
  resources:
    requests: {cpu: 50m, memory: 256Mi, ephemeral-storage: 64Mi}
    limits: {memory: 256Mi, ephemeral-storage: 256Mi}
  podAnnotations: {}
  priorityClassName: ""
  nodeSelector: {}
  # @schema {$ref: '#/definitions/tolerations'}
  tolerations: []

cache:
  # @schema {enum: [server, frontend, 'off']}
  # -- `server`: this role's pods keep copies; `frontend`: each frontend does; `off`: there are no
  # copies
  mode: server
  # @schema {minimum: 1, maximum: 10000000}
  # -- Copies that one lease holder keeps (LRU)
  items: 1024
  # @schema {minimum: 1, maximum: 9}
  replicas: 1
  # @schema {$ref: '#/definitions/publicPort'}
  port: 8031
  # @schema {$ref: '#/definitions/threads'}
  threads: 16
  service:
    annotations: {}
  # @schema {$ref: '#/definitions/resources'}
  resources:
    requests: {cpu: 50m, memory: 256Mi, ephemeral-storage: 64Mi}
    limits: {memory: 256Mi, ephemeral-storage: 256Mi}
  podAnnotations: {}
  priorityClassName: ""
  nodeSelector: {}
  # @schema {$ref: '#/definitions/tolerations'}
  tolerations: []

catalog:
  # @schema {$ref: '#/definitions/groupSize'}
  # -- 3 or 5; 1 with an acknowledgement. An upgrade to another number adds or removes voters
  replicas: 3
  # @schema {enum: ["", primary-backup, leader, raft]}
  # -- Empty: the `mode` of the whole store
  mode: ""
  # @schema {$ref: '#/definitions/publicPort'}
  port: 8001
  # @schema {$ref: '#/definitions/threads'}
  threads: 16
  service:
    annotations: {}
  persistence:
    # -- false needs an acknowledgement
    enabled: true
    size: 1Gi
    # -- Empty: the cluster's default; `-`: none, for volumes that were made by hand
    storageClass: ""
    # @schema {minItems: 1, maxItems: 1, items: {enum: [ReadWriteOnce, ReadWriteOncePod]}}
    accessModes: [ReadWriteOnce]
    annotations: {}
  # @schema {$ref: '#/definitions/resources'}
  resources:
    requests: {cpu: 100m, memory: 384Mi, ephemeral-storage: 64Mi}
    limits: {memory: 384Mi, ephemeral-storage: 256Mi}
  podAnnotations: {}
  priorityClassName: ""
  nodeSelector: {}
  # @schema {$ref: '#/definitions/tolerations'}
  tolerations: []

order:
  # @schema {$ref: '#/definitions/groupSize'}
  # -- 3 or 5; 1 with an acknowledgement
  replicas: 3
  # @schema {enum: ["", primary-backup, leader, raft]}
  # -- Empty: the `mode` of the whole store
  mode: ""
  # @schema {enum: [sold, recorded]}
  # -- A purchase is answered when the catalog has sold it, or when a majority of the order group has recorded it, too. Mode raft: always recorded
  acknowledge: sold
  # @schema {$ref: '#/definitions/publicPort'}
  port: 8011
  # @schema {$ref: '#/definitions/threads'}
  threads: 16
  # -- An order is read with its request id, or by an operator
  private: false
  service:
    annotations: {}
  persistence:
    # -- false needs an acknowledgement
    enabled: true
    size: 1Gi
    # -- Empty: the cluster's default; `-`: none, for volumes that were made by hand
    storageClass: ""
    # @schema {minItems: 1, maxItems: 1, items: {enum: [ReadWriteOnce, ReadWriteOncePod]}}
    accessModes: [ReadWriteOnce]
    annotations: {}
  # @schema {$ref: '#/definitions/resources'}
  resources:
    requests: {cpu: 100m, memory: 384Mi, ephemeral-storage: 64Mi}
    limits: {memory: 384Mi, ephemeral-storage: 256Mi}
  podAnnotations: {}
  priorityClassName: ""
  nodeSelector: {}
  # @schema {$ref: '#/definitions/tolerations'}
  tolerations: []

client:
  smoke:
    # -- `helm test`: every replica is a voter and caught up, and items can be read
    enabled: true
    # @schema {minimum: 1, maximum: 3600}
    # -- How long the store may take for that
    deadlineSeconds: 120
  job:
    # -- A job that makes load, checks and reports: see "The job"
    enabled: false
    # @schema {enum: [scenarios, client, sweep]}
    # -- What it runs: `scenarios` also deletes pods; `client` sends customers who check their orders;
    # `sweep` does so with one probability of a trade after the other
    run: scenarios
    # -- Further arguments. `scenarios`: their names or numbers, and options (`--list`, `--help`); empty:
    # all, and some of them need `make e2e`'s fault agent. `client`, `sweep`: `--p`, `--clients`,
    # `--iterations` and the others of `emporium client`
    args: []
    # @schema {minimum: 1, maximum: 604800}
    # -- Deadline of the whole job
    deadlineSeconds: 1800
    # -- Of the job's pod; empty: the one of every pod
    nodeSelector: {}
  # @schema {$ref: '#/definitions/resources'}
  resources:
    requests: {cpu: 100m, memory: 384Mi, ephemeral-storage: 64Mi}
    limits: {memory: 384Mi, ephemeral-storage: 256Mi}

backup:
  # -- A CronJob that backs up both groups while the store sells, reads the backup back, and then
  # deletes the oldest ones. docs/KUBERNETES.md has the restore
  enabled: false
  # -- As in a CronJob
  schedule: "17 3 * * *"
  # @schema {minimum: 1, maximum: 1000}
  # -- So many backups stay
  keep: 7
  # @schema {minimum: 60, maximum: 86400}
  # -- Then a backup counts as failed
  deadlineSeconds: 3600
  volume:
    # -- A volume claim of yours; empty: the chart makes one, which stays when the release is
    # uninstalled. With S3: one for each run
    existingClaim: ""
    # -- For copies of all replicas' volumes, and `keep` + 1 backups of 1.5 volumes each (with S3: 1):
    # 6 + 8 * 1.5 = 18 GiB with the defaults
    size: 20Gi
    # -- Empty: the cluster's default
    storageClass: ""
  s3:
    # -- The backups go there, and none stays in the volume
    bucket: ""
    # -- The beginning of their keys, as in `shop/`
    prefix: ""
    region: ""
    # -- Empty: that of AWS
    endpoint: ""
    # -- A Secret with `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`; empty: the cloud's role of the
    # account
    existingSecret: ""
  # @schema {$ref: '#/definitions/resources'}
  resources:
    requests: {cpu: 100m, memory: 256Mi, ephemeral-storage: 64Mi}
    limits: {memory: 256Mi, ephemeral-storage: 256Mi}

networkPolicy:
  # -- Allow only the connections that the store needs
  enabled: true
  # @schema {items: {type: object}}
  # -- Sources that may call the frontends (`from` of a NetworkPolicy); empty: all
  frontendFrom: []
  # @schema {items: {type: object}}
  # -- Sources that may read health and metrics, besides the nodes; empty: none
  monitoringFrom: []
  # @schema {items: {type: object}}
  # -- Where the collector of `monitoring.traces` is (`to` of a NetworkPolicy); empty: anywhere, on
  # its port
  tracesTo: []
  # @schema {minItems: 1, items: {type: object}}
  # -- Where names are resolved
  dnsTo:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: kube-system
  # @schema {items: {type: object}}
  # -- Where the scenario job and the backups find the API server; empty: anywhere, on the ports below
  apiServerTo: []
  # @schema {minItems: 1, items: {type: integer, minimum: 1, maximum: 65535}}
  # -- The API server's ports
  apiServerPorts: [443, 6443]

ingress:
  enabled: false
  className: ""
  # -- The chart adds `nginx.ingress.kubernetes.io/proxy-next-upstream: "off"` unless it is set here,
  # because a retried `GET /buy` buys twice. Turn off retries in any other controller yourself
  annotations: {}
  # -- Names of the store; empty: any
  hosts: []
  # @schema {minItems: 1}
  # -- What is public of it. `[/v1/items, /v1/orders]` keeps the page and the operators' routes inside
  paths: [/]
  # @schema {enum: [Prefix, Exact, ImplementationSpecific]}
  pathType: Prefix
  # @schema {$ref: '#/definitions/certificates'}
  # -- As in an Ingress
  tls: []

httpRoute:
  # -- A route of the Gateway API
  enabled: false
  annotations: {}
  # @schema {$ref: '#/definitions/parents'}
  # -- As in an HTTPRoute; at least one
  parentRefs: []
  hostnames: []

monitoring:
  traces:
    # @schema {pattern: '^(https?://[^/ ]+(/[^ ]*)?)?$'}
    # -- A collector that takes traces by OTLP over HTTP, as `http://collector.monitoring:4318`;
    # empty: no traces
    endpoint: ""
    # @schema {type: number, minimum: 0, maximum: 1}
    # -- The part of the requests that is traced, unless their caller has decided that
    ratio: 1
  serviceMonitor:
    enabled: false
    interval: 15s
    # -- What your Prometheus selects by
    labels: {}
    # -- Where your Prometheus looks for it; empty: the release's
    namespace: ""
    # @schema {items: {type: object}}
    # -- Rules for the targets' labels
    relabelings: []
    # @schema {items: {type: object}}
    # -- Rules for the samples; the alerts need `namespace` and `pod`
    metricRelabelings: []
  prometheusRule:
    enabled: false
    labels: {}
    namespace: ""
    # -- Alerts that you don't want, by name
    excluded: []
    # @schema {minimum: 0, maximum: 1}
    # -- EmporiumPurchasesFail: the part of the purchases that may fail
    failingPurchases: 0.05
    # @schema {minimum: 0, exclusiveMaximum: 1}
    # -- EmporiumBudgetBurns: the part of a month's purchases that has to succeed
    objective: 0.999
    # @schema {minimum: 0, maximum: 100000}
    # -- EmporiumLeaderChanges: new leaderships of a group in 15 minutes
    leaderChanges: 10
    # @schema {minimum: 0, maximum: 1}
    # -- EmporiumRequestsFail: the part of the frontends' answers that may be 5xx
    failingRequests: 0.01
    # @schema {minimum: 0}
    # -- EmporiumSlowDisk: in which time 99 % of a replica's durable writes have to be done
    slowDiskSeconds: 0.1
    # @schema {minimum: 0, maximum: 1}
    # -- EmporiumRefusalsFill: the part of `requests.refusalsMib` that may be used
    fullRefusals: 0.8
    # @schema {minimum: 0, maximum: 1}
    # -- EmporiumVolumeFull: the part of a volume that has to be free
    freeVolume: 0.15
    # -- The URL of the page with the runbooks, for the alerts' links. A released chart has that of its
    # version
    runbooks: docs/ALERTS.md
  dashboard:
    # -- A ConfigMap that Grafana's sidecar finds
    enabled: false
    namespace: ""
    # @schema {type: [object, 'null'], additionalProperties: {type: string}}
    labels:
      grafana_dashboard: "1"
