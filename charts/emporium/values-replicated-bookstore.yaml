# The design replicated-bookstore: primary-backup groups and a cache server. Its books are the
# edition's default items.
# See docs/teaching/presets.md.

edition: bookstore
mode: primary-backup
frontend:
  replicas: 1
cache:
  mode: server
catalog:
  replicas: 3
order:
  replicas: 3
