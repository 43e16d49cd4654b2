# The design toy-store: toys are restocked, and the order replica with the highest ID leads.
# See docs/teaching/presets.md.

edition: toys
dialect: "004"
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
  Tux,15.99,100
  Whale,20.99,100
  Elephant,25.99,100
  Bird,30.99,100
  Lego,35.99,100
  Frisbee,19.99,100
  Barbie,29.99,100
  Monopoly,19.99,100
  Marbles,9.99,100
  Chess,19.99,100
