"""Log sync: an elected candidate fetches the most up-to-date log of its voters (PROTOCOL 1.4).

That log contains every committed entry, because each was stored by a majority, which overlaps the
electing majority. The entries are written in one transaction once all have arrived.

The source may have compacted its log. For example, replica 1 wins the vote of replica 2, whose log
is more up to date, and requests the entries after its own commit index, 5. But 2 only has entries
from 9 on. Replica 1 may hold entries 6 to 8 without knowing that they are committed. It accepts the
batch only if the chain hash of entry 9 follows from its own entry 8, which proves that 6 to 8 are
the same in both logs. Otherwise it lacks entries that 2 cannot send, so it steps down and lets 2
campaign first.
"""

from emporium.core.replication import events as ev
from emporium.core.replication import messages as m
from emporium.core.replication.effects import VotedFor
from emporium.core.replication.log.halting import conflict
from emporium.core.replication.log.log import chain_hash
from emporium.core.replication.outbox import Outbox
from emporium.core.replication.state import PeerState, ReplicaState
from emporium.core.replication.states import State


class LogSync:
    """Fetches a voter's log when this replica is the candidate, and sends the local log when this
    replica is that voter (the source)."""

    def __init__(self, replica: ReplicaState, outbox: Outbox) -> None:
        self.replica, self.outbox = replica, outbox
        self._source: int
        self._entries: list[m.Entry] = []

    def start(self, source: int, epoch: int) -> None:
        """Fetch the log of `source`, which has voted for this replica in `epoch`."""
        self._source, self._entries = source, []
        self.outbox.report("log_sync_started", f"the log of {source} for epoch {epoch}")
        self.outbox.send(source, m.FetchLog(epoch, self.replica.commit))

    def on_fetch_log(self, peer: PeerState, fetch: m.FetchLog) -> ev.Happened:
        """Send a batch of entries to the candidate for which this replica last voted. Other
        requests are ignored, because the log may have changed since an earlier vote."""
        replica, settings = self.replica, self.replica.settings
        if replica.voted_for != VotedFor(fetch.epoch, peer.id):
            return None
        after = max(fetch.after, replica.log.base_index)
        entries = replica.log.after(after, settings.batch_entries, settings.batch_bytes)
        part = m.LogEntries(fetch.epoch, after, entries, replica.log.last_index)
        self.outbox.send(peer.id, part)
        return None

    def on_log_entries(self, peer: PeerState, part: m.LogEntries) -> ev.Happened:
        """Collect a batch of the source's entries, and request the next batch. Raises Halt."""
        replica = self.replica
        if replica.state is not State.SYNCING or peer.id != self._source:
            return None
        if part.epoch != replica.epoch:
            return None
        expected = self._entries[-1].index if self._entries else replica.commit
        if part.after > expected and not self._joins(part):
            return ev.SourceCompacted()
        if part.after < expected:
            return None  # a duplicate
        if not self._entries and part.last_index <= replica.commit:
            # The source's log is more up to date, so it should extend past the local commit index.
            # It does not, which means that the source lacks an entry that is committed here.
            raise conflict(f"entry {replica.commit}")
        self._entries.extend(part.entries)
        reached = self._entries[-1].index if self._entries else part.after
        if reached < part.last_index:
            self.outbox.send(self._source, m.FetchLog(part.epoch, reached))
            return ev.LogPartReceived()
        entries, self._entries = tuple(self._entries), []
        return ev.LogFetched(entries)

    def _joins(self, part: m.LogEntries) -> bool:
        """Whether a batch that starts above the commit index continues the local log (see the
        module docstring)."""
        log = self.replica.log
        if not part.entries or part.after > log.last_index:
            return False
        first, chain = part.entries[0], log.chain_at(part.after)
        return first.chain == chain_hash(chain, first.epoch, first.index, first.kind, first.command)
