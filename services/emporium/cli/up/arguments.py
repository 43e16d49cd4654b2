"""Validates the command line of `up`, and turns it into a `Plan` of processes and settings.

Missing files, invalid lines, invalid replica counts and data of a different store are reported
here, before any process starts. The items are copied into the data directory, so that a replica
that starts later reads the same items.
"""

import argparse
import os
import time
from collections import Counter
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from emporium.admin.inspect.superseded import require_current_majorities
from emporium.admin.inspect.survey import is_pulled
from emporium.admin.local_store.description import check_same_store, describe, preset_record
from emporium.admin.local_store.design_layout import DesignLayout, endpoints_of
from emporium.admin.local_store.environment import check_settings
from emporium.admin.local_store.last_run import Run, next_run
from emporium.cli.shared.item_files import read_item_file, write_new
from emporium.cli.up.settings import (
    CONFIG,
    FRONTENDS,
    LAYOUT,
    OPTIONS,
    PORT,
    chosen_settings,
    chosen_text,
    ignored_settings,
)
from emporium.contracts.activity import InitialItem
from emporium.contracts.edition import COURSE, SHOP, ConfiguredProcess, Edition
from emporium.core.contracts.roles import GROUPS
from emporium.core.contracts.rules.price_decimals import (
    DEFAULT_DECIMALS,
    decimals_in,
    decimals_record,
)
from emporium.core.migrations.replica_directory import ORIGINAL
from emporium.core.ops.config.setting_kinds import PREFIX
from emporium.core.ops.files import FORMAT_1_MARKER
from emporium.core.ops.text_files import FileError
from emporium.editions import DEFAULT, designs, find_edition
from emporium.editions.design_names import number_of
from emporium.editions.files import (
    items_as_lines,
    items_as_table,
    parse_config,
    parse_items,
    read_config,
)
from emporium.local import https, lost_data, modes, ports
from emporium.local.errors import CommandLineError, LocalError
from emporium.local.folder import (
    StoreFolder,
    read_json,
    read_store,
    write_json,
    write_private,
)
from emporium.local.layout import (
    DEFAULT_COUNTS,
    Endpoint,
    Plan,
    check_counts,
    config_endpoints,
    default_endpoints,
    in_order,
    next_endpoint,
    with_cache,
    with_third_voters,
)

_DECIMALS = "PRICE_DECIMALS"
_FILE_OPTIONS = (
    "column ignore-column sheet strict round-prices apply-discounts skip-invalid decimal-mark"
    " encoding time-zone".split()
)


@dataclass(frozen=True, slots=True)
class RequestedStore:
    """The store that `up` will start. `items` is the text of the items file, or empty for the
    edition's own items. `existing` is the data directory's store.json, if it has one."""

    plan: Plan
    items: str
    existing: dict[str, Any] | None
    notes: tuple[str, ...] = ()  # printed before the store starts
    design: str = ""  # the preset, from `--like`
    missing_table: str = ""  # the `--items` file to create once the store runs
    # The settings to save in settings.json for the next run.
    remembered: dict[str, str] = field(default_factory=dict, compare=False)
    run: Run | None = field(default=None, compare=False)


def requested_store(arguments: argparse.Namespace, folder: StoreFolder) -> RequestedStore:
    """The store that the command line asks for. Raises LocalError."""
    existing = read_store(folder)
    if existing and is_pulled(folder):
        raise LocalError(
            f"{folder.root} was pulled from Kubernetes, whose pods may have voted and sold since",
            f"run {folder.command('backup FILE')}, and restore that file to another directory",
        )
    before = existing or {}
    if arguments.edition not in (None, before.get("edition")):
        before = {}
    design = arguments.like or str(before.get("like", ""))
    name = arguments.edition or designs().get(number_of(design)) or before.get("edition") or DEFAULT
    try:
        edition = find_edition(name, design)
        designed = edition.defaults.dialect if arguments.like else before.get("dialect")
        dialect = arguments.dialect or designed
        find_edition(name, dialect=dialect or COURSE)
        chosen = chosen_settings(arguments, os.environ, folder)
        if edition.name == SHOP and not arguments.faults:
            # Save the default, so that a later `--faults` cannot open a real shop.
            chosen.setdefault("PRIVATE", "true")
        remembered = chosen | _chosen_layout(arguments, folder)
        layout = DesignLayout(
            edition, _endpoints(arguments, remembered, edition.processes, existing)
        )
    except FileError as error:
        raise LocalError(str(error)) from None
    except ValueError as error:  # no such edition, design or dialect
        raise CommandLineError(str(error)) from None
    decimals = _decimals(chosen.pop(_DECIMALS, ""), existing, folder)
    currency = chosen.get("CURRENCY", "")
    items, notes = _items(arguments, edition, decimals, currency, is_new=existing is None)
    cache_mode = chosen.pop("CACHE_MODE", layout.cache_mode)
    endpoints = with_third_voters(layout.endpoints, ports.is_free)
    endpoints = with_cache(endpoints, cache_mode, ports.is_free)
    if port := remembered.get(PORT.name):
        endpoints = _moved(endpoints, int(port))
    usual = modes.as_record(layout.modes)
    settings = dict(modes.settings_of(modes.recorded(existing or usual) | arguments.mode))
    settings |= _settings(arguments, layout, dialect or "")
    settings |= chosen | ({} if decimals == DEFAULT_DECIMALS else {_DECIMALS: str(decimals)})
    if existing and (arguments.items or arguments.stock is not None) and not items:
        notes.append(
            "  Initial items and stock apply only to a new store and are ignored; use"
            f" {folder.command('import FILE')}."
        )
    notes += ignored_settings(os.environ) + _notes(
        cache_mode, settings, len(items or edition.items)
    )
    has_items_file = folder.items_file.exists() if existing else bool(items)
    plan = Plan(
        edition.name,
        cache_mode,
        endpoints,
        str(folder.items_file) if has_items_file else "",
        arguments.faults,
        tuple(settings.items()),
    )
    https.check(plan, folder, os.environ)
    _check_settings(plan, folder)
    check_same_store(existing, describe(plan) | preset_record(arguments.like), folder)
    if existing:
        require_current_majorities(folder, existing)
    missing = arguments.items if not existing and _is_missing_table(arguments, edition) else ""
    text = items_as_lines(items, decimals)
    run, changes = next_run(folder, plan, restart=arguments.restart, existing=existing)
    return RequestedStore(
        plan, text, existing, (*notes, *changes), design, missing, remembered, run
    )


def _decimals(chosen: str, existing: dict[str, Any] | None, folder: StoreFolder) -> int:
    """Return the number of decimal places in the store's prices. Raises LocalError if `chosen`
    differs from the number that an existing store uses."""
    recorded = decimals_in(existing or {})
    if existing and chosen and int(chosen) != recorded:
        raise LocalError(
            f"the prices in {folder.root} have {recorded} decimal places; --price-decimals"
            f" {chosen} would change the value of every item and order",
            f"omit the option and {PREFIX}{_DECIMALS}, or create a new store with --data DIR",
        )
    return int(chosen or recorded)


def _settings(arguments: argparse.Namespace, layout: DesignLayout, dialect: str) -> dict[str, str]:
    """The settings that come from the edition or apply only to this run, keyed by their names
    without the EMPORIUM_ prefix."""
    found = {
        **dict(layout.settings),
        "DIALECT": dialect or None,
        "STORE_DELAY_MS": arguments.store_delay_ms,
        "FAIL_STORE": arguments.fail_store,
    }
    return {name: str(value) for name, value in found.items() if value is not None}


def _notes(cache_mode: str, settings: dict[str, str], items: int) -> list[str]:
    """Warn if the cache is large enough that it never evicts an entry."""
    capacity = int(settings.get("CACHE_ITEMS", 0))
    if cache_mode == "off" or not 0 < items <= capacity:
        return []
    return [f"The cache never evicts: its capacity is {capacity} and there are {items} items."]


def _items(
    arguments: argparse.Namespace, edition: Edition, decimals: int, currency: str, *, is_new: bool
) -> tuple[tuple[InitialItem, ...], list[str]]:
    """Return the initial items and notes for the user. No items are returned if the replicas can
    use the edition's built-in items. For an existing store, `--items` is not read, because its
    journals already have the items. Raises LocalError."""
    path, stock, notes = arguments.items, arguments.stock, []
    for option in _FILE_OPTIONS:
        if not path and getattr(arguments, option.replace("-", "_"), None):
            raise CommandLineError(f"--{option} needs --items FILE")
    if path and is_new:
        if not _is_missing_table(arguments, edition):
            found = read_item_file(arguments, edition.name, decimals=decimals, currency=currency)
            return found.items, found.summary()
        notes.append(
            f"Warning: {path} does not exist. It will be created with the edition's"
            f" {len(edition.items)} items once the store is running."
        )
    if stock is not None:
        if is_new and not edition.items:
            raise CommandLineError(f"--stock needs --items FILE in the edition {edition.name}")
        return tuple(replace(each, stock=stock) for each in edition.items), notes
    return (edition.items if path or arguments.like else ()), notes


def _is_missing_table(arguments: argparse.Namespace, edition: Edition) -> bool:
    """Whether `--items` names a missing CSV file that `up` should create from the edition's items,
    as the programs of the toy store course designs do."""
    path = Path(arguments.items or "")
    by_name = bool(edition.items) and all(each.item == each.title for each in edition.items)
    return by_name and path.suffix == ".csv" and path.parent.is_dir() and not path.exists()


def create_missing_table(requested: RequestedStore) -> None:
    """Write the `--items` file that did not exist. Raises LocalError."""
    if requested.missing_table:
        write_new(Path(requested.missing_table), items_as_table(parse_items(requested.items)))


def _check_settings(plan: Plan, folder: StoreFolder) -> None:
    """Raise CommandLineError for an option that a replica would reject."""
    settings = (
        dict(plan.settings) | https.files(plan, folder) | {"FAULTS": str(plan.faults).lower()}
    )
    environ = {f"{PREFIX}{name}": text for name, text in settings.items()}
    addresses = ",".join(endpoint.address for endpoint in plan.of("order"))
    environ |= {f"{PREFIX}ORDER": addresses, f"{PREFIX}DATA_DIR": str(folder.replica("order-0"))}
    for role in GROUPS:
        check_settings(environ | {f"{PREFIX}EDITION": plan.edition}, role, OPTIONS)


def _chosen_layout(arguments: argparse.Namespace, folder: StoreFolder) -> dict[str, str]:
    """The values of --frontend, --config and --port, from the options or the last run. A config
    file replaces the last run's layout. It may be temporary, so its lines are remembered instead of
    its path. Raises FileError and LocalError."""
    recorded = {} if arguments.config else read_json(folder.settings_file) or {}
    found = {each.name: chosen_text(each, arguments, {}, recorded) for each in LAYOUT}
    if arguments.config:
        endpoints = endpoints_of(read_config(arguments.config), arguments.config)
        found[CONFIG.name] = "\n".join(f"{each.role},{each.address}" for each in endpoints)
        del found[FRONTENDS.name]
    return {name: text for name, text in found.items() if text}


def _moved(endpoints: tuple[Endpoint, ...], base: int) -> tuple[Endpoint, ...]:
    """The same processes, at the default offsets from `base`. Raises LocalError if a config file
    has more frontends than fit there."""
    counts = Counter(each.role for each in endpoints)
    port_of = {each.name: each.port for each in default_endpoints(counts, base=base)}
    moved = tuple(replace(each, port=port_of[each.name]) for each in endpoints)
    config_endpoints([(each.role, each.host, each.port, f"--port {base}") for each in moved])
    return moved


def _resized(endpoints: tuple[Endpoint, ...], counts: dict[str, int]) -> tuple[Endpoint, ...]:
    """Add or remove endpoints until each role has the number of processes in `counts`. New
    endpoints get their ports in the same way as with `emporium group add`."""
    result = list(with_third_voters(endpoints, ports.is_free))
    for role, count in counts.items():
        result = [each for each in result if each.role != role or each.replica < count]
        for _ in range(sum(each.role == role for each in result), count):
            result.append(next_endpoint(result, role, ports.is_free))
    return in_order(result)


def _endpoints(
    arguments: argparse.Namespace,
    chosen: dict[str, str],
    designed: tuple[ConfiguredProcess, ...],
    existing: dict[str, Any] | None,
) -> tuple[Endpoint, ...]:
    """Return the processes. They come from a config file, from the preset (`designed`), or from the
    process counts and the default ports."""
    counts = {role: getattr(arguments, role) for role in GROUPS}
    counts["frontend"] = int(chosen.get(FRONTENDS.name, 0))
    defaults = DEFAULT_COUNTS | {"cache": 1}
    recorded = {role: int(existing[role]) for role in GROUPS} if existing else {}
    if lines := chosen.get(CONFIG.name):
        name = f"{CONFIG.name} in settings.json"
        endpoints = endpoints_of(parse_config(lines, name), name)
        if not arguments.config:
            # The config is remembered from an earlier run. Since then, `group add` or `restore` may
            # have changed the group sizes.
            counts = recorded | {role: count for role, count in counts.items() if count}
            check_counts(defaults | counts)
            endpoints = _resized(endpoints, counts)
        return endpoints
    if designed:
        endpoints = with_third_voters(endpoints_of(designed, "the preset"), ports.is_free)
        defaults = {role: sum(each.role == role for each in endpoints) for role in defaults}
        if not any(counts.values()) and (arguments.like or recorded.items() <= defaults.items()):
            return endpoints
    if not arguments.like:
        defaults = defaults | recorded
    counts = {role: counts[role] or defaults[role] for role in DEFAULT_COUNTS}
    check_counts(counts)
    counts["cache"] = 1 if chosen.get("CACHE_MODE") == "server" else defaults["cache"]
    return default_endpoints(counts)


def record_store(folder: StoreFolder, requested: RequestedStore) -> list[str]:
    """Write store.json and the items file for a new store. For an existing store, write nothing,
    and return lines that tell the user which data is used."""
    if requested.existing is not None:
        made = str(requested.existing.get("made", "earlier"))
        origin = "restored from" if made.startswith("the backup") else "created"
        lines = [f"Using the existing store in {folder.root} ({origin} {made})"]
        if any(folder.root.glob(f"replicas/*/{FORMAT_1_MARKER}")):
            lines.append(
                f"  Migrating from journal format 1; the originals stay in replicas/*/{ORIGINAL}."
            )
        if requested.items:
            lines.append("  Initial items and stock apply only to a new store and are ignored.")
        return lines
    more = {"made": time.strftime("%Y-%m-%d %H:%M:%S")}
    if dialect := dict(requested.plan.settings).get("DIALECT"):
        more["dialect"] = dialect
    more |= preset_record(requested.design)
    more |= decimals_record(int(dict(requested.plan.settings).get(_DECIMALS, DEFAULT_DECIMALS)))
    write_json(folder.store_file, describe(requested.plan) | more | {lost_data.TRACKED: True})
    folder.items_file.unlink(missing_ok=True)
    if requested.items:
        write_private(folder.items_file, requested.items)
    return []
