"""Builds command-line options from the definitions of the EMPORIUM_* settings."""

import argparse
from functools import partial
from typing import Any

from emporium.core.ops.config.arguments import of_kind
from emporium.core.ops.config.setting_kinds import FLAG, Setting


def option_of(setting: Setting[Any]) -> str:
    """Return a setting's option name, such as `--cache-mode` for EMPORIUM_CACHE_MODE."""
    return "--" + setting.name.lower().replace("_", "-")


def checked(setting: Setting[Any], text: str) -> str:
    """Return `text` if the setting allows it. Raises ArgumentTypeError."""
    of_kind(setting.kind)(text)
    return text


def add_setting(parser: argparse._ActionsContainer, setting: Setting[Any], *aliases: str) -> None:
    """Add a setting's option. Its argparse `dest` is the setting's environment variable name."""
    bare: dict[str, Any] = {"nargs": "?", "const": "true"} if setting.kind is FLAG else {}
    parser.add_argument(
        *aliases,
        option_of(setting),
        **bare,
        dest=setting.variable,
        type=partial(checked, setting),
        metavar=setting.kind.metavar,
        help=f"{setting.meaning} (default: {setting.shown_default})".replace("%", "%%"),
    )
