"""Exports a replica's items or orders to a CSV file, so that users can compare replicas.

A background thread queries the applied state at most once a second, so no purchase waits for the
file. It uses at most 2 % of a CPU. The file is replaced atomically, and is never read back. New
orders are appended to a hidden file, from which the confirmed orders are copied to the visible
file. Only the newest orders are kept, so that a large store is not constantly writing.
"""

import shutil
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from itertools import accumulate, chain
from pathlib import Path
from typing import Any, Protocol

from emporium.contracts.csv_table import Table
from emporium.contracts.edition import Edition
from emporium.core.contracts.messages.audit_requests import (
    ColumnCopy,
    CopyItems,
    ExportOrders,
    OrderChanges,
)
from emporium.core.contracts.messages.events import CONFIRMED, OrderChange
from emporium.core.ledger.tables import ITEM_ATTRIBUTES, item_pages, order_lines, sales_of
from emporium.core.ops.clock import SYSTEM
from emporium.core.ops.config.csv_directory import csv_directory, output_directory
from emporium.core.ops.config.settings import ReplicaSettings
from emporium.core.ops.errors import EmporiumError
from emporium.core.ops.lifecycle import Lifecycle
from emporium.core.ops.telemetry import logs
from emporium.core.ops.ticker import Ticker

INTERVAL_MS = 1_000.0
SHARE = 50
"""The thread sleeps for this multiple of its last update's CPU time. Elapsed time would grow on a
busy machine, so the thread would sleep longer, and the replicas' files would differ for longer."""
ITEMS_SHARE = 250
"""Replaces `SHARE` for the item file, which must be rewritten completely after any sale."""
PAGES = 64  # the maximum `ExportOrders` queries per update, enough for 16,384 orders
NEWEST_ORDERS = 10_000
"""The file covers at least this many of the newest orders, and at most twice as many. It always
starts just after a multiple of this number (at order 1, 10,001, 20,001 and so on), so that all
replicas write identical files."""
COPY_BYTES = 1024 * 1024
ASK_MS = 1_000.0
STOP_S = 2.0

_log = logs.logger("tables")
Ask = Callable[[object], Any]
"""Queries the replica and returns its response. Raises EmporiumError."""


class Askable(Protocol):
    """The part of `ReplicaHandle` that this module uses."""

    def ask(self, payload: object, timeout_ms: float) -> tuple[object, dict[str, float]]:
        """Return the replica's response and its timings."""


class TableFile(Protocol):
    """A CSV file that mirrors a replica's state."""

    def update(self, ask: Ask) -> None:
        """Bring the file up to date. Raises EmporiumError and OSError."""


class ItemsFile:
    """The CSV file with a catalog replica's items."""

    def __init__(self, path: Path, table: Table, decimals: int = 2) -> None:
        self._path, self._table, self._decimals = path, table, decimals
        self._query = CopyItems(tuple(ITEM_ATTRIBUTES[name] for name in table.columns))
        self._written: ColumnCopy | None = None

    def update(self, ask: Ask) -> None:
        """Write all items, when any has changed."""
        items: ColumnCopy = ask(self._query)
        if items != self._written:
            _write(self._path, chain([self._table.header], item_pages(items, self._decimals)))
        self._written = items


class OrdersFile:
    """The CSV file of an order replica. The hidden file has all orders after number `_first`,
    whereas the visible file has only the confirmed orders."""

    def __init__(self, path: Path, table: Table, decimals: int = 2) -> None:
        self._path, self._table, self._decimals = path, table, decimals
        self._hidden, self._temporary = _hidden(path), path.with_name(f".{path.name}.new")
        self._start(-1)  # the hidden file of an earlier process isn't used

    def _start(self, first: int) -> None:
        self._first, self._row, self._changed = first, 0, True
        self._offsets = [0]  # where each order starts in the hidden file, and where the file ends
        self._unsold: set[int] = set()  # the positions in `_offsets` of unconfirmed orders

    def update(self, ask: Ask) -> None:
        """Apply new order changes, and rewrite the visible file once it has caught up."""
        for _ in range(PAGES):
            page: OrderChanges = ask(ExportOrders(max(self._first, 0), self._row))
            first = max(page.watermark // NEWEST_ORDERS - 1, 0) * NEWEST_ORDERS
            if first != self._first:
                self._move_start(first)
                continue
            if page.orders:
                self._append(page.orders)
            self._row = page.row
            if not page.more:
                if self._changed:
                    self._show()
                return

    def _move_start(self, first: int) -> None:
        """Drop the orders up to number `first` from the hidden file. If no order would remain, or
        `first` has moved backward, start over with an empty file."""
        dropped = first - self._first
        if not 0 < dropped < len(self._offsets) - 1:
            self._hidden.write_bytes(b"")
            self._start(first)
            return
        with self._hidden.open("rb") as source, self._temporary.open("wb") as target:
            start = source.seek(self._offsets[dropped])
            shutil.copyfileobj(source, target)
        self._temporary.replace(self._hidden)
        self._offsets = [offset - start for offset in self._offsets[dropped:]]
        self._unsold = {position - dropped for position in self._unsold if position >= dropped}
        self._first, self._changed = first, True

    def _append(self, changes: Sequence[OrderChange]) -> None:
        self._changed = True
        if placed := [change for change in changes if not change.previous]:
            self._write_lines(placed)
        for change in changes:
            if change.state != CONFIRMED:
                self._unsold.add(change.number - self._first - 1)
            elif change.previous:
                self._unsold.discard(change.number - self._first - 1)

    def _write_lines(self, orders: Sequence[OrderChange]) -> None:
        data = order_lines(self._table, sales_of(*orders), self._decimals).encode()
        with self._hidden.open("ab") as file:
            if file.tell() != self._offsets[-1]:
                raise OSError(f"{file.name} was modified")
            file.write(data)
        sizes = map(len, data.splitlines(keepends=True))  # no cell has a line break
        ends = list(accumulate(sizes, initial=self._offsets[-1]))
        self._offsets += [ends[line] for line in accumulate([len(each.lines) for each in orders])]

    def _show(self) -> None:
        offsets = self._offsets
        with self._hidden.open("rb") as source, self._temporary.open("wb") as target:
            target.write(self._table.header.encode())
            start = 0
            for end in (*sorted(self._unsold), len(offsets) - 1):
                for offset in range(offsets[start], offsets[end], COPY_BYTES):
                    source.seek(offset)
                    target.write(source.read(min(COPY_BYTES, offsets[end] - offset)))
                start = end + 1
        self._temporary.replace(self._path)
        self._changed = False


class TableWriter:
    """The thread that updates a replica's CSV file. The file is in the replica's subdirectory of
    `folder`, such as `order0`. If `direct` is true, it is in `folder` itself. `version` must return
    a new value whenever the replica's applied state changes; until then, the last query's response
    is reused."""

    def __init__(
        self,
        replica: Askable,
        role: str,
        number: int,
        edition: Edition,
        folder: Path,
        *,
        direct: bool = False,
        decimals: int = 2,
        version: Callable[[], object] = object,
    ) -> None:
        self._table = edition.items_table if role == "catalog" else edition.orders_table
        self._replica, self._version = replica, version
        self._asked: object = None  # the last request, and the state version when it was sent
        self._response: object = None
        directory = folder if direct else output_directory(folder, f"{role}-{number}")
        self._path = directory / self._table.file
        # If a user deletes this directory, `tick` must not recreate it.
        self._data_directory = folder.parent
        self._kind: Callable[[Path, Table], TableFile]
        self._kind = partial(ItemsFile if role == "catalog" else OrdersFile, decimals=decimals)
        self._file: TableFile = self._kind(self._path, self._table)
        self._share = ITEMS_SHARE if role == "catalog" else SHARE
        self._troubled = False
        self._ticker = Ticker("tables", self.tick)

    def start(self) -> None:
        """Start the thread. A new store's first file has only a header row."""
        self._ticker.start()

    def stop(self) -> None:
        """Stop the thread, and update the file one last time."""
        self._ticker.stop()
        if self._ticker.join(STOP_S):
            self.tick()

    def tick(self) -> float:
        """Update the file. Returns the delay until the next update, in ms."""
        started = SYSTEM.processor_ms()
        try:
            if not self._path.exists():
                self._path.parent.mkdir(parents=self._data_directory.is_dir(), exist_ok=True)
                _write(self._path, [self._table.header])
            self._file.update(self._ask)
            self._troubled = False
        except EmporiumError:  # the replica is not serving yet, or is overloaded
            pass
        except OSError as error:  # the file may be partly written, so start over
            self._file = self._kind(self._path, self._table)
            if not self._troubled:
                _log.warning("cannot write the CSV file", extra=logs.fields(detail=str(error)))
            self._troubled = True
        return max(INTERVAL_MS, self._share * (SYSTEM.processor_ms() - started))

    def _ask(self, payload: object) -> object:
        """Query the replica, or reuse the last response if the query and the state are
        unchanged."""
        if (asked := (payload, self._version())) != self._asked:
            self._response, self._asked = self._replica.ask(payload, ASK_MS)[0], asked
        return self._response


def start_tables(
    replica: Askable,
    settings: ReplicaSettings,
    edition: Edition,
    lifecycle: Lifecycle,
    version: Callable[[], object] = object,
) -> None:
    """Keep the replica's CSV file up to date until the process stops, if it has a CSV directory."""
    direct = not settings.output_dir
    folder = csv_directory(Path(settings.data_dir)) if direct else Path(settings.output_dir)
    if direct and not folder.is_dir():
        return
    writer = TableWriter(
        *(replica, settings.role, settings.replica, edition, folder),
        direct=direct,
        decimals=settings.price_decimals,
        version=version,
    )
    writer.start()
    lifecycle.on_stop(writer.stop)


def _hidden(path: Path) -> Path:
    return path.with_name(f".{path.name}")


def _write(path: Path, texts: Iterable[str]) -> None:
    """Replace a file atomically."""
    temporary = _hidden(path)
    with temporary.open("w", encoding="utf-8") as file:
        file.writelines(texts)
    temporary.replace(path)
