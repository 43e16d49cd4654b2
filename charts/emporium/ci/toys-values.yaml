# yaml-language-server: $schema=../values.schema.json
# The toys edition, with Raft and a cache smaller than the catalog. Operator and fault routes are
# unauthenticated, for lessons. A job sweeps over the trade probability.
edition: toys
backup:
  enabled: true
acknowledge:
  backupsInNamespace: true
mode: raft
cache:
  mode: frontend
  items: 5
faults: true
client:
  job:
    enabled: true
    run: sweep
