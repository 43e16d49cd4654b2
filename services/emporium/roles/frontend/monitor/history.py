"""The cluster history: the numbered changes of the last ten minutes, shared by all frontends.

The longest-running frontend, the *historian*, maintains it, and the others fetch new changes from
there. If the historian fails, the next oldest frontend takes over and adds its own recent
observations. A new frontend copies the history, and discards its observations from startup. A
store's first frontend starts the history once it knows the leaders. The state at that time is the
baseline (`known`), and does not count as a change. Under `emporium up`, the history also outlasts
the last frontend (`saved_history.py`).

This module does no I/O. Times are passed in as Unix time in ms, and callers hold a lock.
"""

from collections import deque
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from itertools import chain
from typing import Final

from msgspec.structs import replace

from emporium.core.contracts.messages.frontend_reports import HistoryChange, HistoryPart

WINDOW_MS: Final = 600_000
MOST_CHANGES: Final = 2_048
SAME_MS: Final = 5_000
"""The interval within which two equal changes count as one. Frontends observe the same change at
different times, and a new historian must not add it to the history again."""
OUTAGE, RECOVERY = "outage", "recovery"
STATES: Final[Mapping[str, str]] = {
    "leader": "leader",
    "healthy": "alive",
    "silent": "alive",
    OUTAGE: "selling",
    RECOVERY: "selling",
}
"""The kinds of change that make up the baseline, each mapped to the property that it sets."""


@dataclass(frozen=True, slots=True)
class ObservedChange:
    """A change as one frontend has observed it. `replica` is -1 for a whole role."""

    at: int
    what: str
    role: str
    replica: int
    epoch: int = 0
    detail: str = ""


class History:
    """One frontend's copy of the cluster history."""

    def __init__(self) -> None:
        self.began = 0
        self.changes: deque[HistoryChange] = deque(maxlen=MOST_CHANGES)
        self.last_number = 0
        self._known: dict[tuple[str, str, int], HistoryChange] = {}

    def begin(self, now: int, known: Iterable[ObservedChange]) -> None:
        """Start a history with `known` as its baseline."""
        self.began = now
        for each in known:
            self._remember(_numbered(each, 0, now))

    def take_over(self, part: HistoryPart) -> None:
        """Replace this history with the complete history of another frontend."""
        self.began, self.last_number = part.began, 0
        self.changes.clear()
        self._known.clear()
        for each in part.known:
            self._remember(each)
        self.follow(part.changes)

    def follow(self, changes: Iterable[HistoryChange]) -> list[HistoryChange]:
        """Append changes fetched from the historian, and return the changes that were new."""
        new = [each for each in changes if each.number > self.last_number]
        for each in new:
            self._append(each)
        return new

    def add(self, observed: Iterable[ObservedChange]) -> list[HistoryChange]:
        """Add changes that this frontend has observed. Returns them with their numbers."""
        added = []
        for each in observed:
            added.append(_numbered(each, self.last_number + 1, each.at))
            self._append(added[-1])
        return added

    def missing(self, observed: Iterable[ObservedChange]) -> list[ObservedChange]:
        """The observations that the history does not contain yet."""
        return [each for each in observed if not any(_same(each, old) for old in self.changes)]

    def after(self, number: int) -> tuple[HistoryChange, ...]:
        """The changes with a number above `number`."""
        return tuple(each for each in self.changes if each.number > number)

    def known(self) -> tuple[HistoryChange, ...]:
        """The baseline: the leaders and the health of each process before the first change."""
        return tuple(self._known.values())

    def differing(self, states: Iterable[ObservedChange]) -> list[ObservedChange]:
        """The leaders and health states that differ from the newest in this history."""
        newest = {_property(each): each for each in (*self.known(), *self.changes)}
        return [
            each
            for each in states
            if (old := newest.get(_property(each))) is None
            or (old.what, old.replica) != (each.what, each.replica)
            or (each.what == "leader" and old.epoch != each.epoch)
        ]

    def outage_since(self) -> int:
        """The start of the outage that has not ended yet, or 0."""
        for each in chain(reversed(self.changes), self._known.values()):
            if each.what in (OUTAGE, RECOVERY):
                return each.at if each.what == OUTAGE else 0
        return 0

    def expire(self, now: int) -> None:
        """Fold the changes that are older than ten minutes into the baseline."""
        while self.changes and self.changes[0].at < now - WINDOW_MS:
            self._remember(self.changes.popleft())

    def clock_stepped(self, now: int) -> None:
        """Clamp all times to `now` after a jump of the wall clock, so that changes stay in time
        order."""
        self.began = min(self.began, now)
        self._known = {
            key: replace(each, at=min(each.at, now)) for key, each in self._known.items()
        }
        changes = (replace(each, at=min(each.at, now)) for each in self.changes)
        self.changes = deque(changes, MOST_CHANGES)

    def _append(self, change: HistoryChange) -> None:
        if len(self.changes) == MOST_CHANGES:
            self._remember(self.changes.popleft())
        self.changes.append(change)
        self.last_number = change.number

    def _remember(self, change: HistoryChange) -> None:
        if change.what in STATES:
            self._known[_property(change)] = change


def _property(change: HistoryChange | ObservedChange) -> tuple[str, str, int]:
    replica = -1 if change.what == "leader" else change.replica
    return STATES.get(change.what, ""), change.role, replica


def _numbered(observed: ObservedChange, number: int, at: int) -> HistoryChange:
    place = (observed.role, observed.replica, observed.epoch)
    return HistoryChange(number, at, observed.what, *place, observed.detail)


def _same(observed: ObservedChange, old: HistoryChange) -> bool:
    if abs(observed.at - old.at) > SAME_MS:
        return False
    what = (observed.what, observed.role, observed.replica, observed.epoch, observed.detail)
    return what == (old.what, old.role, old.replica, old.epoch, old.detail)
