# yaml-language-server: $schema=../values.schema.json
# An empty shop for a real sale. Every route with its data requires a token.
edition: shop
cache:
  mode: frontend
backup:
  enabled: true
# Replaces a lost store, and continues in the same archive.
archive:
  url: s3://tickets/archive
restore:
  from: s3://tickets/archive
  until: 2026-03-01T12:00:00Z
