suite: a private store
set: {private: true}
tests:
  - it: every server gets the setting
    templates:
      - frontend/statefulset.yaml
      - cache/statefulset.yaml
      - catalog/statefulset.yaml
      - order/statefulset.yaml
    asserts:
      - contains:
          path: spec.template.spec.containers[0].env
          content: {name: EMPORIUM_PRIVATE, value: "true"}
  - it: faults are rejected
    template: validate.yaml
    set: {faults: true}
    asserts:
      - failedTemplate: {errorPattern: "faults=false"}
  - it: the test job is rejected
    template: validate.yaml
    set: {client.job.enabled: true}
    asserts:
      - failedTemplate: {errorPattern: "client.job.enabled=false"}
