"""Resumes an apply that was interrupted while EKS was creating the cluster or an add-on.

Terraform taints such a resource. It inherits create_before_destroy from the node groups, so its
replacement would be created first, and fail because the name is taken.
"""

from emporium_aws.environment import Environment
from emporium_tools.errors import ProgramError, ToolError

KINDS = {("aws_eks_cluster", "this"): "cluster", ("aws_eks_addon", "before_nodes"): "addon"}


def untaint(env: Environment) -> None:
    """Keep each tainted resource once it is active. Raises ToolError if its creation failed."""
    for resource in env.resources:
        kind = KINDS.get((resource["type"], resource["name"]))
        for instance in resource["instances"]:
            if not kind or instance.get("status") != "tainted":
                continue
            address = f"{resource['module']}.{resource['type']}.{resource['name']}"
            names = [f"--name={env.options.name}"]
            if addon := instance.get("index_key"):
                address += f'["{addon}"]'
                names = [f"--cluster-name={env.options.name}", f"--addon-name={addon}"]
            if env.runner.aws("eks", f"describe-{kind}", *names):  # otherwise the plan creates it
                _wait_until_active(env, kind, names)
                env.terraform("untaint", "-lock-timeout=60s", address)


def _wait_until_active(env: Environment, kind: str, names: list[str]) -> None:
    try:
        env.runner.run("aws", "eks", "wait", f"{kind}-active", *names)
    except ProgramError as error:
        delete = f"aws eks delete-{kind} --region={env.options.region} {' '.join(names)}"
        remedy = f"if its creation failed, run `{delete}`; then run this target again"
        raise ToolError(f"the {kind} of an interrupted run is not active", remedy) from error
