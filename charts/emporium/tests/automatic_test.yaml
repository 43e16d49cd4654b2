suite: An installed store keeps the values that were chosen for it
templates:
  - order/statefulset.yaml
  - frontend/statefulset.yaml
release:
  name: emporium
set:
  secrets.existing: mine
capabilities:
  apiVersions: [security.openshift.io/v1]
kubernetesProvider:
  scheme:
    apps/v1/StatefulSet:
      gvr: {group: apps, version: v1, resource: statefulsets}
      namespaced: true
  objects:
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: emporium-frontend, namespace: released}
      status: {replicas: 2.0}
      spec: &fixed
        replicas: 2.0
        template: {spec: {securityContext: {runAsUser: 10001.0}}}
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: emporium-frontend, namespace: rejected}
      status: {replicas: 0.0}
      spec: *fixed
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: emporium-frontend, namespace: stopped}
      status: {replicas: 0.0}
      spec: {<<: *fixed, replicas: 0.0}
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata:
        name: emporium-frontend
        namespace: local
        annotations: &local {emporium/requests: local}
      status: {replicas: 2.0}
      spec: {replicas: 2.0}
tests:
  - it: a new local store records its small requests
    template: frontend/statefulset.yaml
    asserts:
      - equal: {path: metadata.annotations, value: *local}
  - it: an upgrade keeps small requests and assigned IDs
    template: order/statefulset.yaml
    release: {namespace: local}
    asserts:
      - equal: {path: &memory "spec.template.spec.containers[0].resources.requests.memory", value: 128Mi}
      - notExists: {path: &user spec.template.spec.securityContext.runAsUser}
  - it: an upgrade keeps standard requests and admitted IDs
    template: order/statefulset.yaml
    release: {namespace: released}
    asserts:
      - equal: {path: *memory, value: 384Mi}
      - equal: {path: *user, value: 10001}
  - it: a stopped store keeps the owner of its files
    release: {namespace: stopped}
    asserts:
      - equal: {path: *user, value: 10001}
  - it: IDs that OpenShift rejected are removed
    release: {namespace: rejected}
    asserts:
      - notExists: {path: *user}
  - it: a feature level is recorded for the next upgrade
    set: {upgrade.finalize: 7}
    asserts:
      - isSubset: {path: metadata.annotations, content: {emporium/finalize: "7"}}
