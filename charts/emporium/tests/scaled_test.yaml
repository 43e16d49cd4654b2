suite: Upgrades after kubectl scale
templates:
  - setup/job.yaml
  - client/voters.yaml
release:
  name: bookstore
set:
  secrets.existing: mine
kubernetesProvider:
  scheme:
    apps/v1/StatefulSet:
      gvr: {group: apps, version: v1, resource: statefulsets}
      namespaced: true
    v1/Secret: {gvr: {version: v1, resource: secrets}, namespaced: true}
  objects:
    - {apiVersion: v1, kind: Secret, metadata: {name: mine, namespace: helm4}}
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata:
        name: bookstore-emporium-order
        namespace: helm4
        managedFields:
          - {manager: helm, operation: Apply}
          - &scale {manager: kubectl, operation: Update, fieldsV1: {"f:spec": {"f:replicas": {}}}}
      spec:
        replicas: 3.0
        template: &five
          spec:
            containers: [{name: order, env: [{name: EMPORIUM_ORDER, value: "a,b,c,d,e"}]}]
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata:
        name: bookstore-emporium-order
        namespace: helm3
        managedFields: [{manager: helm, operation: Update}, *scale]
      spec: {replicas: 2.0, template: *five}
tests:
  - it: a conflict is resolved with access to that StatefulSet only
    template: setup/job.yaml
    release: {namespace: helm4}
    set: {order.replicas: 5}
    documentSelector: {path: kind, value: Role}
    asserts:
      - equal: {path: "rules[0].resourceNames", value: [bookstore-emporium-order]}
  - it: one Job also generates the Secret
    template: setup/job.yaml
    release: {namespace: helm4, upgrade: true}
    set: {order.replicas: 5, secrets.existing: ""}
    documentSelector: {path: kind, value: Role}
    asserts:
      - lengthEqual: {path: rules, count: 2}
  - it: an equal count is no conflict
    template: setup/job.yaml
    release: {namespace: helm4}
    asserts:
      - hasDocuments: {count: 0}
  - it: restoring the count on Helm 3 needs no Job
    release: {namespace: helm3}
    set: {order.replicas: 5}
    asserts:
      - hasDocuments: {count: 0}
  - it: voters are removed even if their pods are already gone
    template: client/voters.yaml
    release: {namespace: helm4}
    asserts:
      - equal: {path: 'metadata.annotations["helm.sh/hook"]', value: pre-upgrade}
  - it: a group without a majority cannot shrink
    template: client/voters.yaml
    release: {namespace: helm3}
    asserts:
      - failedTemplate: {errorPattern: "--replicas=5"}
