"""A catalog in this process, with archivers that read it without HTTP."""

import contextlib
import gzip
from types import SimpleNamespace

from msgspec.structs import replace

from emporium.admin.archive.archiver import Archiver
from emporium.admin.archive.bases import Retention
from emporium.admin.archive.claimant import Claimant
from emporium.admin.archive.ownership import first_proofs
from emporium.admin.archive.restore import read_archive
from emporium.admin.archive.survey import MOUNTED, Watch
from emporium.admin.backup.object_store import Objects, StorageError
from emporium.contracts.activity import InitialItem
from emporium.core.contracts.messages import shop_requests as shop
from emporium.core.contracts.messages.archive import ReadRows, StoreInfo
from emporium.core.contracts.messages.clock import ShiftClock
from emporium.core.contracts.messages.missing_orders import ResumeSales
from emporium.core.replication import wire
from emporium.core.replication.effects import READY
from emporium.core.replication.feature_levels import levels
from emporium.core.replication.snapshots.proofs import HasProofs, Proofs
from emporium.core.storage.row_table import RowsOfFile
from emporium.roles.catalog.items.data_sets import data_set
from emporium.roles.catalog.replica.archive_feed import page_of
from emporium.roles.catalog.replica.sales_stop import SalesStop
from emporium.roles.catalog.state_machine import CatalogState

START = 1_800_000_000_000
HOUR = 3_600_000
STORE = StoreInfo(
    "shop", "course", 2, {"catalog": 1, "order": 1}, {"catalog": "raft", "order": "raft"}
)


class Target(Objects):
    """Objects in memory. During an outage, requests fail before or after they take effect."""

    def __init__(self, rng, url="s3://bucket"):
        self.data, self.rng, self.url, self.failure_rate = {}, rng, url, 0

    def may_fail(self):
        if self.failure_rate and self.rng.random() < self.failure_rate:
            raise StorageError(self.url, "SlowDown")

    def get(self, key):  # it runs in threads, whose order must not affect the seed
        return self.data.get(key)

    def create(self, key, data):
        return key not in self.data and not self.put(key, data)

    def put(self, key, data):
        self.may_fail()
        self.data[key] = data
        self.may_fail()

    def entries(self, prefix, after=""):
        self.may_fail()
        prefix = prefix and f"{prefix}/"
        names = {key[len(prefix) :].split("/")[0] for key in self.data if key.startswith(prefix)}
        return ((n, str(self.data.get(prefix + n))) for n in sorted(names) if n > after)

    def delete(self, keys):
        for key in list(keys):
            self.may_fail()
            self.data.pop(key, None)


class Quiet(Watch):
    """As if the former owner had stopped long ago."""

    def is_quiet(self, archive):
        return bool(archive)


def _finish(steps):
    """Run a handler whose reads succeed at once."""
    with contextlib.suppress(StopIteration):
        next(steps)
        steps.send(SimpleNamespace(status=READY))


class Shop(HasProofs):
    """Each write takes a second. `restored` is the state that it starts from. It is also the
    context of its own leader, but only `sells` respects a stop of sales."""

    leading, has_archive, place = True, True, "here"

    def __init__(self, group="a", now=START, restored=None):
        self.group, self.now, self.index = group * 32, now, 1
        self.reports, self.proofs = [], Proofs(first_proofs(getattr(restored, "backup", None)))
        self.state = restored or CatalogState()
        if restored is None:
            items = [InitialItem("ticket", 1_000_000, 500, "", "Ticket")]
            self.state.start(data_set(items, level=levels.NEWEST))

    def read(self, query: ReadRows):
        if query.proof:
            self._stop()[0].take_proof(self, SimpleNamespace(payload=wire.decode(query.proof)))
        if query.report:
            self.reports.append(query)
        self._stop()
        page = page_of(self.state, query, self.group, self.now, STORE)
        return replace(page, proofs=self.proofs.known)

    def _stop(self):
        pending = SimpleNamespace(rejection=None, run=lambda _context, steps, _by: _finish(steps))
        stop = SalesStop(self.state, pending, has_archive=self.has_archive)
        stop.tick(self)
        return stop, pending

    def report(self, *_):
        """The leader's log."""

    @property
    def sells(self):
        """Whether its leader accepts writes."""
        return self._stop()[1].rejection is None

    @property
    def stopped_by(self):
        """The source by which `status` chooses its remedy."""
        return self._stop()[0].source

    def resume_sales(self):
        _finish(self._stop()[0].resume(self, SimpleNamespace(payload=ResumeSales(dry_run=False))))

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

    def archiver(self, objects, watch=None):
        """Its target is prepared as the manual says."""
        if not objects.url.startswith("s3:") and not any(objects.names("")):
            objects.put(MOUNTED, b"")
        claimant = Claimant(self.read, objects, self.place, watch or Quiet())
        return Archiver(self.read, objects, claimant, Retention(2, 24), print)

    def maintained(self, archiver):
        """The archiver's report after one maintenance period."""
        archiver.sync()
        list(archiver.maintain())
        archiver.sync()
        return self.reports[-1]

    def sell_and_archive(self, objects, rounds=1):
        archiver = self.archiver(objects)
        if getattr(self.state, "backup", None) and not self.sells:
            archiver.sync()  # a restored store claims before it sells
        for _ in range(rounds):
            self.sell()
            assert archiver.sync()
        return archiver


def unclaim(objects):
    """Leave the archive as release 0.8.0 would have written it."""
    objects.delete([f"claims/{name}" for name in objects.names("claims")])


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
    state.backup = backup.catalog
    return state
