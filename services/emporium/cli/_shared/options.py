"""Options and checks that several commands share."""

from __future__ import annotations

import argparse
import re
from collections.abc import Collection, Mapping, Sequence
from typing import Any

from emporium.cli._selection.options import Use, declare
from emporium.cli._shared.parser import did_you_mean
from emporium.contracts._rules.limits import ITEM_ID
from emporium.contracts.roles import GROUPS
from emporium.local.errors import CommandLineError, LocalError
from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from emporium.local.readiness import status_of
from emporium.ops.config import settings
from emporium.ops.config.setting_kinds import PREFIX
from emporium.ops.errors import SettingsError

Commands = Any
"""A `CommandSet`, or what `ArgumentParser.add_subparsers` returns."""


def add_data(parser: argparse.ArgumentParser) -> None:
    """Add `--data DIR`."""
    declare(parser, Use(), "data")


def add_names(parser: argparse.ArgumentParser) -> None:
    """Add ROLE-ID, once or more."""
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
    """The processes that these words name: `order-2`, a whole role as `order`, or the leader of a
    group as `order-leader`. Of a role those in one of the `states`, if any is. Raises LocalError,
    with the nearest name."""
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
        elif word != "cache" or set(words) == {"cache"}:  # a list of roles fits every cache mode
            raise LocalError(
                f"unknown process {word!r}{did_you_mean(word, names)}",
                f"use a role, catalog-leader, order-leader or one of: {', '.join(names)}",
            )
    return list(dict.fromkeys(found))


def _leader(launcher: Launcher, role: str) -> str:
    """The name of the replica that leads a group. Raises LocalError between two leaderships."""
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
    """The data folder that `--data` names. Raises LocalError when it can't be one."""
    folder = StoreFolder.at(arguments.data)
    folder.check()
    return folder


def check_settings(
    environ: Mapping[str, str], role: str, options: Mapping[str, str]
) -> settings.Settings:
    """Check the settings of a process before it starts. `options` has the option that stands for a
    setting, by the setting's name in the environment. Raises CommandLineError, which names it."""
    try:
        return settings.read(environ, role)
    except SettingsError as error:
        names = re.compile(rf"{PREFIX}[A-Z_]+")
        text = names.sub(lambda found: options.get(found[0], found[0]), error.detail)
        raise CommandLineError(text) from None


def item_id(text: str) -> str:
    """The argument type of an item ID."""
    if not ITEM_ID.fullmatch(text):
        raise argparse.ArgumentTypeError(
            f"{text!r} must be 1 to 64 characters from A-Z a-z 0-9 . _ -, starting with a letter"
            " or digit"
        )
    return text
