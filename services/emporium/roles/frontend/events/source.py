"""Reads the event feed from the order group."""

import contextlib

from emporium.core.contracts.messages.reports import ListOrdersAt, OrdersAt
from emporium.core.contracts.messages.shop_requests import (
    AwaitFeed,
    CursorInvalid,
    FeedPage,
    ReadFeed,
)
from emporium.core.ops import errors
from emporium.roles.frontend.events import pages
from emporium.roles.frontend.events.cursors import Cursor, CursorGone
from emporium.roles.frontend.routing.cluster_client import ClusterClient
from emporium.roles.frontend.routing.copies import NoCopies
from emporium.roles.frontend.routing.reading import LEADER_FIRST, Reader

RELAYED_WAIT_MS = 50
"""The longest wait at a follower that relays requests to the leader. It learns of new entries late,
whereas the read after the wait makes the leader record them at once."""


class FeedSource:
    """Makes the feed's calls to order replicas, outside the frontend's concurrency limits."""

    def __init__(
        self, cluster: ClusterClient, timeout_ms: float, failure_timeout_ms: float
    ) -> None:
        """`timeout_ms` bounds a read, and `failure_timeout_ms` its attempt at one replica."""
        self._cluster = cluster
        self._attempt_ms = failure_timeout_ms
        self._reader = Reader(
            cluster, NoCopies(), contextlib.nullcontext(0.0), timeout_ms, failure_timeout_ms
        )

    async def read(self, cursor: Cursor) -> FeedPage:
        """Read the page of the feed that follows `cursor`. It has events unless the feed ends
        there. Raises CursorGone, FeatureNotEnabled, NotServing."""
        while True:
            page = await self._reader.ask_async("order", ReadFeed(*cursor), LEADER_FIRST)
            if isinstance(page, CursorInvalid):
                raise CursorGone(cursor)
            if not isinstance(page, FeedPage):
                raise errors.NotServing("unexpected response from the order replica")
            if pages.has_events(page) or not cursor.position < page.position < page.length:
                return page
            cursor = pages.cursor_after(page)

    async def end(self) -> Cursor:
        """Find the cursor that follows every acknowledged write. Raises FeatureNotEnabled,
        NotServing."""
        # This read fails until the baseline is recorded. From then on, the ledger's last row is the
        # feed's last position. An order list names that row.
        await self.read(Cursor())
        last = await self._reader.ask_async("order", ListOrdersAt(0, 1, "", 0, ""), LEADER_FIRST)
        if not isinstance(last, OrdersAt):
            raise errors.NotServing("unexpected response from the order replica")
        return Cursor(last.position, last.chain)

    def await_growth(self, length: int, wait_ms: int) -> None:
        """Wait up to `wait_ms` for the feed to grow beyond `length` entries. The caller must read
        the feed to learn whether it grew: this method returns early if the queried order replica
        fails or has fewer entries, and waits the full time if the replica has not learned of the
        new entries."""
        leader = self._cluster.leader("order")  # the leader learns of new entries first
        if leader is None:
            return
        if leader.route != leader.replica:
            wait_ms = min(wait_ms, RELAYED_WAIT_MS)
        request = AwaitFeed(length, wait_ms)
        deadline = self._cluster.now_ms() + wait_ms + self._attempt_ms
        with contextlib.suppress(errors.EmporiumError):
            self._cluster.call("order", leader.route, request, deadline, within_leadership=True)
