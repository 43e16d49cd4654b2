"""The catalog's legacy behavior below feature level 3, and for commands of journal format 1.

Replicas must repeat the decisions of the release that logged a command, so none of this can change.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from msgspec.structs import replace

from emporium.core.contracts.messages.catalog_requests import STOCK_LIMIT, Sale
from emporium.core.contracts.messages.events import OrderChange
from emporium.core.contracts.messages.shop_requests import Rejection
from emporium.core.ledger.sales import Ledger, next_chain
from emporium.core.migrations import commands
from emporium.roles.catalog.idempotency.outcomes import Outcomes
from emporium.roles.catalog.idempotency.refusals import Refusals


class EarlierLevels:
    """Applies the legacy behavior to one catalog's tables."""

    def __init__(self, ledger: Ledger, refusals: Refusals, outcomes: Outcomes) -> None:
        self._ledger, self._refusals, self._outcomes = ledger, refusals, outcomes
        self._format_1 = False

    # --- below feature level 3 ---

    def add_sale(self, index: int, stamp: int, change: OrderChange, key: str, _: str) -> Sale:
        """Append an order to the ledger as a `Sale`, which has one line and is the only kind of row
        below level 3. The signature matches `Ledger.add_event`, which this replaces."""
        sale = self._next_sale(stamp, change, key)
        self._ledger.append(index, sale)
        return sale

    def _next_sale(self, stamp: int, change: OrderChange, key: str) -> Sale:
        (line,) = change.lines
        terms = (line.item, line.quantity, change.side, line.price)
        sale = Sale(change.number, key, *terms, stamp, chain="")
        return replace(sale, chain=next_chain(self._ledger.chain, sale))

    def add_rejection(
        self, key: str, stamp: int, fingerprint: Sequence[object], rejection: Rejection
    ) -> None:
        """Store a rejection with only its reason. Later levels also store the offending order line,
        and a value such as the available stock."""
        self._refusals.add(key, stamp, fingerprint, rejection.reason)

    # --- journal format 1 ---

    @contextmanager
    def format_1(self, stamp: int) -> Iterator[None]:
        """The context for applying a command that was migrated from journal format 1, at the log
        time `stamp`. It first expires all overdue rejections and outcomes at once, as the release
        that logged the command did."""
        before = None
        while before != self._settled:
            before = self._settled
            self._refusals.age(stamp)
            self._outcomes.age(stamp)
        self._format_1 = True
        try:
            yield
        finally:
            self._format_1 = False

    def waives(self, reason: str) -> bool:
        """Whether to ignore this rejection reason. Format 1 had no stock limit."""
        return self._format_1 and reason == STOCK_LIMIT

    @property
    def table_full(self) -> bool:
        """Whether a format 1 command is being applied, and the stored rejections and item changes
        together have reached that format's limit."""
        return self._format_1 and self._settled >= commands.MAX_SETTLED

    @property
    def _settled(self) -> int:
        return len(self._refusals) + len(self._outcomes)
