"""A reorder buffer for ledger rows, which arrive out of sequence from the catalog.

Rows come both in responses and in the ledger stream. In public names, a `sale` is any row.

Rows up to `recorded` are in the state machine, rows up to `proposed` have been proposed to the
order group's log, and rows up to `reach` have arrived without a gap. Rows above a gap wait in the
buffer. The ledger subscription continues after `reach`, not after the highest number received.
For example, if row 8 arrives before row 7, a subscription that continued after row 8 would never
deliver row 7.

Invariant: recorded <= proposed <= reach. The buffer has all rows from recorded + 1 to reach, and
never more than BUFFER_LIMIT.
"""

from bisect import bisect_left
from collections.abc import Iterable

from emporium.core.contracts.messages.catalog_requests import LedgerRecord, Sale
from emporium.core.contracts.messages.clock import ClockShifted
from emporium.core.ledger.received_rows import ReceivedRow, required_level
from emporium.core.ledger.records import continues, order_count
from emporium.core.ledger.sales import chain_of, check_side
from emporium.core.replication.feature_levels import levels

BUFFER_LIMIT = 1_024
IN_FLIGHT_LIMIT = 256  # the maximum number of rows that are proposed but not yet recorded
BATCH_BYTES = 64 * 1024  # a log entry is full once its rows reach this size


class SaleSequencer:
    """Hands out the rows received during one leadership in sequence, without gaps or duplicates."""

    def __init__(self, watermark: int = 0, chain: str = "") -> None:
        self.restart(watermark, chain)

    def restart(self, watermark: int, chain: str) -> None:
        """Empty the buffer and continue after row `watermark`, whose chain hash is `chain`."""
        self._buffer: dict[int, LedgerRecord] = {}
        self.texts: dict[int, str] = {}
        self._numbers: dict[str, int] = {}  # the numbers of buffered rows, by idempotency key
        self.recorded = self.proposed = self.reach = watermark
        self.reach_chain = chain
        self.clock_shifts: list[tuple[int, int]] = []  # (row, shift) of clock resets, newest first
        self._conflict: LedgerRecord | None = None

    def extend(self, rows: Iterable[ReceivedRow]) -> None:
        """Buffer the rows that are new, and verify their hash chain up to the first gap."""
        for row, text in rows:
            known = self._buffer.get(self._numbers.get(row.request_id, row.number))
            if known is None and row.number > self.reach:
                self._buffer[row.number], self.texts[row.number] = row, text
                self._numbers[row.request_id] = row.number
            elif known is not None and known != row:
                self.reject(row)
        if len(self._buffer) > BUFFER_LIMIT:
            # The lowest numbers are needed first, and the catalog sends the others again.
            self._drop(sorted(self._buffer)[BUFFER_LIMIT:])
        self._extend_reach()

    def reject(self, sale: LedgerRecord) -> None:
        """Note a row that contradicts the hash chain or another buffered row."""
        self._conflict = self._conflict or sale

    def take_conflict(self) -> LedgerRecord | None:
        """Return the first row rejected since the last call, if any. After a conflict, the rows
        above `reach` are dropped, because they may come from the same diverged ledger."""
        conflict, self._conflict = self._conflict, None
        if conflict is not None:
            self._drop([number for number in self._buffer if number > self.reach])
        return conflict

    def sale(self, number: int) -> LedgerRecord | None:
        """The buffered row with this number, unless it is above a gap."""
        return self._buffer.get(number) if number <= self.reach else None

    def find(self, request_id: str) -> LedgerRecord | None:
        """The buffered row with this idempotency key, unless it is above a gap."""
        return self.sale(self._numbers[request_id]) if request_id in self._numbers else None

    def placement(self, order: int, after: int) -> LedgerRecord | None:
        """Find the buffered row that created order number `order`; None if it has not arrived.

        The caller must have checked that the first `after` rows of the ledger do not contain the
        order.
        """
        rows = range(max(after, self.recorded) + 1, self.reach + 1)
        at = bisect_left(rows, order, key=lambda row: order_count(self._buffer[row]))
        return self._buffer[rows[at]] if at < len(rows) else None

    def ready(
        self, limit: int = IN_FLIGHT_LIMIT, *, level: int = levels.NEWEST
    ) -> list[LedgerRecord]:
        """Return at most `limit` rows to propose next, and mark them as proposed.

        Stop before the first row that needs a feature level above `level`. An order that replaces
        another order has two rows, which are returned together even if that exceeds `limit`.
        """
        last = min(self.reach, self.recorded + IN_FLIGHT_LIMIT, self.proposed + limit)
        rows, size = [], 0
        while self.proposed < last and size < BATCH_BYTES:
            row = self._buffer[self.proposed + 1]
            if level < levels.NEWEST and required_level(row) > level:
                break
            rows.append(row)
            size += len(self.texts[row.number])
            self.proposed += 1
        if rows and continues(rows[-1]):
            if self.proposed < self.reach:
                self.proposed += 1
                return [*rows, self._buffer[self.proposed]]
            self.proposed -= 1
            rows.pop()
        return rows

    def record(self, number: int, chain: str) -> None:
        """Drop the rows up to `number` from the buffer, because the state machine has recorded
        them. `chain` is the chain hash of row `number`."""
        if number <= self.recorded:
            return
        self._drop(range(self.recorded + 1, number + 1))
        self.recorded = number
        self.proposed = max(self.proposed, number)
        if number > self.reach:
            self.reach, self.reach_chain = number, chain
            self._extend_reach()

    def rewind(self) -> None:
        """Make `ready` return the unrecorded rows again, after their proposal has failed."""
        self.proposed = self.recorded

    @property
    def has_room(self) -> bool:
        """Whether the buffer has space for another page of the ledger. Rows above a gap do not
        count, because they can be evicted."""
        return self.reach - self.recorded < BUFFER_LIMIT // 2

    def _extend_reach(self) -> None:
        while row := self._buffer.get(self.reach + 1):
            if not self._fits(row):
                self._drop([row.number])
                self.reject(row)
                return
            if isinstance(row, Sale):
                # Raise on an unknown trade direction before the row is acknowledged or proposed.
                check_side(row.number, row.side)
            elif type(row.change) is ClockShifted:
                self.clock_shifts.insert(0, (row.number, row.change.shift))
            self.reach, self.reach_chain = row.number, row.chain

    def _drop(self, numbers: Iterable[int]) -> None:
        for number in numbers:
            if row := self._buffer.pop(number, None):
                del self.texts[number]
                self._numbers.pop(row.request_id, None)

    def _fits(self, row: LedgerRecord) -> bool:
        """Whether the row continues the hash chain at `reach`. Any hash is accepted for the
        ledger's first row, because no previous hash is known."""
        if not self.reach_chain:
            return bool(row.chain)
        return row.chain == chain_of(self.reach_chain, self.texts[row.number])
