"""Implements `emporium export`, which writes each replica's items or orders as CSV files."""

import contextlib
import os
from collections import defaultdict, deque
from collections.abc import Callable, Container, Iterable, Iterator
from dataclasses import replace
from functools import partial
from itertools import chain
from pathlib import Path
from typing import NamedTuple

from emporium.admin.inspect.histories import (
    History,
    find_evidence,
    includes,
    most_complete,
    replayable,
)
from emporium.admin.inspect.order_history import (
    DETAILS,
    TIME_COLUMNS,
    OrderHistory,
    detail_lines,
)
from emporium.admin.inspect.orders_files import sha256_of
from emporium.admin.inspect.replay import (
    DamagedState,
    ReplayedState,
    ReplicaLog,
    read_log,
    reading,
    replay_once,
)
from emporium.admin.inspect.salvage import salvage
from emporium.contracts.csv_table import Table
from emporium.contracts.edition import SHOP, Edition
from emporium.core.contracts.messages.reports import ItemFigures
from emporium.core.contracts.rules.extended import in_use
from emporium.core.contracts.rules.spreadsheet import is_converted
from emporium.core.ledger.item_export import BOM, RECORD_COLUMN, page_text
from emporium.core.ledger.tables import order_lines
from emporium.core.ops.files import CONFLICT, sync_file
from emporium.editions.design_names import number_of
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder
from emporium.roles.catalog.items.inventory import details_of
from emporium.roles.catalog.state_machine import CatalogState

Progress = Callable[[str], None]
TEXT_COLUMNS = ("title", "topic")
SALE_COLUMNS = ("held", "on_sale", "limit_per_customer")
DESIGNS_WITH_ITEM_FILES = ("002", "003", "004")


class _Copy(NamedTuple):
    replica: str
    position: tuple[int, int]  # the epoch and index of the last entry
    path: Path
    sha256: str


def _state_of(folder: StoreFolder, log: ReplicaLog, known: ReplayedState | None) -> ReplayedState:
    """Replay a replica's current and quarantined journals, and return the state with the most
    committed orders. `known` is the state after `log`, if that needs no replay."""
    role = log.name.partition("-")[0]
    evidence = [each for each in find_evidence(folder, [log])[0] if not includes(log, each)]
    evidence.sort(key=lambda each: each.last_position, reverse=True)
    histories = list(replayable(role, evidence))
    if not histories or (log.contents and log.report.group):
        histories.insert(0, History.of(log, known or salvage(role, log), all_entries=True))
    return most_complete(histories).state


def _source_of(state: ReplayedState, catalogs: Iterable[ReplayedState]) -> ReplayedState:
    """The state whose ledger supplies a replica's files. A sale is acknowledged before the order
    group records it, so an order replica's ledger gives way to a longer ledger of the most
    up-to-date catalog with the same history. As in a backup, all its log entries count."""
    if isinstance(state.machine, CatalogState) or state.failure:
        return state
    for catalog in sorted(catalogs, key=lambda each: (each.epoch, each.index), reverse=True):
        if catalog.has_sales(state.sales.length, state.sales.chain):
            return catalog if catalog.sales.length > state.sales.length else state
    return state


def _tables_of(
    state: ReplayedState,
    source: ReplayedState,
    edition: Edition,
    progress: Progress,
    like: str,
    *,
    details: bool,
    decimals: int,
) -> list[tuple[str, Iterator[str]]]:
    """Return the name and text of each CSV file for one replica. The edition's table of
    items or orders comes first. An order replica also gets order_details.csv, if it has a cart or a
    cancellation, or if `details` is set. Its orders are those of `source`."""
    name = source.name
    if isinstance(state.machine, CatalogState):
        return [(edition.items_table.file, _items(state.machine, edition, like, decimals))]
    with _reading(name, progress):
        history = OrderHistory(source.sales, lambda text: progress(f"{name}: {text}"))
    tables = [edition.orders_table, *([DETAILS] if details or history.has_details else [])]
    return [(each.file, _orders(name, history, each, progress, decimals)) for each in tables]


def _text_of(path: Path) -> Iterator[str]:
    with path.open(encoding="utf-8", newline="") as file:
        yield from iter(partial(file.read, 2**20), "")


def _items(catalog: CatalogState, edition: Edition, like: str, decimals: int) -> Iterator[str]:
    items = [details_of(item, 0) for item in catalog.inventory.all()]
    table = edition.items_table
    implied = all((item.title, item.topic) == (item.item, edition.name) for item in items)
    if not (implied and number_of(like) in DESIGNS_WITH_ITEM_FILES):
        added = tuple(column for column in TEXT_COLUMNS if column not in table.columns)
        table = replace(table, columns=table.columns + added)
    has_sale_columns = edition.name == SHOP or any(
        item.held or item.limit_per_customer or not item.on_sale for item in items
    )
    if has_sale_columns:
        table = replace(table, columns=tuple(dict.fromkeys(table.columns + SALE_COLUMNS)))
    extended = tuple(each.name for each in in_use(items) if each.name not in table.columns)
    table = replace(table, columns=table.columns + extended)
    if "title" in table.columns and (has_sale_columns or table.file == "catalog.csv"):
        # Record the exported values, so that an import can tell which cells were edited. Other item
        # files omit this column, to keep the layout of a course design's database.
        table = replace(table, columns=(*table.columns, RECORD_COLUMN))
    if "title" in table.columns and any(is_converted(item.item) for item in items):
        # A spreadsheet would convert some of these ids to numbers or dates. Add the column `id`,
        # whose values are escaped to prevent that conversion. The importer prefers this column.
        # Other programs still find the unescaped id in `name`.
        table = replace(table, columns=(*table.columns, "id"))
    rows = (ItemFigures(x, catalog.inventory[x.item].bought - x.held, {}, "") for x in items)
    text = table.header + page_text(rows, decimals, header=False, columns=table.columns)
    yield text if text.isascii() else BOM + text


def _orders(
    name: str, history: OrderHistory, table: Table, progress: Progress, decimals: int
) -> Iterator[str]:
    extended = history.attributes_in_use() if table is DETAILS else []
    added = (*(each.name for each in extended), *TIME_COLUMNS) if table is DETAILS else ()
    header = replace(table, columns=table.columns + added).header
    yield BOM + header if table is DETAILS and not history.is_ascii else header
    with _reading(name, progress):
        if table is DETAILS:
            yield from (
                detail_lines(page, extended, decimals, times=history.times)
                for page in history.pages()
            )
        else:
            pages = history.confirmed_sales()
            yield from (order_lines(table, page, decimals) for page in pages)


def write_orders(path: Path, history: OrderHistory, numbers: Container[int], decimals: int) -> None:
    """Write the details of these orders, with their idempotency keys. Raises LocalError."""
    extended = history.attributes_in_use()
    columns = (
        *DETAILS.columns,
        *(each.name for each in extended),
        "idempotency_key",
        *TIME_COLUMNS,
    )
    header = ("" if history.is_ascii else BOM) + replace(DETAILS, columns=columns).header
    pages = ([each for each in page if each.number in numbers] for page in history.pages())
    lines = (
        detail_lines(page, extended, decimals, keys=True, times=history.times) for page in pages
    )
    write_file(path, chain([header], lines), private=True)


def _export_keys(state: ReplayedState, path: Path, progress: Progress, decimals: int) -> str:
    """Export all orders with their idempotency keys. This is for a replica whose history conflicts
    with the store's. The store uses the same order numbers for other orders, so only the
    idempotency keys identify this replica's orders."""
    with _reading(state.name, progress):
        numbers = range(1, state.sales.orders + 1)
        write_orders(path, OrderHistory(state.sales, progress), numbers, decimals)
    return f"{path}  sha256 {sha256_of(path)}"


@contextlib.contextmanager
def _reading(name: str, progress: Progress) -> Iterator[None]:
    try:
        with reading(name):
            yield
    finally:
        progress("")


def export(
    folder: StoreFolder,
    names: list[str],
    edition: Edition,
    target: Path,
    progress: Progress,
    *,
    like: str = "",
    decimals: int = 2,
) -> Iterator[str]:
    """Write the tables of these replicas into `target`, whether the store runs or not. Yields a
    line for each file. After trying every replica, raises LocalError if any has failed."""
    failures: dict[str, str] = {}  # by replica
    copies: dict[str, list[_Copy]] = defaultdict(list)  # by file name
    catalogs: dict[str, ReplayedState] = {}  # by chain hash, so that equal states are kept once
    # Equal states give equal files, and copying them is many times as fast as formatting them.
    written: dict[object, list[Path]] = {}

    def path_of(name: str, file: str) -> Path:
        return target / name.replace("-", "") / file

    def write(name: str, state: ReplayedState, source: ReplayedState) -> Iterator[str]:
        # If an earlier export wrote the order details, write them again to keep them current.
        details = edition.name == SHOP or os.path.lexists(path_of(name, DETAILS.file))
        has_orders = not isinstance(state.machine, CatalogState)
        ledger = source.sales
        content = (ledger.length, ledger.chain, details) if has_orders else state.digest
        if content in written:
            if has_orders:
                with _reading(source.name, progress):
                    deque(ledger.rows.texts(), maxlen=0)  # raises for a corrupt row
            tables = [(each.name, _text_of(each)) for each in written[content]]
        else:
            tables = _tables_of(
                state, source, edition, progress, like, details=details, decimals=decimals
            )
        for file, texts in tables:
            write_file(path := path_of(name, file), texts)
            copy = _Copy(name, (state.epoch, state.index), path, sha256_of(path))
            copies[file].append(copy)
            yield f"{path}  sha256 {copy.sha256}"
        written[content] = [path_of(name, file) for file, _ in tables]

    progress("reading the catalog")
    logs = {x: read_log(x, folder.replica(x)) for x in names if x.startswith("catalog")}
    usual = (x for x in logs.values() if not os.path.lexists(folder.replica(x.name) / CONFLICT))
    known = replay_once("catalog", usual)
    for name in sorted(names):  # the catalog comes first
        progress(f"reading {name}")
        try:
            log = logs.get(name) or read_log(name, folder.replica(name))
            state = _state_of(folder, log, known.get(name))
            if isinstance(state.machine, CatalogState):
                catalogs.setdefault(state.chain, state)
            try:
                yield from write(name, state, _source_of(state, catalogs.values()))
            except DamagedState as error:
                if error.name == state.name:
                    raise
                failures[error.name] = f"{error}; the files have only the recorded orders"
                yield from write(name, state, state)
            if os.path.lexists(folder.replica(name) / CONFLICT):
                yield _export_keys(state, path_of(name, "order_keys.csv"), progress, decimals)
            if state.name != name and state is not known.get(name):
                yield f"{name}: exported from {state.name}, which is more complete than its journal"
            if state.failure:
                failures[name] = f"{state.failure}; its files end at entry {state.index}"
        except LocalError as error:
            failures[name] = str(error)
    for group in copies.values():
        newest = max(group, key=lambda each: each.position)
        if behind := [each.replica for each in group if each.sha256 != newest.sha256]:
            yield f"{newest.path} is the most recent; do not use the file of {' or '.join(behind)}"
    if failures:
        summary = f"exported {len(names) - len(failures)} of {len(names)} replicas in full"
        raise LocalError(
            "\n  ".join([summary, *failures.values()]),
            f"files in {target} that are not listed above are unchanged",
        )


def write_file(path: Path, texts: Iterable[str], *, private: bool = False) -> None:
    """Replace a file atomically. As with a plain write, it follows a symbolic link and keeps the
    file's permissions. Raises LocalError."""
    real = Path(os.path.realpath(path))
    temporary = real.with_name(f".{real.name}.{os.getpid()}")
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        if real.exists() and not real.is_file():
            raise LocalError(f"{path}: not a regular file")
        try:
            if private or path.name == DETAILS.file:  # the order details contain customer ids
                temporary.touch(mode=0o600)
            with temporary.open("w", encoding="utf-8") as file:
                if real.exists():
                    temporary.chmod(real.stat().st_mode)
                file.writelines(texts)
            sync_file(temporary)
            temporary.replace(real)
        finally:
            temporary.unlink(missing_ok=True)
    except OSError as error:
        raise LocalError(f"{path}: {error.strerror}") from None
