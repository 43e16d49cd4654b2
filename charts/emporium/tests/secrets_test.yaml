suite: The secrets
templates:
  - secrets.yaml
release:
  name: bookstore
  namespace: shop
tests:
  - it: an upgrade keeps what the cluster has
    kubernetesProvider: &there
      scheme:
        v1/Secret:
          gvr:
            version: v1
            resource: secrets
          namespaced: true
      objects:
        - apiVersion: v1
          kind: Secret
          metadata:
            name: bookstore-emporium-secrets
            namespace: shop
          data:
            internal-1: Zmlyc3Q=
            operator-token-1: dG9rZW4=
            sell-token-1: c2VsbA==
    asserts:
      - equal:
          path: data["internal"]
          value: Zmlyc3Q=
      - equal:
          path: data["operator-token"]
          value: dG9rZW4=
      - equal:
          path: data["sell-token"]
          value: c2VsbA==
      - matchRegex:
          path: data["read-token"]
          pattern: ^[A-Za-z0-9+/=]{64}$
      - matchRegex:
          path: data["manage-token"]
          pattern: ^[A-Za-z0-9+/=]{64}$
  - it: the manage token rotates alone
    kubernetesProvider:
      scheme:
        v1/Secret: {gvr: {version: v1, resource: secrets}, namespaced: true}
      objects:
        - apiVersion: v1
          kind: Secret
          metadata: {name: bookstore-emporium-secrets, namespace: shop}
          data: {manage-token: b2xk, manage-token-1: b2xk, sell-token: c2VsbA==, sell-token-1: c2VsbA==}
    set: {secrets.manageTokenGeneration: 2, secrets.tokenRotation: prepare}
    asserts:
      - equal: {path: 'data["manage-token"]', value: b2xk}
      - matchRegex: {path: 'data["manage-token-accepted"]', pattern: '^[A-Za-z0-9+/]{64}Cm9sZA==$'}
      - equal: {path: 'data["sell-token-accepted"]', value: c2VsbA==}
  - it: the sell token rotates alone
    kubernetesProvider: *there
    set:
      secrets.sellTokenGeneration: 2
    asserts:
      - notEqual: {path: 'data["sell-token"]', value: c2VsbA==}
      - notExists: {path: 'data["sell-token-1"]'}
      - equal: {path: 'data["operator-token"]', value: dG9rZW4=}
  - it: a prepared rotation accepts both tokens and still publishes the old token
    kubernetesProvider: &published
      scheme:
        v1/Secret: {gvr: {version: v1, resource: secrets}, namespaced: true}
      objects:
        - apiVersion: v1
          kind: Secret
          metadata: {name: bookstore-emporium-secrets, namespace: shop}
          data: {sell-token: b2xk, sell-token-1: b2xk, read-token: cmVhZA==, read-token-1: cmVhZA==}
    set: {secrets.sellTokenGeneration: 3, secrets.tokenRotation: prepare}
    asserts:
      - equal: {path: 'data["sell-token"]', value: b2xk}
      - equal: {path: 'data["sell-token-1"]', value: b2xk}
      - matchRegex: {path: 'data["sell-token-accepted"]', pattern: '^[A-Za-z0-9+/]{64}Cm9sZA==$'}
      - equal: {path: 'data["read-token"]', value: cmVhZA==}
      - equal: {path: 'data["read-token-accepted"]', value: cmVhZA==}
  - it: a new generation without a rotation revokes the old token at once
    kubernetesProvider: *published
    set: {secrets.sellTokenGeneration: 2}
    asserts:
      - notEqual: {path: 'data["sell-token"]', value: b2xk}
      - notExists: {path: 'data["sell-token-1"]'}
      - notExists: {path: 'data["sell-token-accepted"]'}
  - it: the switch publishes the new token and still accepts the old token
    kubernetesProvider: &switched
      scheme:
        v1/Secret: {gvr: {version: v1, resource: secrets}, namespaced: true}
      objects:
        - apiVersion: v1
          kind: Secret
          metadata: {name: bookstore-emporium-secrets, namespace: shop}
          data: {sell-token: bmV3, sell-token-1: b2xk, sell-token-2: bmV3, sell-token-accepted: bmV3Cm9sZA==}
    set: {secrets.sellTokenGeneration: 2, secrets.tokenRotation: switch}
    asserts:
      - equal: {path: 'data["sell-token"]', value: bmV3}
      - equal: {path: 'data["sell-token-1"]', value: b2xk}
      - equal: {path: 'data["sell-token-accepted"]', value: bmV3Cm9sZA==}
  - it: the end of a rotation removes the old token but not the key that running pods mount
    kubernetesProvider: *switched
    set: {secrets.sellTokenGeneration: 2}
    asserts:
      - equal: {path: 'data["sell-token"]', value: bmV3}
      - equal: {path: 'data["sell-token-accepted"]', value: bmV3}
      - notExists: {path: 'data["sell-token-1"]'}
  - it: a reverted rotation returns to the old token
    kubernetesProvider: *switched
    asserts:
      - equal: {path: 'data["sell-token"]', value: b2xk}
      - notExists: {path: 'data["sell-token-2"]'}
  - it: a rotation puts a new secret before the one that all pods know
    kubernetesProvider: *there
    set:
      secrets.generation: 2
      secrets.acceptPrevious: true
    asserts:
      - equal:
          path: data["internal-1"]
          value: Zmlyc3Q=
      - matchRegex:
          path: data["internal"]
          # 48 new characters, the end of a line, and the old secret, in base64
          pattern: ^[A-Za-z0-9+/=]{64}CmZpcnN0$
  - it: after a rotation the old secret is gone
    kubernetesProvider: *there
    set:
      secrets.generation: 2
    asserts:
      - notExists:
          path: data["internal-1"]
  - it: a Secret of one's own is left alone
    set:
      secrets.existing: mine
    asserts:
      - hasDocuments:
          count: 0
  - it: the first installation makes a secret and a token
    kubernetesProvider: *there
    release: {namespace: empty}
    asserts:
      - matchRegex:
          path: data["internal"]
          pattern: ^[A-Za-z0-9+/=]{64}$
      - matchRegex:
          path: data["operator-token"]
          pattern: ^[A-Za-z0-9+/=]{64}$
  - it: no secret is rendered without a cluster
    asserts:
      - hasDocuments:
          count: 0
