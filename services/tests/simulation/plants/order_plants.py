"""Known bugs of how orders are shown (PROTOCOL 3.2)."""

from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from emporium.core.contracts.messages.catalog_requests import FollowLedger
from emporium.core.node.pending_requests import HeldReply, Steps
from emporium.roles.catalog.replica.earlier_levels import EarlierLevels
from emporium.roles.catalog.replica.ledger_feed import LedgerFeed
from emporium.roles.order.lookups import OrderLookups
from tests.simulation.plants.planting import Plant

if TYPE_CHECKING:
    from collections.abc import Generator


def _as_long_as_known(_original: Any) -> Any:
    def ledger_length(self: Any, _context: Any, _deadline: float) -> Generator[Any, Any, float]:
        yield from ()
        return float(self._orders.newest)

    return ledger_length


def _at_any_replica(original: Any) -> Any:
    def read_all(self: Any, context: Any, request: Any) -> HeldReply | Steps:
        if context.leading:
            reply: Steps = original(self, context, request)
            return reply
        return HeldReply(self._found(request.payload))

    return read_all


def _unregistered(original: Any) -> Any:
    def reach_ledger(self: Any, context: Any, deadline: float) -> Any:
        if self._registration.registered:
            return (yield from original(self, context, deadline))
        return True

    return reach_ledger


def _sent_is_received(original: Any) -> Any:
    def follow(self: Any, context: Any, follower: tuple[str, int], request: FollowLedger) -> None:
        known = self._followers.get(follower)
        after = max(request.after, known.sent) if known else request.after
        original(self, context, follower, FollowLedger(after))

    return follow


def _unhashed_price(original):
    def next_sale(self, *arguments):
        sale = original(self, *arguments)
        return replace(sale, price=sale.price + 1) if sale.number == 3 else sale

    return next_sale


ORDER_PLANTS = (
    Plant(
        "a sale does not match its chain hash",
        "3.4",
        EarlierLevels,
        "_next_sale",
        _unhashed_price,
        1,
        "three orders",
        shows="reports a ledger mismatch",
    ),
    Plant(
        "a lost part of the ledger counts as received",
        "3.2",
        LedgerFeed,
        "follow",
        _sent_is_received,
        2,
        "three",
        "answer lost",
    ),
    Plant(
        "an order is denied without the ledger's length",
        "3.2",
        OrderLookups,
        "_ledger_length",
        _as_long_as_known,
        1,
        "three orders",
        "deposed order leader",
    ),
    Plant(
        "an order is denied by a backup",
        "3.2",
        OrderLookups,
        "_read_all",
        _at_any_replica,
        3,
        "sold",
    ),
    Plant(
        "a new order leader answers before it has registered",
        "3.2",
        OrderLookups,
        "_reach_ledger",
        _unregistered,
        34,
        "sold",
    ),
)
