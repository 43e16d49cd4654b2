"""Options and checks that several commands share."""

import argparse
from collections.abc import Collection, Sequence
from typing import Any

from emporium.cli.selection.options import Use, declare
from emporium.cli.shared.usage import did_you_mean
from emporium.core.contracts.roles import GROUPS
from emporium.core.contracts.rules.limits import ITEM_ID
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from emporium.local.readiness import status_of

Commands = Any
"""A `CommandSet`, or what `ArgumentParser.add_subparsers` returns."""


def add_data(parser: argparse.ArgumentParser) -> None:
    """Add `--data DIR`."""
    declare(parser, Use(), "data")


def add_names(parser: argparse.ArgumentParser) -> None:
    """Add a positional argument for one or more process names."""
    parser.add_argument(
        "names",
        metavar="ROLE-ID",
        nargs="+",
        help="a process (catalog-0), a whole role (catalog) or a group's leader (catalog-leader)",
    )


def add_json(parser: argparse.ArgumentParser) -> None:
    """Add `--json`."""
    parser.add_argument("--json", action="store_true", help="print the result as JSON")


def chosen_names(
    launcher: Launcher, words: Sequence[str], states: Collection[str] = ()
) -> list[str]:
    """Resolve words to process names. A word is a process (`order-2`), a role (`order`) or a
    group's leader (`order-leader`).

    A role selects its processes that are in one of `states`, or all its processes if none matches.
    Raises LocalError for an unknown word, and suggests the closest name. In a store without a
    cache, the word `cache` is ignored unless it is the only word.
    """
    found: list[str] = []
    for word in words:
        role = word.removesuffix("-leader")
        names = [endpoint.name for endpoint in launcher.plan.endpoints]
        if role != word and role in GROUPS:
            found.append(_leader(launcher, role))
        elif endpoints := launcher.plan.of(word):
            members = [endpoint.name for endpoint in endpoints]
            found += [each for each in members if launcher.state(each) in states] or members
        elif word in names:
            found.append(word)
        elif word != "cache" or set(words) == {"cache"}:
            raise LocalError(
                f"unknown process {word!r}{did_you_mean(word, names)}",
                f"use a role, catalog-leader, order-leader or one of: {', '.join(names)}",
            )
    return list(dict.fromkeys(found))


def _leader(launcher: Launcher, role: str) -> str:
    """The name of a group's leader. Raises LocalError if the group has none."""
    statuses = {endpoint.name: status_of(endpoint) for endpoint in launcher.plan.of(role)}
    leading = {
        name: int(status.get("epoch", 0))
        for name, status in statuses.items()
        if status and status.get("leading")
    }
    if not leading:
        raise LocalError(f"the {role} group has no leader", "retry after the election")
    return max(leading, key=lambda name: leading[name])


def folder_of(arguments: argparse.Namespace) -> StoreFolder:
    """The data directory that `--data` names. Raises LocalError if the path is unusable."""
    folder = StoreFolder.at(arguments.data)
    folder.check()
    return folder


def item_id(text: str) -> str:
    """Validate an item ID, as an argparse `type`."""
    if not ITEM_ID.fullmatch(text):
        raise argparse.ArgumentTypeError(
            f"{text!r} must be 1 to 64 characters from A-Z a-z 0-9 . _ -, starting with a letter"
            " or digit"
        )
    return text
