"""The examples are planned, on the stand-in: as modules of one configuration, so in one plan."""

import pytest

from checkouts import TERRAFORM, TEST_S, Checkout

pytestmark = [pytest.mark.release, pytest.mark.timeout(TEST_S)]
EXAMPLES = TERRAFORM / "examples"
CLUSTER = "module.emporium.module.cluster"
PLANNED = {
    "default": f"{CLUSTER}.aws_eks_cluster.this",
    "spot": f'{CLUSTER}.aws_eks_node_group.zone["us-east-1c"]',
    "three-nats": 'module.emporium.module.network.aws_nat_gateway.this["us-east-1c"]',
    "existing-vpc": 'module.cluster.aws_eks_node_group.zone["us-east-1c"]',
    "existing-cluster": 'module.registry.aws_ecr_repository.role["catalog"]',
}
"""A resource of each."""


def test_every_example_can_be_planned(checkout: Checkout) -> None:
    """With the values that it has."""
    assert {path.name for path in EXAMPLES.iterdir()} == set(PLANNED)
    modules = (f'module "{name}" {{\n  source = "./{name}"\n}}\n' for name in PLANNED)
    checkout.write("terraform/examples/main.tf", "".join(modules))
    # TF_VAR_stand_in does not reach a child module, whose checks would then use the internet.
    checkout.write("terraform/mock_override.tf", 'variable "stand_in" { default = true }')
    checkout.run("terraform", "-chdir=terraform/examples", "init")
    plan = checkout.run("terraform", "-chdir=terraform/examples", "plan")
    planned = [f"# module.{name}.{resource} will be created" for name, resource in PLANNED.items()]
    assert [line for line in planned if line not in plan] == []
    assert plan.count('capacity_type          = "SPOT"') == 3
