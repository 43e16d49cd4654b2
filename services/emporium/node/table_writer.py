"""Writes the items or the orders of a replica into a CSV file that a person can compare.

A thread asks the replica for its applied state at most once a second, so that no purchase waits for
the file, and it takes at most 2 % of a processor. The file appears whole, by a rename, and is never
read back. Orders never change: new ones are appended to a hidden file, of which the visible one is
a copy. Of very many orders it has the newest, so that a large store doesn't write all the time.
"""

from __future__ import annotations

import shutil
from collections.abc import Callable
from pathlib import Path
from typing import Any, Protocol

from emporium.contracts.catalog_requests import ExportItems, ItemList
from emporium.contracts.csv_table import Table
from emporium.contracts.edition import Edition
from emporium.contracts.limits import LOCAL
from emporium.contracts.order_requests import OrderPage, OrdersSince
from emporium.ledger.tables import item_lines, order_lines
from emporium.ops.clock import SYSTEM
from emporium.ops.config.csv_directory import csv_directory, output_directory
from emporium.ops.config.settings import ReplicaSettings
from emporium.ops.errors import EmporiumError
from emporium.ops.lifecycle import Lifecycle
from emporium.ops.telemetry import logs
from emporium.ops.ticker import Ticker

INTERVAL_MS = 1_000.0
SHARE = 50
"""The thread waits so many times as long as its last work took, in processor time: so the files of
all replicas become equal as soon on a busy machine as on an idle one."""
PAGES = 64  # of orders in one go: 16,384 orders
NEWEST_ORDERS = 10_000
"""So many are in the file, and up to twice as many. It begins after a multiple of this number, so
that the files of all replicas are equal."""
ASK_MS = 1_000.0
STOP_S = 2.0

_log = logs.logger("tables")
Ask = Callable[[object], Any]
"""Asks the replica and returns its answer. Raises EmporiumError."""


class Askable(Protocol):
    """What a `ReplicaHandle` is here."""

    def ask(self, payload: object, timeout_ms: float) -> tuple[object, dict[str, float]]:
        """The answer of the replica."""


class TableFile(Protocol):
    """One file."""

    def update(self, ask: Ask) -> None:
        """Bring it up to date. Raises EmporiumError and OSError."""


class ItemsFile:
    """The file of a catalog replica."""

    def __init__(self, path: Path, table: Table) -> None:
        self._path, self._table = path, table
        self._written = ""

    def update(self, ask: Ask) -> None:
        """Write all items, when any has changed."""
        text, after = self._table.header, ""
        while True:
            page: ItemList = ask(ExportItems(after))
            text += item_lines(self._table, page.items)
            after = page.next
            if not after:
                break
        if text != self._written:
            _write(self._path, text)
            self._written = text


class OrdersFile:
    """The file of an order replica. The hidden one has the orders after `_first` up to `_after`."""

    def __init__(self, path: Path, table: Table) -> None:
        self._path, self._table = path, table
        self._first = self._after = self._shown = -1  # that of an earlier process isn't used

    def update(self, ask: Ask) -> None:
        """Append the new orders, and show them once there are no more."""
        hidden = _hidden(self._path)
        for _ in range(PAGES):
            asked = max(self._after, 0)
            page: OrderPage = ask(OrdersSince(asked, LOCAL))
            first = max(page.watermark // NEWEST_ORDERS - 1, 0) * NEWEST_ORDERS
            if first != self._first:
                hidden.write_text(self._table.header, encoding="utf-8")
                self._first = self._after = first
            if asked != self._after:
                continue
            if not page.orders:
                break
            with hidden.open("a", encoding="utf-8") as file:
                file.write(order_lines(self._table, page.orders))
            self._after = page.orders[-1].number
        if self._after >= page.watermark and self._after != self._shown:
            copy = hidden.with_name(f"{hidden.name}.new")
            shutil.copyfile(hidden, copy)
            copy.replace(self._path)
            self._shown = self._after


class TableWriter:
    """The thread of one replica. `folder` is that of the activity logs, or with `direct` the
    directory of the file itself."""

    def __init__(
        self,
        replica: Askable,
        role: str,
        number: int,
        edition: Edition,
        folder: Path,
        *,
        direct: bool = False,
    ) -> None:
        self._table = edition.items_table if role == "catalog" else edition.orders_table
        self._replica = replica
        directory = folder if direct else output_directory(folder, f"{role}-{number}")
        self._path = directory / self._table.file
        self._data_directory = folder.parent  # once deleted, it must stay deleted
        self._kind: Callable[[Path, Table], TableFile]
        self._kind = ItemsFile if role == "catalog" else OrdersFile
        self._file: TableFile = self._kind(self._path, self._table)
        self._troubled = False
        self._ticker = Ticker("tables", self.tick)

    def start(self) -> None:
        """Begin. The first file of a new store has a header alone."""
        self._ticker.start()

    def stop(self) -> None:
        """Write once more, and end."""
        self._ticker.stop()
        if self._ticker.join(STOP_S):
            self.tick()

    def tick(self) -> float:
        """Update the file. Returns the ms until the next time."""
        started = SYSTEM.processor_ms()
        try:
            if not self._path.exists():
                self._path.parent.mkdir(parents=self._data_directory.is_dir(), exist_ok=True)
                _write(self._path, self._table.header)
            self._file.update(lambda payload: self._replica.ask(payload, ASK_MS)[0])
            self._troubled = False
        except EmporiumError:  # it doesn't serve yet, or has too much to do
            pass
        except OSError as error:  # a part of the text may be there: it begins anew
            self._file = self._kind(self._path, self._table)
            if not self._troubled:
                _log.warning("cannot write the CSV file", extra=logs.fields(detail=str(error)))
            self._troubled = True
        return max(INTERVAL_MS, SHARE * (SYSTEM.processor_ms() - started))


def start_tables(
    replica: Askable, settings: ReplicaSettings, edition: Edition, lifecycle: Lifecycle
) -> None:
    """Keep the replica's CSV file up to date until the process stops, if it has a place for one."""
    direct = not settings.output_dir
    folder = csv_directory(Path(settings.data_dir)) if direct else Path(settings.output_dir)
    if direct and not folder.is_dir():
        return
    writer = TableWriter(replica, settings.role, settings.replica, edition, folder, direct=direct)
    writer.start()
    lifecycle.on_stop(writer.stop)


def _hidden(path: Path) -> Path:
    return path.with_name(f".{path.name}")


def _write(path: Path, text: str) -> None:
    """Write a file that appears whole."""
    temporary = _hidden(path)
    temporary.write_text(text, encoding="utf-8")
    temporary.replace(path)
