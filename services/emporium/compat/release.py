"""The module `cli._release` of release 0.4.0: options that select a store on Kubernetes."""

from __future__ import annotations

import argparse
from typing import TYPE_CHECKING

from emporium._tools.local.errors import CommandLineError

if TYPE_CHECKING:
    from emporium._tools.admin.backup.pods import Pods

__all__ = ["add_release", "release_of"]


def add_release(parser: argparse.ArgumentParser) -> None:
    """Add `--namespace` and `--store`."""
    parser.add_argument(
        "--namespace", help="Kubernetes namespace of the store (default: use --data)"
    )
    parser.add_argument(
        "--store",
        metavar="NAME",
        help="prefix of the store's StatefulSet names, as in NAME-catalog"
        " (default: none; required with --namespace)",
    )


def release_of(arguments: argparse.Namespace) -> Pods | None:
    """Return the store on Kubernetes that `--namespace` and `--store` select, or None if neither
    option is given. Raises CommandLineError."""
    namespace, store = vars(arguments).get("namespace"), vars(arguments).get("store")
    if namespace is None and store is None:
        return None
    if arguments.data or not (namespace and store):
        raise CommandLineError("give either --data, or both --namespace and --store")
    from emporium._tools.admin.backup.pods import Pods  # noqa: PLC0415 (slow to import)

    return Pods(namespace, store)
