"""Runs the chart's test Job on an installed store, and shows its progress.

Helm only renders the Job and its permissions, with the release's values. They are created outside
the release, so no pod is replaced, and no later upgrade starts the Job again. The Job owns the
permissions, so deleting it removes everything.
"""

import itertools
import json
import os
import re
import shlex
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Final

from emporium_images._install import helm, obstacles
from emporium_images._install.rollout import Rollout
from emporium_images._install.target import QUERY_S, Object, Target
from emporium_images.source import ROOT
from emporium_tools.errors import ToolError
from emporium_tools.programs import run, started

TEMPLATES: Final = r"(?m)^# Source: .*/templates/client/(job|rbac|networkpolicy)\.yaml$"
REPORT_BEGIN, REPORT_END = "--- report ---", "--- end of report ---"
REPORTS: Final = ROOT / "output" / "test-job"
POLL_S: Final = 1.0
START_S: Final = 60.0
"""How long the cluster may report an obstacle before the Job is abandoned."""
KEPT_S: Final = 600
"""How long a finished Job stays if this program was killed."""


def run_job(target: Target, names: Sequence[str]) -> None:
    """Run the named scenarios, or those that fit the store. Raises ToolError unless they pass."""
    helm.check([])
    target.log_in()
    began = time.monotonic()
    report, failure = execute(target, names)
    saved = f" Report: {_save(target, report)}" if report else ""
    took = f"after {time.monotonic() - began:.0f} s"
    if failure:
        raise ToolError(f"the test Job failed {took}{failure}.{saved}")
    if not report:
        raise ToolError("the test Job ended without a report, so nothing is known to have passed")
    print(f"The test Job passed {took}.{saved}")


def execute(
    target: Target,
    names: Sequence[str],
    sift: Callable[[Iterator[str]], Iterator[str]] = iter,
    adapt: Callable[[Object, list[Object]], None] = lambda _job, _permissions: None,
) -> tuple[list[str], str]:
    """Run the Job, and show the lines of its log that `sift` passes on. `adapt` may change the
    Job and its permissions first. Returns the report's lines, and the cause if the Job has failed.
    Raises ToolError if it cannot run."""
    owner = next(iter(Rollout(target).sets.values()), None)
    if owner is None:
        raise ToolError(
            f"namespace {target.namespace} has no store with the release name {target.release}",
            "install it first, or set NAMESPACE, RELEASE or CONTEXT",
        )
    job, permissions = render(target, names)
    adapt(job, permissions)
    name = job["metadata"]["name"]
    _require_no_other_run(target)
    _delete(target, name)
    job["spec"] |= {"suspend": True, "ttlSecondsAfterFinished": KEPT_S}
    # The name is a lock: of two simultaneous runs, one fails here. The owner takes the Job along
    # when the store is uninstalled.
    created = _create(target, job, owner)
    try:
        _start(target, created, permissions)
        report = _show(sift(_log(target, name)))
        failure = _failure(target, name)
    finally:
        _delete(target, name)
    return report, failure


def render(target: Target, names: Sequence[str]) -> tuple[Object, list[Object]]:
    """The Job and its permissions, under names that the release does not use. The chart rejects a
    real shop here, before anything is created."""
    values = {"enabled": True, "run": "scenarios", "args": list(names)}
    options = [f"--set-json=client.job.{key}={json.dumps(value)}" for key, value in values.items()]
    chart = os.path.relpath(ROOT / "charts" / "emporium")
    release = helm.dry_run(target, target.helm("upgrade", chart, helm.KEEP_VALUES), options)
    documents = re.split(r"(?m)^---$", release["manifest"])
    objects = target.parse([each for each in documents if re.search(TEMPLATES, each)])
    (job,) = (each for each in objects if each["kind"] == "Job")
    permissions = [each for each in objects if each["kind"] not in ("Job", "ServiceAccount")]
    name = job["metadata"]["name"].rpartition("-")[0] + "-test"
    for each in (job, *permissions):
        each["metadata"]["name"] = name
        each["metadata"]["labels"].pop("app.kubernetes.io/managed-by", None)
        if "roleRef" in each:
            each["roleRef"]["name"] = name
    return job, permissions


def _require_no_other_run(target: Target) -> None:
    """Two runs would delete each other's pods. A suspended Job was abandoned while it started."""
    for job in target.get("jobs", f"{target.selector},app.kubernetes.io/component=client") or []:
        if _end(job) is None and not job["spec"].get("suspend"):
            name = f"job/{job['metadata']['name']}"
            raise ToolError(
                f"{name} is still running on this store",
                f"follow it: {shlex.join(target.kubectl('logs', '--follow', name))}\n"
                f"or stop it: {shlex.join(target.kubectl('delete', name))}",
            )


def _start(target: Target, job: Object, permissions: Sequence[Object]) -> None:
    """Give a suspended Job its permissions, and resume it."""
    for each in permissions:
        _create(target, each, job)
    name = f"job/{job['metadata']['name']}"
    run(target.kubectl("patch", name, '--patch={"spec":{"suspend":false}}'), QUERY_S)
    print(f"Started {name}, which deletes pods and places orders. Ctrl-C stops it.", flush=True)


def _create(target: Target, resource: Object, owner: Object) -> Object:
    reference = {key: owner[key] for key in ("apiVersion", "kind")}
    reference |= {key: owner["metadata"][key] for key in ("name", "uid")}
    resource["metadata"]["ownerReferences"] = [reference]
    command = target.kubectl("create", "--output=json", "--filename=-")
    return dict(json.loads(run(command, QUERY_S, stdin=json.dumps(resource).encode())))


def _delete(target: Target, name: str) -> None:
    """Delete the Job, and wait until its pod and its permissions are gone."""
    options = ("--ignore-not-found", "--cascade=foreground")
    run(target.kubectl("delete", "job", name, *options), QUERY_S)


def _job(target: Target, name: str) -> Object:
    found = target.get("job", name)
    if not found:
        raise ToolError(f"job/{name} was deleted before it finished")
    return found[0]


def _end(job: Object) -> Object | None:
    """The condition with which a Job has finished, if it has."""
    conditions = job.get("status", {}).get("conditions", [])
    ends = (each for each in conditions if each["type"] in ("Complete", "Failed"))
    return next((each for each in ends if each["status"] == "True"), None)


def _log(target: Target, name: str) -> Iterator[str]:
    """Each line of the Job's log, once, until the Job has finished. A lost connection is resumed.
    Raises ToolError if the pod cannot start."""
    seen, began = 0, time.monotonic()
    while True:
        finished = _end(_job(target, name)) is not None
        pods = target.get("pods", f"--selector=job-name={name}") or []
        if pods and pods[0]["status"]["phase"] != "Pending":
            command = target.kubectl("logs", "--follow", pods[0]["metadata"]["name"])
            with started(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as kubectl:
                for number, line in enumerate(kubectl.stdout or ()):
                    if number >= seen and line.endswith(b"\n"):
                        seen += 1
                        yield line.decode(errors="replace").rstrip()
        elif not seen and time.monotonic() - began > START_S:
            causes = obstacles.explain(target, Rollout(target))
            if own := [cause for cause in causes if cause.startswith(name)]:
                raise ToolError("the test Job cannot start", "\n".join(own))
        if finished:
            return
        time.sleep(POLL_S)


def _show(lines: Iterator[str]) -> list[str]:
    """Print the progress, and the verdict at the end of the report. Returns the report's lines."""
    report: list[str] = []
    for line in lines:
        if line == REPORT_BEGIN:
            report += itertools.takewhile(REPORT_END.__ne__, lines)
            verdict = next(filter(None, reversed(report)), "")
            print("\n" + verdict.replace("**", ""), flush=True)
        else:
            print(line, flush=True)
    return report


def _failure(target: Target, name: str) -> str:
    """Empty if the Job has succeeded. Otherwise the cause, in parentheses."""
    end = _end(_job(target, name)) or {}
    if end.get("type") == "Complete":
        return ""
    cause = end.get("message", "no result")
    if end.get("reason") == "BackoffLimitExceeded":  # the program has ended by itself
        for pod in target.get("pods", f"--selector=job-name={name}") or []:
            for container in pod["status"].get("containerStatuses", []):
                state = container["state"].get("terminated", {})
                cause = f"exit code {state.get('exitCode')}"
                if state.get("reason") == "OOMKilled":
                    cause = "out of memory; raise client.resources.limits.memory"
    return f" ({cause})"


def _save(target: Target, report: Sequence[str]) -> Path:
    path = REPORTS / f"{target.namespace}-{target.release}.md"
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text("\n".join(report) + "\n", encoding="utf-8")
    return Path(os.path.relpath(path))
