"""Changes the vote and the log, always both in memory and in the step's transaction."""

import json
from collections.abc import Sequence

from emporium.core.replication import messages as m
from emporium.core.replication.effects import VotedFor
from emporium.core.replication.feature_levels import levels
from emporium.core.replication.log.halting import conflict
from emporium.core.replication.log.log import Log, LogBroken
from emporium.core.replication.membership.bootstrap import voters_of
from emporium.core.replication.outbox import Outbox
from emporium.core.replication.state import ReplicaState


def raise_fence(replica: ReplicaState, outbox: Outbox, level: int) -> None:
    """Raise the journal's format, so that releases without feature level `level` cannot open it.

    This happens in the transaction that first stores an entry or snapshot of that level. Waiting
    for the entry to commit would be too late: an older release could open the journal meanwhile,
    and would skip the entry.
    """
    if level > replica.fence:
        replica.fence = outbox.persist().fence = level


class LogWriter:
    """The only writer of a replica's vote and log entries. `Applier` handles snapshots."""

    def __init__(self, replica: ReplicaState, outbox: Outbox) -> None:
        self.replica, self.outbox = replica, outbox

    def vote(self, epoch: int, candidate: int) -> None:
        """Vote for `candidate` in `epoch`; the vote is on stable storage before anything is
        sent."""
        voted_for = VotedFor(epoch, candidate)
        if voted_for != self.replica.voted_for:
            self.replica.voted_for = voted_for
            self.outbox.persist().voted_for = voted_for

    def use_bootstrap_entry(self, bootstrap: m.Entry) -> None:
        """Initialize the in-memory log, group id, lease length and voters from the bootstrap entry.
        Nothing is written to disk."""
        replica = self.replica
        replica.bootstrap, replica.group = bootstrap, bootstrap.chain
        replica.lease_ms = float(json.loads(bootstrap.command)["lease_ms"])
        replica.log = Log([bootstrap])
        replica.voters.rebase(tuple(voters_of(bootstrap)))

    def begin(self, bootstrap: m.Entry) -> None:
        """Start an empty replica's log with the bootstrap entry, and persist that entry."""
        self.use_bootstrap_entry(bootstrap)
        self.outbox.persist().bootstrap = bootstrap
        self._store(bootstrap)

    def append(self, kind: str, command: str = "") -> m.Entry:
        """Append a new entry of the current epoch, as its leader."""
        replica = self.replica
        entry = replica.log.make(replica.epoch, kind, command)
        replica.voters.add(entry)
        self._store(entry)
        return entry

    def take(self, entries: Sequence[m.Entry]) -> None:
        """Append another replica's entries, truncating any local entries that conflict with them.

        Raises Halt if a conflicting entry is committed, and LogBroken if two entries with the same
        epoch and index differ.
        """
        log = self.replica.log
        for entry in entries:
            if entry.index <= log.base_index:
                continue
            if entry.index <= log.last_index:
                own = log.entry(entry.index)
                if own.epoch == entry.epoch:
                    if own.chain != entry.chain:
                        raise LogBroken(f"entry {entry.index} differs from the leader's")
                    continue
                self._truncate_from(entry.index)
            log.add(entry)
            self.replica.voters.add(entry)
            self._store(entry)

    def _store(self, entry: m.Entry) -> None:
        raise_fence(self.replica, self.outbox, levels.of_entry(entry))
        self.outbox.persist().entries.append(entry)

    def _truncate_from(self, index: int) -> None:
        replica = self.replica
        if index <= replica.commit:
            raise conflict(f"entry {index}")
        replica.log.truncate_from(index)
        replica.voters.truncate_from(index)
        replica.durable = min(replica.durable, index - 1)
        persist = self.outbox.persist()
        persist.entries = [entry for entry in persist.entries if entry.index < index]
        first = persist.truncate_from
        persist.truncate_from = index if first is None else min(first, index)
        self.outbox.report("log_truncated", f"from {index}")
