"""Recent state digests at fixed log indexes.

Under load, two replicas are rarely at the same applied index when they are queried. All replicas
take their checkpoints at the same indexes, so those can be compared at any time.
"""

from collections import deque
from collections.abc import Callable
from typing import Final

INTERVAL_ENTRIES: Final = 32
MAX_CHECKPOINTS: Final = 64


class Checkpoints:
    """The checkpoints of one state machine. They are neither replicated nor stored."""

    def __init__(self, digest: Callable[[], str]) -> None:
        """`digest` hashes the current state in constant time."""
        self._digest = digest
        self._recent: deque[tuple[int, str]] = deque(maxlen=MAX_CHECKPOINTS)

    def before_apply(self, index: int) -> None:
        """Take a checkpoint, if one is due, of the state that precedes entry `index`."""
        if index % INTERVAL_ENTRIES == 0:
            self._recent.append((index - 1, self._digest()))

    def digests(self, applied: int) -> tuple[tuple[int, str], ...]:
        """Pairs of index and digest, ending with the current state at index `applied`."""
        return (*self._recent, (applied, self._digest())) if applied else ()
