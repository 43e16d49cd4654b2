suite: Certificates of the internal ports
release:
  name: bookstore
  namespace: shop
tests:
  - it: a role's certificate names the role and its pods
    template: certificates.yaml
    set:
      tls.certManager: {enabled: true, issuer: {name: company, kind: ClusterIssuer}}
    documentSelector:
      path: metadata.name
      value: bookstore-emporium-catalog
    asserts:
      - equal:
          path: spec.uris
          value: ["emporium:catalog"]
      - equal:
          path: spec.dnsNames
          value:
            - "*.bookstore-emporium-catalog-headless.shop.svc.cluster.local"
            - bookstore-emporium-catalog.shop.svc.cluster.local
      - equal:
          path: spec.issuerRef
          value: {name: company, kind: ClusterIssuer, group: cert-manager.io}
  - it: each role has its own one
    template: order/statefulset.yaml
    set:
      tls.certManager.enabled: true
    asserts:
      - contains:
          path: spec.template.spec.volumes
          content:
            name: tls
            secret:
              secretName: bookstore-emporium-order-tls
              defaultMode: 0440
      - contains:
          path: spec.template.spec.containers[0].env
          content:
            name: EMPORIUM_TLS_CERT_FILE
            value: /etc/emporium/tls/tls.crt
  - it: without an issuer the release has an authority of its own
    template: certificates.yaml
    set:
      tls.certManager.enabled: true
    asserts:
      - hasDocuments:
          count: 7
      - equal:
          path: spec.issuerRef.name
          value: bookstore-emporium-authority
        documentIndex: 6
  - it: a Secret of the user's own is for all roles
    template: order/statefulset.yaml
    set:
      tls.existingSecret: mine
    asserts:
      - contains:
          path: spec.template.spec.volumes
          content:
            name: tls
            secret:
              secretName: mine
              defaultMode: 0440
  - it: there is one source of certificates
    template: validate.yaml
    set:
      tls: {existingSecret: mine, certManager: {enabled: true}}
    asserts:
      - failedTemplate:
          errorPattern: 'tls.existingSecret.*"mine".*tls.certManager'
  - it: a cluster with Traefik gets a hint at the ServersTransport
    template: NOTES.txt
    capabilities:
      apiVersions: [traefik.io/v1alpha1]
    set:
      ingress.enabled: true
      tls: {existingSecret: mine, httpsBackend: true}
    asserts:
      - matchRegexRaw:
          pattern: ingress.serversTransport=true
