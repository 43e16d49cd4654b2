suite: An upgrade ends the archive only on request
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
      metadata: {name: shop-emporium-catalog, namespace: NAMESPACE}
      spec:
        replicas: 0.0
        template:
          spec:
            containers:
              - name: catalog
                env: [{name: EMPORIUM_ARCHIVE, value: "s3://books"}]
tests:
  - it: values without the archive are rejected
    asserts:
      - failedTemplate: {errorPattern: "s3://books.*acknowledge.noArchive"}
  - it: an acknowledgement ends the archive
    set: {acknowledge.noArchive: true}
    asserts:
      - notFailedTemplate: {}
  - it: the archive can move
    set: {archive.url: "s3://books/new"}
    asserts:
      - notFailedTemplate: {}
