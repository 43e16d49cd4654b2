"""The options of `up` that stand for settings, and the rule that chooses their values."""

from __future__ import annotations

import argparse
from collections.abc import Mapping
from typing import Any, Final

from emporium.cli._shared.setting_options import option_of
from emporium.local.errors import CommandLineError
from emporium.local.layout import MOST_FRONTENDS
from emporium.ops.config.arguments import of_kind
from emporium.ops.config.setting_kinds import FLAG, PREFIX, Kind, Setting, whole
from emporium.ops.config.settings import TABLE

REMEMBERED: Final = tuple(each for each in TABLE if each.scope in ("store", "machine"))
FRONTENDS: Final[Setting[Any]] = Setting(
    whole(1, MOST_FRONTENDS),
    "2",
    f"number of frontends, from 1 to {MOST_FRONTENDS}",
    name="FRONTENDS",
)
CONFIG: Final[Setting[Any]] = Setting(
    Kind(str, "a config file", "FILE"),
    "",
    "file with one `role,ip:port` line per process, on loopback only; overrides --catalog, --order"
    " and --frontend; pass it again after you edit it",
    name="CONFIG",
    default_text="ports from 8000",
)
_SHORT: Final = {
    f"{PREFIX}ORDER_ACKNOWLEDGE": "--acknowledge",
    f"{PREFIX}CACHE_MODE": "--cache",
    f"{PREFIX}HEARTBEAT_INTERVAL_MS": "--heartbeat-ms",
    f"{PREFIX}RESTOCK_INTERVAL_MS": "--restock",
}
OPTIONS: Final = {
    **{each.variable: option_of(each) for each in (*TABLE, CONFIG) if each.scope != "launcher"},
    FRONTENDS.variable: "--frontend",
    **_SHORT,
}
"""The option that stands for a variable."""
_SET_BY_EDITION: Final = ("CACHE_MODE", "CACHE_ITEMS")
_NARROWER: Final = {"--heartbeat-ms": whole(10, 60_000)}


class _Choices(tuple[str, ...]):
    """Also allows the empty value, without listing it."""

    __slots__ = ()

    def __contains__(self, value: object) -> bool:
        return value == "" or super().__contains__(value)


def add_option(group: argparse._ArgumentGroup, setting: Setting[Any]) -> None:
    """Add the option of a setting."""
    default = "set by the edition" if setting.name in _SET_BY_EDITION else setting.shown_default
    variable = f"; same as {setting.variable}" if setting.variable in _SHORT else ""
    metavar = setting.kind.metavar
    form: dict[str, Any] = {"metavar": metavar}
    if setting.kind is FLAG:
        form = {"action": argparse.BooleanOptionalAction}
    elif metavar.startswith("{"):
        form = {"choices": _Choices(metavar[1:-1].split(","))}
    text = f"{setting.meaning}{variable} (default: {default})"
    group.add_argument(OPTIONS[setting.variable], help=text, **form)


def chosen_text(
    setting: Setting[Any],
    arguments: argparse.Namespace,
    environ: Mapping[str, str],
    recorded: Mapping[str, Any],
) -> str:
    """The value from the option, the variable or the last run; empty for the default. Raises
    CommandLineError."""
    option, hint = OPTIONS[setting.variable], ""
    source, value = option, getattr(arguments, option[2:].replace("-", "_"), None)
    if value is None:
        source, value = setting.variable, environ.get(setting.variable, "").strip() or None
    if value is None:
        source, value = f"{setting.name} in settings.json", recorded.get(setting.name, "")
        hint = f"replace it with {option}"
    if text := str(value).lower() if isinstance(value, bool) else str(value).strip():
        try:
            of_kind(_NARROWER.get(option, setting.kind))(text)
        except argparse.ArgumentTypeError as error:
            raise CommandLineError(f"{source}: {error}", hint) from None
    return text
