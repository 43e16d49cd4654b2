"""Sends the ledger to the replicas that follow it, as its sales become visible (PROTOCOL 3.2).

The leader of the orders follows: there is one, and perhaps a deposed one. Each step sends the new
sales in one message. A message may be lost. Then the follower sees a gap, or asks again after a
while, and gets the sales from there on.
"""

from __future__ import annotations

from dataclasses import dataclass

from emporium.contracts._messages.catalog_requests import FollowLedger, LedgerPart
from emporium.contracts._messages.ledger_rows import LedgerRows
from emporium.contracts._rules.limits import FOLLOWED_BYTES, FOLLOWED_MS, FOLLOWED_SALES
from emporium.ledger.records import payload_bytes
from emporium.ledger.sales import PAGE_CHARACTERS, Ledger
from emporium.node.node import Context

PART_SALES = 256
FOLLOWERS_LIMIT = 16


@dataclass(slots=True)
class LedgerReader:
    """How far the ledger was sent to a replica, and how far and how long it may be sent."""

    sent: int
    last: int
    until: float
    room_bytes: int = FOLLOWED_BYTES


class LedgerFeed:
    """The followers of one catalog replica, by role and id."""

    def __init__(self) -> None:
        self._followers: dict[tuple[str, int], LedgerReader] = {}

    @property
    def followed(self) -> bool:
        """Whether an order leader is asking for the ledger, as it does while it can sell."""
        return bool(self._followers)

    def follow(self, context: Context, follower: tuple[str, int], request: FollowLedger) -> None:
        """Send the sales after `request.after` from now on."""
        if follower in self._followers or len(self._followers) < FOLLOWERS_LIMIT:
            after = max(request.after, 0)
            until = context.now + FOLLOWED_MS
            self._followers[follower] = LedgerReader(after, after + FOLLOWED_SALES, until)

    def send(
        self, context: Context, ledger: Ledger, length: int, stamp: int, *, as_text: bool = False
    ) -> None:
        """Send the sales up to number `length`: as stored, or else decoded."""
        for (role, replica), follower in tuple(self._followers.items()):
            if context.now > follower.until:
                del self._followers[role, replica]  # after what is there now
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
        """Send nothing more: this replica doesn't lead."""
        self._followers.clear()
