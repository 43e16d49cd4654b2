data "aws_caller_identity" "current" {}
data "aws_default_tags" "all" {}
data "aws_partition" "current" {}

# Of a session, its role.
data "aws_iam_session_context" "caller" {
  arn = data.aws_caller_identity.current.arn
}

locals {
  policies = "arn:${data.aws_partition.current.partition}:iam::aws:policy"

  # Before there are nodes: what a node needs to become ready, and its pods to get an identity.
  addons_before_nodes = {
    eks-pod-identity-agent = null
    kube-proxy             = null
    vpc-cni = jsonencode({
      enableNetworkPolicy = "true"
      # Interfaces and volumes (below) are made by these pods: the provider's tags don't reach them.
      env = { ADDITIONAL_ENI_TAGS = jsonencode(data.aws_default_tags.all.tags) }
    })
  }
  # After: what runs on them.
  addons_after_nodes = merge(var.metrics_server ? { metrics-server = null } : {}, var.cert_manager ? { cert-manager = null } : {}, {
    aws-ebs-csi-driver = jsonencode({
      controller = { extraVolumeTags = data.aws_default_tags.all.tags }
    })
    coredns = null
  })

  # The pods of add-ons that call AWS: their ServiceAccounts, and all that each may do.
  pod_identities = {
    vpc-cni            = { service_account = "aws-node", policy = "AmazonEKS_CNI_Policy" }
    aws-ebs-csi-driver = { service_account = "ebs-csi-controller-sa", policy = "AmazonEBSCSIDriverPolicyV2" }
  }

  admins = coalescelist(var.admin_principal_arns, [data.aws_iam_session_context.caller.issuer_arn])

  ami_type = { amd64 = "AL2023_x86_64_STANDARD", arm64 = "AL2023_ARM_64_STANDARD" }[var.architecture]
}

# --- control plane ---

resource "aws_cloudwatch_log_group" "control_plane" {
  #checkov:skip=CKV_AWS_338:a year of logs costs more than a small store; log_retention_days can say 365
  # EKS writes here; left to EKS, it would keep the logs for ever.
  name              = "/aws/eks/${var.name}/cluster"
  retention_in_days = var.log_retention_days
  kms_key_id        = var.kms_key_arn
}

resource "aws_eks_cluster" "this" {
  name     = var.name
  version  = local.version
  role_arn = aws_iam_role.cluster.arn

  enabled_cluster_log_types = ["api", "audit", "authenticator", "controllerManager", "scheduler"]

  # The add-ons below take the place of those that EKS would leave to nobody's care.
  bootstrap_self_managed_addons = false

  access_config {
    authentication_mode                         = "API"
    bootstrap_cluster_creator_admin_permissions = false
  }

  encryption_config {
    resources = ["secrets"]

    provider {
      key_arn = var.kms_key_arn
    }
  }

  upgrade_policy {
    # EXTENDED would cost six times as much per hour once a version is old.
    support_type = "STANDARD"
  }

  vpc_config {
    subnet_ids              = values(var.private_subnet_ids)
    endpoint_private_access = true
    endpoint_public_access  = length(var.api_allowed_cidrs) > 0
    public_access_cidrs     = length(var.api_allowed_cidrs) > 0 ? var.api_allowed_cidrs : null
  }

  lifecycle {
    precondition {
      condition     = local.version_is_usable
      error_message = "kubernetes_version ${local.version} is not in EKS standard support. Use one of ${join(", ", local.supported_versions)}, or leave it unset."
    }

    precondition {
      condition     = local.existing == null || local.requested_minor <= local.running_minor + 1
      error_message = "EKS upgrades one minor version at a time, and the cluster runs 1.${local.running_minor}. Set kubernetes_version to \"1.${local.running_minor + 1}\" first."
    }
  }

  depends_on = [
    aws_cloudwatch_log_group.control_plane,
    aws_iam_role_policy.cluster_key,
    aws_iam_role_policy_attachment.cluster,
  ]
}

resource "aws_iam_role" "cluster" {
  name               = "${var.name}-cluster"
  description        = "Control plane of the EKS cluster ${var.name}"
  assume_role_policy = data.aws_iam_policy_document.cluster_trust.json
}

data "aws_iam_policy_document" "cluster_trust" {
  statement {
    actions = ["sts:AssumeRole"]

    principals {
      type        = "Service"
      identifiers = ["eks.amazonaws.com"]
    }
  }
}

resource "aws_iam_role_policy_attachment" "cluster" {
  role       = aws_iam_role.cluster.name
  policy_arn = "${local.policies}/AmazonEKSClusterPolicy"
}

resource "aws_iam_role_policy" "cluster_key" {
  name   = "key"
  role   = aws_iam_role.cluster.id
  policy = data.aws_iam_policy_document.cluster_key.json
}

data "aws_iam_policy_document" "cluster_key" {
  statement {
    actions   = ["kms:Decrypt", "kms:DescribeKey", "kms:Encrypt", "kms:ListGrants"]
    resources = [var.kms_key_arn]
  }
}

resource "aws_eks_access_entry" "admin" {
  for_each = toset(local.admins)

  cluster_name  = aws_eks_cluster.this.name
  principal_arn = each.key
}

resource "aws_eks_access_policy_association" "admin" {
  for_each = aws_eks_access_entry.admin

  cluster_name  = each.value.cluster_name
  principal_arn = each.value.principal_arn
  policy_arn    = "arn:${data.aws_partition.current.partition}:eks::aws:cluster-access-policy/AmazonEKSClusterAdminPolicy"

  access_scope {
    type = "cluster"
  }
}

# --- nodes: a group for each zone, since a volume can't leave its zone ---

resource "aws_launch_template" "node" {
  name_prefix            = "${var.name}-node-"
  description            = "Nodes of the EKS cluster ${var.name}"
  update_default_version = true

  block_device_mappings {
    device_name = "/dev/xvda"

    ebs {
      volume_type           = "gp3"
      volume_size           = var.node_disk_gib
      encrypted             = true
      delete_on_termination = true
    }
  }

  metadata_options {
    http_endpoint = "enabled"
    http_tokens   = "required"
    # One hop ends at the node: pods can't take the node's role.
    http_put_response_hop_limit = 1
    instance_metadata_tags      = "disabled"
  }

  # Instances and what belongs to them are made by EC2, so the provider's tags don't reach them.
  dynamic "tag_specifications" {
    for_each = ["instance", "network-interface", "volume"]

    content {
      resource_type = tag_specifications.value
      tags          = merge(data.aws_default_tags.all.tags, { Name = "${var.name}-node" })
    }
  }

  lifecycle {
    create_before_destroy = true
  }
}

resource "aws_eks_node_group" "zone" {
  for_each = var.private_subnet_ids

  cluster_name           = aws_eks_cluster.this.name
  version                = aws_eks_cluster.this.version
  node_group_name_prefix = "${var.name}-${each.key}-"
  node_role_arn          = aws_iam_role.node.arn
  subnet_ids             = [each.value]
  ami_type               = local.ami_type
  capacity_type          = var.spot ? "SPOT" : "ON_DEMAND"
  instance_types         = var.instance_types

  launch_template {
    id      = aws_launch_template.node.id
    version = aws_launch_template.node.latest_version
  }

  scaling_config {
    min_size     = var.nodes_per_zone.min
    desired_size = var.nodes_per_zone.desired
    max_size     = var.nodes_per_zone.max
  }

  update_config {
    # One node after the other.
    max_unavailable = 1
  }

  lifecycle {
    # Other instance types are other groups: the new nodes come before the old ones go.
    create_before_destroy = true
  }

  depends_on = [
    aws_eks_addon.before_nodes,
    aws_iam_role_policy_attachment.node,
  ]
}

resource "aws_iam_role" "node" {
  name               = "${var.name}-node"
  description        = "Nodes of the EKS cluster ${var.name}"
  assume_role_policy = data.aws_iam_policy_document.node_trust.json
}

data "aws_iam_policy_document" "node_trust" {
  statement {
    actions = ["sts:AssumeRole"]

    principals {
      type        = "Service"
      identifiers = ["ec2.amazonaws.com"]
    }
  }
}

# To join the cluster and to pull images. Networking and volumes are their pods' own business.
resource "aws_iam_role_policy_attachment" "node" {
  for_each = toset(["AmazonEKSWorkerNodePolicy", "AmazonEC2ContainerRegistryPullOnly"])

  role       = aws_iam_role.node.name
  policy_arn = "${local.policies}/${each.key}"
}

# --- add-ons, in the version that EKS takes for this Kubernetes by default ---

data "aws_eks_addon_version" "default" {
  for_each = merge(local.addons_before_nodes, local.addons_after_nodes)

  addon_name         = each.key
  kubernetes_version = local.version_is_usable ? local.version : local.default_version
}

resource "aws_eks_addon" "before_nodes" {
  for_each = local.addons_before_nodes

  cluster_name                = aws_eks_cluster.this.name
  addon_name                  = each.key
  addon_version               = data.aws_eks_addon_version.default[each.key].version
  configuration_values        = each.value
  resolve_conflicts_on_create = "OVERWRITE"
  resolve_conflicts_on_update = "OVERWRITE"

  # A pod gets its identity when it starts, not later.
  depends_on = [
    aws_eks_pod_identity_association.addon,
    aws_iam_role_policy_attachment.addon,
  ]
}

resource "aws_eks_addon" "after_nodes" {
  for_each = local.addons_after_nodes

  cluster_name                = aws_eks_cluster.this.name
  addon_name                  = each.key
  addon_version               = data.aws_eks_addon_version.default[each.key].version
  configuration_values        = each.value
  resolve_conflicts_on_create = "OVERWRITE"
  resolve_conflicts_on_update = "OVERWRITE"

  depends_on = [
    aws_eks_node_group.zone,
    aws_eks_pod_identity_association.addon,
    aws_iam_role_policy_attachment.addon,
  ]
}

resource "aws_iam_role" "addon" {
  for_each = local.pod_identities

  name               = "${var.name}-${each.key}"
  description        = "Pods of the add-on ${each.key} in the EKS cluster ${var.name}"
  assume_role_policy = data.aws_iam_policy_document.pod_trust[each.key].json
}

data "aws_iam_policy_document" "pod_trust" {
  for_each = local.pod_identities

  statement {
    actions = ["sts:AssumeRole", "sts:TagSession"]

    principals {
      type        = "Service"
      identifiers = ["pods.eks.amazonaws.com"]
    }

    # EKS names the pod in these tags: no other cluster or ServiceAccount gets the role.
    dynamic "condition" {
      for_each = {
        eks-cluster-name           = var.name
        kubernetes-namespace       = "kube-system"
        kubernetes-service-account = each.value.service_account
      }

      content {
        test     = "StringEquals"
        variable = "aws:RequestTag/${condition.key}"
        values   = [condition.value]
      }
    }
  }
}

resource "aws_iam_role_policy_attachment" "addon" {
  for_each = local.pod_identities

  role       = aws_iam_role.addon[each.key].name
  policy_arn = "${local.policies}/${each.value.policy}"
}

resource "aws_eks_pod_identity_association" "addon" {
  for_each = local.pod_identities

  cluster_name    = aws_eks_cluster.this.name
  namespace       = "kube-system"
  service_account = each.value.service_account
  role_arn        = aws_iam_role.addon[each.key].arn
}
