"""A log file of the kills, starts, pauses and resumes of a running store's processes.

All of these actions go through `Launcher`, which appends a line for each, so the file covers every
CLI command. The supervisor (`emporium up`) forwards the lines to the frontends for their cluster
event history.
"""

import contextlib
import json
from collections import deque
from dataclasses import asdict, dataclass
from pathlib import Path

from emporium.core.ops.clock import SYSTEM

KEPT = 256


@dataclass(frozen=True, slots=True)
class ProcessEvent:
    """An action on a process. `at` is the Unix time in ms, and `number` the event's line number in
    the file, counted from 1."""

    number: int
    at: int
    what: str
    name: str


def add_event(path: Path, what: str, name: str) -> None:
    """Append an event. If the write fails, for example on a full disk, the event is dropped
    silently, so that the kill or start that it describes still succeeds."""
    line = json.dumps({"at": SYSTEM.stamp_ms(), "what": what, "name": name}) + "\n"
    with contextlib.suppress(OSError), path.open("a", encoding="utf-8") as file:
        file.write(line)


class EventReader:
    """Reads the event file incrementally, and keeps the latest `KEPT` events."""

    def __init__(self, path: Path) -> None:
        self.events: deque[ProcessEvent] = deque(maxlen=KEPT)
        self._path = path
        self._position = 0
        self._lines = 0

    def look(self) -> bool:
        """Read the new lines. Returns whether there were any."""
        try:
            with self._path.open("rb") as file:
                file.seek(self._position)
                data = file.read()
        except OSError:
            return False
        lines = data[: data.rfind(b"\n") + 1].splitlines(keepends=True)
        for line in lines:
            self._position += len(line)
            self._lines += 1
            # Skip malformed lines, which another program may have written.
            with contextlib.suppress(ValueError, TypeError):
                self.events.append(ProcessEvent(self._lines, **json.loads(line)))
        return bool(lines)

    def plain(self) -> list[dict[str, object]]:
        """The newest events as JSON objects."""
        return [asdict(event) for event in self.events]
