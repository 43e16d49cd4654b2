"""Judges whether a lookup should have hit the frontend's cache, while other clients may use it.

An unexpected hit or miss is excused only by evidence that others can have caused it for that item:
they have refilled its entry, or have used enough other entries to evict it.
"""

import contextlib
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from emporium.lab.cluster.port import DeadlinePassedError
from emporium.lab.scenarios import other_clients
from emporium.lab.scenarios.context import ScenarioContext
from emporium.lab.scenarios.market.customer import Customer
from emporium.lab.scenarios.market.formats import RAFT_TOYS
from emporium.lab.scenarios.transcript import FRONTEND

HIT, MISS = True, False
_ONE_ITEM: Final = ("/products/", "/stocks/", "/v1/items/")
"""The prefixes of the cache's routes whose requests appear in the frontend's activity log."""


@dataclass(frozen=True, slots=True)
class Lookup:
    """A check of a lookup's stock, and of whether it was a cache hit. `excuse` says how other
    clients may have caused an unexpected hit or miss."""

    check: str
    item: str
    expected: tuple[int, bool]
    found: tuple[int | None, bool]
    excuse: str = ""

    @property
    def is_wrong(self) -> bool:
        """Whether the result is unexpected, with or without an excuse."""
        return self.found != self.expected


class CacheLookups:
    """The lookups of one attempt of a test. Create it after `Customer.items`."""

    def __init__(self, context: ScenarioContext, customer: Customer) -> None:
        self._context, self._customer = context, customer
        self._items: list[str] = []  # of each lookup so far
        self._foreign: list[int] = []  # the other clients' requests before each lookup
        self._lists_before = self._list_requests()

    def look_up(self, item: str) -> tuple[int | None, bool]:
        """Look up an item without a check."""
        self._foreign.append(self._customer.cache_requests_of_others())
        self._items.append(item)
        return self._customer.look_up(item)

    def expect_hit(self, check: str, item: str, stock: int) -> Lookup:
        """Look up an item that an earlier lookup has cached."""
        found = self.look_up(item)
        excused = found == (stock, MISS) and self._may_be_evicted(item)
        excuse = "other clients' lookups have filled the cache" if excused else ""
        return Lookup(check, item, (stock, HIT), found, excuse)

    def expect_invalidated(self, check: str, item: str, stock: int, index: int = 0) -> Lookup:
        """Look up an invalidated item. If its stock has not changed, only the entry's age tells a
        refill from the old entry, which must have been read before the catalog's commit `index`."""
        found = self.look_up(item)
        excused = (
            found == (stock, HIT)
            and self._customer.cache_requests_of_others()
            and self._customer.commit_index(item) >= index
        )
        excuse = f"another client has cached {item} again" if excused else ""
        return Lookup(check, item, (stock, MISS), found, excuse)

    def expect_evicted(self, check: str, item: str, stock: int) -> Lookup:
        """Look up the least recently used item after one more item than the cache holds."""
        found, excuse = self.look_up(item), ""
        if found == (stock, HIT) and self._customer.cache_requests_of_others():
            log = self._log(item)
            renewed = sum(each == item for _, each in log) > self._items.count(item)
            freed = any(word == "invalidate_cache" and each in self._items for word, each in log)
            excuse = f"other clients have used {item}, or made room" if renewed or freed else ""
        return Lookup(check, item, (stock, MISS), found, excuse)

    def _may_be_evicted(self, item: str) -> bool:
        """Whether as many other entries as the cache holds may have been used between the last two
        lookups of the item."""
        previous = max(n for n, each in enumerate(self._items[:-1]) if each == item)
        foreign = self._customer.cache_requests_of_others() - self._foreign[previous]
        if not foreign:
            return False
        # One more request may have used the cache without being counted yet.
        entries = len(set(self._items[previous + 1 : -1])) + foreign + 1
        if self._context.cluster.dialect() == RAFT_TOYS:
            entries = min(entries, self._logged_entries(item))
        return entries >= self._context.replica(FRONTEND).cache_capacity

    def _logged_entries(self, item: str) -> int:
        """The number of other entries that were used before the item's last miss, by the frontend's
        log. Many requests may be for few entries. A fill follows its log line, so any foreign item
        of this attempt counts."""
        reads = [(word, each) for word, each in self._log(item) if word.startswith("cache_")]
        own = [n for n, (_, each) in enumerate(reads) if each == item]
        start = own[-2] if 1 < len(own) == self._items.count(item) else 0
        used = {each for n, (_, each) in enumerate(reads) if n > start or each not in self._items}
        return len(used - {item}) + self._list_requests() - self._lists_before

    def _log(self, item: str) -> Sequence[tuple[str, str]]:
        """The operation and the item of the frontend's log lines, up to the item's last lookup."""
        context = self._context

        def complete() -> bool:
            lines = context.transcript.activity(FRONTEND, f"^cache_.*,{item}$")
            return len(lines) >= self._items.count(item)

        with contextlib.suppress(DeadlinePassedError):  # the test checks the log itself
            context.cluster.wait_until(complete, context.options.settle_s, "the log is complete")
        return [line.partition(",")[::2] for line in context.transcript.activity(FRONTEND)]

    def _list_requests(self) -> int:
        """The requests for several items, whose cache entries are not logged."""
        return other_clients.requests(self._context, other_clients.CACHE_ROUTES, _ONE_ITEM)


def disturbed(lookups: Sequence[Lookup]) -> bool:
    """Whether another attempt may have a different result. A cache also loses its entries when its
    lease lapses on a busy machine, and other clients may order the items."""
    hits_missed = any(each.expected[1] and not each.found[1] for each in lookups)
    ordered = any(each.found[0] != each.expected[0] for each in lookups)
    return hits_missed or ordered or any(each.excuse for each in lookups)


def judge(context: ScenarioContext, customer: Customer, lookups: Sequence[Lookup]) -> None:
    """Add a check for each name, which has the worst result of its lookups."""
    for check in dict.fromkeys(each.check for each in lookups):
        same = (each for each in lookups if each.check == check)
        worst = max(same, key=lambda each: (each.is_wrong, not each.excuse))
        if worst.excuse:
            context.result.skipped[check] = worst.excuse
        else:
            stock, hit = worst.found
            detail = f"stock {stock}, cache {'hit' if hit else 'miss'}"
            customer.check(check, worst.item, not worst.is_wrong, detail)
