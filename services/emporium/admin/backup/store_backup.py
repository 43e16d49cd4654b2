"""Implements `emporium backup` and `restore`. A backup file contains both groups:

    {"format": "emporium-store-backup", "version": 3, "edition": …, "made": …,
     "replicas": {"catalog": 3, "order": 3}, "modes": {"catalog": …, "order": …},
     "like": …, "dialect": …, "price_decimals": …, "settings": {…}, "had_archive": true,
     "checksum": …}
    the lines of the order group's backup
    the lines of the catalog's backup

Each group's part has its own checksums (`storage/backup.py`). The catalog's part is taken after the
order group's part, so that its ledger includes every order. `restore` puts each part into the data
directory of every replica of its group. The replicas then form new groups (PROTOCOL 1.8), so that
no part of the old groups can mix with them. Files are read and written line by line. Versions 1 and
2 are read whole, by `migrations.backups`.
"""

import contextlib
import itertools
import json
import os
import shutil
import stat
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from itertools import islice
from pathlib import Path
from typing import Any

from emporium.admin.inspect.histories import KEEP_CURRENT, History, listed, most_complete
from emporium.admin.inspect.missing_rows import lacking_source
from emporium.admin.inspect.replay import (
    DamagedState,
    ReplayedState,
    UnsupportedState,
    choose_log,
    read_log,
    replay,
)
from emporium.admin.inspect.standalone import StandaloneFolder
from emporium.admin.inspect.survey import GroupSurvey, remedy, survey_group
from emporium.contracts.edition import COURSE, SHOP
from emporium.core.contracts.messages.missing_orders import PROCEDURE, source_text
from emporium.core.contracts.roles import GROUPS
from emporium.core.contracts.rules.attribute_kinds import time_text
from emporium.core.contracts.rules.price_decimals import (
    DEFAULT_DECIMALS,
    decimals_in,
    decimals_record,
)
from emporium.core.ledger.records import order_count
from emporium.core.ledger.sales import decode_row, keys_of_rows
from emporium.core.migrations import backups
from emporium.core.migrations.states import MALFORMED
from emporium.core.ops.config.settings import SETTINGS
from emporium.core.ops.errors import Corrupt, FatalError, JournalError
from emporium.core.ops.files import JOURNAL, replace_lines, sync_file, sync_folder
from emporium.core.ops.paths import exists
from emporium.core.ops.terminal import plural
from emporium.core.replication.election.policies import policy_of
from emporium.core.replication.feature_levels import unsupported
from emporium.core.replication.membership.voters import majority
from emporium.core.replication.wire import Unsupported
from emporium.core.storage.backup import (
    VERSIONS,
    Backup,
    backup_lines,
    decode_backup,
    digest_of_body,
    encode_backup,
    read_lines,
    read_rows,
)
from emporium.core.storage.decimals_file import record_decimals
from emporium.core.storage.private_file import is_marked_private, record_private
from emporium.core.storage.restore import retire, staged_rows
from emporium.core.storage.row_table import RowsOfFile
from emporium.editions import EditionError, find_edition
from emporium.local import modes
from emporium.local.errors import LocalError
from emporium.local.folder import FORCED_ROLE, StoreFolder, read_json, read_store, write_json
from emporium.local.launcher import Launcher
from emporium.local.layout import GROUP_SIZES
from emporium.local.lost_data import record_formed
from emporium.local.private_format import PRIVATE, fenced, is_private
from emporium.roles.catalog.state_machine import CatalogState
from emporium.roles.order.state_machine import OrderState

FORMAT = "emporium-store-backup"
ROLES = ("order", "catalog")
"""The groups, in the sequence in which a backup file contains them."""
PRESET = ("like", "dialect")
"""Fields of store.json that a backup keeps. Backups of earlier releases lack them."""
_ALL_SETTINGS_VERSION = 9
"""The first backup version that certainly has all settings. An older backup may come from a release
that did not save every option of `emporium up`."""
HAD_ARCHIVE = "had_archive"
"""A key in a backup's header. Before 0.8.0 it is absent, and a shop is then assumed to have had an
archive. A restore or `pods pull` writes it to settings.json, where it stays until `up` has been
told whether to archive."""
_KEYS_BEFORE_CHECKSUM = frozenset(
    ("format", "version", "edition", "made", "replicas", "modes", "price_decimals", "settings")
) | {HAD_ARCHIVE, *PRESET, *ROLES}
"""A header from before 0.9.0 has no checksum, and only these keys. Any other key requires the
checksum, so a corrupt name cannot turn the check off."""
SHOWN_ROWS = 100_000

Progress = Callable[[str], None]
RowTexts = Callable[[str], Iterable[str]]
"""Returns the ledger rows of the group with the given role."""


@dataclass(frozen=True, slots=True)
class StoreBackup:
    """A backup of both groups of a store. `replicas` has the number of replicas of each group."""

    edition: str
    made: str  # the time of the last change; empty in a backup that is being taken
    replicas: dict[str, int]
    order: Backup
    catalog: Backup
    modes: dict[str, str]  # by role; `restore` may override them
    row_texts: RowTexts
    preset: dict[str, str] = field(default_factory=dict)  # see PRESET
    settings: dict[str, str] = field(default_factory=dict)  # the saved options of `up`
    # The number of orders by role. If a role is absent, each ledger row counts as one order.
    order_counts: dict[str, int] = field(default_factory=dict)
    price_decimals: int = DEFAULT_DECIMALS
    table: Path | None = None  # an SQLite file that already has the catalog's rows, if any
    had_archive: bool = False

    def orders(self, role: str) -> int:
        """The number of orders in one group's part."""
        return self.order_counts.get(role, self.part(role).ledger_length)

    def part(self, role: str) -> Backup:
        """The backup of one group."""
        return self.order if role == "order" else self.catalog

    def lines(self, role: str, progress: Progress) -> Iterator[str]:
        """Serialize one group's part of the backup file, line by line."""
        part = self.part(role)
        return backup_lines(part, _counted(self.row_texts(role), part, progress))


def _counted(texts: Iterable[str], part: Backup, progress: Progress) -> Iterator[str]:
    """Yield `texts` unchanged, and report the progress."""
    progress(f"{part.role}: 0 of {part.ledger_length:,}")  # reaching the first row can be slow
    for count, text in enumerate(texts, 1):
        yield text
        if count % SHOWN_ROWS == 0:
            progress(f"{part.role}: {count:,} of {part.ledger_length:,}")
    progress("")


def back_up(
    folder: StoreFolder,
    store: dict[str, Any],
    path: Path,
    warn: Callable[[str], object],
    progress: Progress,
) -> StoreBackup:
    """Write a backup of a running or stopped store to `path`. `store` is its store.json.

    If a journal turns out to be corrupt, the backup starts again without it. Raises LocalError, for
    example if the readable journals are not a majority. It also raises after saving a partial
    backup: the state before a log entry that cannot be applied, or the more complete of two
    conflicting histories.
    """
    damaged: set[str] = set()
    while True:
        try:
            groups = {role: _survey(folder, role, int(store[role]), damaged) for role in ROLES}
            chosen, omitted = _choose(folder, groups, warn)
            backup = _take_backup(folder, store, chosen)
            _protect(path, backup, chosen["catalog"].state, warn)
            write_store_backup(path, backup, progress)
        except DamagedState as error:
            progress("")
            warn(f"{error}; skipping this journal")
            damaged.add(error.name)
        else:
            break
    saved = f"saved a partial backup with {plural(backup.orders('catalog'), 'order')} to {path}"
    if failure := chosen["catalog"].state.failure or chosen["order"].state.failure:
        raise LocalError(str(failure), f"{saved}; {failure.hint}")
    if omitted:
        conflict = f"conflicting histories: the backup lacks rows of {listed(omitted)}"
        if not all(each.is_quarantined for each in omitted):
            raise LocalError(conflict, f"{saved}; {remedy(folder)}")
        warn(f"{conflict}; {remedy(folder)}; or, {KEEP_CURRENT}")
    if source := lacking_source(folder, [chosen["catalog"].log], chosen["catalog"].state):
        lack = f"the store lacks committed changes of {source_text(source)}"
        raise LocalError(lack, f"{saved}; {PROCEDURE}")
    return backup


def _protect(
    path: Path, new: StoreBackup, catalog: ReplayedState, warn: Callable[[str], object]
) -> None:
    """Guard against overwriting data at `path`.

    Raises LocalError unless the file is missing, empty or a backup. If the old backup's ledger is
    not a prefix of the new ledger, the old backup comes from another store or from before a
    restore, so it is kept as `NAME.replaced-N`.
    """
    check_target(path)
    if not exists(path) or not path.stat().st_size:
        return
    hint = "nothing was changed; choose another file name, or delete the file first"
    try:
        version = _read_header(path)["version"]
    except LocalError:
        raise LocalError(f"{path} exists and is not a readable Emporium backup", hint) from None
    with contextlib.suppress(JournalError, Unsupported, *MALFORMED):
        if version in backups.VERSIONS:
            old = {role: found[0] for role, found in backups.read_parts(path).items()}
        else:
            old = _read_parts(path)
        length, is_own = old["catalog"].ledger_length, old["catalog"].group == new.catalog.group
        if (length or is_own) and catalog.has_sales(length, old["catalog"].ledger_chain):
            return
    names = (path.with_name(f"{path.name}.replaced-{number}") for number in itertools.count(1))
    kept = next(name for name in names if not os.path.lexists(name))
    kept.touch(mode=0o600, exist_ok=False)
    sync_file(shutil.copyfile(path, kept))
    warn(f"{path} may have orders that the store lacks; keeping it as {kept}")


def _survey(folder: StoreFolder, role: str, replicas: int, damaged: set[str]) -> GroupSurvey:
    """Read a group's journals. Raises LocalError unless a majority of the disks is readable,
    because a minority may lack committed rows."""
    names = [f"{role}-{number}" for number in range(replicas)]
    logs = [read_log(name, folder.replica(name)) for name in names]
    logs = [replace(log, contents=None) if log.name in damaged else log for log in logs]
    group = survey_group(folder, role, logs, damaged)
    disks = {each.log.name.partition("/")[0] for each in group.histories} | {*group.outsiders}
    has_evidence = group.histories and (
        group.outsiders or any(log.contents for log in group.evidence)
    )
    if group.no_majority and not (has_evidence and len(disks) >= majority(replicas)):
        raise group.no_majority
    return group


def _choose(
    folder: StoreFolder, groups: dict[str, GroupSurvey], warn: Callable[[str], object]
) -> tuple[dict[str, History], list[History]]:
    """Choose the journals to back up. Returns, by role, the journal that supplies the most complete
    history, and a list of the journals with committed rows that the backup will lack."""
    catalogs, orders = groups["catalog"].histories, groups["order"].histories
    candidates = [*catalogs, *orders]
    # If the catalog has a majority, a quarantined journal is used only if it extends the current
    # history.
    if not groups["catalog"].no_majority:
        current = most_complete([each for each in candidates if not each.is_quarantined])
        candidates = [current, *(each for each in catalogs if current.is_in(each.state))]
    best = most_complete(candidates)
    catalog = next((each for each in catalogs if best.is_in(each.state)), None)
    if catalog is None:
        if failure := catalogs[0].state.failure:
            raise LocalError(f"{failure}; a backup would lack later orders", failure.hint)
        raise LocalError(
            "catalog and order histories have diverged: no catalog journal has all rows of"
            f" {listed([best])}",
            remedy(folder),
        )
    if groups["catalog"].no_majority or catalog is not catalogs[0]:
        warn(f"using {catalog.log.name}, which the store would not start from; {remedy(folder)}")
        orders = sorted(orders, key=lambda each: -each.rows)
    for name in (*groups["catalog"].outsiders, *groups["order"].outsiders):
        warn(f"skipping {name}, which belongs to another group and may have other orders")
    empty = History.of(orders[0].log, ReplayedState(orders[0].log.name, 0, 0, "", OrderState()))
    order = next((each for each in orders if each.is_in(catalog.state)), empty)
    omitted = [each for each in (*catalogs, *orders) if not each.is_in(catalog.state)]
    return {"catalog": catalog, "order": order}, omitted


def _take_backup(
    folder: StoreFolder, store: dict[str, Any], chosen: dict[str, History]
) -> StoreBackup:
    replicas = {role: int(store[role]) for role in GROUPS}
    states = {role: each.state for role, each in chosen.items()}
    parts = {
        role: each.state.backup(role, each.log.report.group, replicas[role])
        for role, each in chosen.items()
    }
    return StoreBackup(
        edition=str(store["edition"]),
        made="",
        replicas=replicas,
        order=parts["order"],
        catalog=parts["catalog"],
        modes=modes.recorded(store),
        row_texts=lambda role: states[role].row_texts(),
        preset={name: str(store.get(name, "")) for name in PRESET},
        settings=portable_settings(folder),
        order_counts={role: states[role].sales.orders for role in ROLES},
        price_decimals=decimals_in(store),
        had_archive=any(map(_settings(folder).get, ("ARCHIVE", HAD_ARCHIVE))),
    )


def _settings(folder: StoreFolder) -> dict[str, str]:
    recorded = read_json(folder.settings_file) or {}
    replicas = folder.directories.values() if isinstance(folder, StandaloneFolder) else ()
    if any(map(is_marked_private, replicas)):
        recorded |= PRIVATE
    return {name: value for name, value in recorded.items() if name != "format"}


def portable_settings(folder: StoreFolder) -> dict[str, str]:
    """The settings to include in a backup. They omit this machine's files and ports, and the
    archive target, because a store that is restored for a drill must not write to it."""
    return fenced(_portable(_settings(folder)))


def _portable(settings: dict[str, str]) -> dict[str, str]:
    names = {each.name for each in SETTINGS.values() if each.scope == "store"}
    return {name: value for name, value in settings.items() if name in names}


KINDS = (
    (stat.S_ISLNK, "a symbolic link"),
    (stat.S_ISDIR, "a directory"),
    (stat.S_ISFIFO, "a FIFO"),
    (stat.S_ISSOCK, "a socket"),
)


def check_target(path: Path) -> None:
    """Raise LocalError unless `path` is a regular file, or a new name in an existing directory."""
    try:
        mode = path.lstat().st_mode
    except FileNotFoundError:
        if not path.parent.is_dir():
            raise LocalError(f"{path.parent}: no such directory") from None
        return
    except OSError as error:
        raise LocalError(f"{path}: {error.strerror}") from None
    if not stat.S_ISREG(mode):
        kind = next((name for is_one, name in KINDS if is_one(mode)), "a device")
        raise LocalError(
            f"{path} is {kind}; a backup can only replace a regular file",
            "choose another file name",
        )


def write_store_backup(path: Path, backup: StoreBackup, progress: Progress) -> None:
    """Write the file atomically, readable only by its owner. Raises LocalError, and passes on
    errors from reading the backup's rows."""
    check_target(path)
    try:
        replace_lines(path, _file_lines(backup, progress))
    except OSError as error:
        raise LocalError(f"{path}: {error.strerror}") from None


def _file_lines(backup: StoreBackup, progress: Progress) -> Iterator[str]:
    header = {
        "format": FORMAT,
        "version": max(backup.order.version, backup.catalog.version),
        "edition": backup.edition,
        "made": datetime.now(UTC).isoformat(timespec="seconds"),  # 0.8.0 rejects a "Z"
        "replicas": backup.replicas,
        "modes": backup.modes,
        **backup.preset,
        **decimals_record(backup.price_decimals),
        "settings": backup.settings,
        HAD_ARCHIVE: backup.had_archive,
    }
    yield json.dumps(header | {"checksum": digest_of_body(header)}) + "\n"
    for role in ROLES:
        yield from backup.lines(role, progress)


def read_store_backup(path: Path, progress: Progress) -> StoreBackup:
    """Read and verify a backup, every line of it. Raises LocalError."""
    header = _read_header(path)
    progress(f"reading {path}")
    try:
        is_old = header.keys() <= _KEYS_BEFORE_CHECKSUM
        if not is_old and header.pop("checksum", None) != digest_of_body(header):
            raise Corrupt("checksum mismatch in its first line")
        replicas = {role: header["replicas"][role] for role in GROUPS}
        if header["version"] in backups.VERSIONS:
            found = backups.read_parts(path)
            parts = {role: found[role][0] for role in ROLES}
            texts: RowTexts = lambda role: found[role][1]  # noqa: E731 - assigned in each branch
        else:
            parts, texts = _read_parts(path), lambda role: _texts_of(path, role)
        preset = {name: str(header[name]) for name in PRESET if name in header}
        backup = StoreBackup(
            checked_edition(path, header["edition"], preset),
            "",
            replicas,
            parts["order"],
            parts["catalog"],
            checked_modes(dict(header.get("modes", {}))),
            texts,
            preset,
            dict(header.get("settings", {})),
            price_decimals=decimals_in(header),
            had_archive=bool(header.get(HAD_ARCHIVE, header["edition"] == SHOP)),
        )
        if any(type(count) is not int or count not in GROUP_SIZES for count in replicas.values()):
            raise LocalError(
                f"{path}: the backup is corrupt: replica counts must be 1, 3 or 5, got"
                f" {backup.replicas}"
            )
        for part, machine in ((backup.order, OrderState), (backup.catalog, CatalogState)):
            with unsupported.located(f"{part.role} snapshot at index {part.index}"):
                machine.check_snapshot(part.head)
        return _with_checked_rows(backup, progress)
    except Unsupported as error:
        raise UnsupportedState(str(path), error) from None
    except JournalError as error:
        raise LocalError(f"{path}: the backup is corrupt: {error}") from None
    except (*MALFORMED, RuntimeError, OverflowError):
        raise LocalError(f"{path}: the backup is corrupt: a section is malformed") from None


def _read_parts(path: Path) -> dict[str, Backup]:
    """Decode the first line of each group's part of a backup file, which has its snapshot. Raises
    JournalError and ValueError."""
    lines, parts = read_lines(path), {}
    next(lines)
    for role in ROLES:
        part = decode_backup(next(lines, ""))
        if part.role != role:
            raise ValueError("a backup section has the wrong role")
        parts[role] = part
        next(islice(lines, part.ledger_length, None), "")  # skip the part's rows and last line
    return parts


def _texts_of(path: Path, role: str) -> Iterator[str]:
    """Yield one group's ledger rows from a backup file. If they are corrupt, raises JournalError
    after the last row."""
    lines = read_lines(path)
    next(lines)
    for each in ROLES:
        part = decode_backup(next(lines))
        if each == role:
            yield from read_rows(lines, part.ledger_length)
            return
        next(islice(lines, part.ledger_length, None), "")


def _with_checked_rows(backup: StoreBackup, progress: Progress) -> StoreBackup:
    """Check that the rows are intact, and that the orders are in the catalog's ledger. Returns the
    backup with its order counts and its time. Raises JournalError, Unsupported and LocalError."""
    order, newest, counts = backup.order, "[]", {}
    for role in ROLES:
        text = ""
        for number, text in enumerate(
            _counted(backup.row_texts(role), backup.part(role), progress), 1
        ):
            if role == "catalog" and number == order.ledger_length:
                newest = text
        last = decode_row(text) if text else None
        counts[role] = order_count(last) if last else 0
    if order.ledger_length and order.ledger_chain not in json.loads(newest):
        raise LocalError(
            f"catalog and order histories have diverged: the order group's {order.ledger_length}"
            f" ledger rows do not match the catalog's {backup.catalog.ledger_length}",
            "one group has lost entries; use an earlier backup",
        )
    stamp = (last and last.stamp) or backup.catalog.stamp  # the catalog's rows come last
    return replace(backup, order_counts=counts, made=time_text(stamp) if stamp else "unknown")


def checked_edition(path: Path | str, name: object, preset: dict[str, str]) -> str:
    """The name of a backup's edition. Raises LocalError if this installation lacks it."""
    try:
        return find_edition(str(name), preset.get("like", ""), preset.get("dialect") or COURSE).name
    except EditionError as error:
        raise LocalError(f"{path}: cannot restore this backup: {error}") from None


def checked_modes(found: dict[str, str]) -> dict[str, str]:
    """Validate a backup's modes. Older backups have none, and get the default.
    Raises ValueError."""
    chosen = {role: str(found.get(role, modes.DEFAULT_MODE)) for role in GROUPS}
    for mode in chosen.values():
        policy_of(mode)
    return chosen


def _read_header(path: Path) -> dict[str, Any]:
    """Read a backup's header, which is the JSON object in its first line. In version 2, the whole
    file is one JSON object. Raises LocalError with an explanation if the file is not a supported
    backup."""
    try:
        if not stat.S_ISREG(path.stat().st_mode):
            raise LocalError(f"{path}: not a regular file")
        first = next(read_lines(path), "")
        document = json.loads(path.read_text("utf-8-sig") if backups.is_document(first) else first)
    except OSError as error:
        raise LocalError(f"{path}: {error.strerror}") from None
    except ValueError, RecursionError, JournalError:
        raise LocalError(f"{path}: the backup is truncated or is not valid JSON") from None
    if not isinstance(document, dict) or document.get("format") != FORMAT:
        raise LocalError(
            f"{path}: not an Emporium backup", "create backups with `emporium backup FILE`"
        )
    if document.get("version") not in (*VERSIONS, *backups.VERSIONS):
        version = repr(document.get("version"))[:40]
        raise LocalError(
            f"{path}: unsupported backup version {version}; this release reads versions"
            f" {backups.VERSIONS[0]} to {VERSIONS[-1]}",
            "nothing was changed; restore it with the newer release that wrote it",
        )
    missing = [name for name in ("edition", "made", "replicas") if name not in document]
    if missing:
        raise LocalError(f"{path}: the backup is corrupt: missing {', '.join(missing)}")
    return document


def dropped_by(folder: StoreFolder, backup: StoreBackup) -> str:
    """Describe the data in `folder` that a restore would discard; empty if there is none."""
    if (unfinished := read_json(folder.restoring_file)) is not None:
        if FORCED_ROLE in unfinished:
            return "the store's data and an unfinished `group force-new` will be discarded"
        same = unfinished.get("backup") in (None, backup.catalog.chain)
        return "" if same else "an unfinished restore of another backup will be discarded"
    if not exists(folder.store_file) and not any(folder.root.glob(f"replicas/*/{JOURNAL}")):
        return ""
    store = read_store(folder)
    if store is None:
        return ""
    try:
        state = replay_catalog(folder, store)
        length = backup.catalog.ledger_length
        has_sales = state.has_sales(length, backup.catalog.ledger_chain)
        if not has_sales and _extends_every_disk(backup, folder, store):
            return ""
    except Exception:  # noqa: BLE001 (nothing in the old journals may prevent a restore)
        return "the store's sales cannot be read; any made after the backup will be discarded"
    total = state.sales.orders
    if not has_sales:
        return (
            f"of the store's items and {total} sales, any that the backup lacks will be discarded"
        )
    sales = total - backup.orders("catalog")
    lost = [f"the last {sales} of {total} sales"] if sales else []
    if state.sales.length > length + sales:
        lost.append("changes made to orders and items after the backup")
    if lost:
        return f"{' and '.join(lost)} will be discarded"
    if json.loads(state.machine.head())["items"] != json.loads(backup.catalog.head)["items"]:
        return "item changes made after the backup will be discarded"
    return ""


def replay_catalog(folder: StoreFolder, store: dict[str, Any]) -> ReplayedState:
    """The state from which the catalog of a stopped store would start. Raises LocalError."""
    names = [f"catalog-{number}" for number in range(store["catalog"])]
    logs = [read_log(name, folder.replica(name)) for name in names]
    return replay("catalog", choose_log("catalog", logs))


def _extends_every_disk(backup: StoreBackup, folder: StoreFolder, store: dict[str, Any]) -> bool:
    """Whether the backup was built from an archive, and has the committed rows of every journal in
    `folder`. This happens after a rollback of the disks, or if a clone has continued the archive. A
    restore then discards no committed rows."""
    if backup.table is None:
        return False
    rows = RowsOfFile(backup.table)
    groups = [_survey(folder, role, int(store[role]), set()) for role in ROLES]
    ends = [each for group in groups for each in group.histories if each.rows]
    return bool(ends) and all(
        each.rows <= rows.last and decode_row(rows.text(each.rows) or "").chain == each.chain
        for each in ends
    )


def check_stopped(folder: StoreFolder) -> None:
    """Raise LocalError when a process of the store runs."""
    launcher = Launcher.recorded(folder)
    running = launcher.alive_names() if launcher is not None else []
    if running:
        raise LocalError(
            f"the store in {folder.root} is running ({', '.join(running)})",
            f"stop it with {folder.command('down')}",
        )


def restore(
    folder: StoreFolder, backup: StoreBackup, chosen: dict[str, str], progress: Progress
) -> list[str]:
    """Place a backup in the directories of all replicas, and return a status message for each.
    `chosen` overrides the backup's modes. Raises LocalError, for example if the store is
    running."""
    check_stopped(folder)
    folder.make()
    store = {"edition": backup.edition, **backup.replicas, **_preset(folder, backup)}
    store |= modes.as_record(backup.modes | chosen) | decimals_record(backup.price_decimals)
    store["settings_restored"] = backup.catalog.version >= _ALL_SETTINGS_VERSION
    settings = _portable(backup.settings) | _settings(folder)
    if is_private(backup.settings):
        settings |= PRIVATE
    if backup.had_archive:
        settings[HAD_ARCHIVE] = "true"
    try:
        done = _replace_groups(folder, backup, progress, private=is_private(settings))
        write_json(folder.store_file, {**store, "made": f"the backup of {backup.made}"})
        if settings:
            write_json(folder.settings_file, fenced(settings))
        record_formed(folder)
        folder.restoring_file.unlink()
        sync_folder(folder.root)
    except (FatalError, OSError, LocalError) as error:
        raise LocalError(
            f"restore failed: {error}", "no data was deleted; run the command again"
        ) from None
    return done


def _replace_groups(
    folder: StoreFolder, backup: StoreBackup, progress: Progress, *, private: bool
) -> list[str]:
    """Write both groups' restored rows to temporary files, then replace the replicas' data. The
    `restoring` marker prevents the store from starting with a mix of old and new replicas."""
    with contextlib.ExitStack() as stack:
        commits, tables = {}, dict[tuple[int, str], Path]()
        if table := backup.table:
            tables[backup.catalog.ledger_length, backup.catalog.ledger_chain] = table
        for role in ROLES:
            folders = [folder.replica(f"{role}-{n}") for n in range(backup.replicas[role])]
            part = decode_backup(encode_backup(backup.part(role)))  # checks the fields' types
            texts = _counted(backup.row_texts(role), part, progress)
            staged = staged_rows(folders, part, texts, keys_of_rows, progress, tables)
            commits[role] = stack.enter_context(staged)
        write_json(folder.restoring_file, {"backup": backup.catalog.chain})
        done: list[str] = []
        for role, commit in commits.items():
            done += commit() + retire(folder.removed(role, backup.replicas[role]))
            for number in range(backup.replicas[role]):
                replica = folder.replica(f"{role}-{number}")
                record_decimals(replica, backup.price_decimals)
                record_private(replica, private=private)
        return done


def _preset(folder: StoreFolder, backup: StoreBackup) -> dict[str, str]:
    """The backup's preset and dialect. If the backup records neither, they are taken from the
    existing store in `folder`, provided that it has the same edition."""
    source = backup.preset
    if not source:
        with contextlib.suppress(LocalError):  # a restore also replaces a corrupt store.json
            store = read_json(folder.store_file) or {}
            source = store if store.get("edition") == backup.edition else {}
    return {name: source[name] for name in PRESET if source.get(name)}
