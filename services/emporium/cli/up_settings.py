"""The settings that `up` takes from an option or from its environment.

The data directory remembers them, so that a plain restart does not make private orders public.
"""

from __future__ import annotations

import argparse
from collections.abc import Mapping
from typing import Final

from emporium.local.errors import CommandLineError
from emporium.local.folder import StoreFolder, read_json, write_json
from emporium.ops.config.setting_kinds import PREFIX
from emporium.ops.config.settings import SETTINGS

_OPTIONS: Final = {
    "orders_private": (
        "",
        "require an order's idempotency key or the operator token to read it",
        "public",
    ),
    "purchase_rate": ("N", "maximum purchases per client and minute at each frontend", "no limit"),
    "purchase_rate_by": ("address|key", "what identifies a client for --purchase-rate", "address"),
    "currency": ("SIGN", "currency sign in the web UI", "none"),
    "allowed_hosts": (
        "NAMES",
        "comma-separated host names that a reverse proxy sends",
        "local names",
    ),
}
"""By setting: the metavar (empty for a flag), the help, and the default in words."""


def _option(field: str) -> str:
    return "--" + field.replace("_", "-")


def add_setting_options(parser: argparse.ArgumentParser) -> None:
    """Add an option for each setting."""
    for field, (metavar, meaning, default) in _OPTIONS.items():
        text = f"{meaning} (default: {SETTINGS[field].variable}, the last value, or {default})"
        if metavar:
            parser.add_argument(_option(field), metavar=metavar, help=text)
        else:
            parser.add_argument(_option(field), action=argparse.BooleanOptionalAction, help=text)


def chosen_settings(
    arguments: argparse.Namespace, environ: Mapping[str, str], folder: StoreFolder
) -> dict[str, str]:
    """The values by short name: from the option, its variable or the last run. Raises
    LocalError."""
    chosen, recorded = {}, read_json(folder.settings_file) or {}
    for field in _OPTIONS:
        setting = SETTINGS[field]
        source, text = _option(field), getattr(arguments, field)
        if text is None:
            source, text = setting.variable, environ.get(setting.variable) or None
        if text is None:
            source, text = (
                f"{setting.name} in {folder.settings_file}",
                recorded.get(setting.name, ""),
            )
        if text := str(text).lower() if isinstance(text, bool) else str(text).strip():
            try:
                setting.kind.parse(text)
            except (ValueError, KeyError):
                raise CommandLineError(
                    f"{source} is {text!r}; allowed: {setting.kind.allowed}"
                ) from None
            chosen[setting.name] = text
    return chosen


def record_settings(folder: StoreFolder, settings: Mapping[str, str]) -> list[str]:
    """Remember these settings of a plan for the next run. Returns a line that shows them."""
    names = [SETTINGS[field].name for field in _OPTIONS]
    kept = {name: settings[name] for name in names if name in settings}
    if not kept:
        folder.settings_file.unlink(missing_ok=True)
        return []
    write_json(folder.settings_file, kept)
    return ["Settings: " + " ".join(f"{PREFIX}{name}={text}" for name, text in kept.items())]


def ignored_settings(environ: Mapping[str, str]) -> list[str]:
    """A warning about the variables that `up` does not pass on, if any are set."""
    used = {SETTINGS[field].variable for field in _OPTIONS}
    names = sorted(
        name for name in environ.keys() - used if name.startswith(PREFIX) and environ[name]
    )
    if not names:
        return []
    return [f"Warning: `up` ignores {', '.join(names)}; `emporium up --help` lists its options."]
