"""A fake world around the driver: node, journal and transport that write down what happens."""

import math
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from emporium.core.contracts.messages.catalog_requests import QueryItem
from emporium.core.net.connection_manager import Done
from emporium.core.net.faults import FaultTable
from emporium.core.node.driver import DEFAULTS, Driver, DriverSettings
from emporium.core.node.replica import ReplicaHandle, Running, Waiter
from emporium.core.ops.clock import SYSTEM
from emporium.core.ops.config.settings import CatalogSettings, read
from emporium.core.ops.lifecycle import Lifecycle
from emporium.core.ops.telemetry.activity_log import ActivityLog
from emporium.core.ops.telemetry.metrics import ReplicaMetrics
from emporium.core.replication.effects import Effects, Persist, Reply, Request
from emporium.core.replication.messages import Heartbeat

QUERY = QueryItem("1", "local")
HEARTBEAT = Heartbeat("catalog", 0, "a", 1, 1, 1, True, True, True, False, False, True, 0, 0, "g")  # noqa: FBT003


class World:
    """Fake node, journal and transport that write one common list of what happens."""

    def __init__(self) -> None:
        """A node that does nothing until `react` says more."""
        self.happened: list[object] = []
        self.steps: list[list[object]] = []
        self.react: Callable[[list[object], Effects], None] = lambda _events, _effects: None
        self.wake = math.inf
        self.waits = True
        self.unhurried: tuple[object, ...] = ()
        self.seen: dict[str, Any] = {"serving": True, "leading": True}
        self.writing = threading.Event()
        self.disk = threading.Event()
        self.disk.set()
        self.failure: Exception | None = None
        self.fatal: list[tuple[str, int]] = []
        self.dones: list[Done] = []

    # the node
    def step(self, events: list[object], now_ms: float, clock_ms: int) -> Effects:
        """Write the events down and react."""
        assert clock_ms > 1_600_000_000_000 > now_ms
        effects = Effects()
        if events:
            self.steps.append(events)
        self.react(events, effects)
        return effects

    def waits_for_disk(self) -> bool:
        """As a leader does, unless the test says otherwise."""
        return self.waits

    def awaits(self, event: object) -> bool:
        """Every event is waited for, but those that the test names."""
        return event not in self.unhurried

    def wake_at(self) -> float:
        """When the test wants the next step."""
        return self.wake

    def status(self) -> dict[str, Any]:
        """What the test says."""
        return dict(self.seen)

    # the journal
    def write(self, persist: Persist) -> None:
        """Take as long as the test wants."""
        self.writing.set()
        self.disk.wait(10)
        if self.failure is not None:
            raise self.failure
        self.happened.append(persist)

    # the transport
    def send(self, replica: int, message: object) -> None:
        """To a replica."""
        self.happened.append(("send", replica, message))

    def probe(self, replica: int) -> None:
        """A fresh connect."""
        self.happened.append(("probe", replica))

    def broadcast(self, heartbeat: Heartbeat) -> None:
        """To everybody."""
        self.happened.append(heartbeat)

    def publish(self, vitals: object) -> None:
        """To the replicas and frontends."""
        self.happened.append(vitals)

    def notify(self, holder: str, message: object) -> None:
        """To a holder."""
        self.happened.append(("tell", holder, message))

    def call(self, role: str, replica: int, payload: object, timeout_ms: float, done: Done) -> None:
        """Keep the callback for the test."""
        self.happened.append(("call", role, replica, payload, timeout_ms > 0))
        self.dones.append(done)

    def push(self, role: str, replica: int, messages: tuple[object, ...]) -> None:
        """To a replica of another group."""
        self.happened.append(("push", role, replica, messages))

    # the rest
    def log_activity(self, line: object) -> None:
        """A line of the activity log."""
        self.happened.append(line)

    def died(self, sentence: str, exit_code: int) -> None:
        """The process would end here."""
        self.fatal.append((sentence, exit_code))


@contextmanager
def driven(world: World, settings: DriverSettings = DEFAULTS) -> Iterator[Driver]:
    """A driver over the fake world."""
    metrics = ReplicaMetrics("catalog", 0)
    driver = Driver(world, world, SYSTEM, metrics, world.log_activity, world.died, settings)
    driver.start(world)
    try:
        yield driver
    finally:
        world.disk.set()
        driver.stop()


class Folder:
    """A data folder that is only closed, with a journal that began empty."""

    began_empty = True

    def __init__(self, happened: list[object]) -> None:
        """Nothing is open."""
        self._happened = happened

    def forget(self) -> None:
        """Written down."""
        self._happened.append("journal forgotten")

    def close(self) -> None:
        """Written down."""
        self._happened.append("folder closed")


class Streams:
    """A transport's outside: port and streams that are only closed."""

    def __init__(self, happened: list[object]) -> None:
        """Its connection manager and its server are itself."""
        self._happened = happened
        self.server = self.connections = self
        self.refused = self.in_flight = 0

    def dropped(self) -> int:
        """Of the connection manager."""
        return 0

    def message_version(self) -> int:
        """With nobody."""
        return 1

    def close(self) -> None:
        """Of all three."""
        self._happened.append("port closed")


def settings(threads: int = 4) -> CatalogSettings:
    """Those of a catalog replica with few threads."""
    environ = {"EMPORIUM_DATA_DIR": "unused", "EMPORIUM_THREADS": str(threads)}
    found = read(environ, "catalog")
    assert isinstance(found, CatalogSettings)
    return found


class Lines:
    """A stream that the activity log writes to."""

    def __init__(self) -> None:
        """Empty."""
        self.text = ""

    def write(self, text: str) -> None:
        """Append."""
        self.text += text

    def flush(self) -> None:
        """Nothing to do."""


@contextmanager
def handled(world: World, threads: int = 4) -> Iterator[ReplicaHandle]:
    """A handle over the fake world, running."""

    def assemble() -> Running:
        driver = Driver(
            world, world, SYSTEM, ReplicaMetrics("catalog", 0), world.log_activity, world.died
        )
        driver.start(world)
        streams: Any = Streams(world.happened)
        folder: Any = Folder(world.happened)
        return Running(folder, driver, streams, complete_snapshot=complete_snapshot)

    def complete_snapshot(until: float) -> None:
        if until > SYSTEM.now_ms():
            world.happened.append("snapshot")

    lines: Any = Lines()
    handle = ReplicaHandle(
        settings(threads),
        FaultTable("catalog-0"),
        ReplicaMetrics("catalog", 0),
        ActivityLog(lines, owned=False),
        assemble,
        lifecycle=Lifecycle(),
    )
    handle.start()
    try:
        yield handle
    finally:
        world.disk.set()
        handle.close()


def answering(events: list[object], effects: Effects) -> None:
    """A node that answers each request with its payload."""
    for event in events:
        if isinstance(event, Request):
            effects.replies.append(Reply(event.correlation_id, event.payload, (("order", 1.0),)))


def request(waiter: Waiter | None = None) -> Request:
    """Some request of a thread."""
    return Request(waiter or Waiter(), QUERY, SYSTEM.now_ms() + 1000)
