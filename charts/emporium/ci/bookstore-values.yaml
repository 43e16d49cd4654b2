# yaml-language-server: $schema=../values.schema.json
# The default bookstore: two frontends, one cache and three replicas per group.
edition: bookstore
cache:
  mode: server
