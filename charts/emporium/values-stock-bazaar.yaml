# The design stock-bazaar: customers buy and sell, and the order replica with the highest ID leads.
# See docs/teaching/presets.md.

edition: stocks
dialect: "002"
frontend:
  replicas: 1
cache:
  mode: frontend
  items: 1024
catalog:
  replicas: 1
order:
  replicas: 3
  mode: leader
acknowledge:
  # The design has one catalog replica, so sales pause while it is down.
  fewerThanThreeReplicas: true
items: |
  name,price,stock
  Stock1,9.99,100
  Stock2,19.99,100
  Stock3,29.99,100
  Stock4,39.99,100
  Stock5,49.99,100
  Stock6,59.99,100
  Stock7,69.99,100
  Stock8,79.99,100
  Stock9,89.99,100
  Stock10,99.99,100
