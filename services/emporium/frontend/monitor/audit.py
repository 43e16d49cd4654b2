"""Compares the replicas of both groups with each other, and the stock with what was sold."""

from __future__ import annotations

import json
import threading
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Final

from emporium.contracts.catalog_requests import AskDigest, StateDigest
from emporium.contracts.order_requests import AskOrderDigest, OrderDigest
from emporium.frontend.routing.cluster_client import ClusterClient
from emporium.ledger.compared_states import ComparedStates, item_errors
from emporium.ops.clock import SYSTEM, Clock
from emporium.ops.errors import EmporiumError, NotServing

QUESTIONS: Final[Mapping[str, object]] = {"catalog": AskDigest(), "order": AskOrderDigest()}
ANSWER_MS: Final = 1_000.0
ROUNDS: Final = 20
"""Until then all are asked again: under load they are seldom at the same index, and a backup
learns with the next heartbeat that the newest entry is committed."""
PAUSE_MS: Final = 20.0
FRESH_MS: Final = 1_000.0
"""An audit this young is given to the next one who asks."""
COUNTS: Final = ("initial", "restocked", "bought", "sold_back", "stock")


@dataclass(frozen=True, slots=True)
class ItemAudit:
    """The pieces of one item since its first stock."""

    item: str
    first: int
    restocked: int
    bought: int
    sold: int  # back by customers
    stock: int

    @property
    def good(self) -> bool:
        """Whether the stock is what follows from its changes, and not below zero."""
        return self.stock == self.first + self.restocked + self.sold - self.bought >= 0

    @property
    def oversold(self) -> bool:
        """Whether more was sold than there was."""
        return min(self.stock, self.first + self.restocked + self.sold - self.bought) < 0


@dataclass(frozen=True, slots=True)
class ReplicaAudit:
    """One replica's state at a log index; without both it gave no answer. `equal`: whether the
    others have the same state at that index; None: it was compared with none."""

    role: str
    id: int
    index: int | None
    digest: str | None
    equal: bool | None


@dataclass(frozen=True, slots=True)
class Audit:
    """One look at all replicas. `books_agree`: whether no two replicas differ, and the catalog and
    the orders have the same sums; None: they were never asked at the same order."""

    items: tuple[ItemAudit, ...] = ()
    replicas: tuple[ReplicaAudit, ...] = ()
    books_agree: bool | None = None

    @property
    def replicas_equal(self) -> bool | None:
        """Whether all replicas of each group are equal; None: none differs, but not all could be
        compared."""
        return _all(replica.equal for replica in self.replicas)

    @property
    def good(self) -> bool | None:
        """Whether everything adds up; None: nothing contradicts, but not everything could be
        compared."""
        fine = all(item.good for item in self.items)
        return _all((fine, self.books_agree, self.replicas_equal))


class Auditor:
    """Asks the replicas. Safe for several threads, of which one asks at a time."""

    def __init__(self, cluster: ClusterClient, clock: Clock = SYSTEM) -> None:
        """No audit has been made."""
        self.last = Audit()
        self._cluster, self._clock = cluster, clock
        self._lock = threading.Lock()
        self._made_at = -FRESH_MS

    def audit(self) -> Audit:
        """A fresh audit, or one that was made within the last second. Raises NotServing when no
        catalog replica answers."""
        with self._lock:
            if self._clock.now_ms() - self._made_at >= FRESH_MS:
                self.last = self._audit()
                self._made_at = self._clock.now_ms()
            return self.last

    def _audit(self) -> Audit:
        states = ComparedStates[str]()
        asked = [(role, replica) for role in QUESTIONS for replica in self._cluster.serving(role)]
        for _ in range(ROUNDS):
            asked = [each for each in asked if self._ask(*each, states)]
            if states.common() and not states.alone():
                break  # another round could add nothing
            self._clock.sleep_ms(PAUSE_MS)
        items, agree = _compare_items(states)
        sizes = {role: len(self._cluster.addresses(role)) for role in QUESTIONS}
        return Audit(items, tuple(_replicas(states, sizes)), agree)

    def _ask(self, role: str, replica: int, states: ComparedStates[str]) -> bool:
        """Whether the replica answers."""
        try:
            deadline = self._cluster.now_ms() + ANSWER_MS
            answer, _ = self._cluster.call(role, replica, QUESTIONS[role], deadline)
        except EmporiumError:
            return False
        if isinstance(answer, StateDigest | OrderDigest):
            length = answer.length if isinstance(answer, StateDigest) else answer.watermark
            state = (answer.digest, length, answer.chain)
            states.add(role, f"{role}-{replica}", answer.applied, state, answer.items)
        return True


def _compare_items(states: ComparedStates[str]) -> tuple[tuple[ItemAudit, ...], bool | None]:
    """The items at the newest sale at which both groups were asked, or else a catalog replica, and
    whether the books agree. Raises NotServing without any stock."""
    common = states.common()
    known = common or [length for length, of in states.inventories.items() if of["catalog"]]
    if not known:
        raise NotServing("no catalog replica returned its state digest")
    stocks, sums = (
        [json.loads(text or "{}") for text in dict.fromkeys(texts.values())]  # usually one
        for texts in states.inventories[max(known)].values()
    )
    wrong = states.differences or any(any(item_errors(a, b)) for a in stocks for b in sums)
    items = [
        ItemAudit(item, *(counts[each] for each in COUNTS)) for item, counts in stocks[-1].items()
    ]
    return tuple(items), False if wrong else True if common else None


def _replicas(states: ComparedStates[str], sizes: dict[str, int]) -> Iterator[ReplicaAudit]:
    for role, size in sizes.items():
        for replica in range(size):
            name = f"{role}-{replica}"
            together, index, digest = states.replicas[role].get(name, (0, None, None))
            equal = name not in states.unequal if together > 1 or together == size else None
            yield ReplicaAudit(role, replica, index, digest, equal)


def _all(verdicts: Iterable[bool | None]) -> bool | None:
    """False if one is False, else None if one isn't known."""
    found = set(verdicts)
    return False if False in found else None if None in found else True
