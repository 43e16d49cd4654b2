# Values of a new store on kind, for `make install` and the end-to-end tests.
networkPolicy:
  # kind's enforcement drops DNS on some hosts, such as OrbStack.
  enabled: false
