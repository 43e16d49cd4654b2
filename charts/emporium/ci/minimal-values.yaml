# yaml-language-server: $schema=../values.schema.json
# Single replicas without persistence, for a trial on a small machine.
acknowledge:
  fewerThanThreeReplicas: true
  dataLossWithoutPersistence: true
frontend:
  replicas: 1
cache:
  mode: "off"
catalog:
  replicas: 1
  persistence:
    enabled: false
order:
  replicas: 1
  persistence:
    enabled: false
spread: none
podDisruptionBudget:
  enabled: false
networkPolicy:
  enabled: false
client:
  smoke:
    enabled: false
