---
# Source: emporium/templates/backup/networkpolicy.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: "shop-backup"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "backup"
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: "emporium"
      app.kubernetes.io/instance: "bookstore"
      app.kubernetes.io/component: "backup"
  policyTypes: [Ingress, Egress]
  ingress: []
  egress:
    - to:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: kube-system
      ports:
        - protocol: UDP
          port: 53
        - protocol: TCP
          port: 53
    - to:
        - ipBlock:
            cidr: 10.96.0.1/32
      ports:
        - protocol: TCP
          port: 443
        - protocol: TCP
          port: 6443
    # The bucket, and where the credentials come from.
    - ports:
        - protocol: TCP
---
# Source: emporium/templates/cache/networkpolicy.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: "shop-cache"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "cache"
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: "emporium"
      app.kubernetes.io/instance: "bookstore"
      app.kubernetes.io/component: "cache"
  policyTypes: [Ingress, Egress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: "emporium"
              app.kubernetes.io/instance: "bookstore"
              app.kubernetes.io/component: "frontend"
      ports:
        - protocol: TCP
          port: 9031
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: "emporium"
              app.kubernetes.io/instance: "bookstore"
              app.kubernetes.io/component: "client"
      ports:
        - protocol: TCP
          port: 8031
        - protocol: TCP
          port: 10031
    - from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: monitoring
      ports:
        - protocol: TCP
          port: 10031
  egress:
    - to:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: kube-system
      ports:
        - protocol: UDP
          port: 53
        - protocol: TCP
          port: 53
    - to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: "emporium"
              app.kubernetes.io/instance: "bookstore"
              app.kubernetes.io/component: "catalog"
      ports:
        - protocol: TCP
          port: 9001
    - to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: "emporium"
              app.kubernetes.io/instance: "bookstore"
              app.kubernetes.io/component: "order"
      ports:
        - protocol: TCP
          port: 9011
    - to:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: monitoring
      ports:
        - protocol: TCP
          port: 4318
---
# Source: emporium/templates/catalog/networkpolicy.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: "shop-catalog"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "catalog"
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: "emporium"
      app.kubernetes.io/instance: "bookstore"
      app.kubernetes.io/component: "catalog"
  policyTypes: [Ingress, Egress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: "emporium"
              app.kubernetes.io/instance: "bookstore"
              app.kubernetes.io/component: "cache"
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: "emporium"
              app.kubernetes.io/instance: "bookstore"
              app.kubernetes.io/component: "catalog"
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: "emporium"
              app.kubernetes.io/instance: "bookstore"
              app.kubernetes.io/component: "frontend"
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: "emporium"
              app.kubernetes.io/instance: "bookstore"
              app.kubernetes.io/component: "order"
      ports:
        - protocol: TCP
          port: 9001
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: "emporium"
              app.kubernetes.io/instance: "bookstore"
              app.kubernetes.io/component: "client"
      ports:
        - protocol: TCP
          port: 8001
        - protocol: TCP
          port: 10001
    - from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: monitoring
      ports:
        - protocol: TCP
          port: 10001
  egress:
    - to:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: kube-system
      ports:
        - protocol: UDP
          port: 53
        - protocol: TCP
          port: 53
    - to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: "emporium"
              app.kubernetes.io/instance: "bookstore"
              app.kubernetes.io/component: "catalog"
      ports:
        - protocol: TCP
          port: 9001
    - to:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: monitoring
      ports:
        - protocol: TCP
          port: 4318
---
# Source: emporium/templates/client/networkpolicy.yaml
# The client calls every role's public port, reads their health, and, as the scenario job,
# asks the API server.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: "shop-client"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "client"
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: "emporium"
      app.kubernetes.io/instance: "bookstore"
      app.kubernetes.io/component: "client"
  policyTypes: [Ingress, Egress]
  ingress: []
  egress:
    - to:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: kube-system
      ports:
        - protocol: UDP
          port: 53
        - protocol: TCP
          port: 53
    - to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: "emporium"
              app.kubernetes.io/instance: "bookstore"
              app.kubernetes.io/component: "frontend"
      ports:
        - protocol: TCP
          port: 8000
        - protocol: TCP
          port: 10000
    - to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: "emporium"
              app.kubernetes.io/instance: "bookstore"
              app.kubernetes.io/component: "cache"
      ports:
        - protocol: TCP
          port: 8031
        - protocol: TCP
          port: 10031
    - to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: "emporium"
              app.kubernetes.io/instance: "bookstore"
              app.kubernetes.io/component: "catalog"
      ports:
        - protocol: TCP
          port: 8001
        - protocol: TCP
          port: 10001
    - to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: "emporium"
              app.kubernetes.io/instance: "bookstore"
              app.kubernetes.io/component: "order"
      ports:
        - protocol: TCP
          port: 8011
        - protocol: TCP
          port: 10011
    - to:
        - ipBlock:
            cidr: 10.96.0.1/32
      ports:
        - protocol: TCP
          port: 443
        - protocol: TCP
          port: 6443
---
# Source: emporium/templates/frontend/networkpolicy.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: "shop-frontend"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "frontend"
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: "emporium"
      app.kubernetes.io/instance: "bookstore"
      app.kubernetes.io/component: "frontend"
  policyTypes: [Ingress, Egress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: "emporium"
              app.kubernetes.io/instance: "bookstore"
              app.kubernetes.io/component: "frontend"
      ports:
        - protocol: TCP
          port: 9000
    # The public port: open to all, unless networkPolicy.frontendFrom names sources.
    - from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: ingress
      ports:
        - protocol: TCP
          port: 8000
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: "emporium"
              app.kubernetes.io/instance: "bookstore"
              app.kubernetes.io/component: "client"
      ports:
        - protocol: TCP
          port: 8000
        - protocol: TCP
          port: 10000
    - from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: monitoring
      ports:
        - protocol: TCP
          port: 10000
  egress:
    - to:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: kube-system
      ports:
        - protocol: UDP
          port: 53
        - protocol: TCP
          port: 53
    - to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: "emporium"
              app.kubernetes.io/instance: "bookstore"
              app.kubernetes.io/component: "cache"
      ports:
        - protocol: TCP
          port: 9031
    - to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: "emporium"
              app.kubernetes.io/instance: "bookstore"
              app.kubernetes.io/component: "catalog"
      ports:
        - protocol: TCP
          port: 9001
    - to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: "emporium"
              app.kubernetes.io/instance: "bookstore"
              app.kubernetes.io/component: "order"
      ports:
        - protocol: TCP
          port: 9011
    - to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: "emporium"
              app.kubernetes.io/instance: "bookstore"
              app.kubernetes.io/component: "frontend"
      ports:
        - protocol: TCP
          port: 9000
    - to:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: monitoring
      ports:
        - protocol: TCP
          port: 4318
---
# Source: emporium/templates/networkpolicy.yaml
# Denies all connections; the roles' own policies allow those that are needed.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: "shop-deny"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: "emporium"
      app.kubernetes.io/instance: "bookstore"
  policyTypes: [Ingress, Egress]
---
# Source: emporium/templates/order/networkpolicy.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: "shop-order"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "order"
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: "emporium"
      app.kubernetes.io/instance: "bookstore"
      app.kubernetes.io/component: "order"
  policyTypes: [Ingress, Egress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: "emporium"
              app.kubernetes.io/instance: "bookstore"
              app.kubernetes.io/component: "cache"
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: "emporium"
              app.kubernetes.io/instance: "bookstore"
              app.kubernetes.io/component: "frontend"
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: "emporium"
              app.kubernetes.io/instance: "bookstore"
              app.kubernetes.io/component: "order"
      ports:
        - protocol: TCP
          port: 9011
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: "emporium"
              app.kubernetes.io/instance: "bookstore"
              app.kubernetes.io/component: "client"
      ports:
        - protocol: TCP
          port: 8011
        - protocol: TCP
          port: 10011
    - from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: monitoring
      ports:
        - protocol: TCP
          port: 10011
  egress:
    - to:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: kube-system
      ports:
        - protocol: UDP
          port: 53
        - protocol: TCP
          port: 53
    - to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: "emporium"
              app.kubernetes.io/instance: "bookstore"
              app.kubernetes.io/component: "catalog"
      ports:
        - protocol: TCP
          port: 9001
    - to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: "emporium"
              app.kubernetes.io/instance: "bookstore"
              app.kubernetes.io/component: "order"
      ports:
        - protocol: TCP
          port: 9011
    - to:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: monitoring
      ports:
        - protocol: TCP
          port: 4318
---
# Source: emporium/templates/cache/poddisruptionbudget.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "shop-cache"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "cache"
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: "emporium"
      app.kubernetes.io/instance: "bookstore"
      app.kubernetes.io/component: "cache"
---
# Source: emporium/templates/catalog/poddisruptionbudget.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "shop-catalog"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "catalog"
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: "emporium"
      app.kubernetes.io/instance: "bookstore"
      app.kubernetes.io/component: "catalog"
---
# Source: emporium/templates/frontend/poddisruptionbudget.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "shop-frontend"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "frontend"
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: "emporium"
      app.kubernetes.io/instance: "bookstore"
      app.kubernetes.io/component: "frontend"
---
# Source: emporium/templates/order/poddisruptionbudget.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "shop-order"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "order"
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: "emporium"
      app.kubernetes.io/instance: "bookstore"
      app.kubernetes.io/component: "order"
---
# Source: emporium/templates/backup/rbac.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: "shop-backup"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "backup"
  annotations:
    "example.org/role": "shop"
automountServiceAccountToken: false
---
# Source: emporium/templates/cache/serviceaccount.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: "shop-cache"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "cache"
  annotations:
    "example.org/role": "shop"
automountServiceAccountToken: false
---
# Source: emporium/templates/catalog/serviceaccount.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: "shop-catalog"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "catalog"
  annotations:
    "example.org/role": "shop"
automountServiceAccountToken: false
---
# Source: emporium/templates/frontend/serviceaccount.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: "shop-frontend"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "frontend"
  annotations:
    "example.org/role": "shop"
automountServiceAccountToken: false
---
# Source: emporium/templates/order/serviceaccount.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: "shop-order"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "order"
  annotations:
    "example.org/role": "shop"
automountServiceAccountToken: false
---
# Source: emporium/templates/catalog/items.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: "shop-items"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "catalog"
data:
  items: "init,1,100,10,distributed systems,How to get a good grade in 677 in 20 minutes a day\ninit,2,100,12.50,distributed systems,RPCs for Dummies\n"
---
# Source: emporium/templates/extra.yaml
apiVersion: v1
data:
  ca.crt: ""
kind: ConfigMap
metadata:
  name: authorities
  namespace: bookstore
---
# Source: emporium/templates/monitoring/dashboard.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: "shop-dashboard"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    "grafana_dashboard": "1"
data:
  emporium.json: |
    {
     "title": "Emporium",
     "uid": "emporium",
     "schemaVersion": 39,
     "version": 1,
     "editable": true,
     "refresh": "10s",
     "time": {
      "from": "now-30m",
      "to": "now"
     },
     "tags": [
      "emporium"
     ],
     "annotations": {
      "list": [
       {
        "name": "Leadership changes",
        "datasource": {
         "type": "prometheus",
         "uid": "${datasource}"
        },
        "enable": true,
        "iconColor": "purple",
        "expr": "emporium_epoch{namespace=\"$namespace\",pod=~\"$store-[a-z]+-[0-9]+\",role=~\"catalog|order\"} > on (namespace, role) group_left max by (namespace, role) (emporium_epoch{namespace=\"$namespace\",pod=~\"$store-[a-z]+-[0-9]+\",role=~\"catalog|order\"} offset 30s) and emporium_leading{namespace=\"$namespace\",pod=~\"$store-[a-z]+-[0-9]+\",role=~\"catalog|order\"} == 1",
        "step": "15s",
        "titleFormat": "{{role}}-{{id}} leads"
       },
       {
        "name": "Starts of processes",
        "datasource": {
         "type": "prometheus",
         "uid": "${datasource}"
        },
        "enable": true,
        "iconColor": "orange",
        "expr": "process_start_time_seconds{namespace=\"$namespace\",pod=~\"$store-[a-z]+-[0-9]+\"} * 1000",
        "step": "15s",
        "titleFormat": "{{pod}} started",
        "useValueForTime": "on"
       },
       {
        "name": "Faults",
        "datasource": {
         "type": "prometheus",
         "uid": "${datasource}"
        },
        "enable": true,
        "iconColor": "red",
        "expr": "emporium_active_faults{namespace=\"$namespace\",pod=~\"$store-[a-z]+-[0-9]+\",role=~\"catalog|order\"} > 0 or emporium_up{namespace=\"$namespace\",pod=~\"$store-[a-z]+-[0-9]+\",role=~\"catalog|order\"} == 0",
        "step": "15s",
        "titleFormat": "a fault at {{role}}-{{id}}"
       }
      ]
     },
     "templating": {
      "list": [
       {
        "name": "datasource",
        "type": "datasource",
        "query": "prometheus",
        "label": "Source"
       },
       {
        "name": "namespace",
        "type": "query",
        "datasource": {
         "type": "prometheus",
         "uid": "${datasource}"
        },
        "query": "label_values(emporium_up, namespace)",
        "refresh": 2,
        "label": "Namespace"
       },
       {
        "name": "store",
        "type": "query",
        "datasource": {
         "type": "prometheus",
         "uid": "${datasource}"
        },
        "query": "label_values(emporium_up{namespace=\"$namespace\"}, pod)",
        "regex": "/^(.*)-[a-z]+-[0-9]+$/",
        "refresh": 2,
        "label": "Store"
       }
      ]
     },
     "panels": [
      {
       "id": 1,
       "title": "Purchases a second",
       "type": "stat",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 0,
        "y": 0,
        "w": 4,
        "h": 4
       },
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "decimals": 1
        },
        "overrides": []
       },
       "options": {
        "reduceOptions": {
         "calcs": [
          "lastNotNull"
         ]
        },
        "colorMode": "value",
        "graphMode": "area"
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum(rate(emporium_purchases_total{namespace=\"$namespace\",pod=~\"$store-[a-z]+-[0-9]+\",role=\"frontend\"}[$__rate_interval]))",
         "legendFormat": ""
        }
       ]
      },
      {
       "id": 2,
       "title": "Failing purchases",
       "type": "stat",
       "description": "Failed, or with an unknown outcome",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 4,
        "y": 0,
        "w": 4,
        "h": 4
       },
       "fieldConfig": {
        "defaults": {
         "unit": "percentunit",
         "color": {
          "mode": "thresholds"
         },
         "thresholds": {
          "mode": "absolute",
          "steps": [
           {
            "color": "green",
            "value": null
           },
           {
            "color": "orange",
            "value": 0.001
           },
           {
            "color": "red",
            "value": 0.05
           }
          ]
         }
        },
        "overrides": []
       },
       "options": {
        "reduceOptions": {
         "calcs": [
          "lastNotNull"
         ]
        },
        "colorMode": "value",
        "graphMode": "area"
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum(rate(emporium_purchases_total{namespace=\"$namespace\",pod=~\"$store-[a-z]+-[0-9]+\",role=\"frontend\",outcome=~\"failed|unknown\"}[$__rate_interval])) / sum(rate(emporium_purchases_total{namespace=\"$namespace\",pod=~\"$store-[a-z]+-[0-9]+\",role=\"frontend\"}[$__rate_interval]))",
         "legendFormat": ""
        }
       ]
      },
      {
       "id": 3,
       "title": "Since the last sale",
       "type": "stat",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 8,
        "y": 0,
        "w": 4,
        "h": 4
       },
       "fieldConfig": {
        "defaults": {
         "unit": "s"
        },
        "overrides": []
       },
       "options": {
        "reduceOptions": {
         "calcs": [
          "lastNotNull"
         ]
        },
        "colorMode": "value",
        "graphMode": "area"
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "time() - max(emporium_last_sale_timestamp_seconds{namespace=\"$namespace\",pod=~\"$store-[a-z]+-[0-9]+\"} > 0)",
         "legendFormat": ""
        }
       ]
      },
      {
       "id": 4,
       "title": "Longest gap of ten minutes",
       "type": "stat",
       "description": "The longest time in which customers waited and nobody could buy",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 12,
        "y": 0,
        "w": 4,
        "h": 4
       },
       "fieldConfig": {
        "defaults": {
         "unit": "s",
         "color": {
          "mode": "thresholds"
         },
         "thresholds": {
          "mode": "absolute",
          "steps": [
           {
            "color": "green",
            "value": null
           },
           {
            "color": "orange",
            "value": 2
           },
           {
            "color": "red",
            "value": 10
           }
          ]
         }
        },
        "overrides": []
       },
       "options": {
        "reduceOptions": {
         "calcs": [
          "lastNotNull"
         ]
        },
        "colorMode": "value",
        "graphMode": "area"
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "max(emporium_longest_gap_seconds{namespace=\"$namespace\",pod=~\"$store-[a-z]+-[0-9]+\",role=\"frontend\"})",
         "legendFormat": ""
        }
       ]
      },
      {
       "id": 5,
       "title": "Alerts",
       "type": "alertlist",
       "description": "Each alert has a link to its runbook",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 16,
        "y": 0,
        "w": 8,
        "h": 8
       },
       "fieldConfig": {
        "defaults": {
         "unit": "short"
        },
        "overrides": []
       },
       "options": {
        "alertInstanceLabelFilter": "{store=\"$store\"}",
        "viewMode": "list",
        "groupMode": "default",
        "maxItems": 20,
        "sortOrder": 3,
        "stateFilter": {
         "firing": true,
         "pending": true,
         "noData": false,
         "normal": false,
         "error": true
        }
       }
      },
      {
       "id": 6,
       "title": "Leaders",
       "type": "state-timeline",
       "description": "One replica of each group leads",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 0,
        "y": 4,
        "w": 16,
        "h": 8
       },
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "mappings": [
          {
           "type": "value",
           "options": {
            "0": {
             "text": "follows",
             "color": "transparent",
             "index": 0
            },
            "1": {
             "text": "leads",
             "color": "purple",
             "index": 1
            }
           }
          }
         ]
        },
        "overrides": []
       },
       "options": {
        "mergeValues": true,
        "showValue": "never",
        "rowHeight": 0.8,
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": false
        }
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "emporium_leading{namespace=\"$namespace\",pod=~\"$store-[a-z]+-[0-9]+\",role=~\"catalog|order\"}",
         "legendFormat": "{{role}}-{{id}}"
        }
       ]
      },
      {
       "id": 7,
       "title": "Voters that answer",
       "type": "stat",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 16,
        "y": 8,
        "w": 8,
        "h": 4
       },
       "fieldConfig": {
        "defaults": {
         "unit": "short"
        },
        "overrides": []
       },
       "options": {
        "reduceOptions": {
         "calcs": [
          "lastNotNull"
         ]
        },
        "colorMode": "value",
        "graphMode": "area"
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (role) (emporium_voter{namespace=\"$namespace\",pod=~\"$store-[a-z]+-[0-9]+\",role=~\"catalog|order\"})",
         "legendFormat": "{{role}}"
        }
       ]
      },
      {
       "id": 8,
       "title": "Purchases by outcome",
       "type": "timeseries",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 0,
        "y": 12,
        "w": 12,
        "h": 8
       },
       "fieldConfig": {
        "defaults": {
         "unit": "ops",
         "min": 0,
         "custom": {
          "stacking": {
           "mode": "normal"
          },
          "fillOpacity": 30
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi"
        }
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (outcome, reason) (rate(emporium_purchases_total{namespace=\"$namespace\",pod=~\"$store-[a-z]+-[0-9]+\",role=\"frontend\"}[$__rate_interval])) > 0",
         "legendFormat": "{{outcome}} {{reason}}"
        }
       ]
      },
      {
       "id": 9,
       "title": "Time of a purchase",
       "type": "heatmap",
       "description": "How many purchases took so long",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 12,
        "y": 12,
        "w": 12,
        "h": 8
       },
       "fieldConfig": {
        "defaults": {
         "unit": "s"
        },
        "overrides": []
       },
       "options": {
        "calculate": false,
        "cellGap": 1,
        "yAxis": {
         "unit": "s"
        },
        "color": {
         "mode": "scheme",
         "scheme": "Oranges",
         "exponent": 0.5,
         "steps": 64
        },
        "filterValues": {
         "le": 1e-09
        },
        "tooltip": {
         "mode": "single",
         "yHistogram": true
        },
        "legend": {
         "show": true
        }
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (le) (increase(emporium_purchase_seconds_bucket{namespace=\"$namespace\",pod=~\"$store-[a-z]+-[0-9]+\",role=\"frontend\"}[$__rate_interval]))",
         "legendFormat": "{{le}}",
         "format": "heatmap"
        }
       ]
      },
      {
       "id": 10,
       "title": "Gaps",
       "type": "timeseries",
       "description": "For how long nobody has been able to buy",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 0,
        "y": 20,
        "w": 12,
        "h": 8
       },
       "fieldConfig": {
        "defaults": {
         "unit": "s",
         "min": 0
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi"
        }
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "max(emporium_gap_seconds{namespace=\"$namespace\",pod=~\"$store-[a-z]+-[0-9]+\",role=\"frontend\"})",
         "legendFormat": "now"
        },
        {
         "refId": "B",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "max(emporium_longest_gap_seconds{namespace=\"$namespace\",pod=~\"$store-[a-z]+-[0-9]+\",role=\"frontend\"})",
         "legendFormat": "longest of ten minutes"
        }
       ]
      },
      {
       "id": 11,
       "title": "Time of a request",
       "type": "timeseries",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 12,
        "y": 20,
        "w": 12,
        "h": 8
       },
       "fieldConfig": {
        "defaults": {
         "unit": "s",
         "min": 0
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi"
        }
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "histogram_quantile(0.5, sum by (le) (rate(emporium_request_seconds_bucket{namespace=\"$namespace\",pod=~\"$store-[a-z]+-[0-9]+\",role=\"frontend\"}[$__rate_interval])))",
         "legendFormat": "median"
        },
        {
         "refId": "B",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "histogram_quantile(0.95, sum by (le) (rate(emporium_request_seconds_bucket{namespace=\"$namespace\",pod=~\"$store-[a-z]+-[0-9]+\",role=\"frontend\"}[$__rate_interval])))",
         "legendFormat": "95 %"
        },
        {
         "refId": "C",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "histogram_quantile(0.99, sum by (le) (rate(emporium_request_seconds_bucket{namespace=\"$namespace\",pod=~\"$store-[a-z]+-[0-9]+\",role=\"frontend\"}[$__rate_interval])))",
         "legendFormat": "99 %"
        }
       ]
      },
      {
       "id": 12,
       "title": "Requests by status",
       "type": "timeseries",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 0,
        "y": 28,
        "w": 12,
        "h": 8
       },
       "fieldConfig": {
        "defaults": {
         "unit": "reqps",
         "min": 0
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi"
        }
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (status) (rate(emporium_requests_total{namespace=\"$namespace\",pod=~\"$store-[a-z]+-[0-9]+\",role=\"frontend\"}[$__rate_interval]))",
         "legendFormat": "{{status}}"
        },
        {
         "refId": "B",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (reason) (rate(emporium_requests_refused_total{namespace=\"$namespace\",pod=~\"$store-[a-z]+-[0-9]+\",role=\"frontend\"}[$__rate_interval])) > 0",
         "legendFormat": "refused: {{reason}}"
        }
       ]
      },
      {
       "id": 13,
       "title": "Durable writes, 99 %",
       "type": "timeseries",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 12,
        "y": 28,
        "w": 12,
        "h": 8
       },
       "fieldConfig": {
        "defaults": {
         "unit": "s",
         "min": 0
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi"
        }
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "histogram_quantile(0.99, sum by (role, id, le) (rate(emporium_journal_sync_seconds_bucket{namespace=\"$namespace\",pod=~\"$store-[a-z]+-[0-9]+\",role=~\"catalog|order\"}[$__rate_interval])))",
         "legendFormat": "{{role}}-{{id}}"
        }
       ]
      },
      {
       "id": 14,
       "title": "Lag in time",
       "type": "timeseries",
       "description": "For how long a replica has lacked an entry that is committed",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 0,
        "y": 36,
        "w": 12,
        "h": 8
       },
       "fieldConfig": {
        "defaults": {
         "unit": "s",
         "min": 0
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi"
        }
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "emporium_lag_seconds{namespace=\"$namespace\",pod=~\"$store-[a-z]+-[0-9]+\",role=~\"catalog|order\"}",
         "legendFormat": "{{role}}-{{id}}"
        }
       ]
      },
      {
       "id": 15,
       "title": "Lag in entries",
       "type": "timeseries",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 12,
        "y": 36,
        "w": 12,
        "h": 8
       },
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi"
        }
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "emporium_lag_entries{namespace=\"$namespace\",pod=~\"$store-[a-z]+-[0-9]+\",role=~\"catalog|order\"}",
         "legendFormat": "{{role}}-{{id}}"
        }
       ]
      },
      {
       "id": 16,
       "title": "Events",
       "type": "timeseries",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 0,
        "y": 44,
        "w": 12,
        "h": 8
       },
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "custom": {
          "drawStyle": "bars",
          "fillOpacity": 60
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi"
        }
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (role, event) (increase(emporium_events_total{namespace=\"$namespace\",pod=~\"$store-[a-z]+-[0-9]+\",role=~\"catalog|order\",event!~\"pre_vote_started|nomination_refused\"}[$__rate_interval])) > 0",
         "legendFormat": "{{role}} {{event}}"
        }
       ]
      },
      {
       "id": 17,
       "title": "Reads answered from a copy",
       "type": "timeseries",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 12,
        "y": 44,
        "w": 12,
        "h": 8
       },
       "fieldConfig": {
        "defaults": {
         "unit": "percentunit",
         "min": 0,
         "max": 1
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "showLegend": false,
         "displayMode": "list",
         "placement": "bottom"
        }
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum(rate(emporium_hits_total{namespace=\"$namespace\",pod=~\"$store-[a-z]+-[0-9]+\"}[$__rate_interval])) / (sum(rate(emporium_hits_total{namespace=\"$namespace\",pod=~\"$store-[a-z]+-[0-9]+\"}[$__rate_interval])) + sum(rate(emporium_misses_total{namespace=\"$namespace\",pod=~\"$store-[a-z]+-[0-9]+\"}[$__rate_interval])))",
         "legendFormat": ""
        }
       ]
      },
      {
       "id": 18,
       "title": "Processor cores",
       "type": "timeseries",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 0,
        "y": 52,
        "w": 12,
        "h": 8
       },
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi"
        }
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "rate(process_cpu_seconds_total{namespace=\"$namespace\",pod=~\"$store-[a-z]+-[0-9]+\"}[$__rate_interval])",
         "legendFormat": "{{pod}}"
        }
       ]
      },
      {
       "id": 19,
       "title": "Memory",
       "type": "timeseries",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 12,
        "y": 52,
        "w": 12,
        "h": 8
       },
       "fieldConfig": {
        "defaults": {
         "unit": "bytes",
         "min": 0
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi"
        }
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "process_resident_memory_bytes{namespace=\"$namespace\",pod=~\"$store-[a-z]+-[0-9]+\"}",
         "legendFormat": "{{pod}}"
        }
       ]
      }
     ]
    }
---
# Source: emporium/templates/backup/rbac.yaml
# A backup reads the journals inside the replicas' pods.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: "shop-backup"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "backup"
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames:
      - "shop-catalog"
      - "shop-order"
    verbs: [get]
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    resourceNames:
      - "data-shop-catalog-0"
      - "data-shop-catalog-1"
      - "data-shop-catalog-2"
      - "data-shop-catalog-3"
      - "data-shop-catalog-4"
      - "data-shop-order-0"
      - "data-shop-order-1"
      - "data-shop-order-2"
    verbs: [get]
  - apiGroups: [""]
    resources: [pods/exec]
    resourceNames:
      - "shop-catalog-0"
      - "shop-catalog-1"
      - "shop-catalog-2"
      - "shop-catalog-3"
      - "shop-catalog-4"
      - "shop-order-0"
      - "shop-order-1"
      - "shop-order-2"
    # The verb of a WebSocket is get, and since Kubernetes 1.35 create.
    verbs: [get, create]
---
# Source: emporium/templates/client/rbac.yaml
# The scenario job deletes pods, reads their logs, and scales this release's StatefulSets.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: "shop-client"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "client"
rules:
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, delete]
  - apiGroups: [""]
    resources: [pods/log]
    verbs: [get]
  - apiGroups: [apps]
    resources: [statefulsets/scale]
    resourceNames:
      - "shop-frontend"
      - "shop-cache"
      - "shop-catalog"
      - "shop-order"
    verbs: [patch]
---
# Source: emporium/templates/backup/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "shop-backup"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "backup"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: "shop-backup"
subjects:
  - kind: ServiceAccount
    name: "shop-backup"
    namespace: "bookstore"
---
# Source: emporium/templates/client/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "shop-client"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "client"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: "shop-client"
subjects:
  - kind: ServiceAccount
    name: "shop-tester"
    namespace: "bookstore"
---
# Source: emporium/templates/cache/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: "shop-cache-headless"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "cache"
    emporium/service: headless
spec:
  clusterIP: None
  # A replica has to be found before it is ready: it needs the others to get ready.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/component: "cache"
  ports:
    - name: public
      port: 8031
      targetPort: public
      appProtocol: http
    - name: internal
      port: 9031
      targetPort: internal
    - name: health
      port: 10031
      targetPort: health
      appProtocol: http
---
# Source: emporium/templates/cache/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: "shop-cache"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "cache"
spec:
  type: "ClusterIP"
  selector:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/component: "cache"
  ports:
    - name: public
      port: 8031
      targetPort: public
      appProtocol: http
---
# Source: emporium/templates/catalog/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: "shop-catalog-headless"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "catalog"
    emporium/service: headless
spec:
  clusterIP: None
  # A replica has to be found before it is ready: it needs the others to get ready.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/component: "catalog"
  ports:
    - name: public
      port: 8001
      targetPort: public
      appProtocol: http
    - name: internal
      port: 9001
      targetPort: internal
    - name: health
      port: 10001
      targetPort: health
      appProtocol: http
---
# Source: emporium/templates/catalog/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: "shop-catalog"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "catalog"
spec:
  type: "ClusterIP"
  selector:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/component: "catalog"
  ports:
    - name: public
      port: 8001
      targetPort: public
      appProtocol: http
---
# Source: emporium/templates/frontend/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: "shop-frontend-headless"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "frontend"
    emporium/service: headless
spec:
  clusterIP: None
  # A replica has to be found before it is ready: it needs the others to get ready.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/component: "frontend"
  ports:
    - name: public
      port: 8000
      targetPort: public
      appProtocol: http
    - name: internal
      port: 9000
      targetPort: internal
    - name: health
      port: 10000
      targetPort: health
      appProtocol: http
---
# Source: emporium/templates/frontend/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: "shop-frontend"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "frontend"
spec:
  type: "NodePort"
  externalTrafficPolicy: "Local"
  selector:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/component: "frontend"
  ports:
    - name: public
      port: 8000
      targetPort: public
      appProtocol: http
      nodePort: 30800
---
# Source: emporium/templates/order/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: "shop-order-headless"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "order"
    emporium/service: headless
spec:
  clusterIP: None
  # A replica has to be found before it is ready: it needs the others to get ready.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/component: "order"
  ports:
    - name: public
      port: 8011
      targetPort: public
      appProtocol: http
    - name: internal
      port: 9011
      targetPort: internal
    - name: health
      port: 10011
      targetPort: health
      appProtocol: http
---
# Source: emporium/templates/order/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: "shop-order"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "order"
spec:
  type: "ClusterIP"
  selector:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/component: "order"
  ports:
    - name: public
      port: 8011
      targetPort: public
      appProtocol: http
---
# Source: emporium/templates/frontend/autoscaler.yaml
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: "shop-frontend"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "frontend"
spec:
  scaleTargetRef:
    apiVersion: apps/v1
    kind: StatefulSet
    name: "shop-frontend"
  minReplicas: 3
  maxReplicas: 9
  metrics:
    - type: ContainerResource
      containerResource:
        container: frontend
        name: cpu
        target:
          type: AverageValue
          averageValue: "600m"
---
# Source: emporium/templates/cache/statefulset.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "shop-cache"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "cache"
  annotations:
    "example.org/team": "books"
spec:
  replicas: 2
  serviceName: "shop-cache-headless"
  podManagementPolicy: Parallel
  minReadySeconds: 2
  revisionHistoryLimit: 5
  updateStrategy:
    type: RollingUpdate
  selector:
    matchLabels:
      app.kubernetes.io/name: "emporium"
      app.kubernetes.io/instance: "bookstore"
      app.kubernetes.io/component: "cache"
  template:
    metadata:
      labels:
        app.kubernetes.io/name: "emporium"
        app.kubernetes.io/instance: "bookstore"
        app.kubernetes.io/component: "cache"
        "example.org/cost": "books"
      annotations:
        kubectl.kubernetes.io/default-container: "cache"
        # A rotation replaces the pods, because settings are read once.
        emporium/secrets: "1 false 1"
        "example.org/log": "yes"
    spec:
      terminationGracePeriodSeconds: 10
      serviceAccountName: "shop-cache"
      automountServiceAccountToken: false
      # The variables of Services would begin with EMPORIUM_ and be refused as unknown settings.
      enableServiceLinks: false
      securityContext:
        fsGroup: 20001
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 20001
        runAsNonRoot: true
        runAsUser: 20001
        seccompProfile:
          type: RuntimeDefault
      imagePullSecrets:
        - name: "registry"
      priorityClassName: "shops"
      nodeSelector:
        "kubernetes.io/os": "linux"
      tolerations:
        - key: shops
          operator: Exists
      hostAliases:
        - hostnames:
          - registry.example
          ip: 192.0.2.7

      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: "emporium"
                  app.kubernetes.io/instance: "bookstore"
                matchExpressions:
                  - key: app.kubernetes.io/component
                    operator: In
                    values: [frontend, cache, catalog, order]
      containers:
        - name: "cache"
          image: "registry.example/books/emporium/cache:0.1.0"
          imagePullPolicy: "IfNotPresent"
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          env:

            - name: EMPORIUM_ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: "EMPORIUM_CACHE"
              value: "shop-cache-0.shop-cache-headless.bookstore.svc.cluster.local:8031,shop-cache-1.shop-cache-headless.bookstore.svc.cluster.local:8031"
            - name: "EMPORIUM_CACHE_ITEMS"
              value: "1024"
            - name: "EMPORIUM_CACHE_MODE"
              value: "server"
            - name: "EMPORIUM_CATALOG"
              value: "shop-catalog-0.shop-catalog-headless.bookstore.svc.cluster.local:8001,shop-catalog-1.shop-catalog-headless.bookstore.svc.cluster.local:8001,shop-catalog-2.shop-catalog-headless.bookstore.svc.cluster.local:8001,shop-catalog-3.shop-catalog-headless.bookstore.svc.cluster.local:8001,shop-catalog-4.shop-catalog-headless.bookstore.svc.cluster.local:8001"
            - name: "EMPORIUM_CATALOG_MODE"
              value: "primary-backup"
            - name: "EMPORIUM_EDITION"
              value: "bookstore"
            - name: "EMPORIUM_FAILURE_TIMEOUT_MS"
              value: "2500"
            - name: "EMPORIUM_FAULTS"
              value: "false"
            - name: "EMPORIUM_HEALTH_OFFSET"
              value: "2000"
            - name: "EMPORIUM_HEARTBEAT_INTERVAL_MS"
              value: "500"
            - name: "EMPORIUM_HOST"
              value: "0.0.0.0"
            - name: "EMPORIUM_INTERNAL_OFFSET"
              value: "1000"
            - name: "EMPORIUM_LEASE_MS"
              value: "300"
            - name: "EMPORIUM_LOG_LEVEL"
              value: "info"
            - name: "EMPORIUM_MAX_BODY_BYTES"
              value: "65536"
            - name: "EMPORIUM_OPERATOR_TOKEN_FILE"
              value: "/etc/emporium/secrets/operator-token"
            - name: "EMPORIUM_ORDER"
              value: "shop-order-0.shop-order-headless.bookstore.svc.cluster.local:8011,shop-order-1.shop-order-headless.bookstore.svc.cluster.local:8011,shop-order-2.shop-order-headless.bookstore.svc.cluster.local:8011"
            - name: "EMPORIUM_ORDERS_PRIVATE"
              value: "true"
            - name: "EMPORIUM_ORDER_MODE"
              value: "primary-backup"
            - name: "EMPORIUM_OUTPUT_DIR"
              value: ""
            - name: "EMPORIUM_PORT"
              value: "8031"
            - name: "EMPORIUM_PURCHASE_RATE"
              value: "0"
            - name: "EMPORIUM_PURCHASE_RATE_BY"
              value: "address"
            - name: "EMPORIUM_REQUEST_TIMEOUT_MS"
              value: "5000"
            - name: "EMPORIUM_ROLE"
              value: "cache"
            - name: "EMPORIUM_SECRET_FILE"
              value: "/etc/emporium/secrets/internal"
            - name: "EMPORIUM_THREADS"
              value: "16"
            - name: "EMPORIUM_TLS_CA_FILE"
              value: "/etc/emporium/tls/ca.crt"
            - name: "EMPORIUM_TLS_CERT_FILE"
              value: "/etc/emporium/tls/tls.crt"
            - name: "EMPORIUM_TLS_KEY_FILE"
              value: "/etc/emporium/tls/tls.key"
            - name: "EMPORIUM_WAITING_REQUESTS"
              value: "1000"
            - name: OTEL_EXPORTER_OTLP_ENDPOINT
              value: "http://collector.monitoring:4318"
            - name: OTEL_RESOURCE_ATTRIBUTES
              value: "service.namespace=shop"
            - name: OTEL_TRACES_SAMPLER
              value: parentbased_traceidratio
            - name: OTEL_TRACES_SAMPLER_ARG
              value: "0.1"
            - name: TZ
              value: UTC
          ports:
            - name: public
              containerPort: 8031
            - name: internal
              containerPort: 9031
            - name: health
              containerPort: 10031
          startupProbe:
            httpGet:
              path: "/healthz"
              port: health
            failureThreshold: 120
            periodSeconds: 1
            timeoutSeconds: 2
          readinessProbe:
            httpGet:
              path: "/readyz"
              port: health
            failureThreshold: 2
            periodSeconds: 1
            timeoutSeconds: 2
          livenessProbe:
            httpGet:
              path: "/healthz"
              port: health
            failureThreshold: 6
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            limits:
              ephemeral-storage: 256Mi
              memory: 256Mi
            requests:
              cpu: 50m
              ephemeral-storage: 64Mi
              memory: 256Mi
          volumeMounts:
            - name: tmp
              mountPath: /tmp
            - name: secrets
              mountPath: /etc/emporium/secrets
              readOnly: true
            - name: tls
              mountPath: /etc/emporium/tls
              readOnly: true
            - mountPath: /etc/ssl/certs
              name: authorities
              readOnly: true
        - image: registry.example/logs:1
          name: logs
          resources:
            limits:
              ephemeral-storage: 16Mi
              memory: 32Mi
            requests:
              cpu: 10m
              ephemeral-storage: 16Mi
              memory: 32Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
      volumes:
        - name: tmp
          emptyDir:
            medium: Memory
            sizeLimit: 16Mi
        - name: secrets
          secret:
            secretName: "shop-own"
            defaultMode: 0440
            items:
              - key: internal
                path: internal
              - key: operator-token
                path: operator-token
        - name: tls
          secret:
            secretName: "shop-cache-tls"
            defaultMode: 0440
        - configMap:
            name: authorities
          name: authorities
---
# Source: emporium/templates/catalog/statefulset.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "shop-catalog"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "catalog"
  annotations:
    "example.org/team": "books"
spec:
  replicas: 5
  serviceName: "shop-catalog-headless"
  podManagementPolicy: Parallel
  minReadySeconds: 2
  revisionHistoryLimit: 5
  updateStrategy:
    type: RollingUpdate
  selector:
    matchLabels:
      app.kubernetes.io/name: "emporium"
      app.kubernetes.io/instance: "bookstore"
      app.kubernetes.io/component: "catalog"
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  template:
    metadata:
      labels:
        app.kubernetes.io/name: "emporium"
        app.kubernetes.io/instance: "bookstore"
        app.kubernetes.io/component: "catalog"
        "example.org/cost": "books"
      annotations:
        kubectl.kubernetes.io/default-container: "catalog"
        # A rotation replaces the pods, because settings are read once.
        emporium/secrets: "1 false 1"
        "example.org/log": "yes"
    spec:
      terminationGracePeriodSeconds: 10
      serviceAccountName: "shop-catalog"
      automountServiceAccountToken: false
      # The variables of Services would begin with EMPORIUM_ and be refused as unknown settings.
      enableServiceLinks: false
      securityContext:
        fsGroup: 20001
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 20001
        runAsNonRoot: true
        runAsUser: 20001
        seccompProfile:
          type: RuntimeDefault
      imagePullSecrets:
        - name: "registry"
      priorityClassName: "shops"
      nodeSelector:
        "disk": "fast"
      tolerations:
        - key: shops
          operator: Exists
      hostAliases:
        - hostnames:
          - registry.example
          ip: 192.0.2.7

      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: "emporium"
                  app.kubernetes.io/instance: "bookstore"
                matchExpressions:
                  - key: app.kubernetes.io/component
                    operator: In
                    values: [frontend, cache, catalog, order]
      containers:
        - name: "catalog"
          image: "registry.example/books/emporium/catalog@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
          imagePullPolicy: "IfNotPresent"
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          env:

            - name: EMPORIUM_ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: EMPORIUM_REVISION
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['controller-revision-hash']
            - name: "EMPORIUM_BATCH_ENTRIES"
              value: "256"
            - name: "EMPORIUM_CACHE_MODE"
              value: "server"
            - name: "EMPORIUM_CATALOG"
              value: "shop-catalog-0.shop-catalog-headless.bookstore.svc.cluster.local:8001,shop-catalog-1.shop-catalog-headless.bookstore.svc.cluster.local:8001,shop-catalog-2.shop-catalog-headless.bookstore.svc.cluster.local:8001,shop-catalog-3.shop-catalog-headless.bookstore.svc.cluster.local:8001,shop-catalog-4.shop-catalog-headless.bookstore.svc.cluster.local:8001"
            - name: "EMPORIUM_DATA_DIR"
              value: "/data"
            - name: "EMPORIUM_EDITION"
              value: "bookstore"
            - name: "EMPORIUM_FAILURE_TIMEOUT_MS"
              value: "2500"
            - name: "EMPORIUM_FAULTS"
              value: "false"
            - name: "EMPORIUM_HEALTH_OFFSET"
              value: "2000"
            - name: "EMPORIUM_HEARTBEAT_INTERVAL_MS"
              value: "500"
            - name: "EMPORIUM_HOST"
              value: "0.0.0.0"
            - name: "EMPORIUM_INTERNAL_OFFSET"
              value: "1000"
            - name: "EMPORIUM_ITEMS_FILE"
              value: "/etc/emporium/items/items"
            - name: "EMPORIUM_KEEP_ENTRIES"
              value: "2000"
            - name: "EMPORIUM_LEASE_MS"
              value: "300"
            - name: "EMPORIUM_LOCK_WAIT_MS"
              value: "10000"
            - name: "EMPORIUM_LOG_LEVEL"
              value: "info"
            - name: "EMPORIUM_MAX_BODY_BYTES"
              value: "65536"
            - name: "EMPORIUM_MODE"
              value: "primary-backup"
            - name: "EMPORIUM_OPERATOR_TOKEN_FILE"
              value: "/etc/emporium/secrets/operator-token"
            - name: "EMPORIUM_ORDER"
              value: "shop-order-0.shop-order-headless.bookstore.svc.cluster.local:8011,shop-order-1.shop-order-headless.bookstore.svc.cluster.local:8011,shop-order-2.shop-order-headless.bookstore.svc.cluster.local:8011"
            - name: "EMPORIUM_ORDERS_PRIVATE"
              value: "true"
            - name: "EMPORIUM_OUTPUT_DIR"
              value: ""
            - name: "EMPORIUM_PENDING_PROPOSALS"
              value: "1024"
            - name: "EMPORIUM_PORT"
              value: "8001"
            - name: "EMPORIUM_PURCHASE_RATE"
              value: "0"
            - name: "EMPORIUM_PURCHASE_RATE_BY"
              value: "address"
            - name: "EMPORIUM_READS"
              value: "lease"
            - name: "EMPORIUM_REFUSALS_MIB"
              value: "64"
            - name: "EMPORIUM_REQUEST_TIMEOUT_MS"
              value: "5000"
            - name: "EMPORIUM_ROLE"
              value: "catalog"
            - name: "EMPORIUM_SECRET_FILE"
              value: "/etc/emporium/secrets/internal"
            - name: "EMPORIUM_SNAPSHOT_ENTRIES"
              value: "1000"
            - name: "EMPORIUM_STEP_EVENTS"
              value: "1024"
            - name: "EMPORIUM_THREADS"
              value: "16"
            - name: "EMPORIUM_TLS_CA_FILE"
              value: "/etc/emporium/tls/ca.crt"
            - name: "EMPORIUM_TLS_CERT_FILE"
              value: "/etc/emporium/tls/tls.crt"
            - name: "EMPORIUM_TLS_KEY_FILE"
              value: "/etc/emporium/tls/tls.key"
            - name: "EMPORIUM_WAITING_REQUESTS"
              value: "1000"
            - name: OTEL_EXPORTER_OTLP_ENDPOINT
              value: "http://collector.monitoring:4318"
            - name: OTEL_RESOURCE_ATTRIBUTES
              value: "service.namespace=shop"
            - name: OTEL_TRACES_SAMPLER
              value: parentbased_traceidratio
            - name: OTEL_TRACES_SAMPLER_ARG
              value: "0.1"
            - name: TZ
              value: UTC
          ports:
            - name: public
              containerPort: 8001
            - name: internal
              containerPort: 9001
            - name: health
              containerPort: 10001
          startupProbe:
            httpGet:
              path: "/healthz"
              port: health
            failureThreshold: 120
            periodSeconds: 1
            timeoutSeconds: 2
          readinessProbe:
            httpGet:
              path: "/readyz"
              port: health
            failureThreshold: 2
            periodSeconds: 1
            timeoutSeconds: 2
          livenessProbe:
            httpGet:
              path: "/healthz"
              port: health
            failureThreshold: 6
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            limits:
              ephemeral-storage: 256Mi
              memory: 384Mi
            requests:
              cpu: 100m
              ephemeral-storage: 64Mi
              memory: 384Mi
          volumeMounts:
            - name: tmp
              mountPath: /tmp
            - name: secrets
              mountPath: /etc/emporium/secrets
              readOnly: true
            - name: tls
              mountPath: /etc/emporium/tls
              readOnly: true
            - name: items
              mountPath: /etc/emporium/items
              readOnly: true
            - mountPath: /etc/ssl/certs
              name: authorities
              readOnly: true
            - name: data
              mountPath: /data
        - image: registry.example/logs:1
          name: logs
          resources:
            limits:
              ephemeral-storage: 16Mi
              memory: 32Mi
            requests:
              cpu: 10m
              ephemeral-storage: 16Mi
              memory: 32Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
      volumes:
        - name: tmp
          emptyDir:
            medium: Memory
            sizeLimit: 16Mi
        - name: secrets
          secret:
            secretName: "shop-own"
            defaultMode: 0440
            items:
              - key: internal
                path: internal
              - key: operator-token
                path: operator-token
        - name: tls
          secret:
            secretName: "shop-catalog-tls"
            defaultMode: 0440
        - name: items
          configMap:
            name: "shop-items"
        - configMap:
            name: authorities
          name: authorities
  volumeClaimTemplates:
    - metadata:
        name: data
        labels:
          app.kubernetes.io/name: "emporium"
          app.kubernetes.io/instance: "bookstore"
          app.kubernetes.io/component: "catalog"
      spec:
        accessModes:
          - ReadWriteOncePod
        storageClassName: "fast"
        resources:
          requests:
            storage: "5Gi"
---
# Source: emporium/templates/frontend/statefulset.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "shop-frontend"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "frontend"
  annotations:
    "example.org/team": "books"
spec:
  serviceName: "shop-frontend-headless"
  podManagementPolicy: Parallel
  minReadySeconds: 2
  revisionHistoryLimit: 5
  updateStrategy:
    type: RollingUpdate
  selector:
    matchLabels:
      app.kubernetes.io/name: "emporium"
      app.kubernetes.io/instance: "bookstore"
      app.kubernetes.io/component: "frontend"
  template:
    metadata:
      labels:
        app.kubernetes.io/name: "emporium"
        app.kubernetes.io/instance: "bookstore"
        app.kubernetes.io/component: "frontend"
        "example.org/cost": "books"
      annotations:
        kubectl.kubernetes.io/default-container: "frontend"
        # A rotation replaces the pods, because settings are read once.
        emporium/secrets: "1 false 1"
        "example.org/log": "yes"
    spec:
      terminationGracePeriodSeconds: 10
      serviceAccountName: "shop-frontend"
      automountServiceAccountToken: false
      # The variables of Services would begin with EMPORIUM_ and be refused as unknown settings.
      enableServiceLinks: false
      securityContext:
        fsGroup: 20001
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 20001
        runAsNonRoot: true
        runAsUser: 20001
        seccompProfile:
          type: RuntimeDefault
      imagePullSecrets:
        - name: "registry"
      priorityClassName: "shops"
      nodeSelector:
        "kubernetes.io/os": "linux"
      tolerations:
        - key: shops
          operator: Exists
      hostAliases:
        - hostnames:
          - registry.example
          ip: 192.0.2.7

      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: "emporium"
                  app.kubernetes.io/instance: "bookstore"
                matchExpressions:
                  - key: app.kubernetes.io/component
                    operator: In
                    values: [frontend, cache, catalog, order]
      containers:
        - name: "frontend"
          image: "registry.example/books/emporium/frontend:0.1.0"
          imagePullPolicy: "IfNotPresent"
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          env:

            - name: EMPORIUM_ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: "EMPORIUM_CACHE"
              value: "shop-cache-0.shop-cache-headless.bookstore.svc.cluster.local:8031,shop-cache-1.shop-cache-headless.bookstore.svc.cluster.local:8031"
            - name: "EMPORIUM_CACHE_ITEMS"
              value: "1024"
            - name: "EMPORIUM_CACHE_MODE"
              value: "server"
            - name: "EMPORIUM_CATALOG"
              value: "shop-catalog-0.shop-catalog-headless.bookstore.svc.cluster.local:8001,shop-catalog-1.shop-catalog-headless.bookstore.svc.cluster.local:8001,shop-catalog-2.shop-catalog-headless.bookstore.svc.cluster.local:8001,shop-catalog-3.shop-catalog-headless.bookstore.svc.cluster.local:8001,shop-catalog-4.shop-catalog-headless.bookstore.svc.cluster.local:8001"
            - name: "EMPORIUM_CATALOG_MODE"
              value: "primary-backup"
            - name: "EMPORIUM_EDITION"
              value: "bookstore"
            - name: "EMPORIUM_FAILURE_TIMEOUT_MS"
              value: "2500"
            - name: "EMPORIUM_FAULTS"
              value: "false"
            - name: "EMPORIUM_FRONTEND"
              value: "shop-frontend-0.shop-frontend-headless.bookstore.svc.cluster.local:8000,shop-frontend-1.shop-frontend-headless.bookstore.svc.cluster.local:8000,shop-frontend-2.shop-frontend-headless.bookstore.svc.cluster.local:8000,shop-frontend-3.shop-frontend-headless.bookstore.svc.cluster.local:8000,shop-frontend-4.shop-frontend-headless.bookstore.svc.cluster.local:8000,shop-frontend-5.shop-frontend-headless.bookstore.svc.cluster.local:8000,shop-frontend-6.shop-frontend-headless.bookstore.svc.cluster.local:8000,shop-frontend-7.shop-frontend-headless.bookstore.svc.cluster.local:8000,shop-frontend-8.shop-frontend-headless.bookstore.svc.cluster.local:8000"
            - name: "EMPORIUM_FRONTEND_MINIMUM"
              value: "3"
            - name: "EMPORIUM_HEALTH_OFFSET"
              value: "2000"
            - name: "EMPORIUM_HEARTBEAT_INTERVAL_MS"
              value: "500"
            - name: "EMPORIUM_HOST"
              value: "0.0.0.0"
            - name: "EMPORIUM_INTERNAL_OFFSET"
              value: "1000"
            - name: "EMPORIUM_LEASE_MS"
              value: "300"
            - name: "EMPORIUM_LOG_LEVEL"
              value: "info"
            - name: "EMPORIUM_MAX_BODY_BYTES"
              value: "65536"
            - name: "EMPORIUM_OPERATOR_TOKEN_FILE"
              value: "/etc/emporium/secrets/operator-token"
            - name: "EMPORIUM_ORDER"
              value: "shop-order-0.shop-order-headless.bookstore.svc.cluster.local:8011,shop-order-1.shop-order-headless.bookstore.svc.cluster.local:8011,shop-order-2.shop-order-headless.bookstore.svc.cluster.local:8011"
            - name: "EMPORIUM_ORDERS_PRIVATE"
              value: "true"
            - name: "EMPORIUM_ORDER_MODE"
              value: "primary-backup"
            - name: "EMPORIUM_OUTPUT_DIR"
              value: ""
            - name: "EMPORIUM_PORT"
              value: "8000"
            - name: "EMPORIUM_PURCHASE_RATE"
              value: "0"
            - name: "EMPORIUM_PURCHASE_RATE_BY"
              value: "address"
            - name: "EMPORIUM_REQUEST_TIMEOUT_MS"
              value: "5000"
            - name: "EMPORIUM_ROLE"
              value: "frontend"
            - name: "EMPORIUM_SECRET_FILE"
              value: "/etc/emporium/secrets/internal"
            - name: "EMPORIUM_THREADS"
              value: "16"
            - name: "EMPORIUM_TLS_CA_FILE"
              value: "/etc/emporium/tls/ca.crt"
            - name: "EMPORIUM_TLS_CERT_FILE"
              value: "/etc/emporium/tls/tls.crt"
            - name: "EMPORIUM_TLS_KEY_FILE"
              value: "/etc/emporium/tls/tls.key"
            - name: "EMPORIUM_WAITING_REQUESTS"
              value: "1000"
            - name: OTEL_EXPORTER_OTLP_ENDPOINT
              value: "http://collector.monitoring:4318"
            - name: OTEL_RESOURCE_ATTRIBUTES
              value: "service.namespace=shop"
            - name: OTEL_TRACES_SAMPLER
              value: parentbased_traceidratio
            - name: OTEL_TRACES_SAMPLER_ARG
              value: "0.1"
            - name: TZ
              value: UTC
          ports:
            - name: public
              containerPort: 8000
            - name: internal
              containerPort: 9000
            - name: health
              containerPort: 10000
          startupProbe:
            httpGet:
              path: "/healthz"
              port: health
            failureThreshold: 120
            periodSeconds: 1
            timeoutSeconds: 2
          readinessProbe:
            httpGet:
              path: "/readyz"
              port: health
            failureThreshold: 2
            periodSeconds: 1
            timeoutSeconds: 2
          livenessProbe:
            httpGet:
              path: "/healthz"
              port: health
            failureThreshold: 6
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            limits:
              ephemeral-storage: 256Mi
              memory: 256Mi
            requests:
              cpu: 50m
              ephemeral-storage: 64Mi
              memory: 256Mi
          volumeMounts:
            - name: tmp
              mountPath: /tmp
            - name: secrets
              mountPath: /etc/emporium/secrets
              readOnly: true
            - name: tls
              mountPath: /etc/emporium/tls
              readOnly: true
            - mountPath: /etc/ssl/certs
              name: authorities
              readOnly: true
        - image: registry.example/logs:1
          name: logs
          resources:
            limits:
              ephemeral-storage: 16Mi
              memory: 32Mi
            requests:
              cpu: 10m
              ephemeral-storage: 16Mi
              memory: 32Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
      volumes:
        - name: tmp
          emptyDir:
            medium: Memory
            sizeLimit: 16Mi
        - name: secrets
          secret:
            secretName: "shop-own"
            defaultMode: 0440
            items:
              - key: internal
                path: internal
              - key: operator-token
                path: operator-token
        - name: tls
          secret:
            secretName: "shop-frontend-tls"
            defaultMode: 0440
        - configMap:
            name: authorities
          name: authorities
---
# Source: emporium/templates/order/statefulset.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "shop-order"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "order"
  annotations:
    "example.org/team": "books"
spec:
  replicas: 3
  serviceName: "shop-order-headless"
  podManagementPolicy: Parallel
  minReadySeconds: 2
  revisionHistoryLimit: 5
  updateStrategy:
    type: RollingUpdate
  selector:
    matchLabels:
      app.kubernetes.io/name: "emporium"
      app.kubernetes.io/instance: "bookstore"
      app.kubernetes.io/component: "order"
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  template:
    metadata:
      labels:
        app.kubernetes.io/name: "emporium"
        app.kubernetes.io/instance: "bookstore"
        app.kubernetes.io/component: "order"
        "example.org/cost": "books"
      annotations:
        kubectl.kubernetes.io/default-container: "order"
        # A rotation replaces the pods, because settings are read once.
        emporium/secrets: "1 false 1"
        "example.org/log": "yes"
    spec:
      terminationGracePeriodSeconds: 10
      serviceAccountName: "shop-order"
      automountServiceAccountToken: false
      # The variables of Services would begin with EMPORIUM_ and be refused as unknown settings.
      enableServiceLinks: false
      securityContext:
        fsGroup: 20001
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 20001
        runAsNonRoot: true
        runAsUser: 20001
        seccompProfile:
          type: RuntimeDefault
      imagePullSecrets:
        - name: "registry"
      priorityClassName: "shops"
      nodeSelector:
        "kubernetes.io/os": "linux"
      tolerations:
        - key: shops
          operator: Exists
      hostAliases:
        - hostnames:
          - registry.example
          ip: 192.0.2.7

      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: "emporium"
                  app.kubernetes.io/instance: "bookstore"
                matchExpressions:
                  - key: app.kubernetes.io/component
                    operator: In
                    values: [frontend, cache, catalog, order]
      containers:
        - name: "order"
          image: "registry.example/books/emporium/order:0.1.0"
          imagePullPolicy: "IfNotPresent"
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          env:

            - name: EMPORIUM_ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: EMPORIUM_REVISION
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['controller-revision-hash']
            - name: "EMPORIUM_BATCH_ENTRIES"
              value: "256"
            - name: "EMPORIUM_CACHE_MODE"
              value: "server"
            - name: "EMPORIUM_CATALOG"
              value: "shop-catalog-0.shop-catalog-headless.bookstore.svc.cluster.local:8001,shop-catalog-1.shop-catalog-headless.bookstore.svc.cluster.local:8001,shop-catalog-2.shop-catalog-headless.bookstore.svc.cluster.local:8001,shop-catalog-3.shop-catalog-headless.bookstore.svc.cluster.local:8001,shop-catalog-4.shop-catalog-headless.bookstore.svc.cluster.local:8001"
            - name: "EMPORIUM_DATA_DIR"
              value: "/data"
            - name: "EMPORIUM_EDITION"
              value: "bookstore"
            - name: "EMPORIUM_FAILURE_TIMEOUT_MS"
              value: "2500"
            - name: "EMPORIUM_FAULTS"
              value: "false"
            - name: "EMPORIUM_HEALTH_OFFSET"
              value: "2000"
            - name: "EMPORIUM_HEARTBEAT_INTERVAL_MS"
              value: "500"
            - name: "EMPORIUM_HOST"
              value: "0.0.0.0"
            - name: "EMPORIUM_INTERNAL_OFFSET"
              value: "1000"
            - name: "EMPORIUM_KEEP_ENTRIES"
              value: "2000"
            - name: "EMPORIUM_LEASE_MS"
              value: "300"
            - name: "EMPORIUM_LOCK_WAIT_MS"
              value: "10000"
            - name: "EMPORIUM_LOG_LEVEL"
              value: "info"
            - name: "EMPORIUM_MAX_BODY_BYTES"
              value: "65536"
            - name: "EMPORIUM_MODE"
              value: "primary-backup"
            - name: "EMPORIUM_OPERATOR_TOKEN_FILE"
              value: "/etc/emporium/secrets/operator-token"
            - name: "EMPORIUM_ORDER"
              value: "shop-order-0.shop-order-headless.bookstore.svc.cluster.local:8011,shop-order-1.shop-order-headless.bookstore.svc.cluster.local:8011,shop-order-2.shop-order-headless.bookstore.svc.cluster.local:8011"
            - name: "EMPORIUM_ORDERS_PRIVATE"
              value: "true"
            - name: "EMPORIUM_ORDER_ACKNOWLEDGE"
              value: "sold"
            - name: "EMPORIUM_OUTPUT_DIR"
              value: ""
            - name: "EMPORIUM_PENDING_PROPOSALS"
              value: "1024"
            - name: "EMPORIUM_PORT"
              value: "8011"
            - name: "EMPORIUM_PURCHASE_RATE"
              value: "0"
            - name: "EMPORIUM_PURCHASE_RATE_BY"
              value: "address"
            - name: "EMPORIUM_REQUEST_TIMEOUT_MS"
              value: "5000"
            - name: "EMPORIUM_ROLE"
              value: "order"
            - name: "EMPORIUM_SECRET_FILE"
              value: "/etc/emporium/secrets/internal"
            - name: "EMPORIUM_SNAPSHOT_ENTRIES"
              value: "1000"
            - name: "EMPORIUM_STEP_EVENTS"
              value: "1024"
            - name: "EMPORIUM_THREADS"
              value: "16"
            - name: "EMPORIUM_TLS_CA_FILE"
              value: "/etc/emporium/tls/ca.crt"
            - name: "EMPORIUM_TLS_CERT_FILE"
              value: "/etc/emporium/tls/tls.crt"
            - name: "EMPORIUM_TLS_KEY_FILE"
              value: "/etc/emporium/tls/tls.key"
            - name: "EMPORIUM_WAITING_REQUESTS"
              value: "1000"
            - name: OTEL_EXPORTER_OTLP_ENDPOINT
              value: "http://collector.monitoring:4318"
            - name: OTEL_RESOURCE_ATTRIBUTES
              value: "service.namespace=shop"
            - name: OTEL_TRACES_SAMPLER
              value: parentbased_traceidratio
            - name: OTEL_TRACES_SAMPLER_ARG
              value: "0.1"
            - name: TZ
              value: UTC
          ports:
            - name: public
              containerPort: 8011
            - name: internal
              containerPort: 9011
            - name: health
              containerPort: 10011
          startupProbe:
            httpGet:
              path: "/healthz"
              port: health
            failureThreshold: 120
            periodSeconds: 1
            timeoutSeconds: 2
          readinessProbe:
            httpGet:
              path: "/readyz"
              port: health
            failureThreshold: 2
            periodSeconds: 1
            timeoutSeconds: 2
          livenessProbe:
            httpGet:
              path: "/healthz"
              port: health
            failureThreshold: 6
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            limits:
              ephemeral-storage: 256Mi
              memory: 384Mi
            requests:
              cpu: 100m
              ephemeral-storage: 64Mi
              memory: 384Mi
          volumeMounts:
            - name: tmp
              mountPath: /tmp
            - name: secrets
              mountPath: /etc/emporium/secrets
              readOnly: true
            - name: tls
              mountPath: /etc/emporium/tls
              readOnly: true
            - mountPath: /etc/ssl/certs
              name: authorities
              readOnly: true
            - name: data
              mountPath: /data
        - image: registry.example/logs:1
          name: logs
          resources:
            limits:
              ephemeral-storage: 16Mi
              memory: 32Mi
            requests:
              cpu: 10m
              ephemeral-storage: 16Mi
              memory: 32Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
      volumes:
        - name: tmp
          emptyDir:
            medium: Memory
            sizeLimit: 16Mi
        - name: secrets
          secret:
            secretName: "shop-own"
            defaultMode: 0440
            items:
              - key: internal
                path: internal
              - key: operator-token
                path: operator-token
        - name: tls
          secret:
            secretName: "shop-order-tls"
            defaultMode: 0440
        - configMap:
            name: authorities
          name: authorities
  volumeClaimTemplates:
    - metadata:
        name: data
        labels:
          app.kubernetes.io/name: "emporium"
          app.kubernetes.io/instance: "bookstore"
          app.kubernetes.io/component: "order"
      spec:
        accessModes:
          - ReadWriteOnce
        resources:
          requests:
            storage: "1Gi"
---
# Source: emporium/templates/client/job.yaml
# Load from inside the cluster: scenarios with deleted pods and checks, or customers. The report is
# on standard output and in /report. Its pod has only the settings of the client, so that other
# values can change.
apiVersion: batch/v1
kind: Job
metadata:
  name: "shop-client-a172cb5d"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "client"
spec:
  backoffLimit: 0
  completions: 1
  parallelism: 1
  activeDeadlineSeconds: 1800
  # Gives the eviction of its pod as the reason of a failed Job.
  podFailurePolicy:
    rules:
      - action: FailJob
        onPodConditions:
          - type: DisruptionTarget
            status: "True"
  template:
    metadata:
      labels:
        app.kubernetes.io/name: "emporium"
        app.kubernetes.io/instance: "bookstore"
        app.kubernetes.io/component: "client"
        "example.org/cost": "books"
      annotations:
        cluster-autoscaler.kubernetes.io/safe-to-evict: "false"
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 5
      serviceAccountName: "shop-tester"
      automountServiceAccountToken: true
      # The variables of Services would begin with EMPORIUM_ and be refused as unknown settings.
      enableServiceLinks: false
      securityContext:
        fsGroup: 20001
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 20001
        runAsNonRoot: true
        runAsUser: 20001
        seccompProfile:
          type: RuntimeDefault
      imagePullSecrets:
        - name: "registry"
      priorityClassName: "shops"
      nodeSelector:
        "kubernetes.io/os": "linux"
      tolerations:
        - key: shops
          operator: Exists
      hostAliases:
        - hostnames:
          - registry.example
          ip: 192.0.2.7
      volumes:
        - name: tmp
          emptyDir:
            medium: Memory
            sizeLimit: 16Mi
        - name: secrets
          secret:
            secretName: "shop-own"
            defaultMode: 0440
            items:
              - key: operator-token
                path: operator-token
        - configMap:
            name: authorities
          name: authorities
        - name: report
          emptyDir:
            sizeLimit: 64Mi
      containers:
        - name: client
          image: "registry.example/books/emporium/client:0.1.0"
          imagePullPolicy: "IfNotPresent"
          command:
            - "python3"
            - "-m"
            - "emporium.client.job"
            - "1-13"
            - "--repeats"
            - "5"
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          env:

            - name: "EMPORIUM_CACHE"
              value: "shop-cache-0.shop-cache-headless.bookstore.svc.cluster.local:8031,shop-cache-1.shop-cache-headless.bookstore.svc.cluster.local:8031"
            - name: "EMPORIUM_CACHE_MODE"
              value: "server"
            - name: "EMPORIUM_CATALOG"
              value: "shop-catalog-0.shop-catalog-headless.bookstore.svc.cluster.local:8001,shop-catalog-1.shop-catalog-headless.bookstore.svc.cluster.local:8001,shop-catalog-2.shop-catalog-headless.bookstore.svc.cluster.local:8001,shop-catalog-3.shop-catalog-headless.bookstore.svc.cluster.local:8001,shop-catalog-4.shop-catalog-headless.bookstore.svc.cluster.local:8001"
            - name: "EMPORIUM_CATALOG_MODE"
              value: "primary-backup"
            - name: "EMPORIUM_EDITION"
              value: "bookstore"
            - name: "EMPORIUM_FAILURE_TIMEOUT_MS"
              value: "2500"
            - name: "EMPORIUM_FRONTEND"
              value: "shop-frontend-0.shop-frontend-headless.bookstore.svc.cluster.local:8000,shop-frontend-1.shop-frontend-headless.bookstore.svc.cluster.local:8000,shop-frontend-2.shop-frontend-headless.bookstore.svc.cluster.local:8000"
            - name: "EMPORIUM_HEALTH_OFFSET"
              value: "2000"
            - name: "EMPORIUM_HEARTBEAT_INTERVAL_MS"
              value: "500"
            - name: "EMPORIUM_INTERNAL_OFFSET"
              value: "1000"
            - name: "EMPORIUM_LEASE_MS"
              value: "300"
            - name: "EMPORIUM_OPERATOR_TOKEN_FILE"
              value: "/etc/emporium/secrets/operator-token"
            - name: "EMPORIUM_ORDER"
              value: "shop-order-0.shop-order-headless.bookstore.svc.cluster.local:8011,shop-order-1.shop-order-headless.bookstore.svc.cluster.local:8011,shop-order-2.shop-order-headless.bookstore.svc.cluster.local:8011"
            - name: "EMPORIUM_ORDER_MODE"
              value: "primary-backup"
            - name: "EMPORIUM_ROLE"
              value: "client"
            - name: TZ
              value: UTC
            - name: STORE_NAMESPACE
              value: "bookstore"
            - name: STORE_NAME
              value: "shop"
          resources:
            limits:
              ephemeral-storage: 256Mi
              memory: 384Mi
            requests:
              cpu: 100m
              ephemeral-storage: 64Mi
              memory: 384Mi
          volumeMounts:
            - name: tmp
              mountPath: /tmp
            - name: secrets
              mountPath: /etc/emporium/secrets
              readOnly: true
            - mountPath: /etc/ssl/certs
              name: authorities
              readOnly: true
            - name: report
              mountPath: /report
---
# Source: emporium/templates/backup/cronjob.yaml
apiVersion: batch/v1
kind: CronJob
metadata:
  name: "shop-backup"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "backup"
spec:
  schedule: "17 3 * * *"
  concurrencyPolicy: Forbid
  startingDeadlineSeconds: 3600
  successfulJobsHistoryLimit: 1
  failedJobsHistoryLimit: 3
  jobTemplate:
    spec:
      backoffLimit: 2
      activeDeadlineSeconds: 3600
      template:
        metadata:
          labels:
            app.kubernetes.io/name: "emporium"
            app.kubernetes.io/instance: "bookstore"
            app.kubernetes.io/component: "backup"
        spec:
          restartPolicy: Never
          serviceAccountName: "shop-backup"
          automountServiceAccountToken: true
          # The variables of Services would begin with EMPORIUM_ and be refused as unknown settings.
          enableServiceLinks: false
          securityContext:
            fsGroup: 20001
            fsGroupChangePolicy: OnRootMismatch
            runAsGroup: 20001
            runAsNonRoot: true
            runAsUser: 20001
            seccompProfile:
              type: RuntimeDefault
          imagePullSecrets:
            - name: "registry"
          priorityClassName: "shops"
          nodeSelector:
            "kubernetes.io/os": "linux"
          tolerations:
            - key: shops
              operator: Exists
          hostAliases:
            - hostnames:
              - registry.example
              ip: 192.0.2.7
          containers:
            - name: backup
              image: "registry.example/books/emporium/client:0.1.0"
              imagePullPolicy: "IfNotPresent"
              command:
                - "python3"
                - "-m"
                - "emporium.admin.backup_job"
                - "/backups"
                - "--store"
                - "shop"
                - "--keep"
                - "30"
                - "--bucket"
                - "books-backups"
                - "--prefix"
                - "shop/"
              # `kubectl describe` has the reason of a failure.
              terminationMessagePolicy: FallbackToLogsOnError
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities:
                  drop: [ALL]
              env:
                - name: EMPORIUM_DATA_DIR
                  value: /backups
                - name: AWS_DEFAULT_REGION
                  value: "eu-central-1"
                - name: TZ
                  value: UTC
              resources:
                limits:
                  ephemeral-storage: 256Mi
                  memory: 256Mi
                requests:
                  cpu: 100m
                  ephemeral-storage: 64Mi
                  memory: 256Mi
              volumeMounts:
                - name: tmp
                  mountPath: /tmp
                - name: backups
                  mountPath: /backups
                - mountPath: /etc/ssl/certs
                  name: authorities
                  readOnly: true
          volumes:
            - name: tmp
              emptyDir:
                medium: Memory
                sizeLimit: 16Mi
            - name: backups
              ephemeral:
                volumeClaimTemplate:
                  spec:
                    accessModes: [ReadWriteOnce]
                    resources:
                      requests:
                        storage: "20Gi"
            - configMap:
                name: authorities
              name: authorities
---
# Source: emporium/templates/frontend/ingress.yaml
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: "shop-frontend"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "frontend"
  annotations:
    "nginx.ingress.kubernetes.io/proxy-next-upstream": "off"
spec:
  ingressClassName: "nginx"
  tls:
    - hosts:
      - books.example
      secretName: books-tls
  rules:
    - host: "books.example"
      http:
        paths:
          - path: "/v1"
            pathType: Prefix
            backend:
              service:
                name: "shop-frontend"
                port:
                  number: 8000
          - path: "/page"
            pathType: Prefix
            backend:
              service:
                name: "shop-frontend"
                port:
                  number: 8000
---
# Source: emporium/templates/certificates.yaml
# Processes check the URI against the role that a peer says it has.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: "shop-frontend"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "frontend"
spec:
  secretName: "shop-frontend-tls"
  uris: ["emporium:frontend"]
  dnsNames: ["*.shop-frontend-headless.bookstore.svc.cluster.local"]
  usages: [digital signature, server auth, client auth]
  privateKey:
    algorithm: ECDSA
    rotationPolicy: Always
  issuerRef:
    "group": "cert-manager.io"
    "kind": "ClusterIssuer"
    "name": "company"
---
# Source: emporium/templates/certificates.yaml
# Processes check the URI against the role that a peer says it has.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: "shop-cache"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "cache"
spec:
  secretName: "shop-cache-tls"
  uris: ["emporium:cache"]
  dnsNames: ["*.shop-cache-headless.bookstore.svc.cluster.local"]
  usages: [digital signature, server auth, client auth]
  privateKey:
    algorithm: ECDSA
    rotationPolicy: Always
  issuerRef:
    "group": "cert-manager.io"
    "kind": "ClusterIssuer"
    "name": "company"
---
# Source: emporium/templates/certificates.yaml
# Processes check the URI against the role that a peer says it has.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: "shop-catalog"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "catalog"
spec:
  secretName: "shop-catalog-tls"
  uris: ["emporium:catalog"]
  dnsNames: ["*.shop-catalog-headless.bookstore.svc.cluster.local"]
  usages: [digital signature, server auth, client auth]
  privateKey:
    algorithm: ECDSA
    rotationPolicy: Always
  issuerRef:
    "group": "cert-manager.io"
    "kind": "ClusterIssuer"
    "name": "company"
---
# Source: emporium/templates/certificates.yaml
# Processes check the URI against the role that a peer says it has.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: "shop-order"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "order"
spec:
  secretName: "shop-order-tls"
  uris: ["emporium:order"]
  dnsNames: ["*.shop-order-headless.bookstore.svc.cluster.local"]
  usages: [digital signature, server auth, client auth]
  privateKey:
    algorithm: ECDSA
    rotationPolicy: Always
  issuerRef:
    "group": "cert-manager.io"
    "kind": "ClusterIssuer"
    "name": "company"
---
# Source: emporium/templates/frontend/httproute.yaml
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: "shop-frontend"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "frontend"
spec:
  parentRefs:
    - name: gateway
  hostnames:
    - "books.example"
  rules:
    - matches:
        - path:
            type: PathPrefix
            value: /
      backendRefs:
        - name: "shop-frontend"
          port: 8000
---
# Source: emporium/templates/monitoring/prometheusrule.yaml
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: "shop"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
spec:
  groups:
    - name: emporium-records
      rules:
        - record: "store:emporium_purchases:rate5m"
          expr: "sum by (namespace, outcome) (rate(emporium_purchases_total{namespace=\"bookstore\",pod=~\"shop-(frontend|cache|catalog|order)-[0-9]+\"}[5m]))"
          labels:
            store: "shop"
        - record: "store:emporium_last_sale:age_seconds"
          expr: "time() - max by (namespace) (emporium_last_sale_timestamp_seconds{namespace=\"bookstore\",pod=~\"shop-(frontend|cache|catalog|order)-[0-9]+\"} > 0)"
          labels:
            store: "shop"
        - record: "store:emporium_purchase_failures:ratio_rate5m"
          expr: "sum by (namespace) (rate(emporium_purchases_total{namespace=\"bookstore\",pod=~\"shop-(frontend|cache|catalog|order)-[0-9]+\",outcome=~\"failed|unknown\"}[5m])) / sum by (namespace) (rate(emporium_purchases_total{namespace=\"bookstore\",pod=~\"shop-(frontend|cache|catalog|order)-[0-9]+\"}[5m]))"
          labels:
            store: "shop"
        - record: "store:emporium_purchase_failures:ratio_rate30m"
          expr: "sum by (namespace) (rate(emporium_purchases_total{namespace=\"bookstore\",pod=~\"shop-(frontend|cache|catalog|order)-[0-9]+\",outcome=~\"failed|unknown\"}[30m])) / sum by (namespace) (rate(emporium_purchases_total{namespace=\"bookstore\",pod=~\"shop-(frontend|cache|catalog|order)-[0-9]+\"}[30m]))"
          labels:
            store: "shop"
        - record: "store:emporium_purchase_failures:ratio_rate1h"
          expr: "sum by (namespace) (rate(emporium_purchases_total{namespace=\"bookstore\",pod=~\"shop-(frontend|cache|catalog|order)-[0-9]+\",outcome=~\"failed|unknown\"}[1h])) / sum by (namespace) (rate(emporium_purchases_total{namespace=\"bookstore\",pod=~\"shop-(frontend|cache|catalog|order)-[0-9]+\"}[1h]))"
          labels:
            store: "shop"
        - record: "store:emporium_purchase_failures:ratio_rate6h"
          expr: "sum by (namespace) (rate(emporium_purchases_total{namespace=\"bookstore\",pod=~\"shop-(frontend|cache|catalog|order)-[0-9]+\",outcome=~\"failed|unknown\"}[6h])) / sum by (namespace) (rate(emporium_purchases_total{namespace=\"bookstore\",pod=~\"shop-(frontend|cache|catalog|order)-[0-9]+\"}[6h]))"
          labels:
            store: "shop"
    - name: emporium
      rules:
        - alert: "EmporiumNoLeader"
          expr: "sum by (namespace, role) (emporium_leading{namespace=\"bookstore\",pod=~\"shop-(frontend|cache|catalog|order)-[0-9]+\",role=~\"catalog|order\"}) == 0 or absent(emporium_leading{namespace=\"bookstore\",pod=~\"shop-(frontend|cache|catalog|order)-[0-9]+\",role=\"catalog\"}) or absent(emporium_leading{namespace=\"bookstore\",pod=~\"shop-(frontend|cache|catalog|order)-[0-9]+\",role=\"order\"})"
          for: "30s"
          labels:
            severity: "critical"
            store: "shop"
          annotations:
            summary: "{{ $labels.role }} has no leader: nothing can be sold"
            runbook_url: "https://books.example/alerts#emporiumnoleader"
        - alert: "EmporiumReplicaMissing"
          expr: "sum by (namespace, role) (emporium_voter{namespace=\"bookstore\",pod=~\"shop-(frontend|cache|catalog|order)-[0-9]+\",role=~\"catalog|order\"}) < max by (namespace, role) (emporium_group_voters{namespace=\"bookstore\",pod=~\"shop-(frontend|cache|catalog|order)-[0-9]+\",role=~\"catalog|order\"})"
          for: "2m"
          labels:
            severity: "warning"
            store: "shop"
          annotations:
            summary: "Only {{ $value }} voters of {{ $labels.role }} answer"
            runbook_url: "https://books.example/alerts#emporiumreplicamissing"
        - alert: "EmporiumReplicaIsLearner"
          expr: "emporium_voter{namespace=\"bookstore\",pod=~\"shop-(frontend|cache|catalog|order)-[0-9]+\",role=~\"catalog|order\"} == 0 unless emporium_outside{namespace=\"bookstore\",pod=~\"shop-(frontend|cache|catalog|order)-[0-9]+\",role=~\"catalog|order\"} == 1"
          for: "5m"
          labels:
            severity: "warning"
            store: "shop"
          annotations:
            summary: "{{ $labels.role }}-{{ $labels.id }} is a learner, not a voter"
            runbook_url: "https://books.example/alerts#emporiumreplicaislearner"
        - alert: "EmporiumReplicaBehind"
          expr: "emporium_caught_up{namespace=\"bookstore\",pod=~\"shop-(frontend|cache|catalog|order)-[0-9]+\",role=~\"catalog|order\"} == 0"
          for: "2m"
          labels:
            severity: "warning"
            store: "shop"
          annotations:
            summary: "{{ $labels.role }}-{{ $labels.id }} doesn't catch up"
            runbook_url: "https://books.example/alerts#emporiumreplicabehind"
        - alert: "EmporiumNoMajority"
          expr: "emporium_reaches_majority{namespace=\"bookstore\",pod=~\"shop-(frontend|cache|catalog|order)-[0-9]+\",role=~\"catalog|order\"} == 0"
          for: "1m"
          labels:
            severity: "critical"
            store: "shop"
          annotations:
            summary: "{{ $labels.role }}-{{ $labels.id }} reaches no majority of the voters"
            runbook_url: "https://books.example/alerts#emporiumnomajority"
        - alert: "EmporiumLeaderChanges"
          expr: "sum by (namespace, role) (increase(emporium_leadership_changes_total{namespace=\"bookstore\",pod=~\"shop-(frontend|cache|catalog|order)-[0-9]+\",role=~\"catalog|order\"}[15m])) > 8"
          for: "0m"
          labels:
            severity: "warning"
            store: "shop"
          annotations:
            summary: "{{ $labels.role }} had {{ $value | humanize }} new leaderships in 15 minutes"
            runbook_url: "https://books.example/alerts#emporiumleaderchanges"
        - alert: "EmporiumPurchasesFail"
          expr: "store:emporium_purchase_failures:ratio_rate5m{namespace=\"bookstore\",store=\"shop\"} > 0.05"
          for: "2m"
          labels:
            severity: "critical"
            store: "shop"
          annotations:
            summary: "{{ $value | humanizePercentage }} of the purchases fail"
            runbook_url: "https://books.example/alerts#emporiumpurchasesfail"
        - alert: "EmporiumBudgetBurns"
          expr: "(store:emporium_purchase_failures:ratio_rate1h{namespace=\"bookstore\",store=\"shop\"} > 14.4 * (1 - 0.9995) and store:emporium_purchase_failures:ratio_rate5m{namespace=\"bookstore\",store=\"shop\"} > 14.4 * (1 - 0.9995)) or (store:emporium_purchase_failures:ratio_rate6h{namespace=\"bookstore\",store=\"shop\"} > 6 * (1 - 0.9995) and store:emporium_purchase_failures:ratio_rate30m{namespace=\"bookstore\",store=\"shop\"} > 6 * (1 - 0.9995))"
          for: "2m"
          labels:
            severity: "critical"
            store: "shop"
          annotations:
            summary: "{{ $value | humanizePercentage }} of the purchases have failed lately: the month's error budget won't last"
            runbook_url: "https://books.example/alerts#emporiumbudgetburns"
        - alert: "EmporiumRequestsFail"
          expr: "sum by (namespace) (rate(emporium_requests_total{namespace=\"bookstore\",pod=~\"shop-(frontend|cache|catalog|order)-[0-9]+\",role=\"frontend\",status=~\"5..\"}[2m])) / sum by (namespace) (rate(emporium_requests_total{namespace=\"bookstore\",pod=~\"shop-(frontend|cache|catalog|order)-[0-9]+\",role=\"frontend\"}[2m])) > 0.02"
          for: "2m"
          labels:
            severity: "warning"
            store: "shop"
          annotations:
            summary: "{{ $value | humanizePercentage }} of the requests fail"
            runbook_url: "https://books.example/alerts#emporiumrequestsfail"
        - alert: "EmporiumSlowDisk"
          expr: "histogram_quantile(0.99, sum by (namespace, role, id, le) (rate(emporium_journal_sync_seconds_bucket{namespace=\"bookstore\",pod=~\"shop-(frontend|cache|catalog|order)-[0-9]+\"}[5m]))) > 0.1"
          for: "5m"
          labels:
            severity: "warning"
            store: "shop"
          annotations:
            summary: "1 % of the durable writes of {{ $labels.role }}-{{ $labels.id }} take longer than {{ $value | humanizeDuration }}"
            runbook_url: "https://books.example/alerts#emporiumslowdisk"
        - alert: "EmporiumClockAhead"
          expr: "emporium_clock_ahead{namespace=\"bookstore\",pod=~\"shop-(frontend|cache|catalog|order)-[0-9]+\"} == 1"
          for: "1m"
          labels:
            severity: "warning"
            store: "shop"
          annotations:
            summary: "The clock of {{ $labels.role }}-{{ $labels.id }} is more than 10 s ahead of the others'"
            runbook_url: "https://books.example/alerts#emporiumclockahead"
        - alert: "EmporiumLedgerMismatch"
          expr: "emporium_ledger_mismatch{namespace=\"bookstore\",pod=~\"shop-(frontend|cache|catalog|order)-[0-9]+\",role=\"order\"} == 1"
          for: "30s"
          labels:
            severity: "critical"
            store: "shop"
          annotations:
            summary: "The catalog's ledger doesn't hold the orders' past: purchases are refused"
            runbook_url: "https://books.example/alerts#emporiumledgermismatch"
        - alert: "EmporiumRefusalsFill"
          expr: "emporium_refusals_full_ratio{namespace=\"bookstore\",pod=~\"shop-(frontend|cache|catalog|order)-[0-9]+\",role=\"catalog\"} > 0.7"
          for: "1m"
          labels:
            severity: "warning"
            store: "shop"
          annotations:
            summary: "{{ $value | humanizePercentage }} of the memory for refused purchases is used at {{ $labels.role }}-{{ $labels.id }}"
            runbook_url: "https://books.example/alerts#emporiumrefusalsfill"
        - alert: "EmporiumMessageUnsendable"
          expr: "increase(emporium_unsendable_messages_total{namespace=\"bookstore\",pod=~\"shop-(frontend|cache|catalog|order)-[0-9]+\"}[15m]) > 0"
          for: "0m"
          labels:
            severity: "critical"
            store: "shop"
          annotations:
            summary: "{{ $labels.role }}-{{ $labels.id }} drops messages that are too large to send"
            runbook_url: "https://books.example/alerts#emporiummessageunsendable"
        - alert: "EmporiumVolumeFull"
          expr: "kubelet_volume_stats_available_bytes{namespace=\"bookstore\",persistentvolumeclaim=~\"data-shop-(catalog|order)-[0-9]+\"} / kubelet_volume_stats_capacity_bytes < 0.2"
          for: "5m"
          labels:
            severity: "warning"
            store: "shop"
          annotations:
            summary: "{{ $labels.persistentvolumeclaim }} is nearly full"
            runbook_url: "https://books.example/alerts#emporiumvolumefull"
        - alert: "EmporiumBackupFails"
          expr: "kube_cronjob_status_last_schedule_time{namespace=\"bookstore\",cronjob=\"shop-backup\"} > (kube_cronjob_status_last_successful_time{namespace=\"bookstore\",cronjob=\"shop-backup\"} or kube_cronjob_created{namespace=\"bookstore\",cronjob=\"shop-backup\"})"
          for: "4200s"
          labels:
            severity: "warning"
            store: "shop"
          annotations:
            summary: "The newest backup has failed"
            runbook_url: "https://books.example/alerts#emporiumbackupfails"
---
# Source: emporium/templates/monitoring/servicemonitor.yaml
# The headless Services of all roles, so that each pod is scraped once.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: "shop"
  namespace: "monitoring"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
spec:
  namespaceSelector:
    matchNames: ["bookstore"]
  selector:
    matchLabels:
      app.kubernetes.io/name: "emporium"
      app.kubernetes.io/instance: "bookstore"
      emporium/service: headless
  endpoints:
    - port: health
      path: /metrics
      interval: "15s"
      relabelings:
        - replacement: east
          targetLabel: cluster
      metricRelabelings:
        - action: drop
          regex: emporium_step_.*
          sourceLabels:
          - __name__
---
# Source: emporium/templates/client/smoke.yaml
# `helm test`: every replica is a voter and caught up, and items can be read. It buys nothing. A
# failed pod stays, with its log.
apiVersion: v1
kind: Pod
metadata:
  name: "shop-smoke"
  namespace: "bookstore"
  labels:
    app.kubernetes.io/name: "emporium"
    app.kubernetes.io/instance: "bookstore"
    app.kubernetes.io/part-of: emporium
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: "Helm"
    helm.sh/chart: "emporium-0.1.0"
    app.kubernetes.io/component: "client"
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  activeDeadlineSeconds: 180
  restartPolicy: Never
  terminationGracePeriodSeconds: 5
  serviceAccountName: "shop-tester"
  automountServiceAccountToken: false
  # The variables of Services would begin with EMPORIUM_ and be refused as unknown settings.
  enableServiceLinks: false
  securityContext:
    fsGroup: 20001
    fsGroupChangePolicy: OnRootMismatch
    runAsGroup: 20001
    runAsNonRoot: true
    runAsUser: 20001
    seccompProfile:
      type: RuntimeDefault
  imagePullSecrets:
    - name: "registry"
  priorityClassName: "shops"
  nodeSelector:
    "kubernetes.io/os": "linux"
  tolerations:
    - key: shops
      operator: Exists
  hostAliases:
    - hostnames:
      - registry.example
      ip: 192.0.2.7
  volumes:
    - name: tmp
      emptyDir:
        medium: Memory
        sizeLimit: 16Mi
    - name: secrets
      secret:
        secretName: "shop-own"
        defaultMode: 0440
        items:
          - key: operator-token
            path: operator-token
    - configMap:
        name: authorities
      name: authorities
    - name: report
      emptyDir:
        sizeLimit: 64Mi
  containers:
    - name: client
      image: "registry.example/books/emporium/client:0.1.0"
      imagePullPolicy: "IfNotPresent"
      command:
        - "python3"
        - "-m"
        - "emporium.client.smoke"
        - "--seconds"
        - "120"
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities:
          drop: [ALL]
      env:

        - name: "EMPORIUM_CACHE"
          value: "shop-cache-0.shop-cache-headless.bookstore.svc.cluster.local:8031,shop-cache-1.shop-cache-headless.bookstore.svc.cluster.local:8031"
        - name: "EMPORIUM_CACHE_MODE"
          value: "server"
        - name: "EMPORIUM_CATALOG"
          value: "shop-catalog-0.shop-catalog-headless.bookstore.svc.cluster.local:8001,shop-catalog-1.shop-catalog-headless.bookstore.svc.cluster.local:8001,shop-catalog-2.shop-catalog-headless.bookstore.svc.cluster.local:8001,shop-catalog-3.shop-catalog-headless.bookstore.svc.cluster.local:8001,shop-catalog-4.shop-catalog-headless.bookstore.svc.cluster.local:8001"
        - name: "EMPORIUM_CATALOG_MODE"
          value: "primary-backup"
        - name: "EMPORIUM_EDITION"
          value: "bookstore"
        - name: "EMPORIUM_FAILURE_TIMEOUT_MS"
          value: "2500"
        - name: "EMPORIUM_FRONTEND"
          value: "shop-frontend-0.shop-frontend-headless.bookstore.svc.cluster.local:8000,shop-frontend-1.shop-frontend-headless.bookstore.svc.cluster.local:8000,shop-frontend-2.shop-frontend-headless.bookstore.svc.cluster.local:8000"
        - name: "EMPORIUM_HEALTH_OFFSET"
          value: "2000"
        - name: "EMPORIUM_HEARTBEAT_INTERVAL_MS"
          value: "500"
        - name: "EMPORIUM_INTERNAL_OFFSET"
          value: "1000"
        - name: "EMPORIUM_LEASE_MS"
          value: "300"
        - name: "EMPORIUM_OPERATOR_TOKEN_FILE"
          value: "/etc/emporium/secrets/operator-token"
        - name: "EMPORIUM_ORDER"
          value: "shop-order-0.shop-order-headless.bookstore.svc.cluster.local:8011,shop-order-1.shop-order-headless.bookstore.svc.cluster.local:8011,shop-order-2.shop-order-headless.bookstore.svc.cluster.local:8011"
        - name: "EMPORIUM_ORDER_MODE"
          value: "primary-backup"
        - name: "EMPORIUM_ROLE"
          value: "client"
        - name: TZ
          value: UTC
        - name: STORE_NAMESPACE
          value: "bookstore"
        - name: STORE_NAME
          value: "shop"
      resources:
        limits:
          ephemeral-storage: 256Mi
          memory: 384Mi
        requests:
          cpu: 100m
          ephemeral-storage: 64Mi
          memory: 384Mi
      volumeMounts:
        - name: tmp
          mountPath: /tmp
        - name: secrets
          mountPath: /etc/emporium/secrets
          readOnly: true
        - mountPath: /etc/ssl/certs
          name: authorities
          readOnly: true
        - name: report
          mountPath: /report
