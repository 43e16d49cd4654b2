locals {
  # On-demand list prices in us-east-1.
  usd_per_hour = {
    aws_eks_cluster = 0.10, aws_nat_gateway = 0.045, aws_eip = 0.005, aws_kms_key = 0.00137, "GiB of gp3" = 0.0001096,

    "t3.small"   = 0.0208, "t3.medium" = 0.0416, "t3.large" = 0.0832, "t3.xlarge" = 0.1664,
    "t3a.medium" = 0.0376, "t3a.large" = 0.0752,
    "t4g.small"  = 0.0168, "t4g.medium" = 0.0336, "t4g.large" = 0.0672, "t4g.xlarge" = 0.1344,
    "m6g.large"  = 0.0770, "m6i.large" = 0.0960, "m7g.large" = 0.0816, "m7i.large" = 0.1008,
    "c7g.large"  = 0.0725, "c7i.large" = 0.0893, "c7i-flex.large" = 0.0848, "m7i-flex.large" = 0.0958,
  }
  store_gib = 6

  planned = [for each in local.changes : each if each.change.after != null]
  nodes = flatten([
    for each in local.planned : [for _ in range(each.change.after.scaling_config[0].desired_size) : each.change.after.instance_types[0]]
    if each.type == "aws_eks_node_group"
  ])
  billed = concat(local.nodes, [for each in local.planned : each.type if can(local.usd_per_hour[each.type])])
  counts = merge(
    { for item, all in { for item in local.billed : item => item... } : item => length(all) },
    { "GiB of gp3" = local.store_gib + length(local.nodes) * try(local.plan.variables.node_disk_gib.value, 0) },
  )
  usd = { for item, count in local.counts : item => count * lookup(local.usd_per_hour, item, 0) * 730 }
}

output "cost" {
  description = "The plan's estimated monthly cost, as a table."
  value = join("\n", concat(
    ["USD per month at us-east-1 list prices, without load balancers, traffic and logs:"],
    [for item, usd in local.usd : format("%6d %-22s%8s", local.counts[item], item, usd > 0 ? format("%.2f", usd) : "unknown")],
    [format("%6s %-22s%8.2f\n", "", "total", sum(values(local.usd)))],
  ))
}
