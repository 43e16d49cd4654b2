"""A catalog in this process, with archivers that read it without HTTP."""

import gzip

from emporium.admin.archive.archiver import Archiver
from emporium.admin.archive.bases import Retention
from emporium.admin.archive.restore import read_archive
from emporium.contracts.activity import InitialItem
from emporium.core.contracts.messages import shop_requests as shop
from emporium.core.contracts.messages.archive import ReadRows, StoreInfo
from emporium.core.contracts.messages.clock import ShiftClock
from emporium.core.replication import wire
from emporium.core.replication.feature_levels import levels
from emporium.core.storage.row_table import RowsOfFile
from emporium.roles.catalog.items.data_sets import data_set
from emporium.roles.catalog.replica.archive_feed import page_of
from emporium.roles.catalog.state_machine import CatalogState

START = 1_800_000_000_000
HOUR = 3_600_000
STORE = StoreInfo(
    "shop", "course", 2, {"catalog": 1, "order": 1}, {"catalog": "raft", "order": "raft"}
)


class Shop:
    """Each write takes a second. `restored` is the state that it starts from."""

    def __init__(self, group="a", now=START, restored=None):
        self.group, self.now, self.index = group * 32, now, 1
        self.reports, self.proofs = [], {}
        self.state = restored or CatalogState()
        if restored is None:
            items = [InitialItem("ticket", 1_000_000, 500, "", "Ticket")]
            self.state.start(data_set(items, level=levels.NEWEST))

    def read(self, query: ReadRows):
        if query.proof:
            proof = wire.decode(query.proof)
            self.proofs.setdefault(proof.witness, proof)  # a leader keeps the first
        if query.report:
            self.reports.append(query)
        return page_of(self.state, query, self.group, self.now, STORE)

    def sell(self, count=1, hold_seconds=0):
        for _ in range(count):
            self.now, self.index = self.now + 1000, self.index + 1
            lines = (shop.CartLine("ticket", 1),)
            cart = shop.PlaceOrder(f"key-{self.now}", lines, "Zoë\u2028", hold_seconds)
            self.state.ordering.place(self.index, self.now + self.state.clock_shift, cart, "00")

    def shift_clock(self, shift):
        self.index += 1
        self.state.apply(self.index, wire.encode(ShiftClock(self.now, shift)))

    def write(self, request):
        self.now, self.index = self.now + 1000, self.index + 1
        self.state.apply(self.index, wire.encode(shop.ItemCommand(request, self.now)))

    def archiver(self, objects):
        return Archiver(self.read, objects, Retention(2, 24), print)

    def maintained(self, archiver):
        """The archiver's report after one maintenance period."""
        archiver.sync()
        list(archiver.maintain())
        archiver.sync()
        return self.reports[-1]

    def sell_and_archive(self, objects, rounds=1):
        archiver = self.archiver(objects)
        for _ in range(rounds):
            self.sell()
            assert archiver.sync()
        return archiver


def tampered(data):
    """A valid object with another price."""
    return gzip.compress(gzip.decompress(data).replace(b",500,", b",100,"))


DAMAGE = {
    "missing": None,
    "empty": lambda _: b"",
    "truncated": lambda data: data[:-9],
    "flipped": lambda data: data[:40] + bytes(byte ^ 1 for byte in data[40:41]) + data[41:],
    "tampered": tampered,
    "shortened": lambda data: gzip.compress(gzip.decompress(data).split(b"\n")[0] + b"\n"),
}


def damage(objects, key, how="missing"):
    """Apply one kind of `DAMAGE`."""
    if change := DAMAGE[how]:
        objects.put(key, change(objects.get(key)))
    else:
        objects.delete([key])


def contents(state):
    """What a restore must reproduce."""
    ledger = state.ledger
    return ledger.base, ledger.chain, state.inventory.digest, state.holds.digest, state.level


def restored(objects, scratch, warnings=None, **choice):
    """The catalog from an archive. Without a list for `warnings`, there must be none."""
    said = [] if warnings is None else warnings
    backup = read_archive(objects, scratch, said.append, lambda _: None, **choice).backup
    assert warnings is not None or not said
    state = CatalogState(RowsOfFile(backup.table))
    state.resume(backup.catalog.head)
    return state
