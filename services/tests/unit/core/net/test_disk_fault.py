"""A replica's disk delay: its entry in the fault table, and its records on the wire."""

from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from emporium.core.contracts.messages.failures import Malformed
from emporium.core.contracts.messages.fault_requests import (
    MAX_DISK_DELAY_MS,
    ChangeFaults,
    DiskAndLinkFaults,
    SlowDisk,
    StreamFault,
)
from emporium.core.net.connection_manager import ConnectionManager
from emporium.core.net.faults import FaultTable
from emporium.core.net.streams import credentials_of
from emporium.core.net.transport import Identity, StreamTransport
from emporium.core.ops.clock import SYSTEM
from tests.support.loopback import CATALOG, SECRET, dialling
from tests.support.waiting import eventually


class Link:
    """A frontend's connection to a replica."""

    def __init__(self, replica: StreamTransport, frontend: ConnectionManager) -> None:
        self._replica, self._frontend = replica, frontend
        self._reports: list[object] = []
        frontend.on_message(lambda _role, _id, record: self._reports.append(record))
        eventually(lambda: frontend.streams() and replica.server.streams(), "a stream")

    def ask(self, request: object) -> object:
        """The replica's response."""
        return self._frontend.call("catalog", 0, request, 30_000).wait(30_000)[0]

    def report(self) -> object:
        """The report that accompanies the next heartbeat."""
        self._reports.clear()
        self._replica._fault_control.report(self._replica.server.streams())
        return eventually(lambda: self._reports, "a report")[0]


@contextmanager
def linked() -> Iterator[Link]:
    """Connect a frontend to a replica."""
    credentials = credentials_of([SECRET])
    connections = ConnectionManager(
        CATALOG, {"catalog": {}}, credentials, FaultTable(str(CATALOG)), 250.0
    )
    identity = Identity(CATALOG, "i0", lambda: "g")
    replica = StreamTransport(identity, ("127.0.0.1", 0), connections, SYSTEM, lambda _: True)
    replica.start()
    try:
        with dialling(replica.server.port) as frontend:
            yield Link(replica, frontend)
    finally:
        replica.close()


def test_an_injected_disk_delay_is_listed_as_a_fault_and_does_not_delay_messages() -> None:
    """Both a delay of zero and `clear` remove it."""
    table = FaultTable("catalog-0")
    for remove in (table.clear, lambda: table.set_from_json({"disk_delay_ms": 0})):
        table.set_from_json({"disk_delay_ms": 400})
        assert table.describe() == [{"from": "catalog-0", "disk_delay_ms": 400}]
        assert table.plan("catalog-1") == (0.0,)
        remove()
        assert (table.describe(), table.disk_delay_ms) == ([], 0)


@pytest.mark.parametrize("value", [-1, MAX_DISK_DELAY_MS + 1, float("nan"), 10**400, "4", True])
def test_a_bad_disk_delay_is_rejected(value: object) -> None:
    """The error names the field, and the previous delay stays."""
    table = FaultTable("catalog-0")
    table.slow_disk(5)
    with pytest.raises(ValueError, match=r"^disk_delay_ms:"):
        table.set_from_json({"disk_delay_ms": value})
    assert table.disk_delay_ms == 5


def test_only_an_order_replica_accepts_a_disk_failure() -> None:
    """The failure is listed until it is cleared."""
    for name, value in (("catalog-0", True), ("order-0", 1), ("order-0", False)):
        table = FaultTable(name)
        with pytest.raises(ValueError, match=r"^disk_fails:"):
            table.set_from_json({"disk_fails": value})
        assert not table.disk_fails
    table.set_from_json({"disk_fails": True})
    assert table.describe() == [{"from": "order-0", "disk_fails": True}]
    table.clear()
    assert not table.disk_fails


def test_a_frontend_can_set_and_clear_the_disk_delay_of_a_replica() -> None:
    """A link rule leaves the delay in place, and the removal of the delay is reported."""
    cut = StreamFault("order-0", cut=True, delay_ms=0)
    with linked() as link:
        slow = DiskAndLinkFaults("catalog", 0, (), 400)
        assert link.ask(SlowDisk(400)) == link.report() == slow
        assert link.ask(ChangeFaults((cut,))) == DiskAndLinkFaults("catalog", 0, (cut,), 400)
        assert link.ask(ChangeFaults(())) == link.report() == DiskAndLinkFaults("catalog", 0, (), 0)


def test_a_replica_rejects_a_delay_above_the_maximum() -> None:
    """The stream stays usable."""
    with linked() as link:
        assert isinstance(link.ask(SlowDisk(MAX_DISK_DELAY_MS + 1)), Malformed)
        assert link.ask(SlowDisk(1)) == DiskAndLinkFaults("catalog", 0, (), 1)
