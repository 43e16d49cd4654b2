"""A replica as a process: node, journal, clocks, and a driver that applies effects in their order.

The driver of the real process persists before it goes on; here the sync takes virtual time, in
which a crash may come: after `send_early`, before or after the transaction is on the disk, before
anything else leaves.
"""

import math
from functools import partial
from itertools import count, islice
from typing import TYPE_CHECKING, Any, Protocol

from msgspec import structs

from emporium.core.contracts.messages.failures import Overloaded
from emporium.core.leases.manager import LeaseManager
from emporium.core.net.audience import needs_heartbeat
from emporium.core.node.driver import REPEATING_TIMEOUTS
from emporium.core.node.node import Node
from emporium.core.ops.errors import JournalError
from emporium.core.replication import effects as fx
from emporium.core.replication import messages as m
from emporium.core.replication import wire
from emporium.core.replication.core import Core
from emporium.core.replication.feature_levels import levels
from emporium.core.replication.log.halting import UNTRUSTED_JOURNAL, Halt
from emporium.core.replication.settings import CoreSettings
from emporium.core.replication.state import ReplicaState
from emporium.core.storage.data_folder import AMNESIAC
from emporium.roles.catalog.idempotency.refusals import COST_BYTES
from emporium.roles.catalog.service import CatalogService
from emporium.roles.catalog.state_machine import CatalogState
from emporium.roles.order.service import OrderService
from emporium.roles.order.state_machine import OrderState
from tests.simulation.clock import DriftingClock
from tests.simulation.plan import rate_of_clock
from tests.simulation.world import SimulationFailure
from tests.support.in_memory.memory_journal import MemoryJournal, open_memory

if TYPE_CHECKING:
    from tests.simulation.run import Store

QUEUE_REQUESTS = 64
STEP_DELAY_MS = 0.05
SHORTEST_WAIT_MS = 0.2
SPINNING_STEPS = 200  # so many steps in a row without an event or an effect: it spins

TINY_TABLE = {"refusal_bytes": 2 * COST_BYTES}
"""Nearly all rejections overflow."""
BRIEF_MS = 3_600_000
"""Rejections in the second table outlast the clock jumps of a run."""


class FailedSync(JournalError):
    """A disk error that leaves the earlier transactions intact."""

    slug = "failed_sync"


class Asker(Protocol):
    """A process that sends requests to a replica."""

    name: str

    def returned(self, life: int, number: int, payload: object) -> None:
        """The answer to question `number` that it asked in its life `life`; None: lost."""


CorrelationId = tuple[Asker, int, Any]
"""Who asked, in which of its lives, under which number."""


class Replica:
    """One replica over all its lives."""

    def __init__(self, store: Store, role: str, replica: int) -> None:
        self.store, self.world, self.role, self.replica = store, store.world, role, replica
        self.name = f"{role[0]}{replica}"
        plan, start = store.plan, store.world.between(1_000, 100_000)
        self.clock = DriftingClock(start, rate_of_clock(plan, store.world.random))
        self.members = store.members(role)
        self.journal = MemoryJournal(store.new_incarnation)
        self.incarnation = ""
        self.sync_ms = plan.sync_ms
        self._synced_in_ms: float | None = None
        self.disk_error: JournalError | None = None  # what the next write comes to
        self.rolled_back_under: Replica | None = None  # the only peer that it hears (`rollbacks`)
        self.node: Node | None = None
        self.life = 0
        self.paused = False
        self.begun = False  # its group has formed; a backup that it began with is used up by then
        self.checked = 0  # commit index up to which `watch` has compared the chain
        self._inbox: list[object] = []
        self.asked: dict[CorrelationId, object] = {}  # requests taken in and not answered
        self.brought: set[CorrelationId] = set()  # requests that came, answered or not
        self._run_due = False
        self._syncing: fx.Effects | None = None
        self._synced_in_pause = False
        self._heartbeat: m.Heartbeat | None = None  # the last one
        self.pause_at_answers = False  # SIGSTOP comes when the next answers are made, and not sent
        self._due = self._armed = math.inf
        self._idle_steps = 0

    # --- life and death ---

    @property
    def alive(self) -> bool:
        """Whether the process runs (perhaps paused)."""
        return self.node is not None

    @property
    def state(self) -> ReplicaState:
        """What the running replica knows."""
        assert self.node is not None
        return self.node.core.replica

    @property
    def machine(self) -> Any:
        """The state machine of the running replica."""
        assert self.node is not None
        return self.node.core.applier.machine

    def start(self) -> None:
        """Start the process on what the journal holds."""
        if self.alive:
            return
        self.life += 1
        self.journal.repair()
        opened = open_memory(self.journal)
        self.incarnation = opened.durable.incarnation
        if opened.outcome == AMNESIAC:
            self.world.count("amnesiac_starts")
        plan = self.store.plan
        machine: CatalogState | OrderState
        service: CatalogService | OrderService
        if self.role == "catalog":
            machine = CatalogState(self.journal.table)
            tiny = TINY_TABLE if plan.small_limits and plan.level == levels.NEWEST else {}
            service = CatalogService(
                machine,
                restock=plan.automatic,
                brief_refusal_ms=BRIEF_MS,
                follow_clocks=True,
                **tiny,
            )
        else:
            machine = OrderState(self.journal.table)
            service = OrderService(machine, sold=self.store.plan.sold)
        core = Core(self._settings(), machine, opened.durable, self.local, LeaseManager)
        self.node = Node(core, service, partial(next, count(0, 4)) if plan.small_limits else float)
        self.paused, self.checked, self._syncing = False, self.state.commit, None
        self._armed = self._due = math.inf
        self._heartbeat = None
        self._inbox, self.asked, self._run_due, self._persisted = [], {}, False, False
        if self.world.tracing:
            detail = (
                f"life {self.life} incarnation {self.incarnation} {self.state.log.last_position}"
            )
            self.world.log(self.name, "start", detail)
        self._run_soon()

    def _settings(self) -> CoreSettings:
        plan, catalog = self.store.plan, self.role == "catalog"
        return CoreSettings(
            role=self.role,
            replica=self.replica,
            members=tuple(range(self.members)),
            mode=plan.modes[self.role],
            heartbeat_interval_ms=plan.heartbeat_ms,
            failure_timeout_ms=plan.timeout_ms,
            lease_ms=plan.lease_ms if catalog else 0.0,
            leased_reads=plan.leased_reads,
            data=plan.data if catalog and not (self.begun and plan.bootstrap_bytes == 0) else "",
            bootstrap_bytes=plan.bootstrap_bytes,
            part_bytes=plan.snapshot_part,
            batch_entries=plan.batch_entries,
            snapshot_entries=plan.snapshot_entries,
            keep_entries=plan.keep_entries,
            batch_rows=plan.batch_rows,
            write_units=plan.write_units,
            apply_entries=plan.apply_entries,
            adopted_rows=1,
            deferred_characters=plan.deferred_characters,
            pending_proposals=plan.pending_proposals,
            steady_ms=plan.steady_ms,
            address_wait_ms=plan.address_wait_ms,
            spare_after_ms=plan.spare_after_ms,
        )

    def stop(self) -> None:
        """A graceful stop, which completes the snapshot. Every other one is killed meanwhile."""
        if self.node is not None and self._syncing is None and self.disk_error is None:
            for persist in islice(self.node.core.applier.final_writes(), self.life % 2 or None):
                if persist is not None:
                    self._write(persist)
                    self.world.count("writes_at_a_stop")
        self.crash()

    def crash(self) -> None:
        """The process dies at once; what isn't synced is lost."""
        if not self.alive:
            return
        if self._syncing is not None and self._syncing.persist is not None:
            if self.world.chance(0.5) and self.disk_error is None:
                self._write(self._syncing.persist)
                self.world.count("crash_between_persist_and_send")
            else:
                self.world.count("crash_between_send_early_and_persist")
        self.journal.crash()
        if self.life % 2:  # a power cut also loses the commit index, which is synced later
            self.journal.mark_committed((0, ""))
        self.disk_error = None
        self.node, self._syncing, self.paused = None, None, False
        self.world.log(self.name, "dead")
        asked, self.asked = self.asked, {}
        for correlation_id in asked:
            self._return(correlation_id, None)
        self.store.connections_lost(self)

    def pause(self) -> None:
        """SIGSTOP: the queue goes on to fill."""
        self.paused = True

    def resume(self) -> None:
        """SIGCONT."""
        self.pause_at_answers = False
        if not self.paused:
            return
        self.paused = False
        if self._synced_in_pause:
            self._synced_in_pause = False
            self._synced(self.life)
        self._run_soon()
        self._arm()

    # --- time ---

    @property
    def local(self) -> float:
        """This machine's monotonic clock."""
        return self.clock.local(self.world.now)

    def _arm(self) -> None:
        """Wake up when the node wants it."""
        if self.node is None:
            return
        soonest = self.world.now + SHORTEST_WAIT_MS
        self._due = max(self.clock.true(self.node.wake_at()), soonest)
        if self._due < self._armed:
            self._armed = self._due
            self.world.at(self._due, self._wake, self.life, self._due)

    def _wake(self, life: int, due: float) -> None:
        if life != self.life or due != self._armed or self.node is None:
            return
        self._armed = math.inf
        if self.paused or self._syncing is not None or self._run_due:
            return  # it steps and arms again soon
        if self._due > self.world.now + 1e-6:
            self._armed = self._due
            self.world.at(self._due, self._wake, self.life, self._due)
            return
        self._run_once(self.life)

    # --- the driver ---

    def deliver(self, event: object) -> None:
        """An event for the queue."""
        if self.node is None:
            return
        leader = self.rolled_back_under
        if leader and isinstance(event, fx.Received) and event.envelope.sender != leader.replica:
            return
        if isinstance(event, fx.Received) and not self.paused and not self.node.awaits(event):
            event = fx.Received(event.envelope, self.local)
        self._inbox.append(event)
        if not self._run_due and self._syncing is None and not self.paused and self._awaited():
            self._run_soon()

    def _awaited(self) -> bool:
        """Whether somebody waits for what is in the queue."""
        return self.node is not None and any(map(self.node.awaits, self._inbox))

    def request(self, correlation_id: CorrelationId, payload: object, timeout_ms: float) -> None:
        """A request that came over a stream, which brings each once: a copy of it that the network
        made is none. Answers and messages may come twice."""
        if self.node is None:
            self._return(correlation_id, None)
        elif correlation_id in self.brought:
            self.world.count("doubled_requests")
        elif len(self._inbox) > QUEUE_REQUESTS:
            self.brought.add(correlation_id)
            self.world.count("full_queue")
            self._return(correlation_id, Overloaded(50))
        else:
            self.brought.add(correlation_id)
            self.asked[correlation_id] = payload
            self.deliver(fx.Request(correlation_id, payload, self.local + timeout_ms))

    def _run_soon(self) -> None:
        self._run_due = True
        self.world.after(STEP_DELAY_MS, self._run_once, self.life)

    def _run_once(self, life: int) -> None:
        if life != self.life:
            return
        self._run_due = False
        if self.node is None or self.paused or self._syncing is not None:
            return
        events, self._inbox = self._inbox, []
        self._step(events)

    def _step(self, events: list[Any]) -> None:
        node = self.node
        assert node is not None
        if self._persisted:
            self._persisted, events = False, [fx.Persisted(self._synced_in_ms), *events]
        stale = self.store.watch.stale_nominations(self, events)
        try:
            effects = node.step(events, self.local, self.clock.wall(self.world.now))
        except Exception as error:  # noqa: BLE001 - it raises again
            self._halt(error)
            return
        if self.world.tracing and events:
            self.world.log(self.name, "step", len(events))
        self._watch_spinning(events, effects)
        self.store.watch.nominated(self, stale, effects)
        for report in effects.events:
            if report.name == "request_failed":
                raise SimulationFailure(f"a request to {self.name} raised {report.detail}")
            self.store.watch.reported(self, report)
        self.store.watch.stepped(self)
        for replica, message in effects.send_early:
            self._send(replica, message, ">>")
        for holder, message in effects.to_holders:
            self.store.to_holder(self, holder, message)
        if effects.heartbeat is not None and not effects.heartbeat.leading:
            self._heartbeat = None
        if effects.vitals is not None:
            self._publish(self._travel(effects.vitals))
        if effects.persist is None and self.pause_at_answers and effects.replies:
            self.world.count("pauses_before_answers")
            self._syncing, self.paused, self._synced_in_pause = effects, True, True
            return
        if effects.persist is None:
            self._apply(effects)
            self._arm()
            return
        self._syncing = effects
        sync = self.sync_ms * self.world.between(0.5, 2.0)
        self._synced_in_ms = None if effects.persist.fetched else sync
        self.world.after(sync, self._synced, self.life)
        longest = REPEATING_TIMEOUTS * self.store.plan.timeout_ms
        self._repeat_heartbeats(self.life, self.world.now + min(sync, longest))

    def _halt(self, error: Exception) -> None:
        """Only a rolled-back replica may stop, and it rejoins as a learner."""
        expected = isinstance(error, Halt) and error.kind == UNTRUSTED_JOURNAL
        if not expected or self.rolled_back_under is None:
            what = f"{type(error).__name__}: {error}"
            raise SimulationFailure(f"{self.name} raised {what}") from error
        self.world.count("rollbacks_detected")
        self.rolled_back_under = None
        self.crash()
        self.journal.put_aside()
        self.start()

    def _watch_spinning(self, events: list[Any], effects: fx.Effects) -> None:
        if events or effects.send or effects.send_early or effects.heartbeat or effects.events:
            self._idle_steps = 0
            return
        self._idle_steps += 1
        if self._idle_steps > SPINNING_STEPS:
            raise SimulationFailure(f"{self.name} spins: its wake_at is always in the past")

    def _repeat_heartbeats(self, life: int, until: float) -> None:
        """As the driver does while a step lasts."""
        interval = self.store.plan.heartbeat_ms
        if self.world.now + interval < until:
            self.world.after(interval, self._repeat_heartbeat, life, until)

    def _repeat_heartbeat(self, life: int, until: float) -> None:
        if life != self.life or not self.alive:
            return
        if self._heartbeat is not None and self._heartbeat.leading and not self.paused:
            self.world.count("repeated_heartbeats")
            self._broadcast(structs.replace(self._heartbeat, clock=self.clock.wall(self.world.now)))
        self._repeat_heartbeats(life, until)

    def _synced(self, life: int) -> None:
        if life != self.life or self._syncing is None:
            return
        if self.paused:
            self._synced_in_pause = True
            return
        effects, self._syncing = self._syncing, None
        if effects.persist is not None and not self._write(effects.persist):
            return
        self._apply(effects)
        if effects.persist is not None:
            self._persisted = True
            if self.node is not None and self.node.waits_for_disk():
                self._step([])
            else:
                self._arm()
        if self._awaited() and not self._run_due:
            self._run_soon()

    def _write(self, persist: fx.Persist) -> bool:
        """Whether it is on the disk. Where it isn't, the process leaves: nothing of the step has
        come of it, but what needn't wait for the disk."""
        broken = self.disk_error
        try:
            if isinstance(broken, FailedSync) and self.world.chance(0.5):
                self.disk_error = None
                self._write(persist)  # it is in the page cache, and so in the copy
            if broken is not None:
                self.journal.fail(broken)
            self.journal.write(persist)
        except Exception as error:
            if error is broken:
                self.store.on_disk_refused(self, broken)
                return False
            raise SimulationFailure(f"{self.name}'s journal: {error}") from error
        self.begun = self.begun or persist.bootstrap is not None
        self.world.log(self.name, "sync")
        self.store.watch.written(self, persist)
        if persist.voted_for is not None:
            self.store.watch.voted_for(self, persist.voted_for)
        return True

    # --- applying effects ---

    def _apply(self, effects: fx.Effects) -> None:
        for replica, message in effects.send:
            self._send(replica, message, ">")
        if effects.committed is not None:
            self.journal.mark_committed(effects.committed)
        for replica in effects.probe:
            self._probe(replica)
        if effects.heartbeat is not None:
            self._broadcast(effects.heartbeat)
        for call in effects.calls:
            self._call(call)
        for (role, number), messages in effects.pushes.items():
            self._push(self.store.replicas[role][number], messages)
        for reply in effects.replies:
            correlation_id: Any = reply.correlation_id
            if self.asked.pop(correlation_id, None) is not None:
                self._return(correlation_id, reply.payload)

    def _push(self, target: Replica, messages: list[object]) -> None:
        for message in messages:
            self.store.watch.pushed(message)
        if self.world.tracing:
            self.world.log(self.name, ">", f"{target.name} {messages}")
        event = fx.Pushed(self.role, self.replica, tuple(self._travel(each) for each in messages))
        self.store.network.send(self.name, target.name, target.deliver, event)

    def _wrap(self, message: object) -> m.Envelope:
        return m.Envelope(self.state.group, self.replica, self.incarnation, message)

    def _send(self, replica: int, message: object, mark: str) -> None:
        peer = self.store.replicas[self.role][replica]
        if self.world.tracing:
            self.world.log(self.name, mark, f"{peer.name} {message}")
        event = fx.Received(self._travel(self._wrap(message)))
        self.store.network.send(self.name, peer.name, peer.deliver, event)

    def _travel(self, message: Any) -> Any:
        return wire.decode(wire.encode(message)) if self.store.plan.wire else message

    def _broadcast(self, heartbeat: m.Heartbeat) -> None:
        self._heartbeat = heartbeat
        network = self.store.network
        event = fx.Received(self._wrap(heartbeat))
        for peer in self.store.replicas[self.role]:
            if peer is not self:
                network.send(self.name, peer.name, peer.deliver, event)
        is_old = heartbeat.replica == self.store.plan.old_catalog
        seen = fx.Seen(heartbeat, wire.OLDEST_MESSAGE_VERSION) if is_old else fx.Seen(heartbeat)
        if needs_heartbeat("order", heartbeat):
            for order in self.store.replicas["order"]:
                network.send(self.name, order.name, order.deliver, seen)
        for listener in self.store.listeners:
            if needs_heartbeat("cache" if listener in self.store.caches else "frontend", heartbeat):
                network.send(self.name, listener.name, listener.heard, heartbeat)

    def _publish(self, vitals) -> None:
        if self.world.tracing:
            costs = f"commit {vitals.commit_ms:g} other group {vitals.other_group_ms:g}"
            self.world.log(self.name, "vitals", f"sync {vitals.sync_ms:g} {costs}")
        receivers: list[Any] = [*self.store.everyone, *self.store.frontends]
        for other in receivers:
            if other is not self:
                self.store.network.send(self.name, other.name, other.reported, vitals)

    def reported(self, vitals) -> None:
        """Vitals arrive. A paused process reads them later, and so they are late or lost."""
        if self.node is not None and not self.paused:
            self._inbox.append(fx.Reported(vitals, self.local))

    def _probe(self, replica: int) -> None:
        peer = self.store.replicas[self.role][replica]
        network = self.store.network
        way = network.open(self.name, peer.name) and network.open(peer.name, self.name)
        refused = way and not peer.alive
        wait = network.delay_ms if way else self.store.plan.heartbeat_ms
        if refused:
            self.world.count("proofs_of_death")
        self.world.after(wait, self._probed, self.life, fx.Probed(replica, refused))

    def _probed(self, life: int, event: fx.Probed) -> None:
        if life == self.life:
            self.deliver(event)

    # --- calls, out and in ---

    def _call(self, call: fx.Call) -> None:
        target = self.store.replicas[call.role][call.replica]
        correlation_id: Any = (self, self.life, call.correlation_id)
        timeout = max(0.0, call.deadline - self.local)
        payload = self._travel(call.payload)
        if self.world.tracing:
            self.world.log(self.name, ">", f"{target.name} {payload}")
        self.store.network.send(
            self.name, target.name, target.request, correlation_id, payload, min(timeout, 60_000.0)
        )

    def returned(self, life: int, number: object, payload: object) -> None:
        """The answer to a call."""
        if life == self.life:
            self.deliver(fx.CallReply(number, payload))

    def _return(self, correlation_id: CorrelationId, payload: object) -> None:
        asker, life, number = correlation_id
        self.store.watch.replied(payload)
        if self.world.tracing:
            self.world.log(self.name, "reply", f"{asker.name} {number} {payload}")
        if payload is not None:
            payload = self._travel(payload)
        self.store.network.send(self.name, asker.name, asker.returned, life, number, payload)
