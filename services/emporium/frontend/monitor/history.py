"""The history of the cluster: numbered changes of the last ten minutes, the same for every viewer.

One frontend keeps it: the one that has run for the longest time. The others fetch what is new. When
the historian is gone, the next oldest continues with what it has observed itself meanwhile. So a
frontend that starts finds the history, and its own start adds nothing to it. The first frontend of
a store begins one when it knows the leaders; what was so then isn't a change, but `known`.

Pure: time comes in as an argument, in ms since 1970, and callers hold a lock.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Final

from msgspec.structs import replace

from emporium.contracts._messages.frontend_reports import HistoryChange, HistoryPart

WINDOW_MS: Final = 600_000
MOST_CHANGES: Final = 2_048
SAME_MS: Final = 5_000
"""Two frontends observe one change at different moments; the second one, within this time, is left
out when the other frontend takes over."""
STATES: Final[Mapping[str, str]] = {"leader": "leader", "healthy": "alive", "silent": "alive"}
"""The changes that say how things were before the first one that is shown, by what they are
about."""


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
    """The changes that a frontend knows."""

    def __init__(self) -> None:
        """No history has begun."""
        self.began = 0
        self.changes: deque[HistoryChange] = deque(maxlen=MOST_CHANGES)
        self.last_number = 0
        self._known: dict[tuple[str, str, int], HistoryChange] = {}

    def begin(self, now: int, known: Iterable[ObservedChange]) -> None:
        """Begin a history in which `known` is so already."""
        self.began = now
        for each in known:
            self._remember(_numbered(each, 0, now))

    def take_over(self, part: HistoryPart) -> None:
        """Take over the whole history of another frontend."""
        self.began, self.last_number = part.began, 0
        self.changes.clear()
        self._known.clear()
        for each in part.known:
            self._remember(each)
        self.follow(part.changes)

    def follow(self, changes: Iterable[HistoryChange]) -> list[HistoryChange]:
        """Add the historian's further changes. Returns those that are new here."""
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
        """Those of this frontend's observations that the historian hasn't added."""
        return [each for each in observed if not any(_same(each, old) for old in self.changes)]

    def after(self, number: int) -> tuple[HistoryChange, ...]:
        """The changes with a higher number."""
        return tuple(each for each in self.changes if each.number > number)

    def known(self) -> tuple[HistoryChange, ...]:
        """What was so before the first change."""
        return tuple(self._known.values())

    def expire(self, now: int) -> None:
        """Forget what is older than ten minutes, but not how it left things."""
        while self.changes and self.changes[0].at < now - WINDOW_MS:
            self._remember(self.changes.popleft())

    def clock_stepped(self, now: int) -> None:
        """Date nothing in the future, so that later changes follow earlier changes."""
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
            replica = -1 if change.what == "leader" else change.replica
            self._known[STATES[change.what], change.role, replica] = change


def _numbered(observed: ObservedChange, number: int, at: int) -> HistoryChange:
    place = (observed.role, observed.replica, observed.epoch)
    return HistoryChange(number, at, observed.what, *place, observed.detail)


def _same(observed: ObservedChange, old: HistoryChange) -> bool:
    if abs(observed.at - old.at) > SAME_MS:
        return False
    what = (observed.what, observed.role, observed.replica, observed.epoch, observed.detail)
    return what == (old.what, old.role, old.replica, old.epoch, old.detail)
