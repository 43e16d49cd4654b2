# The design raft-toy-store: the highest ID leads, a majority commits each order, and an LRU cache
# holds half of the toys.
# See docs/teaching/presets.md.

edition: toys
dialect: "003"
frontend:
  replicas: 1
cache:
  mode: frontend
  items: 5
catalog:
  replicas: 1
order:
  replicas: 3
  mode: leader
  acknowledge: recorded
acknowledge:
  # The design has one catalog replica, so sales pause while it is down.
  fewerThanThreeReplicas: true
items: |
  name,price,stock
  Tux,25.99,100
  Whale,19.99,100
  Elephant,29.99,100
  Fox,39.99,100
  Python,9.99,100
  Dolphin,42.99,100
  Barbie,34.99,100
  Lego,44.99,100
  Monopoly,32.99,100
  Frisbee,6.99,100
