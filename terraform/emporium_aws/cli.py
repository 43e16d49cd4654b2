"""The command line: one verb for each make target."""

import io
import sys
from collections.abc import Callable

from emporium_aws import deploy, down, e2e, push, settings
from emporium_aws.environment import Environment
from emporium_tools import signals
from emporium_tools.errors import ToolError


def run_all(env: Environment) -> None:
    """Create an environment, run the scenarios, and destroy it even after a failure."""
    if env.resources:
        remedy = "choose another NAME, or run `make aws-down` first"
        raise ToolError(f"{env.title} already exists, and aws-all would destroy it", remedy)
    env.set_defaults({"keep_data": False})
    env.runner.require("kubectl", "helm")
    push.builder(env)
    if not deploy.plan(env).get("api_allowed_cidrs") and not env.options.dry_run:
        raise ToolError("the tests could not reach the cluster", "set api_allowed_cidrs in VARS")
    env.confirm(f"AWS bills for {env.title} for about an hour. It is destroyed afterwards.")
    env.options.yes = True
    try:
        deploy.apply_infrastructure(env)
        push.push(env)
        e2e.run(env)
    finally:
        env.reload()
        down.down(env)


VERBS: dict[str, Callable[[Environment], object]] = {
    "plan": deploy.plan,
    "up": deploy.up,
    "push": push.push,
    "install": deploy.install,
    "e2e": e2e.run,
    "down": down.down,
    "all": run_all,
}


def main(arguments: list[str] | None = None) -> int:
    """Return 0 on success, 1 after an error or a failed scenario, and 130 after an interrupt."""
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(line_buffering=True)
    signals.unwind()
    try:
        options = settings.parse(list(VERBS), arguments)
        VERBS[options.verb](Environment(options))
    except (ToolError, OSError, ValueError) as error:
        print(f"\naws: {error}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        print("\naws: interrupted. Run the target again, or aws-down to clean up.", file=sys.stderr)
        return 130
    if options.dry_run:
        print("\nDry run: nothing was run")
    return 0
