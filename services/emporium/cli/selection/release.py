"""Finds a store on Kubernetes, and its pods. Functions raise LocalError."""

import argparse
import contextlib
import json
import shlex
import sys
from dataclasses import replace
from typing import Any, Final

from emporium.cli.selection.options import is_remote, use_of
from emporium.cli.shared.console import Console
from emporium.local.errors import CommandLineError, LocalError
lazy from emporium.admin.backup.pods import Pods
lazy from emporium.core.storage.row_table import Progress

Pod = dict[str, Any]
_COMPONENT: Final = "app.kubernetes.io/component"


def release_of(arguments: argparse.Namespace) -> Pods | None:
    """Find the store that `--namespace` selects. Returns None without that option."""
    chosen = is_remote(arguments) and vars(arguments).get("namespace")
    return find(arguments) if chosen else None


def find(arguments: argparse.Namespace, progress: Progress = lambda _: None) -> Pods:
    """Find the store in `--namespace`. If the command writes, print the store's name on standard
    error."""
    context = vars(arguments).get("context") or ""
    if not context:
        # Read the current context once and pass it to every kubectl call. Otherwise a concurrent
        # `kubectl config use-context` could redirect this command to another cluster.
        with contextlib.suppress(LocalError):  # kubectl in a pod has no context
            context = Pods(arguments.namespace, "").run("config", "current-context").strip()
    release = Pods(arguments.namespace, arguments.store or "", progress=progress, context=context)
    if not release.store:
        release = replace(release, store=_only_store(release))
    if use_of(arguments).writes:
        Console(sys.stderr).line(f"Using {name_of(release)}.", "dim")
    return release


def name_of(release: Pods) -> str:
    """Describe a store for messages, as in "shop in namespace sales of context prod"."""
    return f"{release.store} in {_place(release)}"


def _place(release: Pods) -> str:
    return f"namespace {release.namespace}{release.context and f' of context {release.context}'}"


def _stores(release: Pods) -> list[str]:
    """The names of the stores in the namespace. Raises LocalError if there are none."""
    labels = f"app.kubernetes.io/part-of=emporium,{_COMPONENT}=catalog"
    if not (found := release.run("get", "statefulsets", "-l", labels, "-o", "name").split()):
        raise LocalError(
            f"there is no store in {_place(release)}", "check --namespace and --context"
        )
    return [each.partition("/")[2].removesuffix("-catalog") for each in found]


def _only_store(release: Pods) -> str:
    if len(stores := _stores(release)) > 1:
        raise CommandLineError(
            f"there are {len(stores)} stores in {_place(release)}",
            f"pass --store with one of: {', '.join(stores)}",
        )
    return stores[0]


def running_pods(release: Pods, role: str, timeout_s: float | None = None) -> list[Pod]:
    """The running pods of a role, with ready pods first and terminating pods last. Raises
    LocalError if there are none."""
    # kubectl's own --request-timeout would make it ignore the service account of a pod.
    listing = release.run(
        "get", "pods", "-l", f"{_COMPONENT}={role}", "-o", "json", timeout_s=timeout_s
    )
    pods = [
        pod
        for pod in json.loads(listing)["items"]
        if pod["metadata"]["name"].rpartition("-")[0] == f"{release.store}-{role}"
    ]
    if running := [pod for pod in pods if pod["status"].get("phase") == "Running"]:
        return sorted(running, key=_rank)
    if not pods and release.store not in (stores := _stores(release)):
        raise LocalError(
            f"there is no store {name_of(release)}",
            f"pass --store with one of: {', '.join(stores)}",
        )
    raise LocalError(f"no {role} pod of {name_of(release)} is running", pods_hint(release))


def _rank(pod: Pod) -> tuple[bool, bool]:
    conditions = {each["type"]: each["status"] for each in pod["status"].get("conditions", ())}
    return "deletionTimestamp" in pod["metadata"], conditions.get("Ready") != "True"


def pods_hint(release: Pods) -> str:
    """Advice for a store whose pods cannot be reached."""
    return f"see `{shlex.join(release.command('get', 'statefulsets,pods'))}`"
