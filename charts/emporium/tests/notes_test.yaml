suite: The notes after an installation
templates:
  - NOTES.txt
release:
  name: bookstore
  namespace: shop
tests:
  - it: by default there is nothing to warn of
    asserts:
      - notMatchRegexRaw:
          pattern: WARNING
      - notMatchRegexRaw:
          pattern: \bnodes?\b
      - matchRegexRaw:
          pattern: port-forward service/bookstore-emporium-frontend 8000:8000
      - notMatchRegexRaw: &adopts
          pattern: adopts the volumes
  - it: a store without an archive or backups is told how to get them
    asserts:
      - matchRegexRaw: &unprotected
          pattern: archive\.url.*bucket
  - it: an archive is enough
    set:
      archive.url: s3://books
    asserts:
      - notMatchRegexRaw: *unprotected
  - it: backups to a volume are not enough, because it is lost with the namespace
    set:
      backup.enabled: true
    asserts:
      - matchRegexRaw: *unprotected
  - it: backups to a bucket are enough
    set:
      backup.enabled: true
      backup.s3.bucket: books
    asserts:
      - notMatchRegexRaw: *unprotected
  - it: a restore shows where its progress is
    set:
      restore.from: s3://books
    asserts:
      - matchRegexRaw:
          pattern: logs -f bookstore-emporium-catalog-0 -c restore
  - it: they buy by the edition's own routes
    asserts:
      - matchRegexRaw:
          pattern: "curl 'http://127.0.0.1:8000/buy\\?item_number=2'"
  - it: a shop adds its first item with a command
    set:
      edition: shop
    asserts:
      - matchRegexRaw:
          pattern: 'emporium add-item .* -n shop'
  - it: people sell in stocks
    set:
      edition: stocks
    asserts:
      - matchRegexRaw:
          pattern: "curl -d name=GameStart -d quantity=2 -d type=buy http://127.0.0.1:8000/orders\n"
  - it: people only buy toys
    set:
      edition: toys
    asserts:
      - matchRegexRaw:
          pattern: "curl -d name=Tux -d quantity=2 http://127.0.0.1:8000/orders\n"
  - it: a single cache is no single point of failure
    set:
      cache.replicas: 1
    asserts:
      - notMatchRegexRaw:
          pattern: cache
  - it: a group of one is warned of
    set:
      acknowledge.fewerThanThreeReplicas: true
      order.replicas: 1
    asserts:
      - matchRegexRaw:
          pattern: 'WARNING: replicas .*order'
      - notMatchRegexRaw:
          pattern: 'WARNING: .*catalog'
  - it: data that goes with its pods is warned of
    set:
      acknowledge.dataLossWithoutPersistence: true
      catalog.persistence.enabled: false
    asserts:
      - matchRegexRaw:
          pattern: 'WARNING: persistence .*catalog'
  - it: everything else that reduces redundancy or protection is warned of
    set:
      frontend.replicas: 1
      spread: none
      podDisruptionBudget.enabled: false
      networkPolicy.enabled: false
      faults: true
    asserts:
      - matchRegexRaw:
          pattern: 'WARNING: replicas .*frontend'
      - matchRegexRaw:
          pattern: 'WARNING: spread'
      - matchRegexRaw:
          pattern: 'WARNING: podDisruptionBudget.enabled'
      - matchRegexRaw:
          pattern: 'WARNING: networkPolicy.enabled'
      - matchRegexRaw:
          pattern: 'WARNING: faults'
  - it: the scenario job needs no prepared items
    set:
      client.job.enabled: true
    asserts:
      - notMatchRegexRaw:
          pattern: WARNING
  - it: the scenario job can be followed
    set:
      client.job.enabled: true
    asserts:
      - matchRegexRaw:
          pattern: logs -f job/bookstore-emporium-client-[0-9a-f]{8}
  - it: without the scenario job there is no command to follow it
    asserts:
      - notMatchRegexRaw:
          pattern: job/
  - it: another number of replicas changes the voters, and that is said
    kubernetesProvider:
      scheme:
        apps/v1/StatefulSet:
          gvr: {group: apps, version: v1, resource: statefulsets}
          namespaced: true
      objects:
        - apiVersion: apps/v1
          kind: StatefulSet
          metadata: {name: bookstore-emporium-catalog, namespace: shop}
          spec: {replicas: 3.0} # the fake API copies no int
        - apiVersion: apps/v1
          kind: StatefulSet
          metadata: {name: bookstore-emporium-order, namespace: shop}
          spec: {replicas: 5.0}
    set:
      catalog.replicas: 5
    asserts:
      - matchRegexRaw:
          pattern: 'catalog.replicas\D+3\D+5'
      - matchRegexRaw:
          pattern: 'order.replicas\D+5\D+3'

  - it: a plain install first names the command that provides its images
    asserts:
      - matchRegexRaw:
          pattern: '^.*make images-load'
      - matchRegexRaw:
          pattern: -n shop get events --field-selector type=Warning

  - it: a registry has its images
    set: {image.registry: registry.example}
    asserts:
      - notMatchRegexRaw: &load
          pattern: images-load

  - it: images with their own tag were loaded in another way
    set: {image.tag: mine}
    asserts:
      - notMatchRegexRaw: *load

  - it: single replicas are told nothing about leaders or majorities
    values: [../ci/minimal-values.yaml]
    asserts:
      - notMatchRegexRaw:
          pattern: leader|majority

  - it: a reinstallation says that it adopts the volumes, instead of announcing a restore
    set: {archive.url: s3://books}
    kubernetesProvider: &claims
      scheme:
        v1/PersistentVolumeClaim: {gvr: {version: v1, resource: persistentvolumeclaims}, namespaced: true}
      objects:
        - apiVersion: v1
          kind: PersistentVolumeClaim
          metadata: {name: data-bookstore-emporium-catalog-0, namespace: shop}
          spec: {volumeName: pv-1}
    asserts:
      - matchRegexRaw: *adopts
      - notMatchRegexRaw:
          pattern: -c restore

  - it: an upgrade adopts nothing
    release: {upgrade: true}
    kubernetesProvider: *claims
    asserts:
      - notMatchRegexRaw: *adopts

  - it: new code with the same feature level has nothing to finalize
    release: {upgrade: true}
    kubernetesProvider:
      scheme: &sets
        apps/v1/StatefulSet: {gvr: {group: apps, version: v1, resource: statefulsets}, namespaced: true}
      objects:
        - apiVersion: apps/v1
          kind: StatefulSet
          metadata: {name: bookstore-emporium-catalog, namespace: shop}
          spec:
            replicas: 3.0
            template: {spec: {containers: [{name: catalog, image: "localhost/emporium/catalog:0.7.0-abc"}]}}
    asserts:
      - notMatchRegexRaw: &finalize
          pattern: upgrade\.finalize

  - it: a store of a release without the newest level is told to finalize
    release: {upgrade: true}
    kubernetesProvider:
      scheme: *sets
      objects:
        - apiVersion: apps/v1
          kind: StatefulSet
          metadata: {name: bookstore-emporium-catalog, namespace: shop}
          spec:
            replicas: 3.0
            template: {spec: {containers: [{name: catalog, image: "localhost/emporium/catalog:0.6.0"}]}}
    asserts:
      - matchRegexRaw: *finalize
