"""The data folder of a store with real journals, made without any process."""

import contextlib
import json
import sqlite3
from dataclasses import dataclass
from pathlib import Path

from emporium.admin.inspect.replay import read_log, replay
from emporium.core.contracts.messages.catalog_requests import (
    Register,
    RegisterOrders,
    Sale,
    StockTaken,
    Take,
    TakeStock,
)
from emporium.core.contracts.messages.order_requests import RecordSales
from emporium.core.ops.files import JOURNAL
from emporium.core.replication import wire
from emporium.core.replication.effects import Persist
from emporium.core.replication.log.log import chain_hash
from emporium.core.replication.membership.bootstrap import bootstrap_entry
from emporium.core.replication.messages import COMMAND, NOOP, Entry, Snapshot
from emporium.core.replication.settings import CoreSettings
from emporium.core.storage.journal import RESTORED_ROWS, Journal
from emporium.core.storage.restore import placed_backup, restore_bootstrap
from emporium.core.storage.row_table import RowsOfFile
from emporium.editions import find_edition
from emporium.local.folder import StoreFolder, write_json
from emporium.roles.catalog.items.data_sets import data_set
from emporium.roles.catalog.state_machine import CatalogState
from emporium.roles.order.state_machine import OrderState

STAMP = 1_700_000_000_000
VOTERS = {0: "a", 1: "b", 2: "c"}


def extend(entries: list[Entry], kind: str, command: str, epoch: int = 1) -> Entry:
    """Append one entry with its chain hash."""
    last = entries[-1]
    chain = chain_hash(last.chain, epoch, last.index + 1, kind, command)
    entry = Entry(epoch, last.index + 1, kind, command, chain)
    entries.append(entry)
    return entry


@dataclass
class Logs:
    """The entries of both groups, and the sales in them."""

    catalog: list[Entry]
    order: list[Entry]
    sales: list[Sale]


def first_entry(role: str, lease_ms: float, data: str) -> list[Entry]:
    """The log of a group that was just formed."""
    own = CoreSettings(role, 0, tuple(VOTERS), edition="bookstore", lease_ms=lease_ms, data=data)
    return [bootstrap_entry(own, VOTERS)]


def logs_with(sales: int) -> Logs:
    """The logs of both groups: bootstrap entry, no-op, a registered order group, and sales of book
    4."""
    data = data_set(find_edition("bookstore").items)
    catalog, order = first_entry("catalog", 400.0, data), first_entry("order", 0.0, "")
    machine = CatalogState()
    machine.start(json.dumps(json.loads(catalog[0].command)["data"]))  # as the core does
    extend(catalog, NOOP, "")
    extend(order, NOOP, "")
    group = order[0].chain
    register = Register(RegisterOrders(group, 1, 0, machine.ledger.chain), STAMP)
    entry = extend(catalog, COMMAND, wire.encode(register))
    machine.apply(entry.index, entry.command)
    made = []
    for number in range(sales):
        request = TakeStock("4", 1, "buy", f"request-{number:016}", group, 1, STAMP + 30_000)
        entry = extend(catalog, COMMAND, wire.encode(Take(request, STAMP + number)))
        fact = machine.apply(entry.index, entry.command).fact
        assert isinstance(fact, StockTaken)
        made.append(fact.sale)
        extend(order, COMMAND, wire.encode(RecordSales((fact.sale,))))
    return Logs(catalog, order, made)


def state_at_start(folder: Path, role: str) -> CatalogState | OrderState:
    """The state with which a replica begins from the backup that is placed in its folder."""
    backup = placed_backup(folder, role)
    assert backup is not None
    table = RowsOfFile(folder / RESTORED_ROWS)
    machine = CatalogState(table) if role == "catalog" else OrderState(table)
    machine.start(restore_bootstrap(backup, table))
    return machine


def write_journal(folder: StoreFolder, name: str, entries: list[Entry]) -> None:
    """Write a journal with these entries, for the voter of that id."""
    path = folder.replica(name)
    path.mkdir(parents=True)
    number = int(name.rpartition("-")[2])
    journal = Journal(path, incarnation=lambda: VOTERS.get(number, "stranger"))
    journal.open()
    journal.write(Persist(bootstrap=entries[0], entries=entries))
    journal.close()


def write_store(folder: StoreFolder, logs: Logs) -> None:
    """Write three equal journals for each group, and the store.json."""
    folder.make()
    for number in VOTERS:
        write_journal(folder, f"catalog-{number}", logs.catalog)
        write_journal(folder, f"order-{number}", logs.order)
    store = {"edition": "bookstore", "catalog": 3, "order": 3, "made": "2026-01-01 00:00:00"}
    write_json(folder.store_file, store)


def bring_to_disk(folder: StoreFolder, name: str) -> None:
    """Write the state of a replica into the tables of its journal, as the replica does."""
    role, path = name.partition("-")[0], folder.replica(name)
    state = replay(role, read_log(name, path))
    machine = state.machine
    voters = tuple(VOTERS.items())
    snapshot = Snapshot(
        state.index, state.epoch, state.chain, voters, machine.head(), machine.rows.length
    )
    journal = Journal(path)
    journal.open()
    journal.write(Persist(rows=machine.rows.take(), snapshot=snapshot))
    journal.close()


def damage_row(folder: StoreFolder, name: str, number: int) -> None:
    """Change the text of a row on the disk, and not its checksum."""
    with contextlib.closing(sqlite3.connect(folder.replica(name) / JOURNAL)) as connection:
        connection.execute("UPDATE rows SET text = text || '!' WHERE number = ?", (number,))
        connection.commit()
