"""The history checker agrees with brute force, is fast, and shows the shortest bad part."""

import random
from dataclasses import replace
from functools import cache

import pytest

from emporium.admin.inspect.digests import AutomaticRestock
from emporium.client.orders import BUY, READ, RESTOCK, SELL, Order
from emporium.lab.checkers.history import OK, REFUSED, UNKNOWN, Operation
from emporium.lab.checkers.linearizability import check

HISTORIES = 3_000
ITEM = "1"


def read(stock: int, invoked: int, returned: int, process: str = "r") -> Operation:
    """A read that saw `stock`."""
    return Operation(process, READ, ITEM, invoked, returned, OK, stock=stock)


def buy(number: int, invoked: int, returned: int | None, quantity: int = 1) -> Operation:
    """A sale."""
    return Operation("b", BUY, ITEM, invoked, returned, OK, f"id-{number}", quantity, number=number)


def orders_of(history: list[Operation]) -> list[Order]:
    """The order list that belongs to a history."""
    return [Order(o.number, o.request_id, o.item, o.quantity, o.kind) for o in history if o.number]


# --- brute force: every order of all operations that the times allow ---


def brute_force(
    history: list[Operation], initial: int, automatic: AutomaticRestock | None = None
) -> bool:
    """Whether any sequence that respects the times explains the (resolved) history. An automatic
    restock may come between any two operations."""
    everything = (1 << len(history)) - 1

    @cache
    def possible(done: int, stock: int, newest: int) -> bool:
        if done == everything:
            return True
        open_ones = [o for i, o in enumerate(history) if not done >> i & 1]
        first_answer = min(o.returned if o.returned is not None else 10**9 for o in open_ones)
        for index, operation in enumerate(history):
            if done >> index & 1 or operation.invoked > first_answer:
                continue
            after = step(operation, stock, newest)
            if after is not None and possible(done | 1 << index, *after):
                return True
        pieces = automatic.pieces(stock) if automatic else 0
        return bool(pieces) and possible(done, stock + pieces, newest)

    return possible(0, initial, 0)


def step(operation: Operation, stock: int, newest: int) -> tuple[int, int] | None:
    """The sequential object: (stock, newest number) after the operation, None if impossible."""
    if operation.kind == READ:
        return (stock, newest) if operation.stock == stock else None
    if operation.outcome == REFUSED:
        return (stock, newest) if stock < operation.quantity else None
    if operation.kind == RESTOCK:
        after = stock + operation.quantity
        return (after, newest) if after >= 0 else None
    after = stock + (operation.quantity if operation.kind == SELL else -operation.quantity)
    return (after, operation.number) if after >= 0 and operation.number > newest else None


def random_history(
    rng: random.Random, restocks: bool, automatic: AutomaticRestock | None = None
) -> tuple[list[Operation], int]:
    """A correct history of a counter: every operation takes effect at one moment between its
    times. Between them, the automatic restock may do its work, which no client records."""
    initial, stock, number = rng.randint(0, 3), 0, 0
    stock = initial
    history = []
    for position in range(rng.randint(1, 8)):
        moment = 10 * (position + 1)
        if automatic and rng.random() < 0.5:
            stock += automatic.pieces(stock)
        invoked = moment - rng.randint(0, 30)
        returned: int | None = moment + rng.randint(0, 30)
        kinds = [READ, READ, BUY, BUY, BUY, SELL] + ([RESTOCK] if restocks else [])
        kind = rng.choice(kinds)
        quantity = rng.randint(1, 2)
        base = Operation("p", kind, ITEM, invoked, returned, OK, f"id-{position}", quantity)
        if kind == READ:
            history.append(replace(base, stock=stock))
        elif kind == RESTOCK:
            change = rng.choice([quantity, -min(quantity, stock)])
            stock += change
            history.append(replace(base, quantity=change))
        elif kind == BUY and stock < quantity:
            history.append(replace(base, outcome=REFUSED))
        else:
            stock += quantity if kind == SELL else -quantity
            number += 1
            returned = None if rng.random() < 0.1 else returned
            history.append(replace(base, number=number, returned=returned))
    return history, initial


def broken(rng: random.Random, history: list[Operation]) -> list[Operation]:
    """The history with one wrong operation."""
    index = rng.randrange(len(history))
    victim = history[index]
    changed = list(history)
    change = rng.randrange(3)
    if victim.kind == READ:
        changed[index] = replace(victim, stock=max(0, victim.stock + rng.choice([-2, -1, 1, 2])))
    elif victim.outcome == REFUSED or change == 0:
        shift = rng.choice([-80, -40, 40, 80])
        end = None if victim.returned is None else victim.returned + shift
        changed[index] = replace(victim, invoked=victim.invoked + shift, returned=end)
    else:
        others = [i for i, o in enumerate(history) if o.number and i != index]
        if victim.number and others and change == 1:
            other = rng.choice(others)
            changed[index] = replace(victim, number=history[other].number)
            changed[other] = replace(history[other], number=victim.number)
        else:
            changed[index] = replace(victim, quantity=victim.quantity + 1)
    return changed


def hide_some(rng: random.Random, history: list[Operation]) -> list[Operation]:
    """The history as clients see it: some sales without an answer, some without a number."""
    visible = []
    for operation in history:
        if operation.number and operation.returned is None:
            visible.append(replace(operation, outcome=UNKNOWN, number=0))
        elif operation.number and rng.random() < 0.3:
            visible.append(replace(operation, number=0))
        else:
            visible.append(operation)
    return visible


@pytest.mark.full
def test_agrees_with_brute_force_on_small_histories() -> None:
    """On thousands of small histories, half of them broken, both give the same verdict."""
    rng = random.Random(7)
    good = bad = 0
    while good + bad < HISTORIES:
        history, initial = random_history(rng, restocks=rng.random() < 0.4)
        want_bad = bad <= good
        if want_bad:
            history = broken(rng, history)
        expected = brute_force(history, initial)
        if expected == want_bad:
            continue  # the change broke nothing
        good, bad = good + expected, bad + (not expected)
        violations = check(hide_some(rng, history), {ITEM: initial}, orders_of(history))
        assert (not violations) == expected, (initial, history, violations)
    assert bad >= HISTORIES // 2 and bad >= 1_000


@pytest.mark.full
def test_agrees_with_brute_force_where_a_store_restocks_by_itself() -> None:
    """The restocks are in no history; both find the moments at which they are possible."""
    rng = random.Random(11)
    good = bad = only_with_rule = 0
    while good + bad < HISTORIES:
        rule = AutomaticRestock(below := rng.randint(1, 2), below + rng.randint(0, 3))
        history, initial = random_history(rng, rng.random() < 0.3, rule)
        want_bad = bad <= good
        if want_bad:
            history = broken(rng, history)
        expected = brute_force(history, initial, rule)
        if expected == want_bad:
            continue
        good, bad = good + expected, bad + (not expected)
        visible, orders = hide_some(rng, history), orders_of(history)
        violations = check(visible, {ITEM: initial}, orders, restock=rule)
        assert (not violations) == expected, (initial, rule, history, violations)
        only_with_rule += expected and bool(check(visible, {ITEM: initial}, orders))
    assert only_with_rule >= 100


def big_history(count: int, width: int) -> tuple[list[Operation], int]:
    """A correct history of `width` clients that are always in a call, with moments 10 µs apart."""
    rng = random.Random(3)
    stock, number, history = 1_000_000, 0, []
    for position in range(count):
        moment = 10 * position + 1_000
        invoked = moment - rng.randint(0, 10 * width)
        returned = moment + rng.randint(0, 10 * width)
        if rng.random() < 0.5:
            history.append(read(stock, invoked, returned))
        else:
            number, stock = number + 1, stock - 1
            history.append(buy(number, invoked, returned))
    return history, 1_000_000


def test_twenty_thousand_operations_fit_the_search_budget() -> None:
    """A large history of one item is decided, whether it is correct or not."""
    history, initial = big_history(20_000, 10)
    assert check(history, {ITEM: initial}, orders_of(history)) == []
    position = next(i for i in range(10_000, 20_000) if history[i].kind == READ)
    history[position] = replace(history[position], stock=history[position].stock + 40)
    violations = check(history, {ITEM: initial}, orders_of(history))
    assert len(violations) == 1
    assert len(violations[0].part) < 45


def test_shows_the_shortest_bad_part_of_a_stale_read() -> None:
    """Of a long history only the sale and the read that missed it remain."""
    history = [buy(n, 100 * n, 100 * n + 50) for n in range(1, 50)]
    history += [read(1_000 - n, 100 * n + 60, 100 * n + 70) for n in range(1, 50)]
    history.append(read(1_000 - 29, 3_080, 3_085, "stale"))
    (violation,) = check(history, {ITEM: 1_000}, orders_of(history))
    assert violation.stock == 1_000 - 30
    assert [o.process for o in violation.part if o.kind == READ] == ["stale"]
    assert "971" in violation.reason and "stale" in str(violation)


def test_an_unanswered_sale_hides_no_later_part() -> None:
    """A sale without an answer has happened when a later number was answered."""
    history = [buy(n, 100 * n, 100 * n + 50 if n > 1 else None) for n in range(1, 50)]
    history.append(read(1_000 - 29, 3_080, 3_085, "stale"))
    (violation,) = check(history, {ITEM: 1_000}, orders_of(history))
    assert violation.stock == 1_000 - 30


def test_an_acknowledged_purchase_must_be_in_the_order_list() -> None:
    """An acknowledged purchase without an order is a violation by itself."""
    violations = check([buy(1, 0, 10)], {ITEM: 3}, [])
    assert [each.part for each in violations] == [(buy(1, 0, 10),)]


def test_a_refused_purchase_must_not_be_in_the_order_list() -> None:
    """A purchase that is both refused and sold is a violation."""
    refused = Operation("b", BUY, ITEM, 0, 10, REFUSED, "id-1")
    violations = check([refused], {ITEM: 3}, [Order(1, "id-1", ITEM, 1, BUY)])
    assert violations[0].part == (refused,) and "order 1" in violations[0].reason


def test_a_refusal_needs_a_moment_without_stock() -> None:
    """A refusal is a violation when the stock was sufficient all the time."""
    refused = Operation("b", BUY, ITEM, 0, 10, REFUSED, "id-1", reason="out_of_stock")
    assert check([refused], {ITEM: 3})
    assert not check([refused], {ITEM: 0})


def test_overselling_is_a_violation() -> None:
    """Two sales of the last copy can't both happen."""
    history = [buy(1, 0, 10), buy(2, 5, 20)]
    assert check(history, {ITEM: 1}, orders_of(history))


def test_an_unknown_outcome_is_resolved_by_its_request_id() -> None:
    """A purchase without an answer happened when the order list has it, and not otherwise."""
    unknown = Operation("b", BUY, ITEM, 0, None, UNKNOWN, "id-1")
    seen = [unknown, read(2, 20, 30)]
    assert not check(seen, {ITEM: 3}, [Order(1, "id-1", ITEM, 1, BUY)])
    assert check(seen, {ITEM: 3}, [])


def test_repeats_under_one_request_id_are_one_purchase() -> None:
    """Many calls with one id sell once; two orders for one id are a violation."""
    tries = [buy(1, n, n + 100) for n in range(20)]
    assert not check([*tries, read(2, 200, 210)], {ITEM: 3}, [Order(1, "id-1", ITEM, 1, BUY)])
    second = replace(tries[0], number=2)
    assert "[1, 2]" in str(check([*tries, second], {ITEM: 3}, orders_of(tries[:1]))[0])


def test_an_exceeded_budget_is_a_failure() -> None:
    """Too many concurrent restocks can't be decided, and the violation says so."""
    history = [Operation("o", RESTOCK, ITEM, 0, 100, OK, quantity=2**n) for n in range(12)]
    history.append(read(1, 50, 60))
    (violation,) = check(history, {ITEM: 0}, budget=100)
    assert "budget" in str(violation)


def test_items_are_checked_alone() -> None:
    """A violation of one item doesn't hide behind another."""
    other = replace(read(9, 0, 10), item="2")
    violations = check([read(3, 0, 10), other], {ITEM: 3, "2": 8})
    assert [violation.item for violation in violations] == ["2"]


def test_equal_adjustments_do_not_multiply_the_search() -> None:
    """Any number of the unanswered deductions may have happened, but no more than were sent."""
    history = [Operation("o", RESTOCK, ITEM, n, None, OK, quantity=-1) for n in range(60)]
    assert not check([*history, read(70, 100, 101)], {ITEM: 100}, budget=1000)
    (violation,) = check([*history, read(39, 100, 101)], {ITEM: 100}, budget=1000)
    assert violation.part
