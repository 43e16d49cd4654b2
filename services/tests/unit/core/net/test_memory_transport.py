"""The core and the driver of several replicas in one process, over the in-memory transport."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from emporium.core.contracts.messages.catalog_requests import ChangeItem, ItemChanged, QueryItem
from emporium.core.leases.manager import LeaseManager
from emporium.core.net.faults import FaultRule
from emporium.core.net.frames import Peer
from emporium.core.net.memory_transport import MemoryNetwork, MemoryTransport
from emporium.core.net.transport import Identity
from emporium.core.node.driver import Driver
from emporium.core.node.node import Node
from emporium.core.node.replica import Waiter
from emporium.core.ops.clock import SYSTEM
from emporium.core.ops.telemetry.metrics import ReplicaMetrics
from emporium.core.replication.core import Core
from emporium.core.replication.effects import Request
from emporium.core.replication.messages import Granted, Renew
from emporium.core.replication.settings import CoreSettings
from emporium.core.storage.memory_journal import MemoryJournal
from emporium.roles.catalog.service import CatalogService
from emporium.roles.catalog.state_machine import CatalogState
from tests.support.in_memory.catalog_data import DATA
from tests.support.waiting import eventually, never

IDS = (0, 1, 2)


@dataclass
class Replica:
    """One of the group."""

    driver: Driver
    transport: MemoryTransport

    def ask(self, payload: object) -> object:
        """The service's answer, within five seconds."""
        waiter = Waiter()
        self.driver.submit(Request(waiter, payload, SYSTEM.now_ms() + 5000))
        assert waiter.wait(6000)
        return waiter.payload

    def leaders(self) -> bool:
        """Does it say so itself?"""
        return bool(self.driver.status().get("leading"))


def replica_of(network: MemoryNetwork, replica: int, fatal: list[str]) -> Replica:
    """One replica, running."""
    journal = MemoryJournal(lambda: f"incarnation-{replica}")
    durable = journal.open()
    settings = CoreSettings(
        "catalog", replica, IDS, heartbeat_interval_ms=250, failure_timeout_ms=1000, lease_ms=400,
        data=DATA,
    )  # fmt: skip
    state = CatalogState()
    core = Core(settings, state, durable, SYSTEM.now_ms(), LeaseManager)
    driver = Driver(
        Node(core, CatalogService(state)),
        journal,
        SYSTEM,
        ReplicaMetrics("catalog", replica),
        lambda _line: None,
        lambda sentence, _code: fatal.append(sentence),
    )
    identity = Identity(Peer("catalog", replica), durable.incarnation, lambda: core.replica.group)
    transport = MemoryTransport(network, identity, IDS, driver.submit)
    transport.start()
    driver.start(transport)
    return Replica(driver, transport)


@contextmanager
def group() -> Iterator[tuple[MemoryNetwork, list[Replica]]]:
    """Three replicas, of which 0 leads."""
    network, fatal = MemoryNetwork(SYSTEM), list[str]()
    replicas = [replica_of(network, replica, fatal) for replica in IDS]
    try:
        eventually(replicas[0].leaders, "the first leader")
        yield network, replicas
    finally:
        for replica in replicas:
            replica.transport.close()
            replica.driver.stop()
        assert fatal == []


def change(replica: Replica, number: int) -> Callable[[], bool]:
    """Does the replica accept a change under this number?"""
    request = ChangeItem("1", None, 1, f"request-{number:08}")
    return lambda: isinstance(replica.ask(request), ItemChanged)


def test_a_group_elects_a_leader_and_commits_a_change() -> None:
    with group() as (_, replicas):
        assert eventually(change(replicas[0], 1), "a change")
        views = [replica.ask(QueryItem("1", "linearizable")) for replica in replicas]
        assert views[0] == views[1] == views[2]


def test_a_leader_that_cannot_send_is_replaced_and_later_learns_the_new_epoch() -> None:
    with group() as (network, replicas):
        network.faults.set("*", FaultRule(cut=True), sender="catalog-0")
        eventually(lambda: replicas[1].leaders() or replicas[2].leaders(), "a new leader")
        eventually(lambda: not replicas[0].leaders(), "the old one steps down")
        network.faults.clear()
        epoch = max(replica.driver.status()["epoch"] for replica in replicas)
        eventually(lambda: replicas[0].driver.status()["epoch"] >= epoch, "the newer epoch")


def test_a_crashed_leader_is_replaced_by_the_next_replica() -> None:
    """A refused connection is stronger evidence of a crash than silence."""
    with group() as (_, replicas):
        replicas[0].transport.close()
        replicas[0].driver.stop()
        eventually(replicas[1].leaders, "the second replica's leader")
        eventually(change(replicas[1], 2), "a change")


def test_the_leader_answers_a_caches_lease_request_over_the_in_memory_network() -> None:
    with group() as (network, replicas):
        assert eventually(change(replicas[0], 3), "the leader is open")
        renew = Renew("cache-0-a", "", 5.0)

        def granted() -> bool:
            network.hold("cache-0-a", Peer("catalog", 0), renew)
            return any(isinstance(message, Granted) for _, message in network.notified)

        eventually(granted, "a lease")
        holder, _ = network.notified[-1]
        assert holder == "cache-0-a"


def test_a_call_gets_a_response_only_from_a_reachable_replica() -> None:
    """A call to a missing replica ends with None at once. A call across a partition stays
    pending."""
    with group() as (network, replicas):
        answers: list[object] = []
        transport = replicas[1].transport

        def call(replica: int) -> None:
            query = QueryItem("1", "local")
            transport.call(
                "catalog", replica, query, 1000, lambda answer, _: answers.append(answer)
            )

        call(0)
        eventually(lambda: len(answers) == 1, "an answer")
        assert answers[0] == replicas[0].ask(QueryItem("1", "local"))
        call(7)
        assert answers[1] is None
        network.faults.set("catalog-0", FaultRule(cut=True), sender="catalog-1")
        call(0)
        never(lambda: len(answers) > 2, "an answer", for_s=0.1)
