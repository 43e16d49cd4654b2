suite: Monitoring
release:
  name: bookstore
  namespace: shop
set:
  monitoring.serviceMonitor.enabled: true
  monitoring.prometheusRule.enabled: true
  monitoring.dashboard.enabled: true
  networkPolicy.monitoringFrom: [{podSelector: {}}]
tests:
  - it: a Prometheus of another namespace finds the pods of this one
    template: monitoring/servicemonitor.yaml
    set:
      monitoring.serviceMonitor.namespace: monitoring
      monitoring.serviceMonitor.relabelings:
        - targetLabel: cluster
          replacement: east
    asserts:
      - equal:
          path: metadata.namespace
          value: monitoring
      - equal:
          path: spec.namespaceSelector.matchNames
          value: [shop]
      - equal:
          path: spec.endpoints[0].relabelings
          value:
            - targetLabel: cluster
              replacement: east
  - it: an alert names its runbook, and links to it where its page has a URL
    template: monitoring/prometheusrule.yaml
    asserts:
      - equal:
          path: spec.groups[1].rules[0].annotations.runbook
          value: docs/ALERTS.md#emporiumnoleader
      - notExists:
          path: spec.groups[1].rules[0].annotations.runbook_url
  - it: half of a volume must stay free, and memory is compared with the given limits
    template: monitoring/prometheusrule.yaml
    set:
      frontend.resources: null
      cache.resources.limits.memory: 1.5G
    asserts:
      - matchRegex:
          path: spec.groups[1].rules[?(@.alert == "EmporiumVolumeFull")].expr
          pattern: < 0\.5 or .* < 0\.5\) unless
      - matchRegex:
          path: spec.groups[1].rules[?(@.alert == "EmporiumMemoryNearLimit")].expr
          pattern: ^[^/]*-cache-[^/]*/ 1500000000 > 0\.8 or
  - it: an excluded alert isn't there, and thresholds are the given ones
    template: monitoring/prometheusrule.yaml
    set:
      monitoring.prometheusRule.excluded: [EmporiumNoLeader]
      monitoring.prometheusRule.failingPurchases: 0.25
      monitoring.prometheusRule.slowDiskSeconds: 2
      monitoring.prometheusRule.runbooks: https://example.org/alerts
    asserts:
      - notContains:
          path: spec.groups[1].rules
          any: true
          content:
            alert: EmporiumNoLeader
      - contains:
          path: spec.groups[1].rules
          any: true
          content:
            alert: EmporiumPurchasesFail
            expr: store:emporium_purchase_failures:ratio_rate5m{namespace="shop",store="bookstore-emporium"} > 0.25
      - matchRegex:
          path: spec.groups[1].rules[8].expr
          pattern: journal_sync_seconds_bucket.* > 2$
      - equal:
          path: spec.groups[1].rules[0].annotations.runbook_url
          value: https://example.org/alerts#emporiumreplicamissing
  - it: a name that no alert has is refused
    template: monitoring/prometheusrule.yaml
    set:
      monitoring.prometheusRule.excluded: [NoLeader]
    asserts:
      - failedTemplate:
          errorPattern: 'excluded.*"NoLeader".*EmporiumNoLeader'
  - it: a pod may connect to the port of its collector
    template: order/networkpolicy.yaml
    set:
      monitoring.traces.endpoint: https://traces.example/otlp
    asserts:
      - contains:
          path: spec.egress
          content:
            ports: [{protocol: TCP, port: 443}]
