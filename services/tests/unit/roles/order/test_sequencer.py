"""The sequencer accepts sales in any order and releases them in ledger order."""

import itertools
import random

import pytest
from msgspec.structs import replace

from emporium.core.contracts.messages.catalog_requests import Sale
from emporium.core.ledger.sales import row_of
from emporium.roles.order.sequencer import BUFFER_LIMIT, IN_FLIGHT_LIMIT, SaleSequencer
from tests.support.in_memory.catalog_data import sales_of
from tests.support.in_memory.sequencing import offer

SALES = sales_of(BUFFER_LIMIT + 300)


def check_window(sequencer: SaleSequencer) -> None:
    """The invariant of the module."""
    assert sequencer.recorded <= sequencer.proposed <= sequencer.reach
    assert len(sequencer._buffer) <= BUFFER_LIMIT
    number = sequencer.reach
    assert sequencer.reach_chain == (SALES[number - 1].chain if number else "")
    inside = range(sequencer.recorded + 1, sequencer.reach + 1)
    assert all(number in sequencer._buffer for number in inside)
    assert all(number > sequencer.recorded for number in sequencer._buffer)
    assert sequencer.reach + 1 not in sequencer._buffer


def test_six_sales_are_ready_to_be_proposed_in_ledger_order_whatever_their_arrival_order() -> None:
    """Each sale is offered twice, and is released once."""
    for order in itertools.permutations(SALES[:6]):
        sequencer = SaleSequencer()
        out: list[Sale] = []
        for sale in order:
            assert offer(sequencer, sale)
            assert not offer(sequencer, sale)
            out += sequencer.ready()
            check_window(sequencer)
        assert out == SALES[:6]


@pytest.mark.parametrize("broken", [5, BUFFER_LIMIT + 100])
def test_the_sequencer_verifies_sales_up_to_the_first_wrong_hash_or_until_its_buffer_is_full(
    broken,
):
    """The lowest numbers are kept, in whichever order they arrive."""
    sales, sequencer = list(SALES), SaleSequencer()
    sales[broken] = replace(sales[broken], chain="0" * 32)
    sequencer.extend((sale, row_of(0, sale)) for sale in reversed(sales))
    check_window(sequencer)
    assert sequencer.reach == min(broken, BUFFER_LIMIT)


def test_sales_beyond_a_gap_are_held_back_until_the_gap_closes() -> None:
    sequencer = SaleSequencer()
    for number in (1, 3):
        offer(sequencer, SALES[number - 1])
    assert sequencer.ready() == SALES[:1]
    assert sequencer.reach == 1
    offer(sequencer, SALES[1])
    assert sequencer.ready() == SALES[1:3]
    assert sequencer.reach == 3


def test_a_buffered_sale_is_found_only_if_no_earlier_sale_is_missing() -> None:
    """A recorded sale leaves the buffer, because the state machine has it."""
    sequencer = SaleSequencer()
    offer(sequencer, SALES[1])
    assert (sequencer.sale(2), sequencer.find("request-2")) == (None, None)
    offer(sequencer, SALES[0])
    assert (sequencer.sale(2), sequencer.find("request-2")) == (SALES[1], SALES[1])
    assert (sequencer.sale(0), sequencer.sale(3), sequencer.find("x")) == (None, None, None)
    sequencer.record(2, SALES[1].chain)
    assert (sequencer.sale(2), sequencer.find("request-2")) == (None, None)


def test_a_sequencer_that_starts_after_sale_4_rejects_sale_4_and_accepts_sale_5() -> None:
    sequencer = SaleSequencer(4, SALES[3].chain)
    assert not offer(sequencer, SALES[3])
    assert offer(sequencer, SALES[4])
    assert sequencer.ready() == SALES[4:5]


def test_a_sale_from_another_ledger_is_never_ready_to_be_proposed() -> None:
    """Its number is right, but its hash is wrong. Beyond a gap, it is buffered until it can be
    checked."""
    foreign = replace(SALES[1], request_id="foreign")
    sequencer = SaleSequencer()
    assert not offer(sequencer, replace(SALES[0], chain=""))
    assert offer(sequencer, foreign)
    assert offer(sequencer, SALES[0])
    assert sequencer.ready() == SALES[:1]
    assert offer(sequencer, SALES[1])
    assert sequencer.ready() == SALES[1:2]


def test_rewinding_the_sequencer_makes_it_return_the_uncommitted_sales_again_in_order() -> None:
    sequencer = SaleSequencer()
    for sale in SALES[:5]:
        offer(sequencer, sale)
    assert sequencer.ready() == SALES[:5]
    sequencer.record(2, SALES[1].chain)
    assert sequencer.ready() == []
    sequencer.rewind()
    assert sequencer.ready() == SALES[2:5]
    check_window(sequencer)


def test_a_buffered_sale_becomes_ready_when_the_missing_sales_before_it_are_committed() -> None:
    sequencer = SaleSequencer()
    offer(sequencer, SALES[0])
    offer(sequencer, SALES[4])
    sequencer.record(4, SALES[3].chain)
    assert sequencer.ready() == SALES[4:5]
    check_window(sequencer)


def test_at_the_limit_of_sales_in_flight_more_become_ready_only_as_earlier_sales_commit() -> None:
    sequencer = SaleSequencer()
    for sale in SALES[: IN_FLIGHT_LIMIT + 10]:
        offer(sequencer, sale)
    assert len(sequencer.ready()) == IN_FLIGHT_LIMIT
    sequencer.record(4, SALES[3].chain)
    assert sequencer.ready() == SALES[IN_FLIGHT_LIMIT : IN_FLIGHT_LIMIT + 4]


def test_a_full_buffer_evicts_its_highest_sale_to_admit_a_missing_sale() -> None:
    sequencer = SaleSequencer()
    for sale in SALES[1 : BUFFER_LIMIT + 1]:
        assert offer(sequencer, sale)
    assert not offer(sequencer, SALES[BUFFER_LIMIT + 1])
    rooms = [sequencer.has_room]
    assert offer(sequencer, SALES[0])
    check_window(sequencer)
    assert sequencer.reach == BUFFER_LIMIT
    rooms.append(sequencer.has_room)
    assert rooms == [True, False]
    assert not offer(sequencer, SALES[BUFFER_LIMIT + 5])
    sequencer.ready()
    sequencer.record(200, SALES[199].chain)
    assert offer(sequencer, SALES[BUFFER_LIMIT])


@pytest.mark.parametrize("seed", range(30))
def test_every_sale_is_recorded_once_and_in_order_despite_random_arrivals_and_failures(
    seed: int,
) -> None:
    chance = random.Random(seed)
    sales = SALES[:200]
    sequencer = SaleSequencer()
    recorded: list[Sale] = []
    pending: list[Sale] = []
    for _ in range(20_000):
        what = chance.random()
        if what < 0.5:
            ahead = min(len(sales), sequencer.reach + chance.randrange(1, 40))
            offer(sequencer, sales[chance.randrange(ahead)])
        elif what < 0.6:
            after = sequencer.reach
            for sale in sales[after : after + chance.randrange(1, 10)]:
                offer(sequencer, sale)
        elif what < 0.9 and pending:
            sale = pending.pop(0)
            assert sale.number == len(recorded) + 1
            recorded.append(sale)
            sequencer.record(sale.number, sale.chain)
        elif what > 0.97:
            sequencer.rewind()
            pending = []
        pending += sequencer.ready()
        check_window(sequencer)
        if len(recorded) == len(sales):
            break
    assert recorded == sales
