"""Streams ledger rows to the order group's leader as they become visible (PROTOCOL 3.2).

A "follower" here is a subscriber to the ledger: the order leader, and perhaps a deposed leader too.
A row is visible once no cache can still serve older data. Each step of the replica's main loop
sends the newly visible rows in batches. If a message is lost, the subscriber sees a gap or renews
its subscription after a while, and gets the rows from its position on.
"""

from dataclasses import dataclass

from emporium.core.contracts.messages.catalog_requests import FollowLedger, LedgerPart
from emporium.core.contracts.messages.ledger_rows import LedgerRows
from emporium.core.contracts.rules.limits import FOLLOWED_BYTES, FOLLOWED_MS, FOLLOWED_SALES
from emporium.core.ledger.records import payload_bytes
from emporium.core.ledger.sales import PAGE_CHARACTERS, Ledger
from emporium.core.node.node import Context

PART_SALES = 256
FOLLOWERS_LIMIT = 16


@dataclass(slots=True)
class LedgerReader:
    """A subscription to the ledger. `sent` is the number of the last row sent. Unless the
    subscriber renews, sending stops at row `last`, at the time `until`, or after `room_bytes` more
    bytes."""

    sent: int
    last: int
    until: float
    room_bytes: int = FOLLOWED_BYTES


class LedgerFeed:
    """The ledger subscriptions at one catalog replica, by the subscriber's role and id."""

    def __init__(self) -> None:
        self._followers: dict[tuple[str, int], LedgerReader] = {}

    @property
    def followed(self) -> bool:
        """Whether an order leader is subscribed, which it must be in order to sell."""
        return bool(self._followers)

    def follow(self, context: Context, follower: tuple[str, int], request: FollowLedger) -> None:
        """Start or renew a subscription to the rows after `request.after`."""
        if follower in self._followers or len(self._followers) < FOLLOWERS_LIMIT:
            after = max(request.after, 0)
            until = context.now + FOLLOWED_MS
            self._followers[follower] = LedgerReader(after, after + FOLLOWED_SALES, until)

    def send(
        self, context: Context, ledger: Ledger, length: int, stamp: int, *, as_text: bool = False
    ) -> None:
        """Send the rows up to number `length`: as stored text if `as_text`, otherwise decoded."""
        for (role, replica), follower in tuple(self._followers.items()):
            if context.now > follower.until:
                # The expired subscriber still gets this step's rows.
                del self._followers[role, replica]
            last = min(length, follower.last)
            while follower.sent < last and follower.room_bytes > 0:
                after = follower.sent
                if as_text:
                    rows = ledger.rows.after(after, last, PART_SALES, PAGE_CHARACTERS)
                    context.push(role, replica, LedgerRows(after, tuple(rows), length, stamp))
                    sizes = list(map(len, rows))
                else:
                    sales = ledger.after(after, last, PART_SALES)
                    context.push(role, replica, LedgerPart(after, sales, length, stamp))
                    sizes = list(map(payload_bytes, sales))
                follower.sent += len(sizes)
                follower.room_bytes -= sum(sizes)

    def stop(self) -> None:
        """End all subscriptions, because this replica does not lead."""
        self._followers.clear()
