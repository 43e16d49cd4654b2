"""The audit: compares each group's replicas with each other, and the stock with the orders."""

import threading
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from typing import Final

from msgspec.structs import astuple

from emporium.core.contracts.messages.audit_requests import (
    MAX_PAGE_ITEMS,
    AskItemCounts,
    AskSummary,
    ItemCountsPage,
    StateSummary,
)
from emporium.core.contracts.messages.capacity_counts import CapacityCountsPage
from emporium.core.contracts.roles import GROUPS
from emporium.core.ledger.compared_states import ComparedStates
from emporium.core.ledger.compared_summaries import ComparedSummaries
from emporium.core.ops.clock import SYSTEM, Clock
from emporium.core.ops.errors import BadRequest, EmporiumError, NotServing
from emporium.roles.frontend.routing.cluster_client import ClusterClient

ANSWER_MS: Final = 1_000.0
ROUNDS: Final = 20
"""The maximum number of query rounds per audit. Several may be needed: under load, replicas are
rarely at the same index, and a follower learns of the latest commit only with the next
heartbeat."""
PAUSE_MS: Final = 20.0
FRESH_MS: Final = 1_000.0
"""An audit result is reused for this long."""


@dataclass(frozen=True, slots=True)
class ItemAudit:
    """An item's stock movements in units, starting from its initial stock (`first`)."""

    item: str
    first: int
    restocked: int
    bought: int
    sold: int  # sold back to the store by customers
    stock: int
    held: int = 0  # included in `bought`
    capacity: int | None = None
    occupied: int = 0  # the part of `capacity` that orders occupy

    @property
    def good(self) -> bool:
        """Whether the stock matches the movements and the capacity, and is not negative."""
        if self.capacity is not None and self.stock != max(0, self.capacity - self.occupied):
            return False
        return self.stock == self.first + self.restocked + self.sold - self.bought >= 0

    @property
    def oversold(self) -> bool:
        """Whether customers bought more units than were available."""
        return min(self.stock, self.first + self.restocked + self.sold - self.bought) < 0


@dataclass(frozen=True, slots=True)
class ReplicaAudit:
    """A replica's state digest at a log index. Both are None if it did not respond. `equal` says
    whether the other replicas have the same state at that index, and is None if none could be
    compared."""

    role: str
    id: int
    index: int | None
    digest: str | None
    equal: bool | None


@dataclass(frozen=True, slots=True)
class Audit:
    """The result of an audit. `books_agree` says whether no two replicas of a group differ, and the
    catalog's totals match the order group's. It is None if the two groups were never sampled at the
    same ledger position."""

    items: tuple[ItemAudit, ...] = ()
    replicas: tuple[ReplicaAudit, ...] = ()
    books_agree: bool | None = None
    # The number of items in the whole catalog; `items` may hold only one page.
    item_count: int = 0
    # The cursor to pass to `Auditor.audit` as `after` for the next page; empty on the last page.
    next: str = ""

    @property
    def replicas_equal(self) -> bool | None:
        """Whether the replicas of each group are equal. None if no difference was found, but not
        all replicas could be compared."""
        return _all(replica.equal for replica in self.replicas)

    @property
    def good(self) -> bool | None:
        """Whether all checks passed. None if no check failed, but some were inconclusive."""
        fine = all(item.good for item in self.items)
        return _all((fine, self.books_agree, self.replicas_equal))


class Auditor:
    """Runs audits by querying the replicas. Thread-safe; one comparison runs at a time."""

    def __init__(self, cluster: ClusterClient, clock: Clock = SYSTEM) -> None:
        self.last = Audit()
        self._cluster, self._clock = cluster, clock
        self._lock = threading.Lock()
        self._made_at = -FRESH_MS

    def audit(self, after: str = "", limit: int = 0, continued: Audit | None = None) -> Audit:
        """Return the audit result with one page of items: up to `limit` items (0 means all) that
        follow the item `after`.

        The comparison of the replicas is at most a second old. If `continued`, the result for an
        earlier page, is given, its comparison is reused. Raises BadRequest for an unknown item, and
        NotServing if no catalog replica responds.
        """
        if continued is not None:
            return self._with_items(continued, after, limit)
        with self._lock:
            if self._clock.now_ms() - self._made_at >= FRESH_MS:
                self.last = self._compare()
                self._made_at = self._clock.now_ms()
            audit = self.last
            if len(audit.items) < audit.item_count:
                if after or limit:
                    return self._with_items(audit, after, limit)
                audit = self.last = self._with_items(audit, "", 0)
        return _sliced(audit, after, limit)

    def _compare(self) -> Audit:
        compared = ComparedSummaries()
        asked = {role: self._cluster.serving(role) for role in GROUPS}
        for _ in range(ROUNDS):
            for role, replicas in asked.items():
                responses = {n: self._call(role, n, AskSummary(compared.rows)) for n in replicas}
                found = {n: each for n, each in responses.items() if isinstance(each, StateSummary)}
                compared.add(role, {f"{role}-{n}": each for n, each in found.items()})
                asked[role] = tuple(found)
            if compared.complete:
                break
            self._clock.sleep_ms(PAUSE_MS)
        if not compared.rows:
            raise NotServing("no catalog replica returned its state digest")
        wrong = compared.states.differences or compared.mismatches
        agree = False if wrong else compared.groups_compared or None
        sizes = {role: len(self._cluster.addresses(role)) for role in GROUPS}
        return Audit((), tuple(_replicas(compared.states, sizes)), agree, compared.items)

    def _with_items(self, audit: Audit, after: str, limit: int) -> Audit:
        """Read the items page by page, from the most advanced replica that responds."""
        sources = [each for each in audit.replicas if each.role == "catalog" and each.index]
        items: list[ItemAudit] = []
        for source in sorted(sources, key=lambda each: each.index or 0, reverse=True):
            while True:
                query = AskItemCounts(after, limit - len(items) if limit else MAX_PAGE_ITEMS)
                page = self._call("catalog", source.id, query)
                if not isinstance(page, ItemCountsPage):
                    break
                rooms = page.capacities if isinstance(page, CapacityCountsPage) else {}
                items += [ItemAudit(*astuple(n) + rooms.get(n.item, ())) for n in page.items]
                after = page.next
                if not after or len(items) == limit:
                    return replace(audit, items=tuple(items), next=after)
        raise NotServing("no catalog replica returned its items")

    def _call(self, role: str, replica: int, query: object) -> object:
        """Send `query` to a replica and return the response, or None if the call fails. Raises
        BadRequest."""
        try:
            return self._cluster.call(role, replica, query, self._cluster.now_ms() + ANSWER_MS)[0]
        except BadRequest:
            raise
        except EmporiumError:
            return None


def _sliced(audit: Audit, after: str, limit: int) -> Audit:
    """Cut a complete audit down to the `limit` items (0 means all) that follow the item `after`.
    Raises BadRequest."""
    items, start = audit.items, 0
    if after:
        start = next((n for n, each in enumerate(items, 1) if each.item == after), 0)
        if not start:
            raise BadRequest("after", f"item {after} is not in this list")
    end = start + (limit or len(items))
    cursor = items[end - 1].item if end < len(items) else ""
    return replace(audit, items=items[start:end], next=cursor)


def _replicas(states: ComparedStates[str], sizes: dict[str, int]) -> Iterator[ReplicaAudit]:
    for role, size in sizes.items():
        for replica in range(size):
            name = f"{role}-{replica}"
            together, index, digest = states.replicas[role].get(name, (0, None, None))
            equal = name not in states.unequal if together > 1 or together == size else None
            yield ReplicaAudit(role, replica, index, digest, equal)


def _all(verdicts: Iterable[bool | None]) -> bool | None:
    """Three-valued AND: False if any verdict is False, else None if any is None, else True."""
    found = set(verdicts)
    return False if False in found else None if None in found else True
