"""Turns an archive into a backup of both groups. Their state is rebuilt from the ledger alone."""

import argparse
import tempfile
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, replace
from itertools import chain, islice
from pathlib import Path
from typing import IO

from emporium.admin.archive.choice import choose
from emporium.admin.archive.gap import holds_in, omissions
from emporium.admin.archive.layout import BadObject, Header, History, Report
from emporium.admin.archive.ownership import Archive, Store, giving_up
from emporium.admin.archive.survey import describe, survey
from emporium.admin.archive.undone import undone_changes
from emporium.admin.backup.object_store import Objects
from emporium.admin.backup.store_backup import (
    Progress,
    StoreBackup,
    checked_edition,
    checked_modes,
)
from emporium.admin.inspect.replay import ReplayedState, UnsupportedState
from emporium.admin.inspect.rules import cut_batch
from emporium.admin.recovery.catalog_catch_up import catalog_from_baseline, catch_up, records
from emporium.core.contracts.messages.archive import StoreInfo
from emporium.core.contracts.messages.catalog_requests import LedgerRecord
from emporium.core.contracts.roles import GROUPS
from emporium.core.contracts.rules.attribute_kinds import TimeKind, time_text
from emporium.core.ledger.event_keys import BASELINE_END
from emporium.core.ledger.records import continues
from emporium.core.ledger.sales import decode_row, decode_rows, keys_of_record
from emporium.core.ops.errors import JournalError
from emporium.core.ops.terminal import plural
from emporium.core.replication.feature_levels import levels
from emporium.core.replication.snapshots.rows import PAGE_ROWS
from emporium.core.replication.wire import Unsupported
from emporium.core.storage.restore import write_rows
from emporium.core.storage.row_table import RowsOfFile
from emporium.local.errors import LocalError
from emporium.local.layout import GROUP_SIZES
from emporium.local.private_format import PRIVATE, is_private
from emporium.roles.catalog.state_machine import CatalogState
from emporium.roles.order.state_machine import OrderState


@dataclass(frozen=True)
class Restored:
    """A backup built from an archive. `tips` has the end of each history at the time when `history`
    was chosen, and `table` is the SQLite file with the rows."""

    backup: StoreBackup
    history: History
    tips: Mapping[str, Header]
    table: Path
    earliest: int  # the first time that can be restored
    undone: list[str]  # warnings about the omitted rows
    rows_read: int  # the number of archived rows up to the chosen time
    # The number of archived rows in the backup. The restore may append rows of its own, for example
    # to correct item counts.
    rows_kept: int

    @property
    def tip(self) -> Header:
        """The end of the restored history."""
        return self.tips[self.history.name]

    def summary(self) -> str:
        """Describe the orders that the backup contains, and the archived rows that it omits."""
        part, orders = self.backup.catalog, self.backup.orders("catalog")
        text = f"History {self.history.name}: {plural(orders, 'order')}, hash chain verified"
        text += f", last change at {time_text(part.stamp)}." if part.stamp else "."
        text += f" The archive is complete until {time_text(self.tip.complete_until)}."
        if (rows := self.tip.last - self.rows_kept) > 0:
            later = plural(self.tip.orders - orders, "order")
            text += f" Omitted: {plural(rows, 'later ledger row')} with {later}."
        return "\nWarning: ".join([text, *self.undone])


def add_options(parser: argparse.ArgumentParser) -> None:
    """Add the options that `read_archive` takes."""
    parser.add_argument(
        "--until",
        type=_time,
        default=0,
        metavar="TIME",
        help="omit an archive's changes after this time, such as 2030-05-04T10:00:00+02:00"
        " (default: restore all)",
    )
    parser.add_argument(
        "--history",
        default="",
        metavar="ID",
        help="history to restore if the archive has several (default: its owner's)",
    )


def _time(text: str) -> int:
    try:
        return TimeKind().from_json(text)
    except ValueError as error:
        raise argparse.ArgumentTypeError(f"{text!r} {error}") from None


def read_archive(
    objects: Objects,
    scratch: Path,
    warn: Report,
    progress: Progress,
    *,
    until: int = 0,
    history: str = "",
    check: Callable[[Header, Mapping[str, Header]], None] = lambda _tip, _tips: None,
) -> Restored:
    """Build a backup of the store as it was at the time `until` (0: at the end of the archive).

    The backup's rows are kept in a file in the directory `scratch`. Before the download, `check` is
    called with the newest header of the chosen history, and with that of every history. The backup
    records that the archived changes which it lacks are given up. Raises LocalError.
    """
    progress(f"reading {objects.url}")
    archive = survey(objects)
    name = choose(archive, history, until)
    check(archive.tips[name], archive.tips)
    found = read_history(objects, archive, name, scratch, warn, progress, until)
    omitted = omissions(objects, archive, Store(holds_in(found.table)))
    for line in (line for row, line in omitted.items() if row.history != name):
        warn(f"the restore also omits these changes. {line}")
    backup = replace(found.backup, catalog=giving_up(found.backup.catalog, omitted))
    return replace(found, backup=backup)


def read_history(
    objects: Objects,
    archive: Archive,
    name: str,
    scratch: Path,
    warn: Report,
    progress: Progress,
    until: int,
) -> Restored:
    """Like `read_archive`, for the history `name`, which must be in `archive.tips`. Raises
    LocalError."""
    tip = archive.tips[name]
    chosen, undone = History(objects, name), list[str]()
    if tip.is_partial:
        warn(describe(archive, name))
    if until > tip.complete_until:
        warn(
            f"the archive is complete only until {time_text(tip.complete_until)}, and lacks any"
            f" change from then to --until {time_text(until)}"
        )
    try:
        store, table = tip.store, scratch / "rows.sqlite"
        preset = {"like": store.like, "dialect": store.dialect}
        edition, modes = (
            checked_edition(objects.url, store.edition, preset),
            checked_modes(store.modes),
        )
        levels.checked(store.level)
        if any(store.replicas.get(role) not in GROUP_SIZES for role in GROUPS):
            raise BadObject(f"history {name} has the invalid replica counts {store.replicas}")
        pages = _all_pages(chosen, tip, archive.doubts.get(name, ""), warn)
        with tempfile.TemporaryFile("w+", encoding="utf-8", newline="\n", dir=scratch) as later:
            kept = _pages(pages, tip, until, warn, progress, undone, later)
            stored = _stored(table, chain.from_iterable(kept))
        if (end := stored.text(tip.last)) and decode_row(end).chain != tip.chain:
            raise BadObject(f"row {tip.last} does not have the hash in the marker of {name}")
        states = _rebuild(stored, store, progress)
        # An archive object normally ends with the last row of a Raft log entry. However, the rows
        # of a group's initial state all have log index 0, so the archiver cannot tell where their
        # entries ended. A restore that ends among these rows may therefore contain only part of an
        # item batch.
        read, length = stored.last, states[1].orders.length
        if length < tip.origin.rows and (text := cut_batch(states[1].orders, length)):
            warn(text)
        if not states[0].ledger.length == length == read:  # rows were added or dropped
            table = scratch / "completed.sqlite"
            states = _rebuild(_stored(table, states[0].rows.texts()), store, progress)
    except Unsupported as error:
        raise UnsupportedState(objects.url, error) from None
    except (JournalError, OSError, RuntimeError, LookupError, ValueError) as error:
        raise LocalError(f"cannot restore {objects.url}: {error}", "nothing was changed") from None
    finally:
        progress("")
    ledger, stamp = states[0].ledger, states[0].cluster_time
    machines: dict[str, CatalogState | OrderState] = {"catalog": states[0], "order": states[1]}
    catalog, order = (
        replace(
            ReplayedState(role, ledger.length, 0, ledger.chain, machine).backup(
                role, chosen.name, store.replicas[role]
            ),
            stamp=stamp,
        )
        for role, machine in machines.items()
    )
    backup = StoreBackup(
        edition,
        time_text(stamp or tip.origin.time),
        store.replicas,
        order,
        catalog,
        modes,
        lambda _: ledger.rows.texts(),
        preset,
        settings_of(tip, archive.tips),
        dict.fromkeys(store.replicas, ledger.orders),
        store.price_decimals,
        table,
        had_archive=True,
    )
    changes = records(ledger, 0, ledger.length) if stamp else ()
    first = next((each.stamp for each in changes if each.stamp), tip.origin.time)
    baseline = ledger.find(BASELINE_END)
    earliest = (baseline and baseline.stamp) or min(first, tip.origin.time)
    if ledger.shifts.last_row:
        earliest = min(earliest, ledger.record(ledger.shifts.last_row).stamp)
    return Restored(backup, chosen, archive.tips, table, earliest, undone, read, length)


def settings_of(chosen: Header, tips: Mapping[str, Header]) -> dict[str, str]:
    """The store settings of the `chosen` history. If the store was private in any later history,
    the restored store is private too."""
    later = (tip.store.settings for tip in tips.values() if tip.origin.rank > chosen.origin.rank)
    return chosen.store.settings | (PRIVATE if any(map(is_private, later)) else {})


def _pages(
    pages: Iterator[list[str]],
    tip: Header,
    until: int,
    warn: Report,
    progress: Progress,
    undone: list[str],
    later: IO[str],
) -> Iterator[list[str]]:
    """Yield pages of verified rows, up to the last row whose time is at most `until`. `undone` gets
    warnings about the omitted rows. Rows with a later time are buffered in the file `later`. If a
    subsequent clock reset moves the time back before `until`, the buffered rows must be restored
    too."""
    stamp = first_later = newest = 0
    try:
        for rows in pages:
            last = decode_row(rows[-1])
            newest = last.stamp
            progress(f"verifying rows: {last.number:,} of {max(tip.last, last.number):,}")
            if count := _count_until(rows, until):
                if first_later:
                    yield from _drained(later)
                stamp, first_later = decode_row(rows[count - 1]).stamp, 0
                yield rows[:count]
            if count < len(rows):
                first_later = first_later or decode_row(rows[count]).stamp
                later.writelines(f"{row}\n" for row in rows[count:])
    except LocalError as error:
        # If a row later than `until` was read before the error, all needed rows have been read, and
        # only the warnings in `undone` are incomplete. The exception is when the last row read has
        # a later time than the history's final row (`tip`): the unread rows then include a clock
        # reset, and may be needed.
        if first_later and newest <= tip.stamp:
            undone.append(f"cannot list all changes to orders that are undone: {error}")
        elif not isinstance(error, BadObject):
            raise
        elif not until or stamp < until:
            hint = "nothing was changed; recover the object, for example from an earlier version"
            rest = f", or discard all later changes with --until {time_text(stamp)}"
            other = ", or choose another --history; to start over, archive to a new prefix"
            raise LocalError(str(error), hint + (rest if stamp else other)) from None
        else:
            warn(f"{error}; the restore ends before it")
    if first_later and not stamp and until < tip.origin.time:
        earliest = time_text(min(first_later, tip.origin.time))
        raise LocalError(f"--until {time_text(until)} must be {earliest} or later")
    undone += undone_changes(_drained(later))


def _count_until(rows: list[str], until: int) -> int:
    count = len(rows)
    while until and count and decode_row(rows[count - 1]).stamp > until:
        count -= 1
    return count


def _drained(file: IO[str]) -> Iterator[list[str]]:
    """Yield the rows in `file` in pages, and then truncate the file."""
    file.seek(0)
    while rows := [line[:-1] for line in islice(file, PAGE_ROWS)]:
        yield rows
    file.seek(0)
    file.truncate()


def _all_pages(history: History, tip: Header, doubt: str, warn: Report) -> Iterator[list[str]]:
    """Yield all rows of a history in pages, from the newest base backup and the ledger after it.
    The rows of a bad object are taken from another base backup or from the ledger, if possible.
    Raises BadObject."""
    # Objects after `tip` have no readable header, but still show that more rows existed.
    end = max(history.ledger.firsts(tip.last), default=tip.last)
    if tip.complete is not None:
        end = max(end, tip.origin.rows)
    runs = [(run, found.last) for run in history.bases().values() if (found := run.tip())]
    runs = [*reversed(runs), (history.ledger, end)]
    previous, done = "", 0
    failed: dict[str, BadObject] = {}  # by prefix, the sources that failed to supply the next row
    while done < end:
        run, last = next(
            (each for each in runs if each[1] > done and each[0].prefix not in failed), (None, 0)
        )
        if run is None:
            raise next(iter(failed.values()))
        try:
            for rows in run.read(previous, last):
                while failed:
                    warn(f"{failed.popitem()[1]}; reading {run.prefix} instead")
                previous, done = rows[-1], done + len(rows)
                yield rows
        except BadObject as error:
            failed[run.prefix] = error
    if doubt:
        text = f"{doubt}, so a loss of the newest objects cannot be ruled out"
        if tip.complete is not None:
            raise BadObject(text)
        warn(text)


def _stored(path: Path, rows: Iterator[str]) -> RowsOfFile:
    write_rows(path, rows, lambda _, verified: list(map(keys_of_record, decode_rows(verified))))
    return RowsOfFile(path)


def _rebuild(
    table: RowsOfFile, store: StoreInfo, progress: Progress
) -> tuple[CatalogState, OrderState]:
    order, length = OrderState(table), table.last
    # Replacing an order takes two rows. Drop the last row if it is only the first of them.
    length -= continues(decode_row(table.text(length) or ""))
    order.level = store.level
    order.orders.resume(length, decode_row(table.text(length) or "").chain)
    catalog = catalog_from_baseline(order.orders, sells_within_stock=store.sells_within_stock)
    if catalog is None:
        raise LocalError(
            "the ledger does not list the items at that point",
            "choose a time after the store reached feature level 3",
        )
    catalog.ledger.base = store.base

    def count(page: tuple[LedgerRecord, ...]) -> None:
        order.count_records(page)
        progress(f"rebuilding the stock: {page[-1].number:,} of {length:,}")

    catch_up(catalog, order.orders, store.level, count)
    order.level = catalog.level
    return catalog, order
