"""Parses and stores the election modes of a store's groups (the `--mode` option).

`--mode raft` sets both groups, and `--mode catalog=primary-backup,order=leader` sets them
separately. A group keeps the mode with which it was formed (PROTOCOL 1.12).
"""

import argparse
from collections.abc import Mapping
from typing import Any, Final

from emporium.core.contracts.roles import GROUPS
from emporium.core.ops.config.settings import MODES

DEFAULT_MODE: Final = MODES[0]
OTHER_MODE: Final = (
    "to change the mode, run `emporium backup FILE`, then `emporium restore FILE --mode MODE`"
)


def modes(text: str) -> dict[str, str]:
    """Parse the value of `--mode` into modes by role. Used as an argparse type."""
    pairs = [part.partition("=") for part in text.split(",")]
    named = {role: mode for role, equals, mode in pairs if equals}
    if len(pairs) == 1 and not named:
        named = dict.fromkeys(GROUPS, text)
    if (len(named) != len(pairs) and len(pairs) > 1) or not named.keys() <= {*GROUPS}:
        raise argparse.ArgumentTypeError(f"{text!r} must be MODE or catalog=MODE,order=MODE")
    for mode in named.values():
        if mode not in MODES:
            known = ", ".join(MODES)
            raise argparse.ArgumentTypeError(f"unknown mode {mode!r}; choose one of: {known}")
    return named


def add_mode(parser: argparse._ActionsContainer, default: str) -> None:
    """Add the `--mode` option to a parser."""
    parser.add_argument(
        "--mode",
        type=modes,
        default={},
        help=f"leader election mode ({', '.join(MODES)}) of both groups,"
        f" or catalog=MODE,order=MODE (default: {default})",
    )


def settings_of(chosen: Mapping[str, str]) -> tuple[tuple[str, str], ...]:
    """Convert `chosen` (modes by role) to settings, named without the `EMPORIUM_` prefix."""
    return tuple((f"{role.upper()}_MODE", chosen[role]) for role in GROUPS if role in chosen)


def recorded(store: Mapping[str, Any]) -> dict[str, str]:
    """The modes in a store.json, or the default mode if an earlier release recorded none."""
    return {role: str(store.get(f"{role}_mode", DEFAULT_MODE)) for role in GROUPS}


def as_record(chosen: Mapping[str, str]) -> dict[str, str]:
    """Convert `chosen` (modes by role) to fields of store.json."""
    return {f"{role}_mode": chosen.get(role, DEFAULT_MODE) for role in GROUPS}
