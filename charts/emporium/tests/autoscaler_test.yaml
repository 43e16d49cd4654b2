suite: The number of frontends under an autoscaler
templates:
  - frontend/autoscaler.yaml
  - frontend/statefulset.yaml
release:
  name: bookstore
  namespace: shop
set:
  frontend.autoscaling.enabled: true
tests:
  - it: is between the two values
    template: frontend/autoscaler.yaml
    set:
      frontend.replicas: 3
    asserts:
      - equal:
          path: spec.minReplicas
          value: 3
      - equal:
          path: spec.maxReplicas
          value: 6
      - equal:
          path: spec.scaleTargetRef.name
          value: bookstore-emporium-frontend
  - it: is bounded by the addresses that each frontend has of the others
    template: frontend/statefulset.yaml
    set:
      frontend.autoscaling.maxReplicas: 3
    asserts:
      - contains:
          path: spec.template.spec.containers[0].env
          content:
            name: EMPORIUM_FRONTEND
            value: bookstore-emporium-frontend-0.bookstore-emporium-frontend-headless.shop.svc.cluster.local:8000,bookstore-emporium-frontend-1.bookstore-emporium-frontend-headless.shop.svc.cluster.local:8000,bookstore-emporium-frontend-2.bookstore-emporium-frontend-headless.shop.svc.cluster.local:8000
  - it: isn't fixed by the first installation
    template: frontend/statefulset.yaml
    asserts:
      - notExists:
          path: spec.replicas
  - it: stays through an upgrade
    template: frontend/statefulset.yaml
    kubernetesProvider:
      scheme: &scheme
        v1/Secret: {gvr: {version: v1, resource: secrets}, namespaced: true}
        apps/v1/StatefulSet:
          gvr: {group: apps, version: v1, resource: statefulsets}
          namespaced: true
      objects:
        - {apiVersion: v1, kind: Secret, metadata: {name: other, namespace: other}}
        - apiVersion: apps/v1
          kind: StatefulSet
          metadata: {name: bookstore-emporium-frontend, namespace: shop}
          spec: {replicas: 5.0}
    asserts:
      - equal:
          path: spec.replicas
          value: 5
  - it: is the minimum after a full stop
    template: frontend/statefulset.yaml
    kubernetesProvider:
      scheme: *scheme
      objects:
        - {apiVersion: v1, kind: Secret, metadata: {name: other, namespace: other}}
        - apiVersion: apps/v1
          kind: StatefulSet
          metadata: {name: bookstore-emporium-frontend, namespace: shop}
          spec: {replicas: 0.0}
    asserts:
      - equal:
          path: spec.replicas
          value: 2
  - it: is that of the values without one
    template: frontend/statefulset.yaml
    set:
      frontend.autoscaling.enabled: false
    asserts:
      - equal:
          path: spec.replicas
          value: 2
