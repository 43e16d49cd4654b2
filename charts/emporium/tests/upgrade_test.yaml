suite: Unsafe upgrades are rejected
templates:
  - validate.yaml
  - client/voters.yaml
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
      metadata: {name: bookstore-emporium-catalog, namespace: running}
      status: {replicas: 3.0}
      spec:
        replicas: 3.0
        volumeClaimTemplates: [{metadata: {name: data}}]
        template: &c35b047
          spec:
            containers:
              - name: catalog
                image: mirror.example/emporium/catalog:0.1.0
                env: [{name: EMPORIUM_CATALOG, value: "a,b,c"}]
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: bookstore-emporium-catalog, namespace: stopping}
      status: {replicas: 1.0}
      spec:
        replicas: 0.0
        volumeClaimTemplates: [{metadata: {name: data}}]
        template: *c35b047
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: bookstore-emporium-catalog, namespace: stopped}
      status: {replicas: 0.0}
      spec:
        replicas: 0.0
        volumeClaimTemplates: [{metadata: {name: data}}]
        template: *c35b047
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: bookstore-emporium-catalog, namespace: ephemeral}
      status: {replicas: 3.0}
      spec:
        replicas: 3.0
        template: *c35b047
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: bookstore-emporium-catalog, namespace: b93e8d8, annotations: {emporium/finalize: "6"}}
      status: {replicas: 3.0}
      spec:
        replicas: 3.0
        volumeClaimTemplates: [{metadata: {name: data}}]
        template:
          spec:
            containers:
              - name: catalog
                image: mirror.example/emporium/catalog:0.1.0
                env: [{name: EMPORIUM_REVISION}]
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: bookstore-emporium-catalog, namespace: shop}
      spec:
        replicas: 3.0
        template:
          spec:
            containers:
              - name: catalog
                env: [{name: EMPORIUM_REVISION}, {name: EMPORIUM_EDITION, value: shop}]
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: bookstore-emporium-catalog, namespace: private}
      spec:
        replicas: 0.0
        template:
          spec:
            containers:
              - name: catalog
                env: [{name: EMPORIUM_PRIVATE, value: "true"}]
tests:
  - it: c35b047 must be stopped first
    template: validate.yaml
    release: {namespace: running}
    asserts:
      - failedTemplate: {errorPattern: "--replicas=0"}
  - it: a terminating pod still counts
    template: validate.yaml
    release: {namespace: stopping}
    asserts:
      - failedTemplate: {errorPattern: "--replicas=0"}
  - it: a store without volumes must not be stopped
    template: validate.yaml
    release: {namespace: ephemeral}
    asserts:
      - failedTemplate: {errorPattern: "no persistent volumes"}
  - it: a stopped store can be upgraded
    template: validate.yaml
    release: {namespace: stopped}
    asserts:
      - hasDocuments: {count: 0}
  - it: restarting a stopped group changes no voters
    template: client/voters.yaml
    release: {namespace: stopped}
    asserts:
      - hasDocuments: {count: 0}
  - it: b93e8d8 can be upgraded while it runs
    template: validate.yaml
    release: {namespace: b93e8d8}
    asserts:
      - hasDocuments: {count: 0}
  - it: finalizing cannot be combined with new images
    template: validate.yaml
    release: {namespace: b93e8d8}
    set: {upgrade.finalize: true}
    asserts:
      - failedTemplate: {errorPattern: "upgrade.finalize=false"}
  - it: a level can stay set for new images
    template: validate.yaml
    release: {namespace: b93e8d8}
    set: {upgrade.finalize: 6}
    asserts:
      - hasDocuments: {count: 0}
  - it: a level cannot be raised together with the images
    template: validate.yaml
    release: {namespace: b93e8d8}
    set: {upgrade.finalize: 7}
    asserts:
      - failedTemplate: {errorPattern: "upgrade.finalize=false"}
  - it: the installed images can be finalized
    template: validate.yaml
    release: {namespace: b93e8d8}
    set: {upgrade.finalize: true, image.tag: 0.1.0}
    asserts:
      - hasDocuments: {count: 0}
  - it: a shop does not fall back to the default edition
    template: validate.yaml
    release: {namespace: shop}
    asserts:
      - failedTemplate: {errorPattern: "edition=shop"}
  - it: a shop can be upgraded
    template: validate.yaml
    release: {namespace: shop}
    set: {edition: shop}
    asserts:
      - hasDocuments: {count: 0}
  - it: the prices of an installed shop keep their decimal places
    template: validate.yaml
    release: {namespace: shop}
    set: {edition: shop, priceDecimals: 0}
    asserts:
      - failedTemplate: {errorPattern: "priceDecimals=2"}
  - it: a course edition has two decimal places
    template: validate.yaml
    set: {priceDecimals: 0}
    asserts:
      - failedTemplate: {errorPattern: "edition=shop"}
  - it: the test job does not run against a real shop
    template: validate.yaml
    set: {edition: shop, client.job.enabled: true}
    asserts:
      - failedTemplate: {errorPattern: "faults=true"}
  - it: a private store does not become public by omission
    template: validate.yaml
    release: {namespace: private}
    asserts:
      - failedTemplate: {errorPattern: "private=true"}
  - it: a private store can be upgraded
    template: validate.yaml
    release: {namespace: private}
    set: {private: true}
    asserts:
      - hasDocuments: {count: 0}
  - it: a private store can be made public
    template: validate.yaml
    release: {namespace: private}
    set: {private: false}
    asserts:
      - hasDocuments: {count: 0}
