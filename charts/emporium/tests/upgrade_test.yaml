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
    apps/v1/Deployment:
      gvr: {group: apps, version: v1, resource: deployments}
      namespaced: true
    v1/Pod:
      gvr: {version: v1, resource: pods}
      namespaced: true
  objects:
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: bookstore-emporium-catalog, namespace: running, labels: &old {app.kubernetes.io/version: 0.6.0}}
      status: {replicas: 3.0}
      spec: &byDigest
        replicas: 3.0
        volumeClaimTemplates: &claims [{metadata: {name: data}}]
        template: &digest
          spec:
            containers:
              - name: catalog
                image: mirror.example:5000/emporium/catalog@sha256:0123
                env: [{name: EMPORIUM_CATALOG, value: "a,b,c"}]
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: bookstore-emporium-catalog, namespace: stopping, labels: *old}
      status: {replicas: 1.0}
      spec: &stopped {replicas: 0.0, volumeClaimTemplates: *claims, template: *digest}
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: bookstore-emporium-catalog, namespace: stopped, labels: *old}
      status: {replicas: 0.0}
      spec: *stopped
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: bookstore-emporium-catalog, namespace: ephemeral, labels: *old}
      status: {replicas: 3.0}
      spec: {replicas: 3.0, template: *digest}
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: bookstore-emporium-catalog, namespace: digest, labels: &previous {app.kubernetes.io/version: 0.8.0}}
      spec: *byDigest
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: bookstore-emporium-frontend, namespace: pinned, labels: *previous}
      spec:
        replicas: 2.0
        template: {spec: {containers: [{name: frontend, image: "localhost/emporium/frontend:0.6.0-0123abcd"}]}}
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: bookstore-emporium-catalog, namespace: previous, labels: *old, annotations: {emporium/finalize: "6"}}
      status: {replicas: 3.0}
      spec: &byTag
        replicas: 3.0
        volumeClaimTemplates: *claims
        template: {spec: {containers: [{name: catalog, image: "mirror.example/emporium/catalog:0.8.0"}]}}
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: bookstore-emporium-catalog, namespace: halfway, labels: *previous}
      status: {replicas: 3.0, currentRevision: a, updateRevision: b}
      spec: *byTag
    - apiVersion: v1
      kind: Pod
      metadata: {name: bookstore-emporium-catalog-0, namespace: halfway}
      spec: {containers: [{name: catalog, image: "mirror.example/emporium/catalog:0.1.0"}]}
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: bookstore-emporium-catalog, namespace: shop}
      spec:
        replicas: 3.0
        template:
          spec:
            containers:
              - name: catalog
                env: [{name: EMPORIUM_EDITION, value: shop}]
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
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: bookstore-emporium-catalog, namespace: public-shop}
      spec:
        replicas: 0.0
        template:
          spec:
            containers:
              - name: catalog
                env: [{name: EMPORIUM_EDITION, value: shop}]
    - apiVersion: apps/v1
      kind: Deployment
      metadata: {name: bookstore-emporium-archive, namespace: old-archiver}
      spec:
        template:
          spec:
            containers: [{name: archive, image: localhost/emporium/client:0.8.0}]
tests:
  - it: an outdated release must be stopped first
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
  - it: an outdated tag counts under a newer chart, in any role
    template: validate.yaml
    release: {namespace: pinned}
    asserts:
      - failedTemplate: {errorPattern: "--replicas=0"}
  - it: the outdated pods of an unfinished rollout count
    template: validate.yaml
    release: {namespace: halfway}
    asserts:
      - failedTemplate: {errorPattern: "--replicas=0"}
  - it: a digest under the previous chart can be upgraded while it runs
    template: validate.yaml
    release: {namespace: digest}
    asserts:
      - hasDocuments: {count: 0}
  - it: the previous release's tag can be upgraded while it runs, under any chart
    template: validate.yaml
    release: {namespace: previous}
    asserts:
      - hasDocuments: {count: 0}
  - it: finalizing cannot be combined with new images
    template: validate.yaml
    release: {namespace: previous}
    set: {upgrade.finalize: true}
    asserts:
      - failedTemplate: {errorPattern: "upgrade.finalize=false"}
  - it: a level can stay set for new images
    template: validate.yaml
    release: {namespace: previous}
    set: {upgrade.finalize: 6}
    asserts:
      - hasDocuments: {count: 0}
  - it: a level cannot be raised together with the images
    template: validate.yaml
    release: {namespace: previous}
    set: {upgrade.finalize: 7}
    asserts:
      - failedTemplate: {errorPattern: "upgrade.finalize=false"}
  - it: the installed images can be finalized
    template: validate.yaml
    release: {namespace: previous}
    set: {upgrade.finalize: true, image.tag: 0.8.0}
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
    set: {edition: shop, private: true}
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
  - it: a private shop needs no value
    template: validate.yaml
    release: {namespace: private}
    set: {edition: shop}
    asserts:
      - hasDocuments: {count: 0}
  - it: a public shop does not lock out its visitors by omission
    template: validate.yaml
    release: {namespace: public-shop}
    set: {edition: shop}
    asserts:
      - failedTemplate: {errorPattern: "private=false"}
  - it: a public shop can stay public
    template: validate.yaml
    release: {namespace: public-shop}
    set: {edition: shop, private: false}
    asserts:
      - hasDocuments: {count: 0}
  - it: no rollback can return to an archiver that lacks the level
    template: validate.yaml
    release: {namespace: old-archiver}
    set: {archive.url: s3://bucket, upgrade.finalize: 8}
    asserts:
      - failedTemplate: {errorPattern: "client:0.8.0.*upgrade.finalize=false"}
