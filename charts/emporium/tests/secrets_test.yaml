suite: Helm never manages the Secret
templates:
  - setup/first-secret.yaml
  - setup/job.yaml
release:
  name: bookstore
kubernetesProvider:
  scheme:
    v1/Secret: {gvr: {version: v1, resource: secrets}, namespaced: true}
  objects:
    - apiVersion: v1
      kind: Secret
      metadata: {name: bookstore-emporium-secrets, namespace: installed}
      data: &first {internal-1: YQ==, operator-token-1: Yg==, manage-token-1: Yw==, sell-token-1: ZA==, read-token-1: ZQ==}
    - apiVersion: v1
      kind: Secret
      metadata:
        name: bookstore-emporium-secrets
        namespace: released
        annotations: {meta.helm.sh/release-name: bookstore}
      data: *first
    - apiVersion: v1
      kind: Secret
      metadata:
        name: bookstore-emporium-secrets
        namespace: rotated
        annotations: {meta.helm.sh/release-name: bookstore, helm.sh/resource-policy: keep}
      data: {internal-1: YQ==, operator-token-1: Yg==, manage-token-1: Yw==, sell-token-2: Zg==, read-token-1: ZQ==}
tests:
  - it: the first installation generates it in a hook, which no rollback runs
    template: setup/first-secret.yaml
    release: {namespace: empty}
    asserts:
      - equal: {path: 'metadata.annotations["helm.sh/hook"]', value: pre-install}
      - matchRegex: {path: 'data["internal"]', pattern: '^[A-Za-z0-9+/]{64}$'}
      - matchRegex: {path: 'data["sell-token-1"]', pattern: '^[A-Za-z0-9+/]{64}$'}
  - it: the first installation needs no Job
    template: setup/job.yaml
    release: {namespace: empty}
    asserts: &nothing
      - hasDocuments: {count: 0}
  - it: another installation keeps it
    release: {namespace: installed}
    asserts: *nothing
  - it: an upgrade without a rotation needs no Job
    release: {namespace: rotated, upgrade: true}
    set: {secrets.sellTokenGeneration: 2}
    asserts: *nothing
  - it: a Secret of one's own is left alone
    release: {namespace: installed, upgrade: true}
    set: {secrets.existing: mine, secrets.sellTokenGeneration: 2}
    asserts: *nothing
  - it: a Job rotates it before the pods are replaced, and never in a rollback
    template: setup/job.yaml
    release: {namespace: installed, upgrade: true}
    set: {secrets.sellTokenGeneration: 2}
    documentSelector: &job {path: kind, value: Job}
    asserts: &rotates
      - equal: {path: 'metadata.annotations["helm.sh/hook"]', value: "pre-install,pre-upgrade"}
      - equal: {path: "spec.template.spec.containers[0].args[0]", value: secret}
  - it: a step that changes no generation also runs the Job
    template: setup/job.yaml
    release: {namespace: installed, upgrade: true}
    set: {secrets.tokenRotation: switch}
    documentSelector: *job
    asserts: *rotates
  - it: the Job replaces a deleted Secret
    template: setup/job.yaml
    release: {namespace: empty, upgrade: true}
    documentSelector: *job
    asserts: *rotates
  - it: an installation may start with any generation
    template: setup/job.yaml
    release: {namespace: rotated}
    documentSelector: *job
    asserts: *rotates
  - it: the values of a rollback do not replace the token under running pods
    template: setup/job.yaml
    release: {namespace: rotated, upgrade: true}
    asserts:
      - failedTemplate: {errorPattern: "secrets.sellTokenGeneration=2"}
  - it: the upgrade from an earlier chart keeps it
    template: setup/job.yaml
    release: {namespace: released, upgrade: true}
    documentSelector: *job
    asserts: &keeps
      - equal: {path: "spec.template.spec.containers[0].args[0]", value: keep}
      - lengthEqual: {path: "spec.template.spec.containers[0].args", count: 2}
  - it: taking it over in that upgrade keeps it too
    template: setup/job.yaml
    release: {namespace: released, upgrade: true}
    set: {secrets.existing: bookstore-emporium-secrets}
    documentSelector: *job
    asserts: *keeps
