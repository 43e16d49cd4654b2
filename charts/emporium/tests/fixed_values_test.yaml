suite: A refused edition or priceDecimals has remedies that apply
templates:
  - validate.yaml
release:
  name: bookstore
kubernetesProvider:
  scheme:
    apps/v1/StatefulSet:
      gvr: {group: apps, version: v1, resource: statefulsets}
      namespaced: true
  objects:
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: bookstore-emporium-catalog, namespace: trial}
      status: &ready {readyReplicas: 3.0}
      spec:
        replicas: 3.0
        template:
          spec:
            containers:
              - name: catalog
                env: [{name: EMPORIUM_REVISION}, {name: EMPORIUM_EDITION, value: bookstore}]
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: bookstore-emporium-catalog, namespace: yen}
      status: *ready
      spec: &yen
        replicas: 3.0
        template:
          spec:
            containers:
              - name: catalog
                env:
                  - {name: EMPORIUM_REVISION}
                  - {name: EMPORIUM_EDITION, value: shop}
                  - {name: EMPORIUM_PRICE_DECIMALS, value: "0"}
                  - {name: EMPORIUM_ARCHIVE, value: "s3://bucket/yen"}
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: bookstore-emporium-catalog, namespace: crashing}
      spec: *yen
tests:
  - it: a value that the user gave gets no advice to reuse values
    release: {namespace: trial}
    set: {edition: shop}
    asserts:
      - failedTemplate: {errorPattern: 'set edition=bookstore\.\n.*NAMESPACE=.*\n.*erase.*claims.*#uninstalling\.$'}
  - it: an omitted edition can be reused
    release: {namespace: yen}
    asserts:
      - failedTemplate: {errorPattern: "edition=shop.*--reset-then-reuse-values"}
  - it: omitted decimals can be reused
    release: {namespace: yen}
    set: {edition: shop}
    asserts:
      - failedTemplate: {errorPattern: "priceDecimals=0.*--reset-then-reuse-values"}
  - it: other decimals need a new store, which must not use the old archive
    release: {namespace: yen}
    set: {edition: shop, priceDecimals: 3}
    asserts:
      - failedTemplate: {errorPattern: 'set priceDecimals=0\.\n.*NAMESPACE=.*\n.*erase.*\n.*archive\.url'}
  - it: a release that never started on the volumes of another edition can be undone
    release: {namespace: crashing}
    asserts:
      - failedTemplate: {errorPattern: "volumes have edition bookstore.*helm uninstall(?s:.*)erase"}
  - it: a release that never started on the volumes of other decimals can be undone
    release: {namespace: crashing}
    set: {edition: shop}
    asserts:
      - failedTemplate: {errorPattern: "volumes have priceDecimals 2.*helm uninstall"}
