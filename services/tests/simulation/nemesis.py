"""The faults, within "at most f voters of a group are down or without their disk at a time".

A restart of all takes every replica down, but no disk; in groups of one or two voters, so does each
crash. A replica that lost its disk counts as gone
until it is a voter again, and a replica besides the leader knows that. Some never return, among
them leaders that have just replaced a voter. Pauses, cuts, slow disks and clocks have no bound:
they may cost time, but break no promise.
"""

import math
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from emporium.core.ops.errors import DiskFull, JournalError
from emporium.core.replication import effects as fx
from emporium.core.replication.messages import ChangeVoters, ChooseLeader
from tests.simulation.replica import FailedSync, Replica
from tests.simulation.rollbacks import Rollback
from tests.simulation.spares import SMALL, Spares
from tests.simulation.world import World

if TYPE_CHECKING:
    from tests.simulation.run import Store

ROLES = ("catalog", "order")
TWO_DAYS_MS = 2 * 24 * 60 * 60 * 1000
SOLE_VOTER_JUMP_MS = 20 * 60 * 60 * 1000
"""A sole voter that restarts cannot tell a jump from an outage (PROTOCOL 3.3). After a day,
rejections would rightly expire, and the checkers expect one outcome for each key."""
STILL_BELIEVED = 5.0  # failure timeouts after a clock was set right
SHUTDOWN_MS = 2.0  # failure timeouts that SIGTERM gives


class Nemesis:
    """Chooses faults and undoes them in time."""

    def __init__(self, store: Store) -> None:
        self.store, self.world = store, store.world
        self._undo: dict[int, Callable[[], None]] = {}
        self._number = 0
        self.stopped = self._frozen = False
        self._spares = Spares(store)
        self._away: set[Replica] = set()
        self._clock_wrong_until: dict[Replica, float] = {}
        store.watch.on_replaced = self._replaced
        store.on_disk_refused = self._disk_refused
        self._table: dict[str, Callable[[], None]] = {
            name: getattr(self, name) for name in store.plan.faults
        }

    # --- when ---

    def start(self) -> None:
        """Cause faults until `stop`."""
        world: World = self.world
        self._set_weather()
        world.after(self.store.plan.fault_every_ms * world.between(0.5, 1.5), self._next)

    def _next(self) -> None:
        if self.stopped:
            return
        weights = self.store.plan.faults
        name = self.world.random.choices(list(weights), list(weights.values()))[0]
        self._table[name]()
        pause = self.store.plan.fault_every_ms * self.world.between(0.3, 1.7)
        self.world.after(pause, self._next)

    def freeze(self) -> None:
        """Cause no more faults, and keep the present ones until `stop`. Random loss and pending
        disk errors end, because they would strike any process."""
        self.stopped = self._frozen = True
        self.store.network.loss = self.store.network.late = self.store.network.duplicate = 0.0
        for replica in self.store.everyone:
            replica.disk_error = None

    def voters_settled(self, role: str) -> bool:
        """Whether any majority of the group's replicas is a majority of its voters."""
        return self._spares.settled(role)

    def stop(self) -> None:
        """Undo all faults, and start every dead replica again."""
        self.stopped, self._frozen = True, False
        for undo in list(self._undo.values()):
            undo()
        self._undo.clear()
        self.store.network.loss = self.store.network.late = self.store.network.duplicate = 0.0
        for replica in self.store.everyone:
            if replica.name not in self.store.cut_for_ever:
                replica.start()

    def _for_a_while(self, longest: float, undo: Callable[[], None]) -> None:
        """Undo it after up to `longest` failure timeouts."""
        self._number += 1
        number = self._number
        self._undo[number] = undo

        def end() -> None:
            if not self._frozen and self._undo.pop(number, None) is not None:
                undo()

        self.world.after(self.store.plan.timeout_ms * self.world.between(0.1, longest), end)

    def happened(self, what: str, who: str = "", detail: object = "") -> None:
        """Count and log a fault."""
        self.world.count(f"fault_{what}")
        self.world.log(who or "-", "fault", f"{what} {detail}")

    # --- whom ---

    def _any(self) -> Replica:
        return self.world.random.choice(self.store.everyone)

    def _leader(self, role: str = "") -> Replica | None:
        role = role or self.world.random.choice(ROLES)
        return self.store.leader(role)

    # --- crashes ---

    def crash_one(self, victim: Replica | None, what: str) -> bool:
        """kill -9, if the group can do without it; start it again after a while."""
        if victim is None or not victim.alive:
            return False
        if not self._spares.may_stop(victim.role) and victim not in self._spares.without_disk:
            return False
        if self._spares.fewest(victim.role) == SMALL:
            self.world.count("crashes_among_two_voters")
        self.happened(what, victim.name)
        victim.crash()
        self._for_a_while(2.5, lambda: self._back(victim))
        return True

    def _back(self, victim: Replica) -> None:
        self.world.count("restarts")
        victim.start()

    def crash_for_good(self) -> None:
        """Kill any replica and never start it again."""
        self._kill_for_good(self._any(), "crash_for_good")

    def _kill_for_good(self, victim: Replica | None, what: str) -> bool:
        if victim is None or not victim.alive or not self.store.plan.for_good:
            return False
        if self._spares.left(victim.role) < 1 or not self.store.formed(victim.role):
            return False
        self.happened(what, victim.name)
        self.store.cut_for_ever.add(victim.name)
        victim.crash()
        return True

    def _replaced(self, replica: Replica) -> None:
        """A replica knows that a voter is replaced: the leader may die in the same moment."""
        if not self.stopped and self.world.chance(0.5):
            delay = self.world.between(0.0, 3 * self.store.plan.delay_ms)
            self.world.after(delay, self._kill_leader_for_good, replica.role)

    def _kill_leader_for_good(self, role: str) -> None:
        if not self.stopped:
            self._kill_for_good(self._leader(role), "crash_after_replacement")

    def crash(self) -> None:
        """Any replica."""
        self.crash_one(self._any(), "crash")

    def crash_leader(self) -> None:
        """A leader."""
        self.crash_one(self._leader(), "crash_leader")

    def crash_both_leaders(self) -> None:
        """Catalog's and order's at once."""
        for role in ROLES:
            self.crash_one(self._leader(role), "crash_both_leaders")

    def restart_all(self) -> None:
        """All pods of a group, or of both, are deleted at once."""
        groups = self.world.random.choice((("catalog",), ("order",), ROLES))
        self.happened("restart_all", "-", groups)
        for role in groups:
            for replica in self.store.replicas[role]:
                if replica.alive:
                    replica.crash()
                    self._for_a_while(1.5, lambda replica=replica: self._back(replica))  # type: ignore[misc]

    def lose_disk(self) -> None:
        """Start a replica with an empty folder."""
        self._lose(self._any(), "lose_disk")

    def set_back(self) -> None:
        """Start a replica with a journal that is behind its high-water mark."""
        self._lose(self._any(), "set_back")

    def _lose(self, victim: Replica, what: str) -> None:
        if (
            victim in self._spares.without_disk
            or not victim.alive
            or self._spares.left(victim.role) < 1
            or self._spares.is_only_witness(victim)
        ):
            return
        if not self.store.formed(victim.role):
            return
        if not self.crash_one(victim, what):
            return
        self._spares.without_disk.add(victim)
        if what == "lose_disk":
            victim.journal.erase()
        else:
            victim.journal.set_back(self.world.random.randrange(1, 12))

    def change_voters(self) -> None:
        """An operator removes a voter, perhaps the leader, or adds one that was removed."""
        role = self.world.random.choice(ROLES)
        group, leader = self.store.replicas[role], self.store.leader(role)
        if leader is None or len(group) == 1:
            return
        outside = [r for r in group if r.replica not in leader.state.voters.ids]
        victim = self.world.random.choice((leader, *group, *outside * 3))
        voter = victim.replica not in leader.state.voters.ids
        if not voter and (self._spares.left(role) < 1 or self._wrong_clocks(role)):
            return
        if self.store.operator.ask(role, ChangeVoters(victim.replica, voter)):
            self.happened("add_voter" if voter else "remove_voter", victim.name)

    def switch_over(self) -> None:
        """An operator has another replica lead, whether it can or not."""
        role = self.world.random.choice(ROLES)
        chosen = self.world.random.choice(self.store.replicas[role])
        if self.store.operator.ask(role, ChooseLeader(chosen.replica)):
            self.happened("switch_over", chosen.name)

    # --- stops that are no crashes ---

    def pause_one(self, victim: Any, what: str) -> None:
        """SIGSTOP, then SIGCONT: the process goes on with an old view."""
        if victim is None or not victim.alive or victim.paused:
            return
        self.happened(what, victim.name)
        victim.pause()
        self._for_a_while(3.0, victim.resume)

    def pause(self) -> None:
        """Any replica."""
        self.pause_one(self._any(), "pause")

    def pause_leader(self) -> None:
        """A leader."""
        self.pause_one(self._leader(), "pause")

    def pause_answering(self) -> None:
        """A leader stops between the making of its answers and their sending."""
        victim = self._leader()
        if victim is not None and not victim.paused:
            self.happened("pause_answering", victim.name)
            victim.pause_at_answers = True
            self._for_a_while(3.0, victim.resume)

    def shut_down(self) -> None:
        """SIGTERM to any replica."""
        self.shut_down_one(self._any())

    def shut_down_leader(self) -> None:
        """SIGTERM to a leader, which transfers its leadership."""
        self.shut_down_one(self._leader())

    def shut_down_one(self, victim: Replica | None) -> None:
        """SIGTERM: transfer, then stop; start again after a while."""
        if victim is None or not victim.alive or victim in self._away:
            return
        if not self._spares.may_stop(victim.role):
            return
        self.happened("shut_down", victim.name)
        self._away.add(victim)
        victim.deliver(fx.ShutDown())
        end = self.world.now + SHUTDOWN_MS * self.store.plan.timeout_ms
        self.world.after(5.0, self._left, victim, victim.life, end)

    def _left(self, victim: Replica, life: int, end: float) -> None:
        leaders = victim.node is not None and victim.state.leading
        if victim.life == life and victim.alive and leaders and self.world.now < end:
            self.world.after(10.0, self._left, victim, life, end)
            return
        self._away.discard(victim)
        if victim.life == life and victim.alive:
            self.world.count("shut_downs" if not leaders else "shut_downs_of_leaders")
            victim.stop()
            self._for_a_while(1.5, lambda: self._back(victim))
            if self.stopped:
                victim.start()

    # --- the network ---

    def _cut(self, directions: list[tuple[str, str]], longest: float = 3.0) -> None:
        network = self.store.network
        for source, target in directions:
            network.cut(source, target)

        def mend() -> None:
            for source, target in directions:
                network.mend(source, target)

        self._for_a_while(longest, mend)

    def _others(self, victim: Replica) -> list[str]:
        return [name for name in self.store.names if name != victim.name]

    def isolate(self) -> None:
        """Cut a replica off in both directions."""
        self._isolate(self._any())

    def isolate_leader(self) -> None:
        """The same with a leader."""
        self._isolate(self._leader())

    def blink(self) -> None:
        """A silence that is shorter than a lease."""
        self._isolate(self._leader() or self._any(), 0.4, "blink")

    def _isolate(
        self, victim: Replica | None, longest: float = 3.0, what: str = "partition"
    ) -> None:
        if victim is None:
            return
        others = self._others(victim)
        if self.world.chance(0.5):  # only from its group: clients and holders still reach it
            others = [r.name for r in self.store.replicas[victim.role] if r is not victim]
        self.happened(what, victim.name, others)
        own = victim.name
        both = [(own, other) for other in others] + [(other, own) for other in others]
        self._cut(both, longest)

    def one_way(self) -> None:
        """One direction between two replicas of a group."""
        source = self._any()
        others = [r for r in self.store.replicas[source.role] if r is not source]
        if others:
            target = self.world.random.choice(others)
            self.happened("one_way", source.name, target.name)
            self._cut([(source.name, target.name)])

    def receive_nothing(self) -> None:
        """A replica can send, and receives nothing."""
        victim = self._leader() or self._any()
        self.happened("receive_nothing", victim.name)
        self._cut([(other, victim.name) for other in self._others(victim)])

    def send_nothing(self) -> None:
        """A replica receives messages, and none of its own arrives."""
        victim = self._leader() or self._any()
        self.happened("send_nothing", victim.name)
        self._cut([(victim.name, other) for other in self._others(victim)])

    def split_groups(self) -> None:
        """The order group can't reach the catalog."""
        self.happened("split_groups")
        pairs = [
            (order.name, catalog.name)
            for order in self.store.replicas["order"]
            for catalog in self.store.replicas["catalog"]
        ]
        back = [(catalog, order) for order, catalog in pairs]
        self._cut(self.world.random.choice((pairs, back, pairs + back)), 2.0)

    def cut_holder(self) -> None:
        """Cut a lease holder off from the catalog, or the catalog from it."""
        holders = [listener.name for listener in self.store.listeners]
        holder = self.world.random.choice(holders)
        catalogs = [replica.name for replica in self.store.replicas["catalog"]]
        there = [(holder, catalog) for catalog in catalogs]
        back = [(catalog, holder) for catalog in catalogs]
        self.happened("cut_holder", holder)
        self._cut(self.world.random.choice((there, back, there + back)), 2.0)

    def reset(self) -> None:
        """End all connections of a replica; the process lives."""
        victim = self._any()
        if victim.alive:
            self.happened("reset", victim.name)
            self.store.connections_lost(victim)

    def _set_weather(self) -> None:
        plan, network = self.store.plan, self.store.network
        network.loss, network.duplicate, network.late = plan.loss, plan.duplicate, plan.late

    def bad_weather(self) -> None:
        """Much is lost, late or doubled for a while."""
        network = self.store.network
        self.happened("bad_weather")
        network.loss, network.duplicate, network.late = 0.15, 0.1, 0.2
        self._for_a_while(2.0, self._set_weather)

    # --- disks, clocks, holders ---

    def full_disk(self) -> None:
        """The next write finds no room: the process stops, and starts again when there is some."""
        self._break_disk("full_disk", DiskFull("no space left"))

    def failing_disk(self) -> None:
        """The next write fails; the journal can't be trusted any more."""
        self._break_disk("failing_disk", JournalError("a sync failed"))

    def failing_syncs(self) -> None:
        """Any number of replicas share a disk, whose syncs fail for a while."""
        healthy = [each for each in self.store.everyone if each.alive and each.disk_error is None]
        count = self.world.random.choice((len(healthy), self.world.random.randint(0, len(healthy))))
        for victim in self.world.random.sample(healthy, count):
            self._fail_writes(victim, "failing_syncs", FailedSync("a sync failed"))

    def roll_back(self) -> None:
        """A follower returns with an older copy of its disk."""
        if (victim := self._any()).alive:
            Rollback(self.store, self._spares, victim)

    def _break_disk(self, what: str, error: JournalError) -> None:
        victim = self._any()
        if victim in self._spares.without_disk or not victim.alive or victim.disk_error is not None:
            return
        if self._spares.left(victim.role) < 1 or not self.store.formed(victim.role):
            return
        self._fail_writes(victim, what, error)

    def _fail_writes(self, victim: Replica, what: str, error: JournalError) -> None:
        self.happened(what, victim.name)
        victim.disk_error = error

        def heal() -> None:
            victim.disk_error = None

        self._for_a_while(1.0, heal)

    def _disk_refused(self, victim: Replica, error: JournalError) -> None:
        """It has come to a write."""
        self.world.count("died_of_" + error.slug)
        victim.crash()
        if not isinstance(error, DiskFull | FailedSync):  # synced transactions are lost too
            self._spares.without_disk.add(victim)
            victim.journal.set_back(self.world.random.randrange(1, 6))
        self._for_a_while(1.5, lambda: self._back(victim))

    def slow_disk(self) -> None:
        """Every sync takes long."""
        victim = self._any()
        self.happened("slow_disk", victim.name)
        victim.sync_ms = self.store.plan.timeout_ms * self.world.between(0.05, 1.5)

        def heal() -> None:
            victim.sync_ms = self.store.plan.sync_ms

        self._for_a_while(2.0, heal)

    def clock_ahead(self) -> None:
        """A wall clock jumps far ahead, and after a while it is right again."""
        self._set_clock(self._any(), "clock_ahead", self._jump())

    def clock_back(self) -> None:
        """A wall clock jumps far back."""
        self._set_clock(self._any(), "clock_back", -self._jump())

    def clock_of_leader(self) -> None:
        """The clock of a catalog's leader jumps."""
        ahead = self._jump() if self.world.chance(0.7) else -self._jump()
        self._set_clock(self._leader("catalog"), "clock_of_leader", ahead)

    def _jump(self) -> int:
        return self.world.random.choice((self.world.random.randrange(11_000, 120_000), TWO_DAYS_MS))

    def _wrong_clocks(self, role: str) -> list[Replica]:
        now, group = self.world.now, self.store.replicas[role]
        return [replica for replica in group if now < self._clock_wrong_until.get(replica, 0.0)]

    def _set_clock(self, victim: Replica | None, what: str, ahead: int) -> None:
        """Set a wall clock wrong, at most f of a group at a time. A majority of the clocks sets the
        time of the group, and a wrong one is believed for a timeout after it is right again; its
        heartbeats may also have waited at a paused replica."""
        if victim is None:
            return
        fewest = self._spares.fewest(victim.role)
        wrong = [replica for replica in self._wrong_clocks(victim.role) if replica is not victim]
        if len(wrong) >= max(1, (fewest - 1) // 2) or self.store.operator.waits(victim.role):
            return
        if fewest == 1:
            ahead = min(ahead, SOLE_VOTER_JUMP_MS)
        self.happened(what, victim.name, ahead)
        victim.clock.wall_ahead_ms = ahead
        self._clock_wrong_until[victim] = math.inf

        def set_right() -> None:
            victim.clock.wall_ahead_ms = 0
            still = STILL_BELIEVED * self.store.plan.timeout_ms
            self._clock_wrong_until[victim] = self.world.now + still

        self._for_a_while(4.0, set_right)

    def pause_holder(self) -> None:
        """A frontend or cache stops, and goes on with its old copies."""
        self.pause_one(self.world.random.choice(self.store.listeners), "pause_holder")

    def shut_down_holder(self) -> None:
        """SIGTERM to a frontend or cache: it returns its lease, goes on answering, and stops."""
        victim = self.world.random.choice(self.store.listeners)
        if not victim.alive or victim.paused or not victim.shut_down():
            return
        self.happened("shut_down_holder", victim.name)
        life = victim.life

        def stop() -> None:
            if victim.life == life and victim.alive:
                victim.crash()
                self.world.after(self.store.plan.timeout_ms, victim.start)

        self._for_a_while(1.0, stop)

    def crash_holder(self) -> None:
        """A frontend or cache dies, with its copies."""
        victim = self.world.random.choice(self.store.listeners)
        if victim.alive:
            self.happened("crash_holder", victim.name)
            victim.crash()
            self._for_a_while(1.0, victim.start)
