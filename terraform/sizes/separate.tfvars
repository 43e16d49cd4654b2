# Nine nodes, so that every pod of the store runs on its own machine.
#   make aws-up VARS=terraform/sizes/separate.tfvars
#   make aws-e2e SPREAD=nodes
nodes_per_zone = { min = 3, desired = 3, max = 4 }
