# The cheapest three-zone setup: small Graviton nodes, which need arm64 images. A node holds 11 pods
# and 2 GiB. The store needs all three nodes, so draining one leaves pods pending.
# `make aws-e2e` installs a second store and needs six nodes.
architecture       = "arm64"
instance_types     = ["t4g.small"]
log_retention_days = 7
