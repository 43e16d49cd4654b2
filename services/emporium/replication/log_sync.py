"""Log sync: a candidate fetches the most up-to-date log of its vote majority (PROTOCOL 1.4).

That log holds every committed entry: each was on the disks of a majority, which meets the vote
majority in at least one voter. The entries are written in one transaction when all are here.

How a synced log joins the own one, by the example of replicas 0, 1 and 2. Replica 1 has won the
votes of 2, whose log ends later, and asks it for the entries after its own commit index, 5. But 2
has compacted its log and keeps entries from 9 on, so its first part begins after 8. Replica 1 may
hold entries 6, 7 and 8 without knowing that they are committed. Its log goes on with that part only
if the chain hash of entry 9 follows from its own entry 8: then 6 to 8 are the same in both logs. If
they aren't, or aren't there, entries are missing that 2 can't send; 1 steps down, and leaves the
next campaign to 2, which has them.
"""

from __future__ import annotations

from emporium.replication import events as ev
from emporium.replication import messages as m
from emporium.replication._halting import conflict
from emporium.replication.effects import VotedFor
from emporium.replication.log import chain_hash
from emporium.replication.outbox import Outbox
from emporium.replication.state import PeerState, ReplicaState
from emporium.replication.states import State


class LogSync:
    """Both sides of log sync: the candidate, and the source that has voted for it."""

    def __init__(self, replica: ReplicaState, outbox: Outbox) -> None:
        """Nothing is fetched."""
        self.replica, self.outbox = replica, outbox
        self._source: int
        self._entries: list[m.Entry] = []

    def start(self, source: int, epoch: int) -> None:
        """Fetch the log of `source`, which has voted for this replica in `epoch`."""
        self._source, self._entries = source, []
        self.outbox.report("log_sync_started", f"the log of {source} for epoch {epoch}")
        self.outbox.send(source, m.FetchLog(epoch, self.replica.commit))

    def on_fetch_log(self, peer: PeerState, fetch: m.FetchLog) -> ev.Happened:
        """A candidate fetches this log. It gets it only while this replica's newest vote is the one
        for it: after a newer vote the log may change."""
        replica, settings = self.replica, self.replica.settings
        if replica.voted_for != VotedFor(fetch.epoch, peer.id):
            return None
        after = max(fetch.after, replica.log.base_index)
        entries = replica.log.after(after, settings.batch_entries, settings.batch_bytes)
        part = m.LogEntries(fetch.epoch, after, entries, replica.log.last_index)
        self.outbox.send(peer.id, part)
        return None

    def on_log_entries(self, peer: PeerState, part: m.LogEntries) -> ev.Happened:
        """A part of the source's log is here. Raises Halt."""
        replica = self.replica
        if replica.state is not State.SYNCING or peer.id != self._source:
            return None
        if part.epoch != replica.epoch:
            return None
        expected = self._entries[-1].index if self._entries else replica.commit
        if part.after > expected and not self._joins(part):
            return ev.SourceCompacted()
        if part.after < expected:
            return None  # a part that came twice
        if not self._entries and part.last_index <= replica.commit:
            # A more up-to-date log would continue the committed entries.
            raise conflict(f"entry {replica.commit}")
        self._entries.extend(part.entries)
        reached = self._entries[-1].index if self._entries else part.after
        if reached < part.last_index:
            self.outbox.send(self._source, m.FetchLog(part.epoch, reached))
            return ev.LogPartReceived()
        entries, self._entries = tuple(self._entries), []
        return ev.LogFetched(entries)

    def _joins(self, part: m.LogEntries) -> bool:
        """Whether a first part that begins above the own commit index goes on from the own log (see
        the module)."""
        log = self.replica.log
        if not part.entries or part.after > log.last_index:
            return False
        first, chain = part.entries[0], log.chain_at(part.after)
        return first.chain == chain_hash(chain, first.epoch, first.index, first.kind, first.command)
