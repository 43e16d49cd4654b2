"""Compares a run of `up` with the last run: its settings, and the location of its data directory.

The last run is recorded in settings.json. An earlier release does not record its runs, and deletes
this record when it rewrites the file. If such a release ran last, this module therefore finds no
record, and cannot mistake an older run for the last run.
"""

from dataclasses import dataclass, replace
from typing import Any, Final

import msgspec

from emporium.core.contracts.roles import ROLES
from emporium.core.ops.config.settings import PREFIX, SETTINGS, TABLE
from emporium.local import https
from emporium.local.errors import CommandLineError
from emporium.local.folder import StoreFolder, read_json
from emporium.local.layout import Plan
from emporium.local.place import Place, place_of

_KEY: Final = "last_run"
_ACKNOWLEDGE: Final = SETTINGS["order_acknowledge"].variable
_ARCHIVE: Final = SETTINGS["archive"].variable
_LEASE: Final = SETTINGS["lease_ms"].variable
_DEFAULTS: Final = {each.variable: each.default for each in TABLE if each.derived is None}


@dataclass(frozen=True, slots=True)
class Run:
    """One run of `up`. `settings` is keyed by the names that users see in messages."""

    settings: dict[str, str]
    place: Place | None = None

    def record(self, folder: StoreFolder) -> dict[str, Any]:
        """The entry for this run in settings.json."""
        return {_KEY: msgspec.to_builtins(replace(self, place=place_of(folder)))}


def next_run(
    folder: StoreFolder,
    plan: Plan,
    *,
    restart: bool,
    existing: dict[str, Any] | None,
) -> tuple[Run, list[str]]:
    """Describe the run that `plan` will start, and list its differences from the last run.

    Raises CommandLineError if a copied data directory would write to its original's archive.
    `existing` is the store.json of an existing store.
    """
    last = _read(folder)
    before = last.settings if last else {}
    now = _settings(folder, plan) | {"--restart": str(restart).lower()}
    run, original = Run(now), last.place if last else None
    is_copy = original and original != place_of(folder) and original.has_store
    if original and is_copy and now.get(_ARCHIVE) == before.get(_ARCHIVE, ""):
        raise CommandLineError(
            f"{folder.root} is a copy of {original.path}, which archives to {now[_ARCHIVE]}",
            "pass --archive '' for a drill; if this directory replaces the original,"
            " rename the original first",
        )
    if existing is None:
        return run, []
    if last is None and existing.get("settings_restored"):
        return run, ["Settings that are in neither the backup nor the options have their defaults."]
    return run, (_changes(before, now) if last else []) + _warnings(before, now)


def _read(folder: StoreFolder) -> Run | None:
    try:
        return msgspec.convert((read_json(folder.settings_file) or {}).get(_KEY), Run)
    except msgspec.ValidationError:
        return None


def _settings(folder: StoreFolder, plan: Plan) -> dict[str, str]:
    values = dict(plan.settings) | https.files(plan, folder)
    values |= {"CACHE_MODE": plan.cache_mode, "FAULTS": str(plan.faults).lower()}
    if plan.modes().get("order") == "raft":
        values["ORDER_ACKNOWLEDGE"] = "recorded"
    addresses = {
        f"{role} addresses": ",".join(each.address for each in plan.of(role)) for role in ROLES
    }
    return {PREFIX + name: text for name, text in values.items()} | addresses


def _changes(before: dict[str, str], now: dict[str, str]) -> list[str]:
    lines = []
    for name in sorted(before | now):
        old, new = (
            each.get(name, _DEFAULTS.get(name, "the default")) or "none" for each in (before, now)
        )
        if old != new:
            lines.append(f"  {name}: {new} (was {old})")
    return ["Changed since the last run:", *lines] if lines else []


def _warnings(before: dict[str, str], now: dict[str, str]) -> list[str]:
    lines = []
    if not before and _ACKNOWLEDGE not in now:
        lines.append(
            "Warning: the options of the last run are unknown, so purchases are confirmed once"
            " they are sold. If it had --acknowledge recorded, --cache, --config or another option"
            " that is not shown here, restart with that option once; it is then remembered."
        )
    if before.get(_ACKNOWLEDGE) == "recorded" != now.get(_ACKNOWLEDGE):
        lines.append(
            "Warning: purchases are now confirmed before the order group has recorded them; to"
            " undo that, restart with --acknowledge recorded."
        )
    if before.get(_LEASE) != now.get(_LEASE):
        lines.append(
            "Warning: a new lease duration takes effect only in the first run after a restore."
        )
    return lines
