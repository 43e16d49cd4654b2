"""The order group's state machine, which accepts only the next sale of the same ledger."""

import json
import random
from collections.abc import Callable

import pytest
from msgspec.structs import replace

from emporium.core.contracts.messages.catalog_requests import BUY, SELL, Sale, StockTaken
from emporium.core.contracts.messages.failures import Unavailable
from emporium.core.contracts.messages.order_requests import RecordSales, SalesRecorded
from emporium.core.ledger.json_text import BadState
from emporium.core.replication import wire
from emporium.core.replication.wire import Unsupported
from emporium.roles.order.state_machine import OrderState
from tests.support.in_memory.catalog_data import open_catalog, sales_of, take
from tests.support.in_memory.restarts import old_snapshot, restarted, whole

SALES = sales_of(30)


def record(sale: Sale) -> str:
    """The command."""
    return wire.encode(RecordSales((sale,)))


def with_orders(count: int) -> OrderState:
    """A state with the first orders."""
    state = OrderState()
    state.start("")
    for index, sale in enumerate(SALES[:count], start=2):
        assert state.apply(index, record(sale)).fact == SalesRecorded(sale.number)
    return state


def test_the_next_sale_is_recorded_as_the_order_with_the_same_number() -> None:
    state = with_orders(3)
    assert (state.watermark, state.chain, state.stamp) == (3, SALES[2].chain, SALES[2].stamp)
    assert state.orders.sale(2) == SALES[1]
    assert state.orders.find("request-3") == SALES[2]
    assert state.orders.sale(4) is None
    assert json.loads(state.pieces_text()) == {"1": {"bought": 3, "sold_back": 0}}


def test_units_sold_back_are_counted_separately_from_units_bought() -> None:
    catalog, state = open_catalog(), OrderState()
    for index, (item, side, quantity) in enumerate(
        [("2", BUY, 3), ("1", BUY, 1), ("2", SELL, 2), ("2", BUY, 1)], start=3
    ):
        fact = catalog.apply(index, take(f"r{index}", item, quantity, side=side)).fact
        assert isinstance(fact, StockTaken)
        state.apply(index, record(fact.sale))
    expected = {"1": {"bought": 1, "sold_back": 0}, "2": {"bought": 4, "sold_back": 2}}
    assert json.loads(state.pieces_text()) == expected
    assert json.loads(restarted(state).pieces_text()) == expected


def test_starting_from_empty_data_or_an_empty_snapshot_clears_the_state() -> None:
    empty = OrderState()
    assert (empty.watermark, empty.chain, empty.stamp, empty.pieces_text()) == (0, "", 0, "{}")
    begins: list[Callable[[OrderState], object]] = [
        lambda state: state.start(""),
        lambda state: state.start("{}"),
        lambda state: state.resume(empty.head()),
    ]
    for begin in begins:
        state = with_orders(3)
        begin(state)
        assert whole(state) == whole(empty)
        assert state.pieces_text() == "{}"


def test_a_restored_state_takes_its_time_from_the_later_of_the_backup_and_its_last_order() -> None:
    plain = old_snapshot(with_orders(3))
    for stamp, expected in ((SALES[2].stamp + 9, SALES[2].stamp + 9), (0, SALES[2].stamp)):
        state = OrderState()
        state.start(json.dumps({"restored": json.dumps({**plain, "stamp": stamp})}))
        assert state.stamp == expected


def test_each_recorded_order_gives_the_state_a_new_digest_of_32_hex_digits() -> None:
    digests = [with_orders(count).digest() for count in range(4)]
    assert len(set(digests)) == 4
    assert all(len(digest) == 32 and int(digest, 16) >= 0 for digest in digests)


def test_a_sale_that_does_not_continue_the_ledger_is_rejected_and_not_recorded() -> None:
    """The cases are a gap, another chain, a different sale under an old number, and a used key."""
    state = with_orders(3)
    before = whole(state)
    for sale in (
        SALES[4],
        replace(SALES[3], chain="0" * 32),
        replace(SALES[3], quantity=2),
        replace(SALES[1], request_id="x"),
        replace(SALES[3], request_id="request-1"),
        replace(SALES[3], number=0),
        replace(SALES[3], number=-1),
    ):
        assert isinstance(state.apply(9, record(sale)).fact, Unavailable)
    for command in ("", "[]", take("r1"), '["RecordSales", 3]'):
        with pytest.raises(Unsupported):
            state.apply(9, command)
    assert whole(state) == before


def test_recording_a_sale_again_succeeds_and_leaves_the_state_digest_unchanged() -> None:
    """Two successive leaders may propose the same sale."""
    state = with_orders(3)
    before = state.digest()
    assert state.apply(9, record(SALES[1])).fact == SalesRecorded(3)
    assert state.digest() == before


def test_a_first_sale_without_a_chain_hash_is_rejected() -> None:
    """The base of the chain is unknown before sale 1, so its hash cannot be verified further."""
    state = OrderState()
    assert isinstance(state.apply(2, record(replace(SALES[0], chain=""))).fact, Unavailable)


def test_a_restart_at_any_point_leads_to_the_same_final_state() -> None:
    straight = with_orders(len(SALES))
    for point in range(len(SALES) + 1):
        state = restarted(with_orders(point))
        assert whole(state) == whole(with_orders(point))
        for index, sale in enumerate(SALES[point:], start=2 + point):
            state.apply(index, record(sale))
        assert whole(state) == whole(straight)
        assert state.digest() == straight.digest()
        assert state.pieces_text() == straight.pieces_text()


def test_a_group_restored_from_a_backup_has_the_same_orders_and_accepts_the_next_sale() -> None:
    """The old orders are visible at once, because the new log's indexes do not apply to them."""
    old = with_orders(5)
    state = OrderState()
    state.start(json.dumps({"restored": json.dumps(old_snapshot(old))}))
    assert (state.watermark, state.chain) == (5, old.chain)
    assert state.orders.visible(0) == 5
    assert state.apply(2, record(SALES[5])).fact == SalesRecorded(6)


def test_initial_data_that_is_not_a_json_object_is_rejected() -> None:
    for data in ("[]", "3", '"restored"'):
        with pytest.raises(BadState, match="expected a JSON object"):
            OrderState().start(data)


def test_a_corrupt_snapshot_is_rejected() -> None:
    plain = old_snapshot(with_orders(3))
    for text in (
        "no",
        "[]",
        "{}",
        json.dumps({**plain, "orders": plain["orders"][::-1]}),
    ):
        with pytest.raises(BadState):
            OrderState().resume(text)
        with pytest.raises(BadState):
            OrderState().start(json.dumps({"restored": text}))


@pytest.mark.parametrize("seed", range(10))
def test_the_orders_stay_a_prefix_of_the_ledger_under_random_proposals(seed: int) -> None:
    chance = random.Random(seed)
    state = OrderState()
    for index in range(2, 600):
        sale = chance.choice(SALES)
        if chance.random() < 0.3:
            sale = replace(sale, number=chance.randrange(2, 40), request_id="other")
        before = state.watermark
        fact = state.apply(index, record(sale)).fact
        recorded = state.orders.after(0, state.watermark, 99)
        assert list(recorded) == SALES[: state.watermark]
        assert state.watermark - before in (0, 1)
        assert (fact == SalesRecorded(state.watermark)) == (sale in recorded)
    assert state.watermark > 3
