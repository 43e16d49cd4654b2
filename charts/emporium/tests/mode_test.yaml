suite: A running group keeps its mode
templates:
  - validate.yaml
release:
  name: toys
kubernetesProvider:
  scheme:
    apps/v1/StatefulSet:
      gvr: {group: apps, version: v1, resource: statefulsets}
      namespaced: true
    v1/Pod:
      gvr: {version: v1, resource: pods}
      namespaced: true
  objects:
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: toys-emporium-order, namespace: running}
      status: &ready {readyReplicas: 3.0}
      spec: &raft
        replicas: 3.0
        template:
          spec: &raftPod
            containers: [{name: order, env: [{name: EMPORIUM_MODE, value: raft}]}]
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: toys-emporium-order, namespace: stopped}
      spec: *raft
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: toys-emporium-order, namespace: stuck}
      status: {readyReplicas: 2.0, currentRevision: a, updateRevision: b}
      spec:
        replicas: 3.0
        template:
          spec:
            containers: [{name: order, env: [{name: EMPORIUM_MODE, value: leader}]}]
    - apiVersion: v1
      kind: Pod
      metadata: {name: toys-emporium-order-0, namespace: stuck}
      status: {conditions: [{type: Ready, status: "True"}]}
      spec: *raftPod
    - apiVersion: v1
      kind: Pod
      metadata: {name: toys-emporium-order-2, namespace: stuck}
      status: {conditions: [{type: Ready, status: "False"}]}
      spec:
        containers: [{name: order, env: [{name: EMPORIUM_MODE, value: leader}]}]
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: toys-emporium-catalog, namespace: catalog}
      status: *ready
      spec:
        replicas: 3.0
        template:
          spec:
            containers: [{name: catalog, env: [{name: EMPORIUM_MODE, value: primary-backup}]}]
tests:
  - it: another mode stops the upgrade
    release: {namespace: running}
    values: [../values-raft-toy-store.yaml]
    asserts:
      - failedTemplate: {errorPattern: "--set order.mode=raft"}
  - it: the advice works
    release: {namespace: running}
    values: [../values-raft-toy-store.yaml]
    set: {order.mode: raft}
    asserts:
      - notFailedTemplate: {}
  - it: the mode of both groups counts too
    release: {namespace: catalog}
    set: {mode: raft}
    asserts:
      - failedTemplate: {errorPattern: "--set catalog.mode=primary-backup"}
  - it: a stopped group takes another mode for a restore
    release: {namespace: stopped}
    set: {order.mode: leader}
    asserts:
      - notFailedTemplate: {}
  - it: a rollout that is stuck in another mode can be undone
    release: {namespace: stuck}
    set: {order.mode: raft}
    asserts:
      - notFailedTemplate: {}
  - it: that rollout cannot be continued
    release: {namespace: stuck}
    set: {order.mode: leader}
    asserts:
      - failedTemplate: {errorPattern: "--set order.mode=raft"}
