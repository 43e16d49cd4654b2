"""From a sale to its order: what one leader proposes, and again when that fails."""

from __future__ import annotations

from math import inf

import pytest

from emporium._core.contracts.messages.catalog_requests import Sale
from emporium._core.contracts.messages.failures import Unavailable
from emporium._core.contracts.messages.order_requests import RecordSales
from emporium._core.node.node import Context
from emporium._core.node.pending_requests import PendingRequests
from emporium._core.replication import wire
from emporium._core.replication.effects import DONE, OVERLOADED, UNKNOWN, Answer
from emporium._roles.order.recorder import AGAIN_MS, BATCH_SALES, SaleRecorder
from emporium._roles.order.sequencer import IN_FLIGHT_LIMIT
from emporium._roles.order.state_machine import OrderState
from tests.support.fakes.fake_context import FakeContext
from tests.support.in_memory.catalog_data import sales_of

SALES = sales_of(IN_FLIGHT_LIMIT + 3)


class Service:
    """A recorder over a log of its own."""

    def __init__(self, pause_ms: float = 0.0) -> None:
        self.context = FakeContext()
        self.state = OrderState()
        self.pending_requests = PendingRequests(10_000)
        self.recorded: list[int] = []
        self.interrupted: list[int] = []
        self.recorder = SaleRecorder(
            self.state, self.pending_requests, self._record, self._interrupt, pause_ms
        )

    def _record(self, _context: Context, sale: Sale, _index: int) -> None:
        self.recorded.append(sale.number)

    def _interrupt(self, _context: Context, sale: Sale) -> None:
        self.interrupted.append(sale.number)

    def bring(self, *sales: Sale) -> None:
        """Sales come in."""
        for sale in sales:
            self.recorder.sequencer.add(sale)
            self.recorder.flush(self.context)

    def proposals(self) -> list[tuple[object, str]]:
        """What was proposed since the last look."""
        proposed, self.context.proposed = self.context.proposed, []
        return proposed

    def numbers(self) -> list[int]:
        """The same, as numbers."""
        return [number for _, command in self.proposals() for number in numbers_in(command)]

    def commit(self, correlation_id: object, command: str) -> None:
        """The log takes a proposal."""
        self.context.applied += 1
        fact = self.state.apply(self.context.applied, command).fact
        answer = Answer(correlation_id, DONE, self.context.applied, fact)
        self.pending_requests.resume(self.context, correlation_id, answer)

    def fail(self, correlation_id: object, status: str = OVERLOADED, fact: object = None) -> None:
        """The log doesn't."""
        answer = Answer(correlation_id, status, 0, fact)
        self.pending_requests.resume(self.context, correlation_id, answer)

    def wait(self, ms: float) -> None:
        """Time passes."""
        self.context.now += ms
        self.recorder.tick(self.context)


def numbers_in(command: str) -> list[int]:
    """The numbers of the sales in a command."""
    record = wire.decode(command)
    assert isinstance(record, RecordSales)
    return [sale.number for sale in record.sales]


def leading(pause_ms: float = 0.0) -> Service:
    """A recorder whose leadership has begun."""
    service = Service(pause_ms)
    service.recorder.start()
    return service


def test_outside_a_leader_nothing_is_proposed() -> None:
    """Neither before the first nor after it."""
    service = Service()
    service.bring(SALES[0])
    assert not service.proposals()
    assert service.recorder.wake_at() == inf
    service.recorder.start()
    service.recorder.stop()
    service.bring(SALES[0])
    assert not service.proposals()


def test_sales_are_proposed_in_order_and_told_when_they_are_orders() -> None:
    """Each once; who is proposed can be asked for."""
    service = leading()
    service.bring(SALES[1])
    assert not service.proposals()
    service.bring(SALES[0])
    [(correlation_id, command)] = service.proposals()
    assert numbers_in(command) == [1, 2]
    assert service.recorder.proposed == {"request-1", "request-2"}
    service.commit(correlation_id, command)
    assert service.recorded == [1, 2]
    assert not service.recorder.proposed
    assert not service.proposals()
    assert service.recorder.wake_at() == inf


def test_what_is_recorded_makes_room_for_what_follows() -> None:
    """At most so many are in flight; the answer to one lets the next go."""
    service = leading()
    service.bring(*SALES)
    flying = service.proposals()
    assert len(flying) == IN_FLIGHT_LIMIT
    service.commit(*flying[0])
    assert service.numbers() == [IN_FLIGHT_LIMIT + 1]


@pytest.mark.parametrize(
    ("status", "fact"), [(OVERLOADED, None), (UNKNOWN, None), (DONE, Unavailable("next is 1"))]
)
def test_after_a_failure_all_is_proposed_again_once_every_answer_is_here(
    status: str, fact: object
) -> None:
    """And a pause later; until then nothing new leaves, which would be refused for the gap."""
    service = leading()
    service.bring(*SALES[:2])
    first, second = service.proposals()
    service.fail(first[0], status, fact)
    assert service.recorder.wake_at() == inf
    service.bring(SALES[2])
    service.wait(AGAIN_MS)
    assert not service.proposals()
    service.fail(second[0])
    assert service.recorder.wake_at() == service.context.now + AGAIN_MS
    service.wait(AGAIN_MS - 1)
    assert not service.proposals()
    service.wait(1)
    assert service.numbers() == [1, 2, 3]
    assert service.recorder.wake_at() == inf
    service.wait(AGAIN_MS)
    assert not service.proposals()
    assert not service.recorded


def test_what_went_well_beside_a_failure_is_not_proposed_again() -> None:
    """Only from the first that is missing."""
    service = leading()
    service.bring(*SALES[:2])
    first, second = service.proposals()
    service.commit(*first)
    assert service.recorder.wake_at() == inf
    service.fail(second[0])
    service.wait(AGAIN_MS)
    assert service.numbers() == [2]


def test_a_failure_is_noted_with_its_sale_and_no_longer_than_a_line() -> None:
    """The reason may be long."""
    service = leading()
    service.bring(SALES[0])
    [(correlation_id, _)] = service.proposals()
    service.fail(correlation_id, DONE, Unavailable("x" * 500))
    [report] = service.context.events
    assert report.startswith("record_failed sale 1: done Unavailable(")
    assert len(report) == len("record_failed ") + 200


def test_a_leader_that_is_over_tells_who_is_interrupted_and_doesnt_try_again() -> None:
    """A sale that still commits is reported as recorded."""
    service = leading()
    service.bring(*SALES[:3])
    first, second, third = service.proposals()
    service.commit(*first)
    service.fail(second[0])
    service.recorder.stop()
    service.fail(third[0])
    assert (service.recorded, service.interrupted) == ([1], [3])
    assert service.recorder.wake_at() == inf
    service.wait(AGAIN_MS)
    assert not service.proposals()


def test_with_the_leader_the_pause_after_a_failure_ends() -> None:
    """Nothing is to be done at its end any more."""
    service = leading()
    service.bring(SALES[0])
    service.fail(service.proposals()[0][0])
    service.recorder.stop()
    assert service.recorder.wake_at() == inf


def test_a_new_leader_knows_nothing_of_the_failures_and_answers_of_the_last() -> None:
    """It proposes at once what comes, and only its own answers count."""
    service = leading()
    service.bring(*SALES[:2])
    first, second = service.proposals()
    service.fail(first[0])
    service.recorder.stop()
    service.recorder.start()
    assert not service.recorder.proposed
    service.bring(*SALES[:2])
    assert service.numbers() == [1, 2]
    service.fail(second[0])
    assert len(service.context.events) == 1
    assert service.recorder.proposed == {"request-1", "request-2"}
    assert not service.interrupted


def test_a_new_leader_goes_on_after_the_orders_that_are_there() -> None:
    """The log may have grown under another leader meanwhile."""
    service = leading()
    service.recorder.stop()
    for index, sale in enumerate(SALES[:4], start=3):
        service.state.apply(index, wire.encode(RecordSales((sale,))))
    service.recorder.start()
    service.bring(*SALES[:6])
    assert service.numbers() == [5, 6]


def test_where_nobody_waits_a_sale_waits_for_others() -> None:
    """For one pause, counted from the first; a full batch leaves at once."""
    service = leading(pause_ms=20.0)
    service.bring(SALES[0])
    service.wait(19)
    service.bring(SALES[1])
    assert not service.proposals()
    assert service.recorder.wake_at() == service.context.now + 1
    service.wait(1)
    assert service.numbers() == [1, 2]
    assert service.recorder.wake_at() == inf
    service.bring(*SALES[2 : 2 + BATCH_SALES])
    assert len(service.numbers()) == BATCH_SALES
    service.bring(SALES[2 + BATCH_SALES])
    service.recorder.stop()
    service.wait(20)
    assert not service.proposals()


def test_a_pause_for_others_ends_in_no_proposal_after_a_failure() -> None:
    """The sale before isn't recorded, so this one would be refused."""
    service = leading(pause_ms=10.0)
    service.recorder.flush(service.context)
    assert service.recorder.wake_at() == inf, "there is nothing to wait for"
    service.bring(SALES[0])
    service.wait(10)
    [(first, _)] = service.proposals()
    service.bring(SALES[1])
    service.fail(first)
    service.wait(10)
    assert not service.proposals()
    service.wait(AGAIN_MS)
    assert service.numbers() == [1, 2]
