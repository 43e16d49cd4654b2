"""Checks that a history of stock reads, restocks and sales is linearizable. Here, a sale is a
successful order of one item, in which the customer either buys or sells.

Linearizability is local (Herlihy and Wing 1990, theorem 1), so every item is checked alone. An
item's state is its stock and its newest order number. A sale needs a higher number and, if it is a
buy, enough stock. A rejection needs too little stock, a read returns the stock, and a restock adds
to the stock. If a purchase got no response, its idempotency key is first looked up in the store's
final list of orders, so the search knows every outcome.

**Theory of operation.** The order numbers fix the sequence of all sales. So a search state consists
of the number of sales that have happened, the restocks that have happened, and the open reads and
rejections that haven't taken effect yet. Reads and rejections (observations) change nothing, and
take effect as soon as the stock matches their result. Invocations and responses are processed
chronologically, and a write is applied only when a response requires it (just-in-time
linearization, Lowe 2017). Without restocks it is always best to apply as few sales as possible, so
there is one search state, and the check is linear in the history. Restocks have no order number, so
the search tries each possible position between the sales. An automatic restock is not recorded in
the history, so the search may insert one whenever the stock is below its threshold. A budget bounds
the cost; an exceeded budget is a failure.

A failure is a `Violation` with a minimized counterexample. The minimization is sound: sales become
part of the initial stock only when every remaining operation was called after their responses, and
reads (which only constrain) are left out as long as the rest still fails.
"""

import bisect
import dataclasses
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from emporium.admin.inspect.digests import AutomaticRestock
from emporium.client.orders import READ, RESTOCK, Order
from emporium.lab.checkers.history import REFUSED, Operation
from emporium.lab.checkers.item_histories import (
    NEVER,
    HistorySorter,
    ItemHistory,
    Violation,
    delta,
)

DEFAULT_BUDGET = 5_000_000
"""The maximum number of search steps per item. A history without restocks takes about ten per
operation."""
SHRINK_TRIES = 200


# --- the search ---


@dataclass(frozen=True, slots=True)
class _SearchState:
    """A partial linearization: the number of linearized sales, the linearized restocks (a bit
    mask), the reads and rejections that are not yet linearized (`open`), and the units `added` by
    automatic restocks."""

    sales: int
    restocks: int
    open: frozenset[int]
    added: int = 0


class _BudgetError(Exception):
    """The search has taken too many steps."""


class _Search:
    """Searches for a linearization of one item's history. `run` returns an operation that cannot be
    linearized, or None."""

    def __init__(self, item: ItemHistory, budget: int) -> None:
        self._writes, self._restocks, self._observations = (
            item.writes,
            item.restocks,
            item.observations,
        )
        self._automatic = item.automatic
        self._budget = budget
        self._levels = [item.stock]
        for write in item.writes:
            self._levels.append(self._levels[-1] + delta(write))
        self._called_writes: set[int] = set()
        self._called_restocks: list[int] = []
        self._states: set[_SearchState] = {_SearchState(0, 0, frozenset())}

    def run(self) -> Operation | None:
        for _, is_return, kind, index in self._events():
            if not is_return:
                self._call(kind, index)
                continue
            moved: set[_SearchState] = set()
            for state in self._states:
                moved |= self._until_done(state, kind, index)
            if not moved:
                return self._operation(kind, index)
            self._states = _minimal(moved)
        return self._rest()

    def _rest(self) -> Operation | None:
        """Linearize the remaining sales, which took effect although they got no response. Returns
        the last sale if that is impossible."""
        if not self._writes:
            return None
        last = len(self._writes) - 1
        if any(self._until_done(state, "write", last) for state in self._states):
            return None
        return self._writes[last]

    def _events(self) -> list[tuple[int, int, str, int]]:
        events = []
        groups = (
            ("write", self._writes),
            ("restock", self._restocks),
            ("observation", self._observations),
        )
        for kind, operations in groups:
            for index, operation in enumerate(operations):
                events.append((operation.invoked, 0, kind, index))
                if operation.returned is not None:
                    events.append((operation.returned, 1, kind, index))
        events.sort()  # at equal times, calls sort before responses, so they count as concurrent
        return events

    def _operation(self, kind: str, index: int) -> Operation:
        groups = {
            "write": self._writes,
            "restock": self._restocks,
            "observation": self._observations,
        }
        return groups[kind][index]

    def _stock(self, state: _SearchState) -> int:
        stock = self._levels[state.sales] + state.added
        for bit, restock in enumerate(self._restocks):
            if state.restocks >> bit & 1:
                stock += restock.quantity
        return stock

    def _fits(self, observation: int, stock: int) -> bool:
        operation = self._observations[observation]
        return stock == operation.stock if operation.kind == READ else stock < operation.quantity

    def _deadline(self, restock: int) -> int:
        returned = self._restocks[restock].returned
        return NEVER if returned is None else returned

    def _call(self, kind: str, index: int) -> None:
        if kind == "write":
            self._called_writes.add(index)
        elif kind == "restock":
            bisect.insort(self._called_restocks, index, key=self._deadline)
        else:
            opened = set()
            for state in self._states:
                done = self._fits(index, self._stock(state))
                waiting = state.open | {index}
                opened.add(state if done else dataclasses.replace(state, open=waiting))
            self._states = opened

    def _done(self, state: _SearchState, kind: str, index: int) -> bool:
        if kind == "write":
            return state.sales > index
        if kind == "restock":
            return bool(state.restocks >> index & 1)
        return index not in state.open

    def _until_done(self, start: _SearchState, kind: str, index: int) -> set[_SearchState]:
        """The states reachable from `start` in which the operation has taken effect. Each path
        stops at its first such state."""
        found: set[_SearchState] = set()
        seen = {start}
        stack = [start]
        while stack:
            state = stack.pop()
            self._budget -= 1
            if self._budget < 0:
                raise _BudgetError
            if self._done(state, kind, index):
                found.add(state)
                continue
            fresh = [step for step in self._steps(state) if step not in seen]
            seen.update(fresh)
            stack += fresh
        return found

    def _steps(self, state: _SearchState) -> list[_SearchState]:
        stock, steps = self._stock(state), []
        if state.sales < len(self._writes) and state.sales in self._called_writes:
            change = delta(self._writes[state.sales])
            if stock + change >= 0:
                steps.append(self._settle(state, sales=state.sales + 1))
        # Restocks of equal quantity are interchangeable, so try only the restock that returned
        # first.
        tried = set()
        for restock in self._called_restocks:
            bit, quantity = 1 << restock, self._restocks[restock].quantity
            if stock + quantity >= 0 and not state.restocks & bit and quantity not in tried:
                tried.add(quantity)
                steps.append(self._settle(state, restocks=state.restocks | bit))
        pieces = self._automatic.pieces(stock) if self._automatic else 0
        if pieces:
            steps.append(self._settle(state, added=state.added + pieces))
        return steps

    def _settle(self, state: _SearchState, **changes: int) -> _SearchState:
        """Apply `changes` to the state, and linearize the open reads and rejections that match the
        new stock."""
        state = dataclasses.replace(state, **changes)  # type: ignore[arg-type]
        if not state.open:
            return state
        stock = self._stock(state)
        still = frozenset(each for each in state.open if not self._fits(each, stock))
        return dataclasses.replace(state, open=still)


def _key(state: _SearchState) -> tuple[int, int, int]:
    return state.sales, state.restocks, state.added


def _minimal(states: set[_SearchState]) -> set[_SearchState]:
    """Drop redundant states. A state is redundant if another state has the same sales and restocks,
    and has only a subset of its observations left to linearize."""
    if len(states) == 1:
        return states
    by_key: dict[tuple[int, int, int], list[_SearchState]] = {}
    for state in sorted(states, key=lambda state: len(state.open)):
        kept = by_key.setdefault(_key(state), [])
        if not any(other.open <= state.open for other in kept):
            kept.append(state)
    return {state for kept in by_key.values() for state in kept}


def _first_bad(item: ItemHistory, budget: int) -> Operation | None:
    return _Search(item, budget).run()


# --- minimizing a counterexample ---


def _upto(item: ItemHistory, bad: Operation) -> ItemHistory:
    """The item's history without the operations that were invoked after `bad` returned."""
    end = NEVER if bad.returned is None else bad.returned
    return ItemHistory(
        item.item,
        item.stock,
        [write for write in item.writes if write.invoked <= end],
        [restock for restock in item.restocks if restock.invoked <= end],
        [o for o in item.observations if o.invoked <= end and o is not bad] + _observation(bad),
        item.automatic,
    )


def _observation(bad: Operation) -> list[Operation]:
    return [bad] if bad.kind == READ or bad.outcome == REFUSED else []


def _ends(writes: Sequence[Operation]) -> list[int]:
    """The time by which each sale must have taken effect: the earliest response to it or to any
    later sale."""
    ends, end = [], NEVER
    for write in reversed(writes):
        end = min(end, NEVER if write.returned is None else write.returned)
        ends.append(end)
    return ends[::-1]


def _folded(item: ItemHistory, count: int) -> ItemHistory:
    """Shorten the history by merging its first `count` sales into the initial stock. Observations
    that began before these sales had certainly taken effect are dropped."""
    end = _ends(item.writes)[count - 1] if count else -NEVER
    return ItemHistory(
        item.item,
        item.stock + sum(delta(write) for write in item.writes[:count]),
        item.writes[count:],
        item.restocks,
        [observation for observation in item.observations if observation.invoked > end],
    )


def _shrink(item: ItemHistory, bad: Operation, budget: int) -> ItemHistory:
    """A smaller history of the item that fails for the same reason."""

    def is_bad(candidate: ItemHistory) -> bool:
        try:
            return _first_bad(candidate, budget) is not None
        except _BudgetError:
            return False

    item = _upto(item, bad)
    if not item.restocks and item.automatic is None:
        low, high = 0, len(item.writes)
        # Binary search for the most sales that can be merged into the initial stock while the
        # history still fails. Merging more sales can only remove contradictions.
        while low < high:
            middle = (low + high + 1) // 2
            if is_bad(_folded(item, middle)):
                low = middle
            else:
                high = middle - 1
        item = _folded(item, low)
    size, tries = max(1, len(item.observations) // 2), 0
    while size and tries < SHRINK_TRIES:
        start = 0
        while start < len(item.observations) and tries < SHRINK_TRIES:
            observations = item.observations[:start] + item.observations[start + size :]
            fewer = dataclasses.replace(item, observations=observations)
            tries += 1
            if is_bad(fewer):
                item = fewer
            else:
                start += size
        size //= 2
    return item


def _explain(bad: Operation, item: ItemHistory) -> str:
    if bad.kind == READ:
        why = f"a read returned stock {bad.stock}, which was never current during the request"
        return why + ("" if item.restocks or item.automatic else _age(bad, item))
    if bad.outcome == REFUSED:
        return "a purchase was rejected although stock was sufficient throughout the request"
    if bad.kind == RESTOCK:
        return "a restock has no valid linearization point"
    return f"order {bad.number} cannot be linearized given its number, timing and the stock"


def _age(bad: Operation, item: ItemHistory) -> str:
    """For a stale read, describe which sale changed the stock, and how long before the read."""
    stock, age = item.stock, ""
    for write in item.writes:
        if stock == bad.stock and write.returned is not None and write.returned < bad.invoked:
            early = (bad.invoked - write.returned) / 1e6
            age = f" (order {write.number} changed it and returned {early:.3f} ms before the read)"
        stock += delta(write)
    return age


def check(
    history: Iterable[Operation],
    initial: Mapping[str, int],
    orders: Iterable[Order] = (),
    budget: int = DEFAULT_BUDGET,
    restock: AutomaticRestock | None = None,
) -> list[Violation]:
    """Check a history, and return its violations. An empty list means that it is linearizable. The
    search stops at the first violation of each item.

    `initial` is the stock of each item before the history, `orders` the final order list of the
    sales during it. `budget` bounds the search steps of each item. `restock` describes the store's
    automatic restock.
    """
    sorter = HistorySorter(initial, orders, restock)
    sorter.sort(history)
    violations = sorter.violations
    for item in sorter.items.values():
        try:
            bad = _first_bad(item, budget)
            if bad is None:
                continue
            part = _shrink(item, bad, budget)
            shown = sorted(part.writes + part.restocks + part.observations, key=lambda o: o.invoked)
            violations.append(Violation(item.item, _explain(bad, item), tuple(shown), part.stock))
        except _BudgetError:
            text = f"undecided: exceeded the search budget of {budget} steps (counts as failed)"
            violations.append(Violation(item.item, text))
    return violations
