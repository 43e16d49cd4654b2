"""The settings that `up` takes from an option or from its environment.

They are saved in the data directory, so that a restart without options does not, for example, make
private orders public. `Setting.scope` determines which settings are saved.
"""

import argparse
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

from emporium.admin.local_store.last_run import Run
from emporium.cli.shared.option_groups import TOPICS, topic_of
from emporium.cli.shared.setting_options import option_of
from emporium.core.ops.config.archive_target import TARGET, is_url
from emporium.core.ops.config.arguments import of_kind
from emporium.core.ops.config.setting_kinds import FLAG, PREFIX, Kind, Setting, whole
from emporium.core.ops.config.settings import SETTINGS, TABLE
from emporium.core.ops.config.store_variable import STORE_VARIABLE
from emporium.core.storage.private_file import PRIVATE_FILE
from emporium.local.errors import CommandLineError
from emporium.local.folder import StoreFolder, read_json, write_json
from emporium.local.layout import LAST_PORT, MOST_FRONTENDS, STEP
from emporium.local.private_format import fenced, is_private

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
    default_text="none",
)
PORT: Final[Setting[Any]] = Setting(
    whole(1, LAST_PORT - STEP["frontend"] * (MOST_FRONTENDS - 1)),
    "",
    "port of the first frontend; all other ports move with it",
    name="BASE_PORT",
    default_text="8000, or the ports of --config or --like",
)
LAYOUT: Final = (FRONTENDS, CONFIG, PORT)
"""The remembered options that choose the processes and their ports. They have no variable."""
_SHORT: Final = {
    f"{PREFIX}ORDER_ACKNOWLEDGE": "--acknowledge",
    f"{PREFIX}CACHE_MODE": "--cache",
    f"{PREFIX}HEARTBEAT_INTERVAL_MS": "--heartbeat-ms",
    f"{PREFIX}RESTOCK_INTERVAL_MS": "--restock",
}
OPTIONS: Final = {
    **{each.variable: option_of(each) for each in (*TABLE, CONFIG) if each.scope != "launcher"},
    FRONTENDS.variable: "--frontend",
    PORT.variable: "--port",
    **_SHORT,
}
"""The command-line option for each environment variable."""
_SET_BY_EDITION: Final = ("CACHE_MODE", "CACHE_ITEMS")
_NARROWER: Final = {"--heartbeat-ms": whole(10, 60_000)}
# `price_decimals` is accepted too, but it is saved in store.json instead of settings.json.
_ACCEPTED: Final = (*REMEMBERED, SETTINGS["price_decimals"])


def add_setting_options(parser: argparse.ArgumentParser) -> None:
    """Add an option for each setting."""
    parser.epilog = (
        "If a remembered option is omitted, its environment variable applies (EMPORIUM_CURRENCY for"
        " --currency, and so on), then its value from the last run, then the default. An empty"
        " option value resets it. --frontend, --config and --port have no variable."
    )
    groups = {title: parser.add_argument_group(f"{title} (remembered)") for title in TOPICS}
    for setting in sorted((*_ACCEPTED, *LAYOUT), key=lambda each: OPTIONS[each.variable]):
        add_option(groups[topic_of(setting)], setting)


def chosen_settings(
    arguments: argparse.Namespace, environ: Mapping[str, str], folder: StoreFolder
) -> dict[str, str]:
    """Each setting's value from its option, its environment variable or the last run, keyed by its
    name without the EMPORIUM_ prefix. Raises LocalError."""
    recorded = read_json(folder.settings_file) or {}
    chosen = {
        setting.name: text
        for setting in _ACCEPTED
        if (text := chosen_text(setting, arguments, environ, recorded))
    }
    for name in chosen.keys() & {"HTTPS_CERT_FILE", "HTTPS_KEY_FILE"}:
        # Do not resolve symbolic links: a certificate renewal may point them at new files.
        chosen[name] = str(Path(chosen[name]).absolute())
    if "ARCHIVE" in chosen:
        chosen["ARCHIVE"] = _archive_target(chosen["ARCHIVE"], folder)
    return chosen


def _archive_target(text: str, folder: StoreFolder) -> str:
    """Return the `--archive` URL or absolute directory. Raises CommandLineError if it is inside the
    data directory."""
    target = TARGET.parse(text)
    if not is_url(target) and Path(target).resolve().is_relative_to(folder.root.resolve()):
        raise CommandLineError(f"--archive {text} must be outside the data directory {folder.root}")
    return target


def record_settings(
    folder: StoreFolder, settings: Mapping[str, str], run: Run | None = None
) -> list[str]:
    """Save the settings and the record of this `run` in settings.json for the next `up`. Returns a
    line that lists the saved settings, if there are any."""
    names = [each.name for each in (*REMEMBERED, *LAYOUT)]
    kept = {name: settings[name] for name in names if name in settings}
    write_json(folder.settings_file, fenced(kept) | (run.record(folder) if run else {}))
    if not is_private(kept):
        # Restoring a private store leaves marker files that make its replicas require `--private`.
        # Remove them now that the store is public.
        for marker in folder.root.glob(f"replicas/*/{PRIVATE_FILE}"):
            marker.unlink()
    shown = [f"{each.variable}={kept[each.name]}" for each in REMEMBERED if each.name in kept]
    return ["Settings: " + " ".join(shown)] if shown else []


def ignored_settings(environ: Mapping[str, str]) -> list[str]:
    """Return a warning if any EMPORIUM_* variables are set that `up` ignores."""
    used = {setting.variable for setting in _ACCEPTED} | {STORE_VARIABLE}
    names = sorted(
        name for name in environ.keys() - used if name.startswith(PREFIX) and environ[name]
    )
    if not names:
        return []
    return [f"Warning: `up` ignores {', '.join(names)}; `emporium up --help` lists its options."]


class _Choices(tuple[str, ...]):
    """Argparse choices that also accept the empty string, without listing it in the help."""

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
    """Return a setting's value from its option, else its environment variable, else the last run
    (`recorded`). An empty string selects the default. Raises CommandLineError."""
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
