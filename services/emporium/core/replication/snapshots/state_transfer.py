"""State transfer: fetches ledger rows and a snapshot from another replica (PROTOCOL 1.14).

It is used by an empty replica that joins an existing group, and by a follower that lacks entries
which the leader has compacted.

The receiver requests one part at a time. First come the missing rows, page by page. Each row is
checked against its predecessor, and rows are written in batches (`incoming_rows`). The last page
comes with a snapshot (`head`) of that moment. Once everything is on disk, normal replication
continues after the snapshot. Checking a page takes as long as reading it, so the receiver requests
the next page first, and both replicas work concurrently.

For example, replica 0 has 10,000,000 rows and keeps adding more, while replica 2 has 9,000,000.
Replica 2 requests the rows after row 9,000,000, and includes that row's digest, so that 0 can
verify that they share this prefix. If 2 restarts after 100 pages, it resumes after the last row on
its disk. The page that reaches the newest row, by then 10,012,345, carries a snapshot that covers
exactly these rows. A snapshot that was requested separately would cover rows that 2 lacks.

Committed state is the same at every replica, so any member of the group can be the source, even
before there is a leader.
"""

import math

from emporium.core.replication import events as ev
from emporium.core.replication import messages as m
from emporium.core.replication.log.applier import Applier
from emporium.core.replication.log.halting import conflict
from emporium.core.replication.log.log import part_of, wire_bytes
from emporium.core.replication.membership.bootstrap import digest_of
from emporium.core.replication.outbox import Outbox
from emporium.core.replication.snapshots.incoming_rows import IncomingRows
from emporium.core.replication.state import PeerState, ReplicaState
from emporium.core.replication.states import State

_NO_SNAPSHOT = (0, "", 0)
_MOST_ROWS = 1_024  # per message; a busy CPU needs 25 ms to check this many
# The size limit of one message's rows. It also bounds the receiver's work: if the rows are cart
# orders, this much text adds up to 10,000 lookup keys to the row table's index.
_MAX_CHARACTERS = 160 * 1024


class StateTransfer:
    """Fetches a peer's state for this replica, and sends the local state to peers that
    request it."""

    def __init__(self, replica: ReplicaState, outbox: Outbox, applier: Applier) -> None:
        self.replica, self.outbox, self.applier = replica, outbox, applier
        self._bootstrap: m.Entry | None = None
        self._source = -1
        # The local row count when the transfer began. The source has compacted its log beyond these
        # rows, so it must have them.
        self._covered_rows = 0
        self._rows: IncomingRows
        self.waiting: m.StatePart | None = None  # a page whose rows are checked in the next step
        self._snapshot_id: tuple[int, str, int]  # (index, chain, total) of the arriving snapshot
        self._parts: list[str]
        self._arrived: int  # characters of snapshot text received
        self._state: m.Snapshot | None  # the complete snapshot, whose rows may still be unwritten
        self.writing = False  # a batch is being written; nothing is requested meanwhile
        self._outgoing_snapshots: dict[int, m.Snapshot] = {}  # snapshots being sent, by receiver

    # --- the receiver ---

    def fetch(self, missing: ev.StateMissing) -> None:
        """Start a transfer from this source, unless another source is already sending.

        A repeated call for the same source retries an unanswered request. A new transfer waits
        until this replica has applied all its committed entries, so that the source's check of the
        last local row covers them too.
        """
        replica = self.replica
        silent = replica.now - replica.state_received
        if (missing.source, missing.bootstrap) == (self._source, self._bootstrap):
            if silent > 2 * replica.settings.heartbeat_interval_ms and not self.writing:
                self._ask()
        elif silent > replica.timeout and self.applier.behind <= 0:
            self._bootstrap, self._source = missing.bootstrap, missing.source
            self._covered_rows = self.applier.machine.rows.length
            replica.state_received = replica.now
            self._go_on_after(self.applier.machine.rows.fetched_up_to())
            self.outbox.report("state_fetched", f"from replica {missing.source}")
            self._ask()

    def follow(self, leader: int) -> None:
        """Abandon a transfer from a former leader, which may be too slow to ever finish it. The
        current leader then sends the missing entries, or a new transfer resumes after the rows that
        are already on disk."""
        if self._bootstrap is None and self._source not in (-1, leader) and not self.writing:
            self._stop()

    def _go_on_after(self, number: int) -> None:
        """Fetch the rows after row `number`."""
        self.waiting = None
        rows, batch_rows = self.applier.machine.rows, self.replica.settings.batch_rows
        self.applier.drain()
        self._rows = IncomingRows(rows, number, batch_rows)
        self._begin_snapshot(_NO_SNAPSHOT)

    def _begin_snapshot(self, snapshot_id: tuple[int, str, int]) -> None:
        self._snapshot_id, self._parts, self._arrived, self._state = snapshot_id, [], 0, None

    def _ask(self) -> None:
        group, last, text = self.replica.group, self._rows.last, self._rows.text
        if self._bootstrap is not None:
            group = self._bootstrap.chain
        if self.waiting is not None:
            last, text = last + len(self.waiting.rows), self.waiting.rows[-1]
        ask = m.FetchState(group, last, digest_of(text), self._snapshot_id[0], self._arrived)
        self.outbox.send(self._source, ask)

    def _stop(self) -> None:
        self._bootstrap, self._source, self.replica.state_received = None, -1, -math.inf
        self.replica.state_rows = 0
        self.waiting = None
        self.writing = False

    def on_part(self, peer: PeerState, part: m.StatePart) -> ev.Happened:
        """Collect rows and snapshot text, and then request the next part or write the batch."""
        replica, bootstrap = self.replica, self._bootstrap
        empty = replica.state is State.EMPTY
        if peer.id != self._source or self.writing or empty != (bootstrap is not None):
            return None
        if part.group != (bootstrap.chain if bootstrap else replica.group):
            return None
        self.take_waiting()
        if part.after != self._rows.last or not self._goes_on(part):
            return None  # a duplicate or late part
        replica.state_received = replica.now
        replica.state_rows = max(part.length - part.after - len(part.rows), 0)
        if not part.rows and not part.index:
            self._differs(part.length)
            return None
        if part.rows and not part.index and len(part.rows) < self._rows.room:
            self.waiting = part
            self._ask()
            return None
        if part.rows and not self._take_rows(part):
            return None
        if part.index:
            self._collect_snapshot(part)
        if self._state is None and self._rows.room > 0:
            self._ask()
            return None
        self.writing = True
        return self.go_on()

    def take_waiting(self) -> None:
        """Check and buffer the received page in `waiting`, which `on_part` set aside so that it
        could request the next page first."""
        if self.waiting is not None:
            part, self.waiting = self.waiting, None
            self._take_rows(part)

    def go_on(self) -> ev.Happened:
        """Write the next chunk once the previous chunk is on disk, or finish the transfer.

        This replica's own unwritten rows come first, because the snapshot covers them too.
        """
        if not self.writing:
            return None
        if self.applier.drain():
            self.replica.state_received = self.replica.now
            return None
        if self._rows.waiting:
            self.replica.state_received = self.replica.now
            self._rows.write(self.outbox.persist())
            return None
        self.writing = False
        if self._state is None:
            self._ask()
            return None
        fetched = ev.StateFetched(self._bootstrap, self._state)
        self._begin_snapshot(_NO_SNAPSHOT)
        self._stop()
        return fetched

    def _goes_on(self, part: m.StatePart) -> bool:
        """Whether the part continues the arriving snapshot text, or starts another snapshot."""
        same = (part.index, part.chain, part.total) == self._snapshot_id
        return part.offset == (self._arrived if same else 0)

    def _differs(self, length: int) -> None:
        """Handle a source that lacks this replica's last row, or has a different row at that
        position. `length` is the source's row count.

        An earlier, unfinished transfer may have left rows on disk beyond this replica's applied
        state. If the source has fewer rows, it is lagging, for example after a restart, so continue
        after the last row that both have. Otherwise the leftover rows came from another group, so
        start again after the last applied row. Also start there if the source has no rows.

        Raises Halt if the source lacks a row of the local state that it must have.
        """
        rows = self.applier.machine.rows
        own, last = rows.length, self._rows.last
        if last == own > 0 and length and (length >= own or own == self._covered_rows):
            raise conflict(f"row {own}")
        if last == own:
            detail = f"replica {self._source} has another row {own}, or none"
            self.outbox.report("state_refused", detail)
            self._stop()
            return
        self._go_on_after(min(length, rows.fetched_up_to()) if own < length < last else own)
        self._ask()

    def _take_rows(self, part: m.StatePart) -> bool:
        """Buffer a page of rows. If they are not valid successors, abort and return False."""
        try:
            self._rows.take(part.rows)
        except ValueError as error:
            self.outbox.report("state_refused", str(error)[:200])
            self._stop()
            return False
        return True

    def _collect_snapshot(self, part: m.StatePart) -> None:
        """Collect a part of the snapshot text, and assemble the snapshot after the last part."""
        if (part.index, part.chain, part.total) != self._snapshot_id:
            self._begin_snapshot((part.index, part.chain, part.total))
        self._parts.append(part.data)
        self._arrived += len(part.data)
        if self._arrived >= part.total:
            text, rows = "".join(self._parts), part.length
            self._state = m.Snapshot(
                part.index, part.entry_epoch, part.chain, part.voters, text, rows
            )

    # --- the source ---

    def on_fetch(self, peer: PeerState, fetch: m.FetchState) -> ev.Happened:
        """Send the next part of the local state."""
        replica = self.replica
        if fetch.group != replica.group or not replica.applied:
            return None
        rows = self.applier.machine.rows
        snapshot = self._outgoing_snapshots.pop(peer.id, None) if fetch.index else None
        texts: tuple[str, ...] = ()
        if snapshot is None or snapshot.index != fetch.index:
            if digest_of(rows.known_text(fetch.after)) != fetch.digest:
                self.outbox.send(peer.id, self._part(fetch, None, (), 0))
                return None
            texts = self._rows_after(fetch.after)
            complete = fetch.after + len(texts) == rows.length
            snapshot, offset = self.applier.snapshot() if complete else None, 0
        else:
            offset = fetch.offset
        part = self._part(fetch, snapshot, texts, offset)
        if snapshot is not None and offset + len(part.data) < part.total:
            self._outgoing_snapshots[peer.id] = snapshot
        self.outbox.send(peer.id, part)
        return None

    def _rows_after(self, after: int) -> tuple[str, ...]:
        """Return as many rows after row `after` as fit in one message."""
        rows, size = self.applier.machine.rows, self.replica.settings.part_bytes
        page = rows.after(after, rows.length, _MOST_ROWS, _MAX_CHARACTERS)
        while len(page) > 1 and wire_bytes("".join(page)) > size:
            page = page[: len(page) // 2]
        return tuple(page)

    def _part(
        self, fetch: m.FetchState, snapshot: m.Snapshot | None, rows: tuple[str, ...], offset: int
    ) -> m.StatePart:
        most, length = self.replica.settings.part_bytes, self.applier.machine.rows.length
        at = snapshot or m.Snapshot(0, 0, "", (), "", length)
        return m.StatePart(
            group=self.replica.group,
            after=fetch.after,
            rows=rows,
            index=at.index,
            entry_epoch=at.epoch,
            chain=at.chain,
            voters=at.voters,
            length=at.rows,
            offset=offset,
            total=len(at.head),
            data=part_of(at.head, offset, most),
        )
