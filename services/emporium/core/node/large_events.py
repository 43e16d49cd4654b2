"""Spreads large requests and pushes (messages from the other group) over several steps.

The cost of a cart or an item batch grows with its size. Large events wait in a separate queue,
which consensus messages and small batches overtake. A burst of large requests therefore cannot
delay consensus messages for so long that the leader loses its quorum.
"""

from collections import deque
from typing import Final, NamedTuple

LARGE_BYTES: Final = 1024
STEP_BYTES: Final = 32 * 1024
MAX_QUEUED_BYTES: Final = 8 * 1024 * 1024


class LargeEvent(NamedTuple):
    """An event and the size of its frame, in bytes."""

    event: object
    size: int


class LargeEvents:
    """A FIFO queue. Only the stepping thread changes it."""

    def __init__(self) -> None:
        self.queue: deque[LargeEvent] = deque()
        self._bytes = 0

    @property
    def full(self) -> bool:
        """Whether further large events must be rejected."""
        return self._bytes >= MAX_QUEUED_BYTES

    def add(self, large: LargeEvent) -> None:
        """Queue an event."""
        self.queue.append(large)
        self._bytes += large.size

    def take(self) -> list[object]:
        """Remove and return the oldest events, until their total size reaches `STEP_BYTES`."""
        events, remaining = [], self._bytes - STEP_BYTES
        while self.queue and self._bytes > remaining:
            event, size = self.queue.popleft()
            self._bytes -= size
            events.append(event)
        return events
