"""The supervisor's copy of the cluster history, which outlasts a restart of every frontend.

The historian sends the new part of its history each second. A frontend that starts while no other
frontend runs continues from this copy. No I/O is done here.
"""

import threading

from msgspec import Struct
from msgspec.structs import replace

from emporium.core.contracts.messages.frontend_reports import HistoryPart
from emporium.roles.frontend.monitor.history import MOST_CHANGES, WINDOW_MS


class SavedHistory(Struct, frozen=True):
    """A history, or its newest part, as of the Unix time `at` in ms."""

    at: int = 0
    part: HistoryPart = HistoryPart(0, (), (), ())


class HistoryKeeper:
    """Joins the parts that historians send. Thread-safe."""

    def __init__(self) -> None:
        self.saved = SavedHistory()
        self._lock = threading.Lock()

    def add(self, new: SavedHistory) -> None:
        """Append a part. It replaces the changes and seconds from its own first entries on, and
        the whole of another history."""
        with self._lock:
            old, part = self.saved.part, new.part
            if old.began == part.began:
                number = part.changes[0].number if part.changes else float("inf")
                second = part.seconds[0].at if part.seconds else float("inf")
                changes = (*(each for each in old.changes if each.number < number), *part.changes)
                seconds = (each for each in old.seconds if new.at - WINDOW_MS <= each.at < second)
                part = replace(
                    part, changes=changes[-MOST_CHANGES:], seconds=(*seconds, *part.seconds)
                )
            self.saved = SavedHistory(new.at, part)
