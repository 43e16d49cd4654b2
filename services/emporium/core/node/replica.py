"""Builds a replica from its settings, and manages its requests, restarts and shutdown.

`build_replica` assembles the data directory, journal, core, node, streams, metrics and health port.
Request threads, fault hooks and the SIGTERM handler all use the resulting `ReplicaHandle`.

The fault hooks `shutdown` and `recover` simulate a crash and a restart within the process. Only the
handle, its metrics and its activity log survive `shutdown`. `recover` rebuilds the core, state,
journal, internal port and streams from disk, as after a crash.
"""

import gc
import logging
import math
import threading
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any

from emporium.contracts.edition import Edition
from emporium.core.contracts.health.commands import RECOVER_CATALOG
from emporium.core.contracts.health.processes import STARTING
from emporium.core.contracts.messages.replica_gauges import PERIOD_MS, REFRESH_MS
from emporium.core.http.overload.request_queue import RequestPermits
from emporium.core.http.process.health import Health, HealthServer
from emporium.core.http.web import web
from emporium.core.leases.manager import LeaseManager
from emporium.core.ledger.sales import keys_of_rows
from emporium.core.migrations.replica_directory import Migration
from emporium.core.net import absences, outgoing
from emporium.core.net.connection_manager import build_connections
from emporium.core.net.faults import FaultTable
from emporium.core.net.frames import Peer
from emporium.core.net.transport import Identity, StreamTransport
from emporium.core.node import gauges
from emporium.core.node.bugs import is_bug
from emporium.core.node.disk_delay import DelayedJournal
from emporium.core.node.driver import DrivenNode, Driver, DriverSettings
from emporium.core.node.failed_entries import announce
from emporium.core.node.final_snapshot import complete_snapshot
from emporium.core.node.halted import HaltedReplica, Reopen
from emporium.core.node.node import Node, Service
from emporium.core.node.row_copying import copy_rows, lacks_many
from emporium.core.node.store_delay import DelayedService
from emporium.core.node.table_writer import start_tables
from emporium.core.node.traced_node import TracedNode
from emporium.core.node.waiter import Waiter
from emporium.core.node.witness import last_committed_row
from emporium.core.ops import errors
from emporium.core.ops.clock import SYSTEM, Clock
from emporium.core.ops.config.settings import ReplicaSettings
from emporium.core.ops.files import JOURNAL
from emporium.core.ops.lifecycle import PROCESS, Lifecycle, leave_at_once
from emporium.core.ops.telemetry import logs, tracing
from emporium.core.ops.telemetry.activity_log import ActivityLog, open_log
from emporium.core.ops.telemetry.metrics import ReplicaMetrics
from emporium.core.ops.ticker import Ticker
from emporium.core.replication.core import Core
from emporium.core.replication.effects import Nominated, Request, ShutDown
from emporium.core.replication.feature_levels import unsupported
from emporium.core.replication.log.halting import Halt
from emporium.core.replication.messages import (
    NO_MAJORITY,
    NOT_LEADING,
    ChangeRefused,
    ChangeVoters,
    VotersChanging,
)
from emporium.core.replication.settings import CoreSettings
from emporium.core.replication.snapshots.rows import NoTable, RowTable
from emporium.core.replication.state_machine import StateMachine
from emporium.core.replication.wire import Unsupported
from emporium.core.storage.data_folder import AMNESIAC, DataFolder, Opened
from emporium.core.storage.decimals_file import keep_decimals
from emporium.core.storage.failing_journal import failing_journal
from emporium.core.storage.journal import Journal
from emporium.core.storage.poisoned import repair
from emporium.core.storage.private_file import keep_private
from emporium.core.storage.proofs_file import read_proofs, write_proofs
from emporium.core.storage.restore import placed_backup, restore_bootstrap
from emporium.core.storage.row_copy import RowSource

LEAVE_MS = 2_000.0
STOP_MS = 6_000.0
"""How long after SIGTERM a replica may still write its snapshot. gunicorn kills it after 8 s."""
RECOVER_MS = 10_000.0
LOOK_AGAIN_MS = 10.0
LOOK_FOR_ROWS_MS = 250.0
_SYNC_MARKER_MS = 1_000.0
ANSWER_GRACE_MS = 100.0
"""How long a request thread keeps waiting after the request's deadline, so that it receives the
timeout response that the service sends at the deadline."""

_log = logs.logger("driver")


@dataclass(frozen=True, slots=True)
class Running:
    """The components of a running replica, which `shutdown` drops and `recover` rebuilds."""

    folder: DataFolder
    driver: Driver
    transport: StreamTransport
    keeps_up: Callable[[], bool] = lambda: False
    version: Callable[[], object] = object
    complete_snapshot: Callable[[float], None] = lambda _until: None


Assemble = Callable[[], Running | HaltedReplica]
"""Opens the journal and starts a replica on it. Raises FatalError."""


class ReplicaHandle:
    """The interface between the HTTP routes and a replica. Thread-safe."""

    def __init__(
        self,
        settings: ReplicaSettings,
        faults: FaultTable,
        metrics: ReplicaMetrics,
        activity: ActivityLog,
        assemble: Assemble,
        clock: Clock = SYSTEM,
        lifecycle: Lifecycle = PROCESS,
    ) -> None:
        """The replica does not run until `start` is called."""
        self.settings = settings
        self.faults = faults
        self.metrics = metrics
        self._activity = activity
        self._assemble = assemble
        self._clock = clock
        self._lifecycle = lifecycle
        self._running: Running | None = None
        self._halted: HaltedReplica | None = None
        self.starting = STARTING  # describes the current startup phase, if any
        self._changing = threading.Lock()
        self._waiters: set[Waiter] = set()
        self._disk_space: dict[str, int] = {}
        self._gauges = gauges.Reporter(partial(self.status, may_block=True))
        self._refresh_due = self._stop_by = -math.inf
        self.gauge_ticker = Ticker("gauges", self._update_gauges, clock)
        self.marker_ticker = Ticker("marker", self._sync_marker, clock)
        self._permits = RequestPermits(
            settings.waiters, settings.patience_ms, settings.waiting_requests, clock
        ).line()

    # --- requests ---

    def ask(
        self, payload: object, timeout_ms: float, request_id: str = ""
    ) -> tuple[object, dict[str, float]]:
        """Submit a request, and return the service's response and the time in ms spent in each
        role.

        A failure response is raised as its error (`errors.of_failure`). Raises Overloaded if too
        many threads wait or the queue is full, and NotServing if the replica is shut down. If no
        response arrives, a request with an idempotency key (`request_id`) raises OutcomeUnknown.
        Any other request raises TimedOut, or Abandoned if the replica was shut down meanwhile.
        """
        running = self._running
        if running is None:
            raise errors.NotServing(f"This replica is {self.starting or 'shut down'}.")
        with self._permits as waited_ms:
            return self._ask(running, payload, timeout_ms - waited_ms, request_id)

    def _ask(
        self, running: Running, payload: object, timeout_ms: float, request_id: str
    ) -> tuple[object, dict[str, float]]:
        waiter = Waiter()
        started = self._clock.now_ms()
        self._waiters.add(waiter)
        try:
            if not running.driver.submit(Request(waiter, payload, started + timeout_ms)):
                raise errors.Overloaded(detail="The replica's request queue is full.")
            # A concurrent shutdown may have missed this waiter, which would then get no response.
            if self._running is not running:
                waiter.answer(None, ())
            answered = waiter.wait(timeout_ms + ANSWER_GRACE_MS)
        finally:
            self._waiters.discard(waiter)
        if not answered or waiter.payload is None:
            raise self._unanswered(timeout_ms, request_id, answered=answered)
        failure = errors.of_failure(waiter.payload)
        if failure is not None:
            raise failure
        timings = dict(waiter.timings)
        timings[self.settings.role] = round(self._clock.now_ms() - started, 3)
        return waiter.payload, timings

    @staticmethod
    def _unanswered(timeout_ms: float, request_id: str, *, answered: bool) -> errors.ServiceError:
        if request_id:
            return errors.OutcomeUnknown(request_id)
        if answered:
            return errors.Abandoned("The replica was shut down.")
        return errors.TimedOut(f"No response within {timeout_ms:.0f} ms.")

    def change_voters(
        self, replica: int, timeout_ms: float, *, voter: bool
    ) -> tuple[list[int], bool]:
        """Add or remove a voter. Returns the ids of the new voters, and whether this call started
        the change. False means that this membership is already committed.

        Raises Misdirected, VotersBusy, NoMajority and the errors of `ask`.
        """
        answer, _ = self.ask(ChangeVoters(replica, voter), timeout_ms)
        if isinstance(answer, VotersChanging):
            return list(answer.voters), bool(answer.index)
        if not isinstance(answer, ChangeRefused):
            raise errors.NotServing("The replica did not respond to the membership change.")
        if answer.reason == NOT_LEADING:
            raise errors.Misdirected(answer.leader)
        refusal = errors.NoMajority if answer.reason == NO_MAJORITY else errors.VotersBusy
        raise refusal(answer.detail)

    def nominate(self, replica: int, epoch: int) -> None:
        """Tell the core that a frontend proposes `replica` as the leader (PROTOCOL 2.5). Raises
        NotServing."""
        running = self._running
        if running is None or not running.driver.submit(Nominated(replica, epoch)):
            raise errors.NotServing("This replica is not running, or is overloaded.")

    # --- status ---

    def status(self, *, may_block: bool = False) -> dict[str, Any]:
        """The status of the node and its process. A stopped replica reports fewer fields."""
        own = self.settings
        found: dict[str, Any] = {"role": own.role, "replica": own.replica, "up": False}
        starting, running = self.starting, self._running  # a start ends in the opposite order
        if running is not None:
            seen = running.driver.status(may_block=may_block)
            found.update(seen)
            found["up"] = bool(seen)
            found["waiting_events"] = running.driver.waiting
            found["dropped_events"] = running.driver.refused
            found["refused_connections"] = running.transport.server.refused
            found["calls_in_flight"] = running.transport.connections.in_flight
            found["dropped_frames"] = running.transport.connections.dropped()
            found["message_version"] = running.transport.message_version()
        elif (halted := self._halted) is not None:
            found |= {"halted": halted.kind, "halted_reason": halted.reason}
        elif starting := starting or self.starting:
            found["starting"] = starting
        found["unsendable_messages"] = outgoing.PROCESS.unsendable
        found["lost_activity_lines"] = self._activity.dropped
        found["faults"] = faults = self.faults.describe()
        found["active_faults"] = len(faults)
        return found | self._disk_space

    def _update_gauges(self) -> float:
        now = self._clock.now_ms()
        if refresh := now >= self._refresh_due:
            self._refresh_due = now - now % REFRESH_MS + REFRESH_MS
            self._disk_space = gauges.disk_space(self.settings.data_dir)
        if (replica := self._running or self._halted) is not None:
            streams = replica.transport.server.streams()
            keeping_up = isinstance(replica, Running) and replica.keeps_up()
            self._gauges.update(streams, keeping_up=keeping_up, refresh=refresh)
        return self.gauge_ticker.until_next(PERIOD_MS)

    def _sync_marker(self) -> float:
        if (running := self._running) is not None:
            running.folder.sync_marker()
        return _SYNC_MARKER_MS

    @property
    def serving(self) -> bool:
        """Whether requests can be answered now."""
        return bool(self.status().get("serving"))

    @property
    def up(self) -> bool:
        """Whether the replica is running, as opposed to starting, halted or shut down."""
        return self._running is not None

    def unready(self) -> str:
        """Why this replica should get no requests; empty when it should."""
        if self._lifecycle.shutting_down:
            return "shutting down"
        if (halted := self._halted) is not None:
            return str(halted)
        reason = self._why_not_serving()
        return reason and absences.explained(reason)

    def _why_not_serving(self) -> str:
        status = self.status()
        if not status["up"]:
            runs = "waiting_events" in status
            return "the driver is not responding" if runs else status.get("starting", "shut down")
        if status.get("group") == "":
            return "waiting to join its group, or for all replicas to agree on forming it"
        if not status.get("voter", True) and not status.get("outside", False):
            return "learner awaiting promotion to voter"
        if not status.get("serving"):
            return "not caught up, or cannot reach a majority"
        if awaited := status.get("awaited"):
            return f"waiting for a connection with {awaited}"
        return str(status.get("starting", ""))

    def step_age_ms(self) -> float:
        """How long ago the driver's last step ended; 0 when it is shut down on purpose."""
        running = self._running
        return running.driver.step_age_ms if running is not None else 0.0

    def state_version(self) -> object:
        """An opaque value that changes whenever the replica applies entries. Unlike `status`, it is
        read directly, without waiting for the driver."""
        running = self._running
        return running.version() if running is not None else None

    def log_activity(self, fact: object) -> None:
        """Write `fact`, a record from `contracts.activity`, to the activity log."""
        self._activity.write(fact)

    # --- start, fault hooks, shutdown ---

    def start(self) -> None:
        """Open the journal and join the group. Raises FatalError."""
        with self._changing:
            self._start()

    def _start(self) -> None:
        if self._running is None and self._halted is None:
            self.starting = self.starting or STARTING
            try:
                if isinstance(replica := self._assemble(), HaltedReplica):
                    self._halted = replica
                else:
                    self._running = replica
                self._disk_space = gauges.disk_space(self.settings.data_dir)
            finally:
                self.starting = ""

    def copy_what_it_lacks(self) -> None:
        """Watch a replica that started empty until it serves. If it turns out to lack many rows,
        restart it once with a bulk copy (`row_copying`). Raises FatalError."""
        running = self._running
        while running is not None and running is self._running and running.folder.began_empty:
            status = running.driver.status()
            if status.get("serving"):
                return
            if lacks_many(status):
                with self._changing:
                    if running is self._running:  # no fault hook has stopped it meanwhile
                        self.starting = "looking for a replica to copy rows from"
                        self._restart(discard_journal=True)
                return
            self._clock.sleep_ms(LOOK_FOR_ROWS_MS)

    def reopen(self, folder: DataFolder, change: Callable[[], None]) -> None:
        """Call `change`, which modifies the data directory `folder`, and restart the replica. Does
        nothing if the replica has closed `folder` meanwhile. Raises FatalError and OSError."""
        with self._changing:
            if not any(each and each.folder is folder for each in (self._running, self._halted)):
                return
            change()
            self._restart()
        self.copy_what_it_lacks()

    def _restart(self, *, discard_journal: bool = False) -> None:
        self.starting = self.starting or STARTING
        self._shutdown(discard_journal=discard_journal)
        self._start()
        # `http.serve` has exempted the startup objects from garbage collection. Undo that to free
        # the old replica's state, then exempt the new state.
        gc.unfreeze()
        gc.collect()
        gc.freeze()

    def shutdown(self) -> None:
        """Fault hook: drop the core, all state in memory and the internal port, as a crash does.
        Waiting requests fail with an unknown outcome."""
        with self._changing:
            self._shutdown()

    def _shutdown(self, *, discard_journal: bool = False, write_until: float = -math.inf) -> None:
        halted, self._halted = self._halted, None
        if halted is not None:
            halted.close()
        running, self._running = self._running, None
        if running is None:
            return
        # Close the port first, so that peers' probes are refused and detect the stop at once.
        running.transport.server.close()
        last = running.driver.stop()
        running.transport.close()
        if not running.driver.failed:
            running.complete_snapshot(write_until)
        # Only a learner may discard its journal. Check that again with the final status, because
        # the replica may have become a voter before its driver stopped.
        if discard_journal and lacks_many(last):
            running.folder.forget()
        running.folder.close()
        for waiter in tuple(self._waiters):
            waiter.answer(None, ())

    def recover(self, timeout_ms: float = RECOVER_MS) -> None:
        """Fault hook: restart the replica from its journal, and wait until it serves requests.
        Raises NotServing if that wait exceeds `timeout_ms`."""
        started = self._clock.now_ms()
        self.start()
        if not self.wait_until(lambda status: bool(status.get("serving")), timeout_ms):
            waited = self._clock.now_ms() - started
            raise errors.NotServing(f"The replica did not recover within {waited:.0f} ms.")

    def require_started(self) -> None:
        """Raise NotServing during a long startup phase. Otherwise a fault hook would block for
        minutes while rows are copied, and then stop the replica just after it has started."""
        if self.starting not in ("", STARTING):
            raise errors.NotServing(f"This replica is {self.starting}.")

    def leave(self, timeout_ms: float = LEAVE_MS) -> None:
        """Transfer the leadership at SIGTERM. Returns once this replica no longer leads, at once if
        it is the only voter, or after the timeout."""
        self._stop_by = self._clock.now_ms() + STOP_MS
        running = self._running
        if running is None:
            return
        running.driver.submit(ShutDown())
        if self.status().get("group_voters") == 1:
            return
        if not self.wait_until(lambda status: not status.get("leading"), timeout_ms):
            _log.warning("leadership transfer timed out")

    def wait_until(self, condition: Callable[[dict[str, Any]], bool], timeout_ms: float) -> bool:
        """Poll until the status satisfies `condition`. Returns False on timeout."""
        give_up = self._clock.now_ms() + timeout_ms
        while not condition(self.status()):
            if self._clock.now_ms() >= give_up:
                return False
            self._clock.sleep_ms(LOOK_AGAIN_MS)
        return True

    def close(self) -> None:
        """Stop the replica and its background threads when the process exits. After `leave`, also
        complete its snapshot, so that the next start replays few entries."""
        self.gauge_ticker.stop()
        self.marker_ticker.stop()
        with self._changing:
            self._shutdown(write_until=self._stop_by)
        self._activity.close()


def build_replica[Machine: StateMachine](
    settings: ReplicaSettings,
    edition: Edition,
    machine: Callable[[RowTable], Machine],
    service: Callable[[Machine], Service],
    data: str | Callable[[], str] = "",
    lifecycle: Lifecycle = PROCESS,
) -> ReplicaHandle:
    """Build and start a replica.

    At each start, `machine` creates the state machine from the stored rows, and `service` creates
    the role's service from the state machine. `data` is the initial data of a new group as JSON, or
    a function that returns it and is called only if a group can form.

    The replica serves its health port, and shuts down gracefully at SIGTERM. Raises FatalError.
    """
    faults = FaultTable(settings.name)
    mode = settings.modes[settings.role]
    metrics = ReplicaMetrics(settings.role, settings.replica, mode)
    own = (settings.output_dir, settings.role, settings.replica, edition.activity_line)
    activity = open_log(*own, alone=len(settings.public(settings.role)) == 1)

    def assemble() -> Running | HaltedReplica:
        progress = partial(setattr, handle, "starting")

        def copy(path: Path) -> bool:
            keys_of = machine(NoTable()).rows.keys_of
            return copy_rows(path, settings, faults, keys_of, progress)

        migration = Migration(Path(settings.data_dir), settings.role, machine, progress)
        folder = _data_folder(settings, copy, migration)

        def reopen(change: Callable[[], None]) -> None:
            _in_background(partial(handle.reopen, folder, change))

        try:
            return _assemble(
                settings, machine, service, data, faults, metrics, activity, folder, reopen
            )
        except Halt as halt:
            read_proof = partial(last_committed_row, settings, machine)
            return HaltedReplica(halt, settings, faults, folder, reopen, read_proof)

    handle = ReplicaHandle(settings, faults, metrics, activity, assemble, lifecycle=lifecycle)
    metrics.show(handle.status)
    health = HealthServer(
        settings.host,
        settings.health_port,
        Health(handle.status, handle.unready, handle.step_age_ms),
        metrics,
        web.own_names(settings),
    )
    health.start()
    lifecycle.on_stop(health.stop)
    # Start measuring disk space before the replica starts, because copying rows may fill the disk.
    handle.gauge_ticker.start()
    handle.start()
    handle.marker_ticker.start()
    _in_background(handle.copy_what_it_lacks)
    lifecycle.on_leave(handle.leave)
    lifecycle.on_stop(handle.close)
    start_tables(handle, settings, edition, lifecycle, handle.state_version)
    return handle


def _in_background(restart: Callable[[], None]) -> None:
    threading.Thread(target=_or_exit, args=(restart,), name="restart", daemon=True).start()


def _or_exit(restart: Callable[[], None]) -> None:
    """Run `restart`, and exit on any error, as at startup. A process without a replica is
    useless."""
    try:
        restart()
    except Unsupported as error:
        leave_at_once(unsupported.explain(error), errors.FatalError.exit_code)
    except Exception as error:  # noqa: BLE001 (logged; the process ends)
        if not PROCESS.shutting_down:
            leave_at_once(f"{type(error).__name__}: {error}", errors.FatalError.exit_code)


def _assemble[Machine: StateMachine](
    settings: ReplicaSettings,
    make_machine: Callable[[RowTable], Machine],
    service: Callable[[Machine], Service],
    data: str | Callable[[], str],
    faults: FaultTable,
    metrics: ReplicaMetrics,
    activity: ActivityLog,
    folder: DataFolder,
    reopen: Reopen,
) -> Running:
    opened = folder.open()
    _log.log(logging.WARNING if opened.outcome == AMNESIAC else logging.INFO, opened.sentence)
    machine = make_machine(opened.journal.table)
    try:
        own = _core_settings(settings, folder, opened, data)
        durable = replace(opened.durable, proofs=read_proofs(folder.folder))
        core = Core(own, machine, durable, SYSTEM.now_ms(), LeaseManager)
        has_group = opened.durable.bootstrap is not None
        keep_decimals(folder.folder, settings.price_decimals, has_group=has_group)
        keep_private(folder.folder, private=settings.private)
    except ValueError as error:
        folder.close()
        raise errors.SettingsError(f"{settings.name}: {error}") from error
    except Unsupported, errors.EmporiumError:
        folder.close()
        raise
    _warn_of_lease(core)
    rule = service(machine)
    if settings.store_delay_ms:
        rule = DelayedService(rule, settings.store_delay_ms)
    connections = build_connections(settings, faults, lambda: core.replica.fence)
    node = Node(core, rule, SYSTEM.now_ms)
    driven: DrivenNode = node
    if (tracer := tracing.tracer()) is not None:
        driven = traced = TracedNode(node, settings.role, tracer)
        connections.trace_of = traced.context_for

    def on_fatal(sentence: str, exit_code: int) -> None:
        if (failure := core.applier.failure) is not None and is_bug(failure):
            sentence = announce(core.replica.applied, failure, transport.server.streams())
        leave_at_once(sentence, exit_code)

    journal = DelayedJournal(opened.journal, faults, SYSTEM, folder.folder / JOURNAL)
    driver = Driver(
        driven,
        journal,
        SYSTEM,
        metrics,
        activity.write,
        on_fatal,
        DriverSettings(settings.step_events, own.heartbeat_interval_ms, own.failure_timeout_ms),
        check_storage=folder.check_files,
        mark_committed=folder.mark_committed,
        on_halt=lambda halt: reopen(partial(folder.record, halt.with_traceback(None))),
        store_proofs=partial(write_proofs, folder.folder),
    )
    identity = Identity(
        Peer(settings.role, settings.replica),
        opened.durable.incarnation,
        lambda: core.replica.group,
    )
    rows = RowSource(folder.folder / JOURNAL, identity.group, lambda: machine.rows.on_disk).answer
    listen = (settings.host, settings.internal_port)
    transport = StreamTransport(identity, listen, connections, SYSTEM, driver.submit, rows)
    driver.start(transport)
    try:
        transport.start()
    except errors.FatalError:
        driver.stop()
        folder.close()
        raise
    state = core.replica
    keeps_up = partial(gauges.keeps_up, state)
    complete = partial(complete_snapshot, core.applier, journal, SYSTEM)
    return Running(
        folder, driver, transport, keeps_up, lambda: (state.group, state.applied), complete
    )


def _data_folder(
    settings: ReplicaSettings, copy: Callable[[Path], bool], migration: Migration
) -> DataFolder:
    place, fails_at = Path(settings.data_dir), settings.fails_at_order
    journal = failing_journal(fails_at) if fails_at else Journal
    wait_ms, sole_voter = settings.lock_wait_ms, len(settings.public(settings.role)) == 1
    return DataFolder(
        place,
        wait_ms,
        journal=journal,
        copy_rows=copy,
        sole_voter=sole_voter,
        role=settings.role,
        open_journal=migration.open,
        repair=partial(repair, keys_of=keys_of_rows, progress=migration.progress),
        keep_untrusted=True,
    )


def _core_settings(
    settings: ReplicaSettings, folder: DataFolder, opened: Opened, data: str | Callable[[], str]
) -> CoreSettings:
    """Build the core's settings, which say whether this replica may form a new group, and from
    which initial data. Raises ValueError."""
    own = settings.core("" if callable(data) else data)
    if opened.durable.bootstrap is not None:
        return own
    if backup := placed_backup(folder.folder, settings.role):
        # With `bootstrap_bytes=0`, the bootstrap entry holds only the snapshot's digest. A replica
        # that joins later could not start from the snapshot itself, because it lacks the rows.
        return replace(own, data=restore_bootstrap(backup, opened.journal.table), bootstrap_bytes=0)
    # A catalog replica that has lost its journal must not form a new, empty group. An order replica
    # may, because its orders are rebuilt from the catalog's ledger.
    if settings.role == "catalog" and folder.had_journal:
        _log.warning(
            "this replica lost its journal and is waiting to rejoin its group; if no catalog"
            " replica has a journal left, run `emporium %s`",
            RECOVER_CATALOG,
        )
        return replace(own, join_only=True)
    return settings.core(data()) if callable(data) else own


def _warn_of_lease(core: Core) -> None:
    """Warn if the configured lease duration differs from the duration in the bootstrap entry."""
    replica, asked = core.replica, core.replica.settings.lease_ms
    if replica.bootstrap is not None and replica.lease_ms != asked:
        _log.warning(
            "EMPORIUM_LEASE_MS has no effect: the lease duration is fixed when the group forms",
            extra=logs.fields(asked_ms=f"{asked:g}", lease_ms=f"{replica.lease_ms:g}"),
        )
