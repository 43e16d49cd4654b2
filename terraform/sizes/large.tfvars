# Non-burstable nodes with spare capacity, a NAT gateway per zone, and a year of logs.
architecture       = "arm64"
instance_types     = ["m7g.large"]
nodes_per_zone     = { min = 1, desired = 2, max = 4 }
node_disk_gib      = 50
nat_gateways       = 3
log_retention_days = 365
