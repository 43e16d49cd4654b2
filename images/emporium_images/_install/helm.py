"""Plans, runs and tests the Helm upgrade."""

import contextlib
import json
import os
import re
import shlex
import subprocess
import sys
import time
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from emporium_images._install import obstacles
from emporium_images._install.rollout import Rollout
from emporium_images._install.target import QUERY_S, Object, Target
from emporium_images.source import REGISTRY, ROOT, Source
from emporium_tools.errors import ProgramError, ToolError
from emporium_tools.programs import run, started

KEEP_VALUES: Final = "--reset-then-reuse-values"
POLL_S: Final = 3
STALLED_S: Final = 20
"""A rollout without progress for this long is explained. A healthy start causes warnings too."""
REJOINING_S: Final = 45
"""Replaces STALLED_S while replicas may be waiting for their peers, which takes up to 35 s."""
WAIT_S: Final = 600
RESERVED: Final = {
    r"-n.*|--namespace(=.*)?": "set NAMESPACE",
    r"--kube(-context|-apiserver|config)(=.*)?": "set CONTEXT or KUBECONFIG",
    r"--(dry-run|output|help)(=.*)?|-[ho].*": "run Helm directly",
    r"(-f=?|--values=)?(-|/dev/stdin)": "put the values into a file",
}
"""Options that would make the upgrade disagree with the other steps, and their alternatives."""


@dataclass(frozen=True, slots=True)
class Plan:
    """An upgrade that passed a dry run."""

    command: list[str]
    is_new: bool
    has_test: bool
    how_to_open: str
    manifest: str
    """The objects of the release and its hooks, as YAML."""
    first_install: list[str]
    """The plain `helm install` that has the same result once the images are loaded."""


def check(options: Sequence[str]) -> None:
    """Raise ToolError if Helm is missing or too old, or if an option is reserved."""
    if KEEP_VALUES not in run(["helm", "upgrade", "--help"], QUERY_S).decode():
        raise ToolError("Helm is too old", "install Helm 3.14 or newer")
    for option in options:
        for pattern, alternative in RESERVED.items():
            if re.fullmatch(pattern, option):
                raise ToolError(f"ARGS cannot contain {option!r}", f"{alternative} instead")


def plan(target: Target, registry: str, source: Source, options: Sequence[str]) -> Plan:
    """Validate the upgrade against the installed release. Raises ToolError."""
    host, _, repository = registry.rpartition("/")
    image = {"registry": host, "repository": repository, "tag": source.version}
    charts = os.path.relpath(ROOT / "charts")
    command = target.helm("upgrade", f"{charts}/emporium", "--install", KEEP_VALUES)
    command += ["--wait", f"--timeout={WAIT_S}s"]
    # Without the permission to create namespaces, this option fails even for an existing one.
    if target.get("namespace", target.namespace) == []:
        command.append("--create-namespace")
    command += ["-f", f"{charts}/install.yaml"]
    tags = {"base": source.version, **source.content_tags}
    command += ["--set", ",".join(f"image.contentTags.{use}={tag}" for use, tag in tags.items())]
    command += ["--set", ",".join(f"image.{key}={value}" for key, value in image.items())]
    release = dry_run(target, command, options)
    _check_images(release["config"]["image"], image, loaded=registry == REGISTRY)
    hooks = release.get("hooks", [])
    how_to_open = "".join(re.findall(r"Open the store:(?:\n.+)+", release["info"]["notes"]))
    return Plan(
        [*command, *options],
        is_new=release["version"] == 1,
        has_test=any("test" in hook["events"] for hook in hooks),
        how_to_open=how_to_open.replace(
            f"kubectl -n {target.namespace}", shlex.join(target.kubectl())
        ),
        manifest="\n---\n".join(each["manifest"] for each in (release, *hooks)),
        first_install=target.helm(
            "install", f"{charts}/emporium", "--create-namespace", "--wait", *options
        ),
    )


def installed_tags(target: Target, registry: str) -> dict[str, str]:
    """The content tags that an earlier run pushed to this registry for the release, if any."""
    command = target.helm("get values", "--output=json")
    try:
        image = (json.loads(run(command, QUERY_S)) or {}).get("image", {})
    except ProgramError:  # there is no release yet
        return {}
    is_same = f"{image.get('registry')}/{image.get('repository')}" == registry
    return dict(image.get("contentTags") or {}) if is_same else {}


def dry_run(target: Target, command: Sequence[str], options: Sequence[str]) -> Object:
    """The release that a command would produce. Raises ToolError."""
    try:
        output = run([*command, "--dry-run=server", "--output=json", *options], QUERY_S)
        return dict(json.loads(output))
    except ProgramError as error:
        if "another operation" not in error.output:
            raise ToolError("Helm rejects the release; nothing was changed", error.output) from None
    # Unlike a rollback or an uninstallation, this leaves the pods, voters and tokens alone.
    pending = "status in (pending-install,pending-upgrade,pending-rollback)"
    unlock = target.kubectl("delete", "secret", "-l", f"owner=helm,name={target.release},{pending}")
    raise ToolError(
        f"another Helm operation on release {target.release} is running, or was killed",
        "wait for it; if it was killed, delete its record and repeat it with the same ARGS:\n"
        + shlex.join(unlock),
    )


def _check_images(actual: Object, expected: Object, *, loaded: bool) -> None:
    changed = [key for key, value in expected.items() if actual.get(key) != value]
    changed += [key for key in ("tags", "digests") if any((actual.get(key) or {}).values())]
    if changed:
        raise ToolError(
            f"ARGS sets image.{changed[0]}, so the store would not run the images of this checkout",
            "remove the value; REGISTRY selects the registry",
        )
    if loaded and actual.get("pullPolicy") == "Always":
        raise ToolError(
            "image.pullPolicy is Always, but loaded images cannot be pulled",
            "set REGISTRY, or add --set image.pullPolicy=IfNotPresent to ARGS",
        )


def upgrade(target: Target, command: Sequence[str], *, quiet: bool = False) -> None:
    """Run the upgrade and show its progress, and unless `quiet` the release's notes. Raises
    ToolError."""
    print(f"+ {shlex.join(command)}", flush=True)
    Rollout(target).require_spare_replicas()
    with started(command, stdout=subprocess.DEVNULL if quiet else sys.stdout, stderr=None) as helm:
        try:
            _follow(target, helm)
        finally:
            # On SIGTERM, Helm marks the release as failed. SIGKILL would leave it locked.
            helm.terminate()
            with contextlib.suppress(subprocess.TimeoutExpired):
                helm.wait(WAIT_S)
    if helm.returncode:
        causes = obstacles.explain(target, Rollout(target))
        inspect = f"inspect the pods: {shlex.join(target.kubectl('get', 'pods'))}"
        raise ToolError(
            "Helm failed; see its error above",
            "\n".join([*(causes or [inspect]), "then repeat the command, including its ARGS"]),
        )


def _follow(target: Target, helm: subprocess.Popen[bytes]) -> None:
    printed, quiet_since = {""}, time.monotonic()
    known_pods: set[str] = set()
    while True:
        with contextlib.suppress(subprocess.TimeoutExpired):
            helm.wait(POLL_S)
            return
        try:
            rollout = Rollout(target)
            lines = [f"Replacing {pod}, which cannot start" for pod in rollout.replace_stuck_pods()]
            lines.append(rollout.progress())
            new_pods = {pod.name for pod in rollout.waiting_pods()} - known_pods
            known_pods |= new_pods
            limit_s = REJOINING_S if rollout.may_be_rejoining() else STALLED_S
            if new_pods or not printed.issuperset(lines):
                quiet_since = time.monotonic()
            elif time.monotonic() - quiet_since >= limit_s:
                quiet_since = time.monotonic()
                causes = obstacles.explain(target, rollout)
                lines += causes
                if any(pod.restoring for pod in rollout.waiting_pods()):
                    lines.append("Helm keeps waiting for the restore.")
                elif causes:
                    lines.append("Helm keeps waiting. To change ARGS, press Ctrl-C.")
        except ToolError as error:  # Helm decides whether the upgrade has failed
            lines = [str(error)]
        for line in lines:
            if line not in printed:
                printed.add(line)
                print(line, flush=True)


def smoke_test(target: Target) -> None:
    """Run `helm test`. Raises ToolError with the test's log."""
    command = target.helm("test", "--logs", f"--timeout={WAIT_S}s")
    print(f"+ {shlex.join(command)}", flush=True)
    try:
        run(command, WAIT_S + QUERY_S)
    except ProgramError as error:
        log = error.output.rpartition("POD LOGS: ")[2].strip()
        raise ToolError("the release is installed, but its test failed", log) from None
