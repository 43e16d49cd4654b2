"""Serves a frontend's reads from the cache, or else from the serving replicas round-robin.

A read moves on to the next replica if a replica cannot serve it, or does not respond within the
failure timeout. After trying all replicas, it starts over until the deadline. A read is retried
after a timeout only once. A list query is never retried after a timeout: it may be slow because it
is expensive, and would then slow down every replica.
"""

from collections.abc import Awaitable, Callable, Coroutine, Iterable
from contextlib import AbstractAsyncContextManager, AbstractContextManager
from dataclasses import dataclass, field
from functools import partial
from math import inf

from emporium.core.contracts.health.leaders import NO_REPLICA
from emporium.core.contracts.messages.cache_requests import (
    LookupCache,
    SearchCache,
    item_key,
    topic_key,
)
from emporium.core.contracts.messages.catalog_requests import (
    ItemFound,
    ItemList,
    ItemMissing,
    ItemView,
    QueryItem,
    QueryTopic,
)
from emporium.core.contracts.messages.offers import Offers, ReadOffers
from emporium.core.contracts.messages.order_requests import OrderPage, OrdersSince
from emporium.core.contracts.messages.order_selection import SelectOrders
from emporium.core.contracts.messages.reports import ListNewest, ListOrdersAt, ListUsers, ReadSales
from emporium.core.contracts.messages.shop_requests import ListOrders, SearchItems
from emporium.core.contracts.rules.limits import LINEARIZABLE, LOCAL, PRIMARY
from emporium.core.http.overload.request_queue import HELD_PERMIT
from emporium.core.http.overload.shared_reads import SharedReads
from emporium.core.ops import errors
from emporium.core.ops.coroutines import blocking, on_loop, run_blocking
from emporium.roles.frontend.routing import feature_level
from emporium.roles.frontend.routing.cluster_client import ClusterClient
from emporium.roles.frontend.routing.copies import CachedAnswer, CacheServer, Copies
from emporium.roles.frontend.routing.permits import SharedGate
from emporium.roles.frontend.routing.sale_clock import SaleClock

FIRST_PAUSE_MS, LONGEST_PAUSE_MS = 5.0, 80.0
MOST_TRIES = 200
CATALOG = "catalog"
LEADER_FIRST = "leader first"  # try the leader, then route like LINEARIZABLE

_Lookup = LookupCache | SearchCache | ReadOffers
_Query = QueryItem | QueryTopic | SearchItems | ListUsers | ReadOffers


@dataclass(slots=True)
class ReadResult:
    """The result of a catalog read.

    `answer` is None if the item does not exist. `key` is the cache key, or empty if the read
    bypassed the cache, and `hit` says whether the cache served it. `timings` has the ms spent in
    the cache and the catalog. `again` and `again_async` repeat the read. They are None for queries
    that are never cached, such as the later pages of a list.
    """

    answer: CachedAnswer | None
    key: str = ""
    hit: bool = False
    timings: dict[str, float] = field(default_factory=dict)
    again: Callable[[], ReadResult] | None = None
    again_async: Callable[[], Awaitable[ReadResult]] | None = None


class Reader:
    """Performs a frontend's reads."""

    def __init__(
        self,
        cluster: ClusterClient,
        copies: Copies,
        gate: AbstractContextManager[float],
        timeout_ms: float,
        failure_timeout_ms: float,
        loop_gate: AbstractAsyncContextManager[float] | None = None,
        list_gate: AbstractAsyncContextManager[float] | None = None,
    ) -> None:
        """`timeout_ms` limits a whole read, and `failure_timeout_ms` an attempt at one replica.
        `gate` limits how many threads wait for replicas concurrently, and `loop_gate` does so for
        requests on the event loop. `list_gate` replaces `loop_gate` for lists and searches."""
        self._cluster = cluster
        self._copies = copies
        self._gate = SharedGate(gate, cluster.now_ms, loop_gate)
        self.list_gate = SharedGate(gate, cluster.now_ms, list_gate or loop_gate)
        self._timeout_ms = timeout_ms
        self._try_ms = failure_timeout_ms
        self._shared: SharedReads[ReadResult] = SharedReads()
        self._sale_clock = SaleClock()

    async def item_async(self, item: str, level: str = LINEARIZABLE) -> ReadResult:
        """Read one item. Raises NotServing, Overloaded, BadRequest."""
        return await self._read(item_key(item), LookupCache(item), QueryItem(item, level), level)

    async def offers_async(self, items: tuple[str, ...]) -> ReadResult:
        """Read items, the items that they use and the cluster time, as of one instant. Raises the
        errors of `item_async`, and FeatureNotEnabled."""
        query = ReadOffers(items)
        # If the store may lack the required feature level, use an empty key. That bypasses the
        # cache, so the catalog gets the query and checks the level.
        is_enabled = feature_level.known_enabled(self._cluster, query.min_level)
        # Nothing is stored under this key, because each item is cached separately. The key only
        # selects a cache process.
        key = f"offers:{items[0]}" if is_enabled else ""
        return await self._read(key, query, query, LEADER_FIRST)

    async def topic_async(
        self,
        topic: str,
        level: str = LINEARIZABLE,
        *,
        after: str = "",
        limit: int = 0,
    ) -> ReadResult:
        """Read up to `limit` items that follow `after`, from one topic or, if `topic` is empty,
        from all. Only a first page without a `limit` is cached. Raises the same errors as
        `item`."""
        key = "" if after or limit else topic_key(topic)
        query = QueryTopic(topic, level, after, limit)
        return await self._read(key, SearchCache(topic), query, level)

    async def search(self, query: SearchItems | ListUsers) -> ReadResult:
        """Read a page of search results, which are never cached. Raises the same errors as
        `item`."""
        return await self._read("", SearchCache(""), query, query.read)

    async def users(self, used: Iterable[str], level: str = LINEARIZABLE) -> list[ItemView]:
        """Read all items that use any of these items. Raises the same errors as `item`."""
        names, users, after = tuple(sorted(used)), list[ItemView](), ""
        while names:
            page = await self.ask_async(CATALOG, ListUsers(names, level, after), level)
            if not isinstance(page, ItemList):
                raise errors.NotServing("the catalog returned no result")
            users += page.items
            if not (after := page.next):
                break
        return users

    def drop_copies(self, item: str) -> bool:
        """Drop the cache entries that contain the item, and return whether there were any. A later
        read refills the cache. Raises CallError."""
        return self._copies.drop(item)

    def _read(
        self, key: str, question: _Lookup, query: _Query, level: str
    ) -> Coroutine[object, object, ReadResult]:
        """Start a read. On the event loop, identical concurrent reads share one call to a replica.
        A request that already holds a concurrency permit (`permits.py`) does not share a call,
        because that request has its own queue and timeout."""
        fetch = partial(self._fetch, key, question, query, level)
        is_shared = on_loop() and HELD_PERMIT.get() is None
        return self._shared.read(query, fetch) if is_shared else fetch()

    async def _fetch(self, key: str, question: _Lookup, query: _Query, level: str) -> ReadResult:
        read, session = ReadResult(None), ""
        if key:
            read.again_async = again = partial(self._read, key, question, query, level)
            read.again = lambda: run_blocking(again())
        if key and level in (LINEARIZABLE, LEADER_FIRST) and self._copies.keeps:
            read.key = key
            session = await self._from_cache(key, question, read)
            if read.hit:
                return read
        started, view = self._cluster.now_ms(), self._cluster.last_change
        value = await self.ask_async(CATALOG, query, level)
        read.timings[CATALOG] = self._cluster.now_ms() - started
        if isinstance(value, ItemMissing):
            return read
        if not isinstance(value, ItemFound | ItemList):
            raise errors.NotServing(f"unexpected {type(value).__name__} from the catalog replica")
        if isinstance(value, Offers):
            self._sale_clock.observe(value.stamp, started, view)
        read.answer = CachedAnswer(value)
        if session and isinstance(self._copies, CacheServer):
            await self._copies.fill_async(key, read.answer, session)
        elif session:
            self._copies.fill(key, read.answer, session)
        return read

    async def _from_cache(self, key: str, question: _Lookup, read: ReadResult) -> str:
        """Look up the cache, and put a hit into `read`. After a miss, returns the lease session
        that `Copies.fill` needs, or "" if the cache must not be filled."""
        started = self._cluster.now_ms() if self._copies.tier else 0.0
        if isinstance(self._copies, CacheServer):
            found = await self._copies.find_async(key, question)
        else:
            found = self._copies.find(key, question)
        if self._copies.tier:
            read.timings[self._copies.tier] = self._cluster.now_ms() - started
        answer = found.answer
        if answer is not None and isinstance(answer.value, Offers):
            now, view = self._cluster.now_ms(), self._cluster.last_change
            offers = self._sale_clock.stamped(answer.value, now, view)
            answer = None if offers is None else CachedAnswer(offers)
        read.answer, read.hit = answer, answer is not None
        return found.session

    async def ask_async(
        self, role: str, query: object, level: str, timeout_ms: float = inf
    ) -> object:
        """Query a replica of the group, with retries. `timeout_ms` can shorten the read's timeout.
        Raises NotServing, Overloaded, BadRequest, FeatureNotEnabled."""
        async with self.list_gate if _is_list(query) else self._gate as waited_ms:
            return await self._ask(
                role, query, level, min(timeout_ms, self._timeout_ms - waited_ms)
            )

    async def orders_since_async(self, after: int, level: str) -> OrderPage:
        """Return the orders that follow the number `after`, at most 256. Raises as `ask` does."""
        page = await self.ask_async("order", OrdersSince(after, level), level)
        if not isinstance(page, OrderPage):
            raise errors.NotServing("unexpected response from the order replica")
        return page

    item = blocking(item_async)
    topic = blocking(topic_async)
    orders_since = blocking(orders_since_async)

    async def _ask(self, role: str, query: object, level: str, timeout_ms: float) -> object:
        usual_deadline = self._cluster.now_ms() + timeout_ms
        tried: frozenset[int] = frozenset()
        pause_ms, is_list = FIRST_PAUSE_MS, _is_list(query)
        try_ms = inf if is_list else self._try_ms
        reason = "no replica is serving requests"
        for _ in range(MOST_TRIES):
            seen = self._cluster.last_change
            target = self._target(role, level, tried)
            deadline = usual_deadline + self._cluster.extra_time_ms
            if target != NO_REPLICA:
                until = min(
                    deadline, self._cluster.now_ms() + try_ms + self._cluster.store_delay_ms
                )
                try:
                    return (await self._cluster.call_async(role, target, query, until))[0]
                except errors.EmporiumError as error:
                    cause = await feature_level.verified(error, self._cluster, until, query)
                    if not isinstance(cause, errors.ServiceError | errors.Misdirected) or (
                        is_list and isinstance(cause, errors.Overloaded)
                    ):
                        raise
                    try_ms = inf if isinstance(cause, errors.TimedOut) else try_ms
                    reason = cause.detail
                    tried |= {target}
                in_time = self._cluster.now_ms() < deadline
                if in_time and level != PRIMARY and self._target_left(role, tried):
                    continue
            left_ms = deadline - self._cluster.now_ms()
            if left_ms <= 0 or self._cluster.closed:
                break
            await self._cluster.await_change(seen, min(pause_ms, left_ms))
            pause_ms = min(2 * pause_ms, LONGEST_PAUSE_MS)
            tried = frozenset()
        if role == "order" and level != LOCAL and self._cluster.leader("catalog") is None:
            # An order replica consults the catalog for this read, so name the catalog as the cause.
            role, reason = "catalog", "no leader is known"
        raise errors.NotServing(f"the {role} group is unavailable: {reason}")

    def _target(self, role: str, level: str, tried: frozenset[int]) -> int:
        if level == PRIMARY:
            leader = self._cluster.direct_leader(role)
            return NO_REPLICA if leader is None else leader.replica
        if level == LEADER_FIRST and not tried and (leader := self._cluster.leader(role)):
            return leader.route
        chosen = self._cluster.choose(role, without=tried)
        if chosen == NO_REPLICA and level == LOCAL:  # a local read needs no majority
            left = (each for each in self._cluster.healthy(role) if each not in tried)
            return next(left, NO_REPLICA)
        return chosen

    def _target_left(self, role: str, tried: frozenset[int]) -> bool:
        """Whether there is a serving replica that wasn't tried yet."""
        return any(each not in tried for each in self._cluster.serving(role))


def _is_list(query: object) -> bool:
    if isinstance(query, ListOrders):
        return query.limit != 1
    of_orders = (OrdersSince, ListNewest, ListOrdersAt, ReadSales, SelectOrders)
    return isinstance(query, (SearchItems, QueryTopic, ListUsers, *of_orders))
