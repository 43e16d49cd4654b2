"""Fetching the state from another replica: by an empty one whose group is formed, and by one that
was away so long that the leader no longer keeps the entries that it lacks (PROTOCOL 1.14).

The replica that lacks the state asks for one part after the other. First come the rows that it
lacks, page by page; each row must follow the one before. They are written in batches
(`incoming_rows`). With the last rows comes the head, as it is at that moment. When everything is on
the disk, the entries after the head come as they do always. To check a page takes as long as to
read it: so the next one is asked for first, and both replicas work at the same time.

By the example of replicas 0 and 2. Replica 0 has 10,000,000 rows, and makes more all the time.
Replica 2 has 9,000,000. It asks for those after row 9,000,000, and names the digest of that row's
text, so that 0 sees that both have the same ones up to there. If 2 is restarted after 100 pages, it
asks for the rows after the last one on its disk. The page that reaches the last row of the moment,
10,012,345, brings the head that counts so many. A head that came by itself would count rows that 2
lacks.

What is committed is the same at every replica. So the state may come from any member of the group,
and before there is a leader.
"""

from __future__ import annotations

import math

from emporium.replication import events as ev
from emporium.replication import messages as m
from emporium.replication._halting import conflict
from emporium.replication.applier import Applier
from emporium.replication.bootstrap import digest_of
from emporium.replication.incoming_rows import IncomingRows
from emporium.replication.log import part_of, wire_bytes
from emporium.replication.outbox import Outbox
from emporium.replication.state import PeerState, ReplicaState
from emporium.replication.states import State

_NO_HEAD = (0, "", 0)
_MOST_ROWS = 1_024  # of one part: a busy processor needs 25 ms to check them
_MAX_CHARACTERS = 160 * 1024  # of those rows: carts of this size have up to 10,000 keys


class StateTransfer:
    """Both sides: the replica that lacks the state, and the one that sends it."""

    def __init__(self, replica: ReplicaState, outbox: Outbox, applier: Applier) -> None:
        """Nothing is fetched yet."""
        self.replica, self.outbox, self.applier = replica, outbox, applier
        self._bootstrap: m.Entry | None = None
        self._source = -1
        self._covered_rows = 0  # the own rows when the source had compacted beyond them
        self._rows: IncomingRows
        self.waiting: m.StatePart | None = None  # its rows are taken in the next step
        self._head: tuple[int, str, int]  # (index, chain, total) of the one that is arriving
        self._parts: list[str]
        self._arrived: int  # characters
        self._state: m.Snapshot | None  # complete, but perhaps not all rows are written
        self.writing = False  # one piece after the other; nothing is asked for meanwhile
        self._heads: dict[int, m.Snapshot] = {}  # on their way, by receiver

    # --- the replica that lacks the state ---

    def fetch(self, missing: ev.StateMissing) -> None:
        """Fetch the state from this source, unless another one sends it already. Named again: ask
        once more for what didn't come. Committed entries are applied first, so that the source
        compares their rows with its own."""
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
        current leader then sends the missing entries, or a new transfer continues from the disk."""
        if self._bootstrap is None and self._source not in (-1, leader) and not self.writing:
            self._stop()

    def _go_on_after(self, number: int) -> None:
        """Fetch the rows after row `number`."""
        self.waiting = None
        rows, batch_rows = self.applier.machine.rows, self.replica.settings.batch_rows
        self.applier.drain()
        self._rows = IncomingRows(rows, number, batch_rows)
        self._begin_head(_NO_HEAD)

    def _begin_head(self, head: tuple[int, str, int]) -> None:
        self._head, self._parts, self._arrived, self._state = head, [], 0, None

    def _ask(self) -> None:
        group, last, text = self.replica.group, self._rows.last, self._rows.text
        if self._bootstrap is not None:
            group = self._bootstrap.chain
        if self.waiting is not None:
            last, text = last + len(self.waiting.rows), self.waiting.rows[-1]
        ask = m.FetchState(group, last, digest_of(text), self._head[0], self._arrived)
        self.outbox.send(self._source, ask)

    def _stop(self) -> None:
        self._bootstrap, self._source, self.replica.state_received = None, -1, -math.inf
        self.replica.state_rows = 0
        self.waiting = None
        self.writing = False

    def on_part(self, peer: PeerState, part: m.StatePart) -> ev.Happened:
        """Take the rows, and collect the head. Ask for the next part, or write what was taken."""
        replica, bootstrap = self.replica, self._bootstrap
        empty = replica.state is State.EMPTY
        if peer.id != self._source or self.writing or empty != (bootstrap is not None):
            return None
        if part.group != (bootstrap.chain if bootstrap else replica.group):
            return None
        self.take_waiting()
        if part.after != self._rows.last or not self._goes_on(part):
            return None  # a part that came twice, or late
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
            self._take_head(part)
        if self._state is None and self._rows.room > 0:
            self._ask()
            return None
        self.writing = True
        return self.go_on()

    def take_waiting(self) -> None:
        """Take the rows that came with an earlier step."""
        if self.waiting is not None:
            part, self.waiting = self.waiting, None
            self._take_rows(part)

    def go_on(self) -> ev.Happened:
        """Write the next piece, when the one before it is on the disk. The state is here when
        everything is. This replica's own rows come first: the state counts them too."""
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
        self._begin_head(_NO_HEAD)
        self._stop()
        return fetched

    def _goes_on(self, part: m.StatePart) -> bool:
        """Whether this is the next part of the head that is arriving, or the first of another."""
        same = (part.index, part.chain, part.total) == self._head
        return part.offset == (self._arrived if same else 0)

    def _differs(self, length: int) -> None:
        """The source doesn't have the row where this replica goes on. If it has `length` rows,
        which are fewer, it lags, as after a restart: go on after the last one that both have.
        Otherwise the rows above the own state are left of another group: begin after that. (So does
        a replica whose source is an older program, which names 0 rows.) Raises Halt if the source
        lacks a row of the own state that it must have."""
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
        """Take a page of rows, if they follow."""
        try:
            self._rows.take(part.rows)
        except ValueError as error:
            self.outbox.report("state_refused", str(error)[:200])
            self._stop()
            return False
        return True

    def _take_head(self, part: m.StatePart) -> None:
        """Add a part of the head. With the last one there is a state."""
        if (part.index, part.chain, part.total) != self._head:
            self._begin_head((part.index, part.chain, part.total))
        self._parts.append(part.data)
        self._arrived += len(part.data)
        if self._arrived >= part.total:
            head, rows = "".join(self._parts), part.length
            self._state = m.Snapshot(
                part.index, part.entry_epoch, part.chain, part.voters, head, rows
            )

    # --- the replica that has it ---

    def on_fetch(self, peer: PeerState, fetch: m.FetchState) -> ev.Happened:
        """Send the next part of the own state."""
        replica = self.replica
        if fetch.group != replica.group or not replica.applied:
            return None
        rows = self.applier.machine.rows
        snapshot = self._heads.pop(peer.id, None) if fetch.index else None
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
            self._heads[peer.id] = snapshot
        self.outbox.send(peer.id, part)
        return None

    def _rows_after(self, after: int) -> tuple[str, ...]:
        """The next rows, as many as one message takes."""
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
