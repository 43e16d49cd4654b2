"""Finds a store on Kubernetes, its pods and its credentials. Functions raise LocalError."""

from __future__ import annotations

import argparse
import sys
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from emporium.cli._selection.options import is_remote, use_of
from emporium.cli.console import Console
from emporium.local.errors import CommandLineError, LocalError

if TYPE_CHECKING:
    from emporium.admin._backup.pods import Pods
    from emporium.storage.row_table import Progress

_COMPONENT: Final = "app.kubernetes.io/component"


def release_of(arguments: argparse.Namespace) -> Pods | None:
    """The store on Kubernetes, if the options choose one."""
    chosen = is_remote(arguments) and vars(arguments).get("namespace")
    return find(arguments) if chosen else None


def find(arguments: argparse.Namespace, progress: Progress = lambda _: None) -> Pods:
    """The store in `--namespace`. For a command that writes, it is named on standard error."""
    from emporium.admin._backup.pods import Pods  # noqa: PLC0415 (slow to import)

    release = Pods(arguments.namespace, arguments.store or "", progress=progress)
    if not release.store:
        release = replace(release, store=_only_store(release))
    if use_of(arguments).writes:
        Console(sys.stderr).line(f"Using {name_of(release)}.", "dim")
    return release


def name_of(release: Pods) -> str:
    """The store, its namespace and its context, for messages."""
    return f"{release.store} in {_place(release)}"


def _place(release: Pods) -> str:
    return f"namespace {release.namespace}"


def _stores(release: Pods) -> list[str]:
    """At least one name."""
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
