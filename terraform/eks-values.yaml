# Chart values for EKS. `make aws-install` adds the registry, digests and StorageClass.
# To override values, run: make aws-install VALUES=my-values.yaml

# Replicas prefer different zones, then different nodes. To give every pod its own node, use
# SPREAD=nodes with sizes/separate.tfvars.
spread: soft

# Tags are immutable, and images are pinned by digest.
image:
  pullPolicy: IfNotPresent

# Reachable inside the VPC and through `kubectl port-forward`. Public access costs extra and needs
# HTTPS. Use an Ingress (load_balancer_controller = true, see docs/AWS.md) or, for a quick trial:
#   frontend: {service: {type: LoadBalancer}}
frontend:
  service:
    type: ClusterIP

# Terraform installs cert-manager as an add-on.
tls:
  certManager:
    enabled: true

# vpc-cni enforces these (enableNetworkPolicy).
networkPolicy:
  enabled: true
