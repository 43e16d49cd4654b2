# One NAT gateway per zone, so the other zones keep internet access during a zone outage.
module "emporium" {
  source = "../.."

  name           = "emporium-three"
  nat_gateways   = 3
  nodes_per_zone = { min = 1, desired = 2, max = 4 }
}

output "configure_kubectl" {
  value = module.emporium.configure_kubectl
}
