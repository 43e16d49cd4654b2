suite: The scenario job
templates:
  - client/job.yaml
release:
  name: bookstore
  namespace: shop
set:
  client.job.enabled: true
tests:
  - it: it runs only where it is asked for
    set:
      client.job.enabled: false
    asserts:
      - hasDocuments:
          count: 0
  - it: its name ends in a hash of what it runs
    asserts:
      - matchRegex:
          path: metadata.name
          pattern: ^bookstore-emporium-client-[0-9a-f]{8}$
  - it: its pod is found by the labels of the client, whatever its name
    asserts:
      - equal:
          path: spec.template.metadata.labels
          value:
            app.kubernetes.io/name: emporium
            app.kubernetes.io/instance: bookstore
            app.kubernetes.io/component: client
  - it: customers need no access to the API server
    set:
      client.job.run: sweep
      client.job.args: [--p, "0,0.5"]
    asserts:
      - equal:
          path: spec.template.spec.containers[0].command
          value: [python3, -m, emporium.lab.workload.customer_job, sweep, --p, "0,0.5"]
      - equal:
          path: spec.template.spec.automountServiceAccountToken
          value: false
  - it: it has an image of its own
    set:
      image.tag: "1.1"
      image.tags.client: "1.0"
    asserts:
      - equal:
          path: spec.template.spec.containers[0].image
          value: localhost/emporium/client:1.0
  - it: it gets its arguments
    set:
      client.job.args: ["1-13", --repeats, "5"]
    asserts:
      - equal:
          path: spec.template.spec.containers[0].command
          value: [python3, -m, emporium.lab.scenarios.job, "1-13", --repeats, "5"]
  - it: its own node selector takes the place of the one for all
    set:
      nodeSelector:
        disk: slow
      client.job.nodeSelector:
        kubernetes.io/hostname: node-1
    asserts:
      - equal:
          path: spec.template.spec.nodeSelector
          value:
            kubernetes.io/hostname: node-1
  - it: without one of its own it goes where every pod may go
    set:
      nodeSelector:
        disk: slow
    asserts:
      - equal:
          path: spec.template.spec.nodeSelector
          value:
            disk: slow
  - it: no autoscaler takes its node away, and an eviction is its reason to fail
    asserts:
      - equal:
          path: spec.template.metadata.annotations["cluster-autoscaler.kubernetes.io/safe-to-evict"]
          value: "false"
      - equal:
          path: spec.podFailurePolicy.rules
          value:
            - action: FailJob
              onPodConditions:
                - type: DisruptionTarget
                  status: "True"
  - it: it is run once
    asserts:
      - equal:
          path: spec.backoffLimit
          value: 0
      - equal:
          path: spec.template.spec.restartPolicy
          value: Never
  - it: it may write its report, and nothing else of its root file system
    asserts:
      - contains:
          path: spec.template.spec.containers[0].volumeMounts
          content:
            name: report
            mountPath: /report
      - equal:
          path: spec.template.spec.containers[0].securityContext.readOnlyRootFilesystem
          value: true
