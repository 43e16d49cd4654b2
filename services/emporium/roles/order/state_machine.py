"""The order group's state machine, which records the catalog's ledger rows (PROTOCOL 3.2).

`apply` accepts only the next row (`watermark` + 1), with a matching chain hash and a new
idempotency key. So order numbers have no gaps or duplicates, whatever is proposed, and the orders
can be rebuilt from the ledger with the same numbers.
"""

import hashlib
from collections.abc import Container, Iterator, Sequence
from typing import Any

from emporium.core.contracts.messages.catalog_requests import LedgerRecord, Sale
from emporium.core.contracts.messages.events import EVENTS_LEVEL
from emporium.core.contracts.messages.failures import Unavailable
from emporium.core.contracts.messages.ledger_rows import RecordRows
from emporium.core.contracts.messages.order_requests import RecordSales, SalesRecorded
from emporium.core.ledger.checkpoints import Checkpoints
from emporium.core.ledger.columns import rows_of, section
from emporium.core.ledger.json_text import BadState, check_snapshot_layout, dump, load_object
from emporium.core.ledger.received_rows import ReceivedRow, required_level, rows_in
from emporium.core.ledger.sales import Ledger, check_side, keys_of_rows
from emporium.core.migrations import commands
from emporium.core.replication import wire
from emporium.core.replication.feature_levels import levels, unsupported
from emporium.core.replication.log.migrated import MigratedCommand
from emporium.core.replication.messages import SetLevel
from emporium.core.replication.snapshots.rows import NoTable, Rows, RowTable
from emporium.core.replication.state_machine import Outcome, Section
from emporium.roles.order.totals import COLUMNS, Totals

_VERSION = 1
_SNAPSHOT_KEYS = {"level", "version", "stamp", "base", "orders", "pieces"}


def _check_layout(plain: dict[str, Any]) -> None:
    check_snapshot_layout(plain, _VERSION, _SNAPSHOT_KEYS, "orders")
    if levels.of_document(plain) >= EVENTS_LEVEL:
        unsupported.check_keys("snapshot table", plain["pieces"], COLUMNS)
        return
    for totals in dict(plain.get("pieces", {})).values():
        unsupported.check_fields("an item's totals", totals, 2)


class OrderState:
    """The replicated state of the order group. Its rows hold all orders, by number and idempotency
    key, and its snapshot (`head`) holds the total units of each item."""

    stamp: int  # the catalog's timestamp of the newest row, in ms since 1970
    level: int  # the feature level
    orders: Ledger
    totals: Totals

    def __init__(self, table: RowTable | None = None) -> None:
        """`table` has the orders that are on the disk. Without it, all orders stay in memory."""
        self.rows = Rows(NoTable() if table is None else table, keys_of_rows)
        self._clear("")

    @property
    def watermark(self) -> int:
        """The number of recorded ledger rows."""
        return self.rows.length

    @property
    def chain(self) -> str:
        """The ledger's chain hash at the watermark; empty before the first order."""
        return self.orders.chain

    @property
    def totals_digest(self) -> int:
        """The digest of the per-item totals, equal to the catalog's at the same ledger row."""
        return self.totals.digest

    def start(self, data: str) -> tuple[object, ...]:
        """Start without orders (data "" or "{}"), or from a backup {"restored": a snapshot}. Raises
        BadState, Unsupported."""
        try:
            plain = load_object(data or "{}")
            unsupported.check_keys("data set", plain, {"restored"})
            if "restored" in plain:
                self._load(load_object(plain["restored"]))
            else:
                self._clear("")
        except (ValueError, TypeError, KeyError, LookupError, RuntimeError) as error:
            raise BadState(f"invalid order data: {error!r}") from error
        return ()

    def apply(self, index: int, command: str) -> Outcome:
        """Record a batch of ledger rows, or return a rejection. Raises Unsupported."""
        self.checkpoints.before_apply(index)
        try:
            return self._apply(index, unsupported.decode(command))
        except wire.Unsupported as error:
            raise wire.Unsupported(f"log entry {index}: {error}") from None

    def _apply(self, index: int, record: wire.Record) -> Outcome:
        if isinstance(record, MigratedCommand):
            record = commands.decode(record)
        if isinstance(record, SetLevel):
            if self.level < EVENTS_LEVEL <= levels.checked(record.level):
                # From this level on, snapshots list items in the sequence of their first sales. A
                # replica that loaded an older snapshot does not know that sequence, so every
                # replica now sorts its existing items by id, to keep their snapshots identical.
                self.totals = Totals(self.totals.by_id())
            self.level = max(self.level, levels.checked(record.level))
            return Outcome(record)
        if not isinstance(record, (RecordRows, RecordSales)) or record.min_level > self.level:
            raise unsupported.unknown("order command", type(record).__name__)
        rows = rows_in(record)
        if isinstance(record, RecordSales) or self.level < levels.NEWEST:
            self._check_known([sale for sale, _ in rows])
        done = 0
        # Rows of a `RecordRows` that continue the hash chain need no check for duplicate
        # idempotency keys. The leader checked the keys before proposing, and the chain shows that
        # these are the catalog's rows.
        if isinstance(record, RecordRows) and (done := self.orders.following(rows)):
            self._record(index, rows[:done])
        self.rows.prefetch([sale.request_id for sale, _ in rows[done:]])
        for sale, text in rows[done:]:
            if self.orders.fits(sale, text):
                self._record(index, [(sale, text)])
            elif self.orders.sale(sale.number) != sale:
                reason = f"order {self.watermark + 1} of the ledger is next, not sale {sale.number}"
                return Outcome(Unavailable(reason))
        return Outcome(SalesRecorded(self.watermark))

    def _check_known(self, rows: Sequence[LedgerRecord]) -> None:
        for row in rows:
            if isinstance(row, Sale):
                check_side(row.number, row.side)
            elif self.level < required_level(row):
                raise unsupported.unknown(f"record at feature level {self.level}:", row)

    def head(self) -> str:
        """Return the snapshot: the state without its orders, as deterministic JSON text."""
        head, sections = self.sections(())
        return head + "".join([text for _, text in sections])

    def sections(self, stored: Container[str]) -> tuple[str, Sequence[Section]]:
        """Return the snapshot in sections. From feature level 3 on, the totals are split into
        pages, so that only changed pages are rewritten."""
        plain = {
            **levels.key_for(self.level),
            "version": _VERSION,
            "stamp": self.stamp,
            "base": self.orders.base,
            "orders": [self.orders.length, self.orders.chain],
        }
        head = f'{dump(plain)[:-1]},"pieces":'
        if self.level >= EVENTS_LEVEL:
            return head, [*self.totals.columns.sections(stored), section("}")]
        return head + dump({item: totals for item, *totals in self.totals.by_id()}) + "}", ()

    def changed_sections(self, stored: Container[str]) -> Iterator[Section]:
        """The pages of totals that the next snapshot must encode or write."""
        if self.level >= EVENTS_LEVEL:
            yield from self.totals.columns.changed_sections(stored)

    def resume(self, head: str) -> None:
        """Restore the state from the snapshot text `head`, whose ledger rows must already be in the
        row table on disk. Raises BadState, Unsupported."""
        try:
            self._load(load_object(head))
        except (ValueError, TypeError, KeyError, LookupError, RuntimeError) as error:
            raise BadState(f"invalid order state: {error!r}") from error

    @staticmethod
    def check_snapshot(head: str) -> None:
        """Raise Unsupported if this release does not understand the snapshot text `head`. Unlike
        `resume`, this works without the snapshot's rows."""
        _check_layout(load_object(head))

    def digest(self) -> str:
        """Return a hash for comparing the states of replicas. It takes constant time, because the
        ledger's chain hash already covers all orders."""
        level = levels.key_for(self.level).values()
        text = dump([self.orders.length, self.orders.chain, self.stamp, *level])
        return hashlib.sha256(text.encode()).hexdigest()[:32]

    def pieces_text(self) -> str:
        """The units by item as JSON text: {item: {"bought": units, "sold_back": units}}."""
        items = self.totals.by_id()
        return dump({item: {"bought": row[0], "sold_back": row[1]} for item, *row in items})

    def _record(self, index: int, rows: Sequence[ReceivedRow]) -> None:
        self.orders.extend(index, rows)
        self.count_records([record for record, _ in rows])

    def count_records(self, sales: Sequence[LedgerRecord]) -> None:
        """Add ledger rows to the per-item totals, and advance `stamp` to the newest row's time."""
        self.stamp = max([self.stamp, *[sale.stamp for sale in sales]])
        self.totals.count_records(sales)

    def _clear(self, base: str) -> None:
        self.checkpoints = Checkpoints(self.digest)
        self.level = levels.BASE
        self.stamp = 0
        self.orders = Ledger(self.rows, base)
        self.totals = Totals()

    def _load(self, plain: dict[str, Any]) -> None:
        _check_layout(plain)
        self._clear(plain["base"])
        self.level = levels.of_document(plain)
        match plain["orders"]:
            case [int(length), str(chain)]:
                self.orders.resume(length, chain)
                pieces = plain["pieces"]
                if self.level >= EVENTS_LEVEL:
                    self.totals = Totals(rows_of(pieces, COLUMNS))
                else:
                    self.totals = Totals((item, *totals) for item, totals in pieces.items())
            case rows:  # a backup of version 2 contains the rows themselves
                self.orders.load(rows)
                self.count_records(self.orders.after(0, self.orders.length, self.orders.length))
        self.stamp = max(self.stamp, plain["stamp"])
