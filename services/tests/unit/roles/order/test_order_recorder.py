"""How the order leader proposes sales to its group, and how it retries failed proposals."""

from math import inf

import pytest

from emporium.core.contracts.messages.catalog_requests import Sale
from emporium.core.contracts.messages.failures import Unavailable
from emporium.core.contracts.messages.order_requests import RecordSales
from emporium.core.node.node import Context
from emporium.core.node.pending_requests import PendingRequests
from emporium.core.replication import wire
from emporium.core.replication.effects import DONE, OVERLOADED, UNKNOWN, Answer
from emporium.roles.order.recorder import AGAIN_MS, BATCH_SALES, SaleRecorder
from emporium.roles.order.sequencer import IN_FLIGHT_LIMIT
from emporium.roles.order.state_machine import OrderState
from tests.support.fakes.fake_context import FakeContext
from tests.support.in_memory.catalog_data import sales_of
from tests.support.in_memory.sequencing import offer

SALES = sales_of(IN_FLIGHT_LIMIT + 3)


class Service:
    """A recorder over a log of its own."""

    def __init__(self, pause_ms: float = 0.0) -> None:
        self.context = FakeContext()
        self.state = OrderState()
        self.pending_requests = PendingRequests(10_000)
        self.interrupted: list[int] = []
        self.recorder = SaleRecorder(self.state, self.pending_requests, self._interrupt, pause_ms)

    def _interrupt(self, _context: Context, sale: Sale) -> None:
        self.interrupted.append(sale.number)

    def bring(self, *sales: Sale) -> None:
        """Sales come in."""
        for sale in sales:
            offer(self.recorder.sequencer, sale)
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


def test_a_replica_that_is_not_the_leader_proposes_nothing() -> None:
    service = Service()
    service.bring(SALES[0])
    assert not service.proposals()
    assert service.recorder.wake_at() == inf
    service.recorder.start()
    service.recorder.stop()
    service.bring(SALES[0])
    assert not service.proposals()


def test_sales_are_proposed_in_ledger_order_and_reported_as_recorded_when_they_commit() -> None:
    service = leading()
    service.bring(SALES[1])
    assert not service.proposals()
    service.bring(SALES[0])
    [(correlation_id, command)] = service.proposals()
    assert numbers_in(command) == [1, 2]
    assert service.recorder.proposed == {"request-1", "request-2"}
    service.commit(correlation_id, command)
    assert service.state.watermark == 2
    assert not service.recorder.proposed
    assert not service.proposals()
    assert service.recorder.wake_at() == inf


def test_at_the_limit_of_sales_in_flight_a_commit_lets_the_next_sale_be_proposed() -> None:
    service = leading()
    service.bring(*SALES)
    flying = service.proposals()
    assert len(flying) == IN_FLIGHT_LIMIT
    service.commit(*flying[0])
    assert service.numbers() == [IN_FLIGHT_LIMIT + 1]


@pytest.mark.parametrize(
    ("status", "fact"), [(OVERLOADED, None), (UNKNOWN, None), (DONE, Unavailable("next is 1"))]
)
def test_after_a_failure_sales_are_proposed_again_once_all_pending_proposals_have_ended(
    status: str, fact: object
) -> None:
    """The retry follows a pause. Until then no new sale is proposed, because the gap would get it
    rejected."""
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


def test_a_committed_sale_is_not_proposed_again_after_a_later_sale_fails() -> None:
    service = leading()
    service.bring(*SALES[:2])
    first, second = service.proposals()
    service.commit(*first)
    assert service.recorder.wake_at() == inf
    service.fail(second[0])
    service.wait(AGAIN_MS)
    assert service.numbers() == [2]


def test_a_failed_proposal_adds_its_sale_number_and_a_truncated_reason_to_the_event_log() -> None:
    service = leading()
    service.bring(SALES[0])
    [(correlation_id, _)] = service.proposals()
    service.fail(correlation_id, DONE, Unavailable("x" * 500))
    [report] = service.context.events
    assert report.startswith("record_failed sale 1: done Unavailable(")
    assert len(report) == len("record_failed ") + 200


def test_a_former_leader_reports_failed_proposals_as_interrupted_and_does_not_retry() -> None:
    service = leading()
    service.bring(*SALES[:3])
    first, second, third = service.proposals()
    service.commit(*first)
    service.fail(second[0])
    service.recorder.stop()
    service.fail(third[0])
    assert (service.state.watermark, service.interrupted) == (1, [3])
    assert service.recorder.wake_at() == inf
    service.wait(AGAIN_MS)
    assert not service.proposals()


def test_losing_leadership_cancels_the_retry_timer() -> None:
    service = leading()
    service.bring(SALES[0])
    service.fail(service.proposals()[0][0])
    service.recorder.stop()
    assert service.recorder.wake_at() == inf


def test_a_reelected_leader_proposes_sales_again_and_ignores_its_old_failed_proposals() -> None:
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


def test_a_new_leader_proposes_only_the_sales_that_are_not_yet_recorded_as_orders() -> None:
    """The log may have grown under another leader meanwhile."""
    service = leading()
    service.recorder.stop()
    for index, sale in enumerate(SALES[:4], start=3):
        service.state.apply(index, wire.encode(RecordSales((sale,))))
    service.recorder.start()
    service.bring(*SALES[:6])
    assert service.numbers() == [5, 6]


def test_sales_are_proposed_together_after_the_batching_delay_or_once_the_batch_is_full() -> None:
    """The pause is measured from the first sale of the batch."""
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


def test_a_waiting_batch_is_not_proposed_ahead_of_a_failed_sale() -> None:
    """The batch would be rejected, because the earlier sale is not recorded."""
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
