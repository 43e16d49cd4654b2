"""A simulated slow store: who waits, how long, and who doesn't."""

from emporium.core.contracts.messages.audit_requests import CopyDigest
from emporium.core.contracts.messages.catalog_requests import QueryItem
from emporium.core.contracts.messages.failures import Overloaded
from emporium.core.contracts.messages.order_requests import Purchase
from emporium.core.contracts.rules.limits import LOCAL
from emporium.core.node import store_delay
from emporium.core.node.node import Context
from emporium.core.node.store_delay import DelayedService
from emporium.core.replication.effects import Request
from emporium.roles.catalog.service import CatalogService
from emporium.roles.order.service import OrderService
from emporium.roles.order.state_machine import OrderState
from tests.support.fakes.fake_context import Replica
from tests.support.in_memory.catalog_data import open_catalog, take_stock

DELAY_MS = 200.0


def catalog() -> Replica:
    """A slow catalog that leads."""
    state = open_catalog()
    return Replica(state, DelayedService(CatalogService(state), DELAY_MS))


class RecordingService(OrderService):
    """An order service that keeps the requests it gets."""

    def __init__(self, state: OrderState) -> None:
        super().__init__(state)
        self.taken: list[object] = []

    def request(self, context: Context, request: Request) -> None:
        """Keep it."""
        del context
        self.taken.append(request.payload)


def test_a_read_of_a_client_begins_after_the_delay() -> None:
    """The replica is woken for it, and sleeps in between."""
    replica = catalog()
    replica.ask(QueryItem("1", LOCAL))
    assert replica.service.wake_at() == replica.context.now + DELAY_MS
    replica.wait(DELAY_MS - 1)
    assert not replica.context.reads
    replica.wait(1)
    replica.confirm()
    assert len(replica.context.take_said()) == 1


def test_what_replicas_ask_of_each_other_is_not_delayed() -> None:
    """A purchase has its delay at the order replica; the take that follows has none."""
    replica = catalog()
    replica.ask(CopyDigest())
    assert len(replica.context.take_said()) == 1
    replica.ask(take_stock("r1"))
    replica.commit()
    assert len(replica.context.take_said()) == 1


def test_a_forwarded_purchase_has_waited_at_the_backup() -> None:
    """One purchase is delayed once, whichever replica gets it."""
    state = OrderState()
    inner = RecordingService(state)
    replica = Replica(state, DelayedService(inner, DELAY_MS))
    new = Purchase("1", 1, "buy", "r" * 16, forwarded=False)
    old = Purchase("1", 1, "buy", "s" * 16, forwarded=True)
    replica.ask(new)
    replica.ask(old)
    assert inner.taken == [old]
    replica.wait(DELAY_MS)
    assert inner.taken == [old, new]


def test_too_many_waiting_requests_are_refused() -> None:
    """The queue is bounded."""
    replica = catalog()
    for _ in range(store_delay.WAITING_LIMIT):
        replica.ask(QueryItem("1", LOCAL))
    replica.ask(QueryItem("1", LOCAL))
    assert [said.payload for said in replica.context.take_said()] == [Overloaded()]
