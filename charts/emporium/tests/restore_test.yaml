suite: An upgrade does not start a half-restored store
templates:
  - validate.yaml
release:
  name: shop
kubernetesProvider:
  scheme:
    apps/v1/StatefulSet:
      gvr: {group: apps, version: v1, resource: statefulsets}
      namespaced: true
  objects:
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: shop-emporium-catalog, namespace: catalog, annotations: &marked {emporium/replacing-data-since: noon}}
      spec: &stopped {replicas: 0.0}
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: shop-emporium-order, namespace: order, annotations: *marked}
      spec: *stopped
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: shop-emporium-order, namespace: finished, annotations: *marked}
      spec: {replicas: 3.0}
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: shop-emporium-order, namespace: stopped}
      spec: *stopped
tests:
  - it: an unfinished restore stops the upgrade
    release: {namespace: catalog}
    asserts:
      - failedTemplate: &unfinished {errorPattern: "noon.*restore.md#abandoning-a-restore"}
  - it: so does the replacement of the order group alone
    release: {namespace: order}
    asserts:
      - failedTemplate: *unfinished
  - it: a marker that a finished restore could not remove does not
    release: {namespace: finished}
    asserts:
      - notFailedTemplate: {}
  - it: a store that was stopped for an upgrade is started
    release: {namespace: stopped}
    asserts:
      - notFailedTemplate: {}
