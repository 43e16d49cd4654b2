suite: Changing the issuer
templates:
  - certificates.yaml
release:
  name: bookstore
  namespace: own-ca
capabilities:
  apiVersions: [cert-manager.io/v1]
set:
  tls.certManager: {enabled: true, issuer: {name: company}}
kubernetesProvider:
  scheme:
    cert-manager.io/v1/Certificate:
      gvr: {group: cert-manager.io, version: v1, resource: certificates}
      namespaced: true
    cert-manager.io/v1/Issuer:
      gvr: {group: cert-manager.io, version: v1, resource: issuers}
      namespaced: true
  objects:
    - apiVersion: cert-manager.io/v1
      kind: Certificate
      metadata: {name: bookstore-emporium-catalog, namespace: own-ca}
      spec: {dnsNames: [localhost], issuerRef: {name: bookstore-emporium-authority}}
    - apiVersion: cert-manager.io/v1
      kind: Certificate
      metadata: {name: bookstore-emporium-catalog, namespace: company-ca}
      spec: {dnsNames: [catalog.cluster.local], issuerRef: {name: company}}
    - apiVersion: cert-manager.io/v1
      kind: Issuer
      metadata: {name: public, namespace: own-ca}
      spec: {acme: {server: "https://acme.example"}}
tests:
  - it: the installed short names stay
    asserts:
      - contains: &localhost {path: spec.dnsNames, content: localhost}
  - it: they can be dropped for an issuer that rejects them
    set: {tls.certManager.shortNames: never}
    asserts:
      - notContains: *localhost
  - it: an upgrade asks an issuer for no new names
    release: {namespace: company-ca}
    asserts:
      - notContains: *localhost
  - it: they can be requested without an installed certificate
    release: {namespace: empty}
    set: {tls.certManager.shortNames: always}
    asserts:
      - contains: *localhost
  - it: an ACME issuer is rejected
    set: {tls.certManager.issuer.name: public}
    asserts:
      - failedTemplate:
          errorPattern: 'issuer.name is "public".*ingress.tls'
