"""Chooses a healthy core of the store, and faults that stay in place around it.

The core is a majority of each group and one frontend. Its processes run, its disks and clocks are
healthy, and so are the links among them. Everything else keeps the faults that it has, and gets
more.
"""

from random import Random

from tests.simulation.replica import Replica

KINDS = {
    "none": 1,
    "crash": 1,
    "pause": 1,
    "slow_disk": 4,
    "slow_links": 4,
    "slow_link": 2,
    "cut": 5,
    "one_way": 3,
    "tangle": 3,
}
"""How often each fault is chosen for a process outside the core."""
SLOW_DISK = (0.3, 1.5)
SLOW_LINK = (0.2, 0.8)
"""In failure timeouts. Smaller delays are tolerated without a reaction."""


class LastingFaults:
    """The core and the faults of one seed."""

    def __init__(self, store):
        self._store, self._network = store, store.network
        self._random = Random(f"lasting faults {store.plan.seed}")
        self.frontend = self._random.choice(store.frontends)
        self.core = [*self._majority("catalog"), *self._majority("order"), self.frontend]
        self._added = []

    def __str__(self):
        core = " ".join(each.name for each in self.core)
        return f"core {core}; lasting: {', '.join(self._added) or 'only earlier faults'}"

    def begin(self):
        """Heal the core, and keep or add faults elsewhere."""
        store = self._store
        store.nemesis.freeze()
        for process in self.core:
            self._heal(process)
        for process in (*store.everyone, *store.listeners):
            if process not in self.core:
                self._break(process)

    def end(self):
        """Undo the added faults. The nemesis undoes its own."""
        self._network.cuts.clear()
        self._network.delays.clear()
        for replica in self._store.everyone:
            replica.sync_ms = self._store.plan.sync_ms
            replica.resume()

    def _majority(self, role):
        """While the voters change, only the whole group is sure to contain a majority."""
        store = self._store
        group = [each for each in store.replicas[role] if each.name not in store.cut_for_ever]
        if not store.nemesis.voters_settled(role):
            return group
        self._random.shuffle(group)
        if self._random.random() < 0.8:  # faults of followers rarely matter
            first = store.leader(role) or store.by_rank(role)[0]
            group.sort(key=lambda replica: replica is first)
        return group[: store.members(role) // 2 + 1]

    def _heal(self, process):
        if isinstance(process, Replica):
            process.sync_ms, process.clock.wall_ahead_ms = self._store.plan.sync_ms, 0
        process.resume()
        process.start()
        for other in self.core:
            self._network.cuts.pop((process.name, other.name), None)

    def _break(self, victim):
        kind = self._random.choices(list(KINDS), list(KINDS.values()))[0]
        if isinstance(victim, Replica) and victim.sync_ms > self._store.plan.sync_ms:
            kind = "slow_disk"
        if kind != "none" and (isinstance(victim, Replica) or kind != "slow_disk"):
            detail = getattr(self, f"_{kind}")(victim) or ""
            self._added.append(f"{kind} {victim.name} {detail}".strip())
            self._store.nemesis.happened(f"lasting_{kind}", victim.name, detail)

    def _crash(self, victim):
        victim.crash()

    def _pause(self, victim):
        if victim.alive:
            victim.pause()

    def _slow_disk(self, victim):
        victim.sync_ms = self._duration(SLOW_DISK)
        return f"{victim.sync_ms:.0f} ms"

    def _slow_links(self, victim):
        return self._delay(victim, self._others(victim))

    def _slow_link(self, victim):
        other = self._needed_by(victim)
        return f"{other} {self._delay(victim, [other])}"

    def _cut(self, victim):
        other = self._needed_by(victim)
        self._network.cut(victim.name, other)
        self._network.cut(other, victim.name)
        return other

    def _one_way(self, victim):
        source, target = self._random.sample((victim.name, self._needed_by(victim)), 2)
        self._network.cut(source, target)
        return f"{source}>{target}"

    def _tangle(self, victim):
        """Several faults on the links of one process."""
        kinds = self._random.choices((self._cut, self._one_way, self._slow_link), k=4)
        return f"({'; '.join(kind(victim) for kind in kinds)})"

    def _delay(self, victim, others):
        delay_ms = self._duration(SLOW_LINK)
        for other in others:
            self._network.delays[victim.name, other] = delay_ms
            self._network.delays[other, victim.name] = delay_ms
        return f"{delay_ms:.0f} ms"

    def _needed_by(self, victim):
        """The other end of a link, most often a leader or the core's frontend."""
        store = self._store
        leaders = [store.leader(role) or store.by_rank(role)[0] for role in store.replicas]
        likely = [each.name for each in (*leaders, self.frontend) if each is not victim]
        return self._random.choice(likely * 4 + self._others(victim))

    def _others(self, victim):
        return [name for name in self._store.names if name != victim.name]

    def _duration(self, span):
        return self._store.plan.timeout_ms * self._random.uniform(*span)
