# The design bookstore: one process per role, without a cache.
# See docs/teaching/presets.md.

edition: bookstore
frontend:
  replicas: 1
cache:
  mode: "off"
catalog:
  replicas: 1
order:
  replicas: 1
acknowledge:
  # The design has no backups, so sales pause while a pod is down.
  fewerThanThreeReplicas: true
items: |
  init,1,3,10,distributed systems,How to get a good grade in 677 in 20 minutes a day
  init,2,3,20,distributed systems,RPCs for Dummies
  init,3,3,5,graduate school,Xen and the Art of Surviving Graduate School
  init,4,3,15,graduate school,Cooking for the Impatient Graduate Student
