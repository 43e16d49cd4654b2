suite: Backups
templates:
  - backup/cronjob.yaml
  - backup/rbac.yaml
  - backup/networkpolicy.yaml
release:
  name: bookstore
  namespace: shop
set:
  backup.enabled: true
tests:
  - it: go into a volume that outlives the release
    template: backup/cronjob.yaml
    asserts:
      - equal:
          path: spec.jobTemplate.spec.template.spec.volumes[1].persistentVolumeClaim.claimName
          value: bookstore-emporium-backup
        documentIndex: 0
      - equal:
          path: metadata.annotations["helm.sh/resource-policy"]
          value: keep
        documentIndex: 1
  - it: begin with one at once, without which the volume would stay pending
    template: backup/cronjob.yaml
    documentIndex: 2
    asserts:
      - isKind:
          of: Job
      - matchRegex:
          path: metadata.name
          pattern: ^bookstore-emporium-backup-first-[0-9a-f]{8}$
      - equal:
          path: spec.template.spec.volumes[1].persistentVolumeClaim.claimName
          value: bookstore-emporium-backup
  - it: keep to their schedule where the volume is bound
    template: backup/cronjob.yaml
    kubernetesProvider:
      scheme:
        v1/PersistentVolumeClaim:
          gvr: {version: v1, resource: persistentvolumeclaims}
          namespaced: true
      objects:
        - apiVersion: v1
          kind: PersistentVolumeClaim
          metadata: {name: bookstore-emporium-backup, namespace: shop}
          status: {phase: Bound}
    asserts:
      - hasDocuments:
          count: 2
  - it: go into a claim of the user's own
    template: backup/cronjob.yaml
    set:
      backup.volume.existingClaim: mine
    asserts:
      - hasDocuments:
          count: 1
      - equal:
          path: spec.jobTemplate.spec.template.spec.volumes[1].persistentVolumeClaim.claimName
          value: mine
  - it: go into a bucket, by way of a volume for each run
    template: backup/cronjob.yaml
    set:
      backup.s3: {bucket: books, prefix: shop/, existingSecret: keys, endpoint: "https://s3.example"}
      backup.keep: 3
    asserts:
      - hasDocuments:
          count: 1
      - equal:
          path: spec.jobTemplate.spec.template.spec.containers[0].command
          value: [python3, -m, emporium.admin.backup_job, /backups, --store, bookstore-emporium, --keep, "3", --bucket, books, --prefix, shop/]
      - exists:
          path: spec.jobTemplate.spec.template.spec.volumes[1].ephemeral
      - equal:
          path: spec.jobTemplate.spec.template.spec.containers[0].envFrom[0].secretRef.name
          value: keys
  - it: begin at once with a bucket, and release their scratch volumes after the alert has fired
    template: backup/cronjob.yaml
    set:
      backup.s3.bucket: books
    kubernetesProvider:
      scheme: &cronjobs
        batch/v1/CronJob:
          gvr: {group: batch, version: v1, resource: cronjobs}
          namespaced: true
      objects:
        - apiVersion: batch/v1
          kind: CronJob
          metadata: {name: unrelated, namespace: shop}
          status: {lastSuccessfulTime: "2026-03-01T03:18:00Z"}
    asserts:
      - equal: {path: spec.jobTemplate.spec.ttlSecondsAfterFinished, value: 25200}
        documentIndex: 0
      - equal: {path: spec.ttlSecondsAfterFinished, value: 25200}
        documentIndex: 1
  - it: keep to their schedule once it has reached the bucket
    template: backup/cronjob.yaml
    set:
      backup.s3.bucket: books
    kubernetesProvider:
      scheme: *cronjobs
      objects:
        - apiVersion: batch/v1
          kind: CronJob
          metadata: {name: bookstore-emporium-backup, namespace: shop}
          status: {lastSuccessfulTime: "2026-03-01T03:18:00Z"}
    asserts:
      - hasDocuments:
          count: 1
  - it: may run a program in the replicas' pods alone
    template: backup/rbac.yaml
    documentIndex: 1
    set:
      catalog.replicas: 1
      acknowledge.fewerThanThreeReplicas: true
    asserts:
      - equal:
          path: rules[2].resourceNames
          value: [bookstore-emporium-catalog-0, bookstore-emporium-order-0, bookstore-emporium-order-1, bookstore-emporium-order-2]
  - it: are off by default
    set:
      backup.enabled: false
    asserts:
      - hasDocuments:
          count: 0
