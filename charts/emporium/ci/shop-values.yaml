# yaml-language-server: $schema=../values.schema.json
# An empty shop for a real sale. Ordering requires the sell token, and orders are private.
edition: shop
cache:
  mode: frontend
backup:
  enabled: true
