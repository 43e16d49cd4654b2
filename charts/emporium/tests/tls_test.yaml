suite: TLS changes one step at a time
templates: [validate.yaml]
set: {fullnameOverride: shop}
kubernetesProvider:
  scheme:
    apps/v1/StatefulSet:
      gvr: {group: apps, version: v1, resource: statefulsets}
      namespaced: true
    v1/Pod:
      gvr: {version: v1, resource: pods}
      namespaced: true
  objects:
    # TLS on the internal ports only.
    - apiVersion: v1
      kind: Pod
      metadata: {name: shop-frontend-0, namespace: internal}
      status: &ready {conditions: [{type: Ready, status: "True"}]}
      spec: &internal
        containers:
          - {name: frontend, env: [&certificate {name: EMPORIUM_TLS_CERT_FILE, value: a}], ports: [{name: public}]}
    - {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: shop-frontend, namespace: internal}, spec: &set {replicas: 2.0, template: {spec: *internal}}}
    # Halfway from off to accept.
    - {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: shop-frontend, namespace: halfway}, spec: *set}
    - apiVersion: v1
      kind: Pod
      metadata: {name: shop-frontend-0, namespace: halfway}
      status: *ready
      spec: &plain {containers: [{name: frontend}]}
    - apiVersion: v1
      kind: Pod
      metadata: {name: shop-frontend-1, namespace: halfway}
      status: *ready
      spec: {containers: [{name: frontend, env: [*certificate, {name: EMPORIUM_TLS_MODE, value: accept}]}]}
    # A rollback skipped steps.
    - {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: shop-frontend, namespace: stalled}, spec: *set}
    - {apiVersion: v1, kind: Pod, metadata: {name: shop-frontend-0, namespace: stalled}, status: *ready, spec: *plain}
    - {apiVersion: v1, kind: Pod, metadata: {name: shop-frontend-1, namespace: stalled}, status: *ready, spec: *internal}
    # The certificate was never issued.
    - {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: shop-frontend, namespace: pending}, spec: *set}
    - {apiVersion: v1, kind: Pod, metadata: {name: shop-frontend-0, namespace: pending}, spec: *internal}
    # Only HTTPS.
    - {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: shop-frontend, namespace: closed}, spec: *set}
    - apiVersion: v1
      kind: Pod
      metadata: {name: shop-frontend-0, namespace: closed}
      status: *ready
      spec: {containers: [{name: frontend, env: [*certificate], ports: [{name: https}]}]}
tests:
  - it: a release with internal TLS keeps its values
    release: {namespace: internal}
    set: {tls.existingSecret: mine, ingress.enabled: true}
    asserts: [notFailedTemplate: {}]
  - it: the plain port closes only after HTTPS is open
    release: {namespace: internal}
    set: {tls.existingSecret: mine, tls.plainHttp: false}
    asserts: [failedTemplate: {errorPattern: tls.plainHttp=true}]
  - it: the way back has the same steps
    release: {namespace: internal}
    asserts: [failedTemplate: {errorPattern: tls.mode=prefer}]
  - it: a step waits for the previous rollout
    release: {namespace: halfway}
    set: {tls.existingSecret: mine, tls.mode: prefer}
    asserts: [failedTemplate: {errorPattern: shop-frontend-0.*tls.mode=accept}]
  - it: a stalled rollout can be reverted
    release: {namespace: stalled}
    asserts: [notFailedTemplate: {}]
  - it: a store that does not run needs no steps
    release: {namespace: pending}
    asserts: [notFailedTemplate: {}]
  - it: an Ingress returns to the plain port only after it is open
    release: {namespace: closed}
    set: {tls.existingSecret: mine, ingress.enabled: true}
    asserts: [failedTemplate: {errorPattern: tls.httpsBackend=true}]
