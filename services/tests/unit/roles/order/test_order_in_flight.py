"""The table of purchases in flight that release 0.2.0 exposed."""

from __future__ import annotations

from math import inf

from emporium.compat.in_flight import InFlightPurchase, InFlightPurchases
from tests.support.in_memory.orders_bench import purchase


def opened(table: InFlightPurchases, number: int) -> InFlightPurchase:
    """A purchase in flight."""
    return table.open(purchase(number), 500)


def test_no_retry_is_due_when_no_purchase_is_in_flight() -> None:
    table = InFlightPurchases()
    assert table.wake_at() == inf
    assert table.due(1e9) == []


def test_the_earliest_retry_sets_the_wake_up_time() -> None:
    table = InFlightPurchases()
    table.repeat(opened(table, 1), 450)
    assert table.wake_at() == 450
    table.repeat(opened(table, 2), 300)
    assert table.wake_at() == 300


def test_a_retry_is_due_once_and_not_before_its_time() -> None:
    table = InFlightPurchases()
    in_flight = opened(table, 1)
    table.repeat(in_flight, 100)
    assert table.due(99) == []
    assert table.due(100) == [in_flight]
    assert table.due(100) == []
    assert table.wake_at() == inf


def test_a_purchase_is_not_retried_at_its_old_time_once_rescheduled_or_finished() -> None:
    table = InFlightPurchases()
    later, settled, closed = (opened(table, number) for number in (1, 2, 3))
    for in_flight in (later, settled, closed):
        table.repeat(in_flight, 100)
    table.repeat(later, 200)
    table.repeat(settled, inf)
    table.close(closed)
    assert table.wake_at() == 200
    assert table.due(199) == []
    assert len(table._repeats) == 1, "what is never to be repeated takes no place"
    assert list(table.by_id) == ["request-1", "request-2"]


def test_removing_a_finished_purchase_twice_keeps_a_later_purchase_with_the_same_key() -> None:
    table = InFlightPurchases()
    first = opened(table, 1)
    table.close(first)
    again = opened(table, 1)
    table.close(first)
    assert table.by_id["request-1"] is again
