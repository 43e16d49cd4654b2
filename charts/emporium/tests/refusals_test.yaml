suite: Values that are refused
templates:
  - validate.yaml
tests:
  - it: an even number of replicas has no better majority
    set:
      catalog.replicas: 2
    asserts:
      - failedTemplate:
          errorPattern: at '/catalog/replicas'.* must be one of 1, 3, 5
  - it: one replica has to be acknowledged
    set:
      order.replicas: 1
    asserts:
      - failedTemplate:
          errorPattern: 'order.replicas.*acknowledge.fewerThanThreeReplicas'
  - it: data without volumes has to be acknowledged
    set:
      catalog.persistence.enabled: false
    asserts:
      - failedTemplate:
          errorPattern: 'catalog.persistence.enabled.*acknowledge.dataLossWithoutPersistence'
  - it: an unknown key is a typing error
    set:
      catalog.replica: 3
    asserts:
      - failedTemplate:
          errorPattern: additional properties 'replica' not allowed
  - it: a tag with a name before it is no tag
    set:
      image.tags.client: emporium/client:1
    asserts:
      - failedTemplate:
          errorPattern: 'image.tags.client.*emporium/client:1'
  - it: an unknown edition is refused by name
    set:
      edition: garden
    asserts:
      - failedTemplate:
          errorPattern: at '/edition'.* must be one of 'shop', 'bookstore', 'stocks', 'toys'
  - it: an edition answers in its own dialects
    set:
      edition: toys
      dialect: "002"
    asserts:
      - failedTemplate:
          errorPattern: 'dialect.*002.*course, 003, 004'
  - it: a heartbeat is at most a quarter of the timeout
    set:
      heartbeat.intervalMs: 300
      heartbeat.failureTimeoutMs: 1000
    asserts:
      - failedTemplate:
          errorPattern: 'heartbeat.intervalMs.*300.*heartbeat.failureTimeoutMs.*1000'
  - it: a lease is at most half of the timeout
    set:
      lease.ms: 600
    asserts:
      - failedTemplate:
          errorPattern: 'lease.ms.*600.*1000'
  - it: a setting can't be smuggled in past its value
    set:
      extraEnv:
        - name: EMPORIUM_FAULTS
          value: "true"
    asserts:
      - failedTemplate:
          errorPattern: 'extraEnv.*EMPORIUM_FAULTS'
  - it: there is no secret before the first
    set:
      secrets.acceptPrevious: true
    asserts:
      - failedTemplate:
          errorPattern: 'secrets.acceptPrevious.*secrets.generation'
  - it: a variable is there once
    set:
      extraEnv: [{name: A, value: "1"}, {name: A, value: "2"}]
    asserts:
      - failedTemplate:
          errorPattern: 'extraEnv.*\bA\b'
  - it: the value of a variable is a text
    set:
      extraEnv: [{name: DEBUG, value: true}]
    asserts:
      - failedTemplate:
          errorPattern: 'extraEnv.*DEBUG.*--set-string'
  - it: the selectors' labels are reserved
    set:
      podLabels:
        app.kubernetes.io/component: mine
    asserts:
      - failedTemplate:
          errorPattern: 'podLabels.*app.kubernetes.io/component'
  - it: a route needs a gateway
    set:
      httpRoute.enabled: true
    asserts:
      - failedTemplate:
          errorPattern: 'httpRoute.parentRefs'
  - it: a ServiceMonitor needs a source that may read metrics
    set:
      monitoring.serviceMonitor.enabled: true
    asserts:
      - failedTemplate:
          errorPattern: 'networkPolicy.monitoringFrom'
  - it: pods have time to transfer their leadership
    set:
      terminationGracePeriodSeconds: 2
    asserts:
      - failedTemplate:
          errorPattern: at '/terminationGracePeriodSeconds'
  - it: a further container needs a name that is free
    set:
      extraContainers: [{name: order, image: a}]
    asserts:
      - failedTemplate:
          errorPattern: 'extraContainers.*\border\b'
  - it: an object has a kind
    set:
      extraObjects: [{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}, {apiVersion: v1, metadata: {name: a}}]
    asserts:
      - failedTemplate:
          errorPattern: 'extraObjects.*\b2\b.*kind'
  - it: an autoscaler can't go below the least number
    set:
      frontend.autoscaling: {enabled: true, maxReplicas: 1}
    asserts:
      - failedTemplate:
          errorPattern: 'frontend.autoscaling.maxReplicas.*1.*frontend.replicas.*2'
  - it: a path of an Ingress begins with a slash
    set:
      ingress.paths: [v1]
    asserts:
      - failedTemplate:
          errorPattern: 'ingress.paths.*"v1"'
  - it: a schedule has five fields
    set:
      backup.schedule: at night
    asserts:
      - failedTemplate:
          errorPattern: 'backup.schedule.*"at night"'
  - it: an issuer alone does not leave the store without TLS
    set:
      tls.certManager.issuer.name: company
    asserts:
      - failedTemplate:
          errorPattern: 'tls.certManager.enabled=true'
