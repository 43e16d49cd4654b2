"""aws-plan and aws-up manage the infrastructure; aws-install manages the store."""

import json
import re
from typing import Any

from emporium_aws import _resume, cost, push
from emporium_aws.environment import Environment
from emporium_aws.settings import TERRAFORM, read
from emporium_tools.errors import ToolError

ESSENTIAL = {"aws_vpc", "aws_eks_cluster", "aws_kms_key", "aws_ecr_repository", "helm_release"}
STORE = {"module.store", "module.images", "aws_route53_record.shop"}
STORE_VARIABLES = {
    *("chart_values", "spread", "image_registry", "image_tag", "backup_bucket"),
    *("public_shop", "shop_host", "shop_zone", "shop_allowed_cidrs", "tune_load_balancer"),
    *("archive", "restore_from", "restore_until", "restore_history"),
}
VALUES_HEADER = "# From make aws-install VALUES=\n"


def plan(env: Environment) -> dict[str, Any]:
    """Plan everything except the store, and return the plan's variables."""
    has_store = env.manages("module.store")
    # Unlike plain Terraform, the targets default to a private shop.
    env.set_defaults({"api_allowed_cidrs": [], "install_store": has_store})
    env.set_defaults({"public_shop": None if env.resources else False})
    env.set_defaults({name: env.inputs.get(name) for name in STORE_VARIABLES})
    result = _plan(env, *(_infrastructure_targets() if has_store else ()))
    variables = {name: each["value"] for name, each in result.get("variables", {}).items()}
    if has_store:
        if variables["architecture"] != env.value("architecture"):
            remedy = "run `make aws-install` with these VARS, which changes both"
            raise ToolError("the store's images cannot run on the new architecture", remedy)
        print("The store and its address range stay unchanged until you run `make aws-install`.")
    if not variables.get("api_allowed_cidrs"):
        print("Without api_allowed_cidrs, the cluster is reachable only from inside its VPC.")
    return variables


def up(env: Environment) -> None:
    """Create or change the infrastructure."""
    _resume.untaint(env)
    plan(env)
    env.confirm(f"AWS bills for {env.title} until you run `make aws-down`.")
    apply_infrastructure(env)
    print("Next: make aws-push aws-install")


def apply_infrastructure(env: Environment) -> None:
    """Apply the result of `plan`."""
    if env.options.s3_state and env.state.create_bucket():
        env.init()
        plan(env)  # a saved plan is bound to its backend
    _apply(env)


def install(env: Environment) -> None:
    """Install, upgrade or adopt the store, and run its smoke test."""
    options, runner = env.options, env.runner
    env.value("cluster_name")
    runner.require("kubectl", "helm")
    has_variables = env.inputs or options.var_file or any(env.state.directory.glob("*.tfvars"))
    if not has_variables and not options.dry_run:
        remedy = "run `make aws-up` or this target once with the VARS that created it"
        raise ToolError("this state does not record its variables yet", remedy)
    env.set_defaults(env.inputs)
    if not env.inputs.get("image_registry"):
        env.set_defaults({"image_tag": ""})
        if options.tag:
            push.require_images(env, options.tag)
    given = {"install_store": "true", "image_tag": options.tag, "spread": options.spread}
    result = _plan(env, *(f"-var={name}={value}" for name, value in given.items() if value))
    if any(
        each["type"].startswith("aws_") for each in _changes(result, "create", "update", "delete")
    ):
        env.confirm(f"This also changes the infrastructure of {env.title}.")
    else:
        env.connect()
    _apply(env)
    env.connect()
    runner.run("kubectl", "get", "pods", "--namespace=emporium", "--output=wide")
    runner.run("helm", "test", "emporium", "--namespace=emporium", "--logs", "--timeout=5m")
    print(f"export KUBECONFIG={env.output / 'kubeconfig'}\n{env.value('port_forward')}")
    print(f"Shop: {env.value('shop_url')}")


def _plan(env: Environment, *arguments: str) -> Any:
    file = env.runner.write(env.output / "plan", "")
    env.terraform(
        "plan", "-lock-timeout=60s", *env.arguments, *_values(env), *arguments, f"-out={file}"
    )
    result = json.loads(env.terraform("show", "-json", str(file), capture=True) or "{}")
    if any(
        (each["type"], each.get("action_reason")) == ("aws_eks_cluster", "replace_because_tainted")
        for each in _changes(result, "delete")
    ):
        raise ToolError("the cluster's creation was interrupted", "run `make aws-up` to resume it")
    if lost := [
        each["address"] for each in _changes(result, "delete") if each["type"] in ESSENTIAL
    ]:
        raise ToolError(
            f"this plan would delete essential resources: {', '.join(lost)}",
            "pass the same VARS as last time, run `make aws-down` first, or choose another NAME",
        )
    if result:
        print(cost.table(result))
    return result


def _apply(env: Environment) -> None:
    env.terraform("apply", "-lock-timeout=60s", str(env.output / "plan"))
    env.reload()


def _changes(result: Any, *actions: str) -> list[Any]:
    changes = result.get("resource_changes", [])
    return [each for each in changes if set(actions) & set(each["change"]["actions"])]


def _values(env: Environment) -> list[str]:
    """The arguments that append VALUES, or else the previous VALUES, to chart_values."""
    extra = [text for text in env.inputs.get("chart_values", []) if text.startswith(VALUES_HEADER)]
    if env.options.verb == "install" and env.options.values:
        extra = [VALUES_HEADER + read(path) for path in env.options.values]
    if not extra:
        return []
    current = env.evaluate("var.chart_values") or []
    documents = [text for text in current if not text.startswith(VALUES_HEADER)] + extra
    content = json.dumps({"chart_values": documents})
    return [f"-var-file={env.runner.write(env.output / 'values.tfvars.json', content)}"]


def _infrastructure_targets() -> list[str]:
    """Terraform cannot exclude a module, so target every other block of the root module."""
    source = "\n".join(read(path) for path in TERRAFORM.glob("*.tf"))
    blocks = re.findall(r'(?m)^(?:module|resource "(\w+)") "([\w-]+)"', source)
    addresses = {f"{kind or 'module'}.{name}" for kind, name in blocks}
    return [f"-target={address}" for address in sorted(addresses - STORE)]
