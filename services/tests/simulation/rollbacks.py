"""A follower returns with an older copy of its disk (PROTOCOL 1.17).

Only the leader that received the lost acknowledgements can detect this. With any other replica, the
copy could form a majority that has lost orders, which `test_rollback.py` covers. The follower is
therefore cut off from the others until it has halted, and its disk is erased if that leadership
ends first.
"""

from copy import deepcopy

POLL_MS = 1.0
DETECTION_TIMEOUTS = 8


class Rollback:
    """Copies the disk now, and returns to that copy a little later."""

    def __init__(self, store, spares, victim):
        self.store, self.world, self.spares, self.victim = store, store.world, spares, victim
        self.copy = deepcopy(victim.journal, {id(store): store})
        self.last_index = victim.state.log.last_index
        self.world.after(self.world.between(0.2, 1.0) * store.plan.timeout_ms, self._begin)

    def _begin(self):
        store, victim = self.store, self.victim
        self.leader = leader = store.leader(victim.role)
        if store.nemesis.stopped or leader in (None, victim) or not victim.alive:
            return
        self.epoch = leader.state.epoch
        progress = leader.node.core.replicator.tracker.progress(victim.replica)
        if (
            self.spares.left(victim.role) < 1
            or not self.spares.settled(victim.role)
            or {progress.incarnation, victim.incarnation} != {self.copy.incarnation}
            or {victim.state.epoch, self.copy.durable().voted_for.epoch} != {self.epoch}
            or progress.match <= self.last_index
        ):
            return
        store.nemesis.happened("roll_back", victim.name)
        self.spares.without_disk.add(victim)
        victim.crash()
        victim.journal, victim.rolled_back_under = self.copy, leader
        victim.start()
        self._watch(self.world.now + DETECTION_TIMEOUTS * store.plan.timeout_ms)

    def _watch(self, deadline):
        victim, leader = self.victim, self.leader
        if victim.rolled_back_under is None:
            return
        leads = leader.alive and leader.state.leading and leader.state.epoch == self.epoch
        if leads and self.world.now < deadline:
            self.world.after(POLL_MS, self._watch, deadline)
            return
        victim.crash()
        victim.journal.erase()
        victim.rolled_back_under = None
        victim.start()
