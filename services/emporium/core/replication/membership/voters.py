"""Derives the voter set from the log (PROTOCOL 1.5, 1.6).

A voter is an (id, incarnation) pair. A replica that lost its disk has forgotten its votes, so it
returns as a new incarnation. Three kinds of entries change the set, one voter at a time.

ADD and REMOVE take effect when they are appended, as in Raft: each replica uses the newest set in
its log, committed or not. That is safe because any majority before such a change overlaps any
majority after it:

    majority(n) + majority(n + 1) > n + 1

REPLACE swaps a voter's old incarnation for its new incarnation. From the entry's append to its
commit, neither incarnation counts toward a majority. For example, with voters 0, 1 and 2, replica 2
votes for 1 in epoch 5, and loses its disk while the vote is in transit. Leader 0 of epoch 4 does
not know of the vote, and appends entry 9, which replaces "2, old" with "2, new".

- If "2, new" counted at once, 0 and 2 would be a majority, and commit entries in epoch 4. Then the
  late vote arrives, and 1 leads epoch 5 with its own vote and that of "2, old". The two majorities
  share only replica 2, which has forgotten its vote. So 1 lacks those entries, and overwrites them.
- Instead, 0 needs 1 to commit entry 9. If 1 is already campaigning for epoch 5, it rejects the
  entry, and 0 steps down. Otherwise 1 has entry 9 before it campaigns, and no longer counts a vote
  of "2, old".

With an even number of voters, the new incarnation counts from the append. With four voters, for
example, each majority has two of the three unchanged voters, so the old and new majorities share an
unchanged voter.
"""

import json
from collections.abc import Iterable
from dataclasses import dataclass

from emporium.core.replication.log.entry_kinds import check_entry
from emporium.core.replication.messages import ADD, REMOVE, REPLACE, Entry

VoterList = tuple[tuple[int, str], ...]
CHANGES = (ADD, REMOVE, REPLACE)
"""The kinds of entries that change the voter set."""


def majority(size: int) -> int:
    """The smallest quorum size for which any two quorums of `size` voters overlap."""
    return size // 2 + 1


def reached_by_majority(values: Iterable[int], needed: int) -> int:
    """Return the `needed`-th highest of `values`, or 0 if there are fewer than `needed` values."""
    reached = sorted(values, reverse=True)
    return reached[needed - 1] if len(reached) >= needed else 0


def replacement(replica: int, old: str, new: str) -> str:
    """The command of a REPLACE entry."""
    return json.dumps({"replica": replica, "old": old, "new": new})


def addition(replica: int, incarnation: str) -> str:
    """The command of an ADD entry."""
    return json.dumps({"replica": replica, "new": incarnation})


def removal(replica: int, incarnation: str) -> str:
    """The command of a REMOVE entry."""
    return json.dumps({"replica": replica, "old": incarnation})


@dataclass(frozen=True, slots=True)
class VoterChange:
    """An ADD, REMOVE or REPLACE log entry in parsed form."""

    index: int
    kind: str
    replica: int
    incarnation: str  # the new incarnation; empty after a removal


class Voters:
    """The voter set at the end of a log, and the changes that may still be truncated."""

    ids: tuple[int, ...]  # sorted
    majority: int  # the quorum size

    def __init__(self, base: VoterList = ()) -> None:
        """`base` is the initial voter set, from a snapshot or the bootstrap entry."""
        self._base = dict(base)
        self._changes: list[VoterChange] = []
        self._update()

    def _update(self) -> None:
        """Derive the newest set from the base and the changes."""
        self._newest = dict(self._base)
        for change in self._changes:
            _follow(self._newest, change)
        self.ids, self.majority = tuple(sorted(self._newest)), majority(len(self._newest))

    def add(self, entry: Entry) -> None:
        """Record an appended entry if it changes the set. Raises Unsupported."""
        check_entry(entry)
        if entry.kind in CHANGES:
            command = json.loads(entry.command)
            change = VoterChange(
                entry.index, entry.kind, command["replica"], command.get("new", "")
            )
            self._changes.append(change)
            self._update()

    def truncate_from(self, index: int) -> None:
        """Undo the changes of the entries from `index` on."""
        self._changes = [change for change in self._changes if change.index < index]
        self._update()

    def settle(self, index: int) -> None:
        """Fold the committed changes up to `index` into the base. The newest change is kept
        separately, because peers may not know yet that it is committed."""
        while len(self._changes) > 1 and self._changes[0].index <= index:
            _follow(self._base, self._changes.pop(0))

    def rebase(self, base: VoterList, entries: Iterable[Entry] = ()) -> None:
        """Reset to the set of a snapshot or bootstrap entry, and add the changes in `entries`."""
        self._base, self._changes = dict(base), []
        self._update()
        for entry in entries:
            self.add(entry)

    def at(self, index: int) -> VoterList:
        """Return the sorted voter set as of log index `index`."""
        voters = dict(self._base)
        for change in self._changes:
            if change.index <= index:
                _follow(voters, change)
        return tuple(sorted(voters.items()))

    def counts(self, replica: int, incarnation: str, commit: int) -> bool:
        """Whether votes and acknowledgements of this incarnation count, if the log is committed up
        to `commit`. Only the last change of the voter set can be uncommitted, because a leader
        appends a change only after all earlier changes are committed."""
        if self._changes:
            last = self._changes[-1]
            if last.replica == replica and last.kind == REPLACE and last.index > commit:
                return len(self._newest) % 2 == 0 and last.incarnation == incarnation
        return self._newest.get(replica) == incarnation

    def incarnation(self, replica: int) -> str:
        """The newest incarnation of a voter's id, committed or not; empty for a non-voter."""
        return self._newest.get(replica, "")

    def pending(self, commit: int) -> int:
        """The index of a change that is appended but not committed; 0 when there is none."""
        return self._changes[-1].index if self.changing(commit) else 0

    def changing(self, commit: int) -> bool:
        """Whether a change is appended but not committed."""
        return bool(self._changes) and self._changes[-1].index > commit

    def replacing(self, commit: int) -> int:
        """The index of a REPLACE that is appended but not committed; 0 when there is none."""
        return self.pending(commit) if self._changes and self._changes[-1].kind == REPLACE else 0

    def changed_at(self, commit: int) -> int:
        """The index of the newest committed change; 0 when there is none since the base."""
        for change in reversed(self._changes):
            if change.index <= commit:
                return change.index
        return 0


def _follow(voters: dict[int, str], change: VoterChange) -> None:
    """Apply a change to a voter set in place."""
    if change.kind == REMOVE:
        voters.pop(change.replica, None)
    else:
        voters[change.replica] = change.incarnation
