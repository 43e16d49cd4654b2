suite: Services, disruption budgets and accounts
release:
  name: bookstore
  namespace: shop
tests:
  - it: a replica is found by name before it is ready
    template: catalog/services.yaml
    documentIndex: 0
    asserts:
      - equal:
          path: spec.publishNotReadyAddresses
          value: true
      - equal:
          path: spec.clusterIP
          value: None
  - it: three replicas may lose one
    template: catalog/poddisruptionbudget.yaml
    asserts:
      - equal:
          path: spec.maxUnavailable
          value: 1
  - it: five pods may be three voters and two learners, so one at a time goes there, too
    template: order/poddisruptionbudget.yaml
    set:
      order.replicas: 5
    asserts:
      - equal:
          path: spec.maxUnavailable
          value: 1
      - notExists:
          path: spec.unhealthyPodEvictionPolicy
  - it: one replica has no budget, or its node could never be drained
    template: order/poddisruptionbudget.yaml
    set:
      order.replicas: 1
      acknowledge.fewerThanThreeReplicas: true
    asserts:
      - hasDocuments:
          count: 0
  - it: the scenario job may delete pods and scale this release, nothing else
    template: client/rbac.yaml
    documentIndex: 1
    set:
      client.job.enabled: true
    asserts:
      - equal:
          path: rules
          value:
            - apiGroups: [""]
              resources: [pods]
              verbs: [get, list, delete]
            - apiGroups: [""]
              resources: [pods/log]
              verbs: [get]
            - apiGroups: [apps]
              resources: [statefulsets/scale]
              resourceNames:
                - bookstore-emporium-frontend
                - bookstore-emporium-cache
                - bookstore-emporium-catalog
                - bookstore-emporium-order
              verbs: [patch]
  - it: without the scenario job no pod has rights at the API server
    template: client/rbac.yaml
    asserts:
      - hasDocuments:
          count: 1
      - isKind:
          of: ServiceAccount
  - it: an account of the user's own takes the place of the chart's, and has its rights
    template: client/rbac.yaml
    set:
      client.job.enabled: true
      serviceAccount.existing.client: tester
    asserts:
      - hasDocuments:
          count: 2
      - equal:
          path: subjects[0].name
          value: tester
        documentIndex: 1
  - it: ingress-nginx does not retry a request, which could buy twice
    template: frontend/ingress.yaml
    set:
      ingress.enabled: true
      ingress.annotations: {team: shop}
    asserts:
      - equal:
          path: metadata.annotations
          value: {nginx.ingress.kubernetes.io/proxy-next-upstream: "off", team: shop}
  - it: only the given paths are public
    template: frontend/ingress.yaml
    set:
      ingress.enabled: true
      ingress.className: nginx
      ingress.paths: [/v1/items, /v1/orders]
    asserts:
      - equal:
          path: spec.ingressClassName
          value: nginx
      - equal:
          path: spec.rules[0].http.paths[1]
          value:
            path: /v1/orders
            pathType: Prefix
            backend:
              service:
                name: bookstore-emporium-frontend
                port:
                  number: 8000
  - it: objects of the user's own are installed as they are
    template: extra.yaml
    set:
      extraObjects:
        - {apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {text: "{{ x }}"}}
    asserts:
      - equal:
          path: data.text
          value: "{{ x }}"
  - it: the smoke test has no token
    template: client/smoke.yaml
    asserts:
      - equal:
          path: spec.automountServiceAccountToken
          value: false
  - it: the frontends are reached on the port that is asked for
    template: frontend/services.yaml
    documentIndex: 1
    set:
      frontend.service.type: LoadBalancer
      frontend.service.port: 80
    asserts:
      - equal:
          path: spec.ports[0].port
          value: 80
  - it: a load balancer admits the given addresses and keeps them
    template: frontend/services.yaml
    documentIndex: 1
    set:
      frontend.service.type: LoadBalancer
      frontend.service.externalTrafficPolicy: Local
      frontend.service.loadBalancerSourceRanges: [203.0.113.0/24]
    asserts:
      - equal:
          path: spec.externalTrafficPolicy
          value: Local
      - equal:
          path: spec.loadBalancerSourceRanges
          value: [203.0.113.0/24]
