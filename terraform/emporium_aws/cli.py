"""The command line: one verb for each make target."""

from __future__ import annotations

import argparse
import io
import json
import os
import re
import shlex
import signal
import sys
from collections.abc import Callable, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

from emporium_aws import cost, e2e, push, store, tools
from emporium_aws.cloud import Cloud
from emporium_aws.commands import Runner
from emporium_aws.down import down
from emporium_aws.kubernetes_orphans import refuse_another_cluster
from emporium_aws.settings import ROOT, Settings, check, is_stand_in, region_of
from emporium_aws.state import State, environment
from emporium_aws.terraform import Terraform, configure, stage
from emporium_tools.errors import ToolError

INTERRUPTED: Final = 130
ESSENTIAL: Final = re.compile(r"\baws_(vpc|eks_cluster|kms_key|ecr_repository)\.")
"""Without one of these resources the environment is another one."""
NEXT: Final = "next: make images aws-push aws-install, then aws-e2e; make aws-down destroys it"


class Work:
    """One verb on one environment."""

    def __init__(self, settings: Settings) -> None:
        self.settings = settings
        self.runner = Runner(settings.dry_run, root=settings.root)
        self.account = tools.SAMPLE_ACCOUNT

    def begin(self, *names: str) -> None:
        """Check tools and credentials, and print the account. Raises ToolError."""
        runner, settings = self.runner, self.settings
        tools.need(runner, *names)
        if not settings.dry_run:
            settings.folder.mkdir(parents=True, exist_ok=True)
        # All programs use one region, and no pager that waits for a key.
        for name in ("AWS_REGION", "AWS_DEFAULT_REGION"):
            runner.export(name, settings.region)
        runner.export("AWS_PAGER", "")
        configure(runner, settings.folder)
        caller = tools.caller(runner)
        self.account = caller.account
        self._check_place()
        runner.say(
            f"Environment {settings.name} in {settings.region}, account {caller.account},"
            f" as {caller.arn}"
        )

    @property
    def _place(self) -> dict[str, str]:
        return {"region": self.settings.region, "account": self.account}

    def _check_place(self) -> None:
        """Raises ToolError when aws-up has created the environment in another region or account:
        aws-down would find nothing there and report that nothing is left."""
        file = self.settings.place
        if self.settings.dry_run or not file.is_file():
            return
        noted = json.loads(file.read_text("utf-8"))
        if noted != self._place:
            raise ToolError(
                f"{self.settings.name} was created in {noted['region']}, account"
                f" {noted['account']}, but this run uses {self.settings.region}, account"
                f" {self.account}",
                f"pass REGION={noted['region']} and use that account's credentials, or choose"
                " another NAME\n(if the environment no longer exists, delete"
                f" {self.settings.shown(file)})",
            )

    def note_place(self) -> None:
        """Write down region and account, before anything is created."""
        if not self.settings.dry_run:
            self.settings.place.write_text(json.dumps(self._place) + "\n", "utf-8")

    @property
    def state(self) -> State:
        """The bucket of the state."""
        return State(self.runner, self.settings, self.account)

    def connected(self) -> Terraform:
        """The environment's Terraform, connected with its state. Raises ToolError when there is
        none yet."""
        if not self.state.ready(sample=True):
            raise ToolError(f"environment {self.settings.name} does not exist", "make aws-up")
        terraform = environment(self.runner, self.settings)
        self.state.connect(terraform)
        if self.settings.unlock:
            terraform.unlock(self.settings.unlock)
        return terraform

    def outputs(self) -> store.Outputs:
        """Terraform's outputs of the environment. Raises ToolError when it isn't complete."""
        sample = store.Outputs.sample(self.settings, self.account)
        return store.Outputs.read(self.connected().outputs(sample))

    def planned(self) -> tuple[Terraform, Path]:
        """Plan on the state, or plan everything when there is no state yet, and print the cost.
        Raises ProgramError."""
        self.runner.step("Plan")
        if self.state.ready(sample=False):
            terraform = self.connected()
        else:
            self.runner.say("No state exists yet; planning a new environment")
            source = self.settings.root / "terraform"
            folder = stage(self.runner, source, self.settings.folder / "preview")
            terraform = environment(self.runner, self.settings, folder)
            terraform.init()
        plan = self.settings.folder / "plan"
        found = terraform.plan(plan)
        if not self.settings.dry_run:
            _print_cost(self.runner, found)
            check_deletions(self.runner, found)
        return terraform, plan

    def tag(self) -> str:
        """The tag of the pushed images: the setting, else the archive's. Raises ToolError."""
        return self.settings.tag or push.read(self.settings).tag

    def digests(self, outputs: store.Outputs) -> dict[str, str]:
        """The digests of the pushed images. Raises ToolError when one is missing."""
        return store.digests(self.runner, outputs.repository, self.tag())


def check_deletions(runner: Runner, plan: Any) -> None:
    """Print what the plan deletes. Raises ToolError when an essential resource is among it."""
    deleted = [
        str(change["address"])
        for change in plan.get("resource_changes", [])
        if "delete" in change.get("change", {}).get("actions", [])
    ]
    if not deleted:
        return
    runner.step("These resources would be deleted or replaced")
    for address in deleted:
        runner.say(f"  {address}")
    essential = [address for address in deleted if ESSENTIAL.search(address)]
    if essential:
        raise ToolError(
            f"this plan would delete essential resources: {', '.join(essential)}",
            "pass the same VARS as last time, run `make aws-down` first, or choose another NAME",
        )


def _print_cost(runner: Runner, plan: Any) -> None:
    runner.step("Estimated monthly cost in USD at us-east-1 list prices (see terraform/README.md)")
    runner.say(cost.table(cost.estimate(plan)))
    given = plan.get("variables", {}).get("api_allowed_cidrs", {}).get("value")
    if not given:
        runner.say(
            "  api_allowed_cidrs is empty: kubectl and Helm will reach the cluster from inside the"
            " VPC only"
        )


def aws_plan(work: Work) -> int:
    """Print what aws-up would change, and its cost."""
    work.begin("terraform", "aws")
    work.planned()
    work.runner.done("aws-plan: nothing was changed")
    return 0


def aws_up(work: Work) -> int:
    """Create or change the environment, after a confirmation."""
    work.begin("terraform", "aws")
    settings = work.settings
    refuse_another_cluster(Cloud(work.runner), settings)
    terraform, plan = work.planned()
    cost.confirm(
        f"\nAWS will charge account {work.account} until you run `make aws-down`.",
        yes=settings.yes,
        dry_run=settings.dry_run,
        say=work.runner.say,
    )
    work.note_place()
    if not work.state.ready(sample=False):
        work.state.make()
        terraform = environment(work.runner, settings)
        work.state.connect(terraform)
        work.runner.step("Plan against the remote state")
        terraform.plan(plan)
    work.runner.step("Apply (a new environment takes about 20 minutes)")
    terraform.apply(plan)
    plan.unlink(missing_ok=True)
    work.runner.done(f"aws-up: {settings.name} is ready; {NEXT}")
    return 0


def aws_push(work: Work) -> int:
    """Push the images of `make images` to the registry."""
    tool = tools.pusher(work.runner)
    if not work.settings.dry_run:
        push.read(work.settings)  # a missing archive is reported before any question to AWS
    work.begin("terraform", "aws", tool)
    tag = push.push(work.runner, work.settings, work.outputs(), tool)
    work.runner.done(f"aws-push: the images are in the registry with tag {tag}")
    return 0


def aws_install(work: Work) -> int:
    """Install the store or upgrade it, and test it."""
    work.begin("terraform", "aws", "kubectl", "helm")
    outputs = work.outputs()
    digests = work.digests(outputs)
    found = store.Store(work.runner, work.settings)
    work.runner.step("Install the store")
    found.reach(outputs.cluster_name)
    found.prepare()
    values = store.chart_values(outputs, digests)
    if work.settings.spread:
        values["spread"] = work.settings.spread
    found.install(values)
    e2e.show_places(work.runner, found)
    found.test()
    kubeconfig = work.settings.shown(work.settings.kubeconfig)
    work.runner.done(
        f"aws-install: the store is ready. export KUBECONFIG={kubeconfig}\n"
        f"  kubectl -n {store.NAMESPACE} port-forward service/{store.RELEASE}-frontend 8000"
    )
    return 0


def aws_e2e(work: Work) -> int:
    """Run the scenarios in the cluster and gather their report; 1 when one didn't pass."""
    work.begin("terraform", "aws", "kubectl", "helm")
    outputs = work.outputs()
    digests = work.digests(outputs)
    store.Store(work.runner, work.settings).reach(outputs.cluster_name)
    return 0 if e2e.run(work.runner, work.settings, outputs, digests) else 1


def aws_down(work: Work) -> int:
    """Remove everything, data included, after a confirmation."""
    work.begin("terraform", "aws", "kubectl", "helm")
    settings = work.settings
    cost.confirm(
        f"\nThis destroys environment {settings.name} in {settings.region}, account"
        f" {work.account},\nincluding the cluster, all volumes and orders, the images and the"
        " state.\nThis cannot be undone.",
        yes=settings.yes,
        dry_run=settings.dry_run,
        say=work.runner.say,
    )
    down(work.runner, settings, work.account)
    if not settings.dry_run and not settings.keep_state:
        settings.place.unlink(missing_ok=True)
    work.runner.done(
        f"aws-down: removed environment {settings.name} from {settings.region}, account"
        f" {work.account}"
    )
    return 0


def aws_all(work: Work) -> int:
    """The whole distributed run in an environment of its own: create it, deploy a store, run the
    scenarios, gather their logs, and remove it all, also after a failure; 1 when a scenario didn't
    pass. Raises ToolError when the environment exists, for its data would be lost."""
    settings, runner = work.settings, work.runner
    tool = tools.pusher(runner)
    if not settings.dry_run:
        push.read(settings)
    work.begin("terraform", "aws", "kubectl", "helm", tool)
    if work.state.exists(sample=False):
        raise ToolError(
            f"environment {settings.name} already exists; aws-all would destroy it and its data",
            "choose another NAME, or run `make aws-down` first",
        )
    cost.confirm(
        f"\nAWS will charge account {work.account} for environment {settings.name} for about"
        " an hour.\nThe environment is destroyed afterwards, even if the run fails.",
        yes=settings.yes,
        dry_run=settings.dry_run,
        say=runner.say,
    )
    work.settings = replace(settings, yes=True)
    try:
        aws_up(work)
        aws_push(work)
        return aws_e2e(work)
    except (ToolError, ValueError, KeyboardInterrupt) as error:
        runner.say(f"\n{error or 'Interrupted'}\nRun aborted; destroying {settings.name}")
        raise
    finally:
        aws_down(work)


VERBS: Final[dict[str, Callable[[Work], int]]] = {
    "plan": aws_plan,
    "up": aws_up,
    "push": aws_push,
    "install": aws_install,
    "e2e": aws_e2e,
    "down": aws_down,
    "all": aws_all,
}


def settings_of(arguments: Sequence[str]) -> tuple[str, Settings]:
    """The verb and the settings of a command line. Raises ToolError."""
    parser = argparse.ArgumentParser(
        prog="terraform/aws.py",
        description="Manage an Emporium environment on AWS (see docs/AWS.md).",
    )
    add = parser.add_argument
    add("verb", choices=VERBS, help="Action to run; each corresponds to a `make aws-*` target.")
    add("--name", default="emporium", help="Environment name (default: emporium).")
    add(
        "--region",
        default="",
        help="AWS region (default: $AWS_REGION, $AWS_DEFAULT_REGION or us-east-1).",
    )
    add(
        "--var-file",
        action="append",
        default=[],
        type=Path,
        help="Terraform variables file; repeatable (default: none).",
    )
    add(
        "--values",
        action="append",
        default=[],
        type=Path,
        help="Helm values file; repeatable (default: none).",
    )
    add("--tag", default="", help="Image tag (default: the version and a hash of the images).")
    add(
        "--spread",
        default="",
        help="Pod placement: none, soft or nodes (default: soft; e2e uses nodes if there is a"
        " node for every pod).",
    )
    add(
        "--args",
        default="",
        help=f"Arguments for the scenario job, as one string (default: {' '.join(e2e.SCENARIOS)}).",
    )
    add(
        "--unlock",
        default="",
        metavar="ID",
        help="Release the state lock with this ID, left by a killed run.",
    )
    add(
        "--keep-state",
        action="store_true",
        help="Keep the state bucket when destroying the environment.",
    )
    add(
        "--patience",
        type=int,
        default=600,
        metavar="S",
        help="Seconds to wait for AWS to finish deletions (default: 600).",
    )
    add("--dry-run", action="store_true", help="Print the commands without running them.")
    add("--yes", action="store_true", help="Skip confirmation prompts.")
    given = parser.parse_args(arguments)
    settings = Settings(
        name=given.name,
        region=region_of(given.region, os.environ),
        dry_run=given.dry_run,
        yes=given.yes,
        variables=tuple(given.var_file),
        values=tuple(path.resolve() for path in given.values),
        tag=given.tag,
        spread=given.spread,
        arguments=tuple(shlex.split(given.args)),
        unlock=given.unlock,
        keep_state=given.keep_state,
        patience_s=given.patience,
        stand_in=is_stand_in(),
        root=ROOT,
    )
    return given.verb, check(settings)


def main(arguments: Sequence[str] | None = None) -> int:
    """0: done; 1: an error, or a scenario didn't pass; 130: interrupted."""
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(line_buffering=True)  # also into a pipe
    try:
        verb, settings = settings_of(sys.argv[1:] if arguments is None else arguments)
        work = Work(settings)
        signal.signal(signal.SIGTERM, work.runner.terminate)
        return VERBS[verb](work)
    except ToolError as error:
        print(f"\naws: {error.problem}", file=sys.stderr)
        for line in error.remedy.splitlines():
            print(f"aws:   {line}", file=sys.stderr)
        return 1
    except json.JSONDecodeError as error:
        print(f"\naws: a response is not valid JSON: {error.doc[:200]!r}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        print(
            "\naws: interrupted. Run the same target to resume, or aws-down to clean up.",
            file=sys.stderr,
        )
        return INTERRUPTED
