"""Measures replication lag: how long a replica has lacked an entry that its peers have committed.

The value is only for operators and alerts; the protocol does not use it.
"""

from collections import deque
from typing import Final

SPACING_MS: Final = 1_000.0
MOST: Final = 3_600


class Lag:
    """Records when this replica learned of commit indexes that it has not applied yet."""

    def __init__(self) -> None:
        self._missing: deque[tuple[int, float]] = deque()  # index, when it was observed

    def observe(self, now: float, applied: int, committed: int) -> None:
        """Record a peer's commit index. At most one sample per second is kept, up to an hour's
        worth. Later samples are dropped, because the oldest determines the lag."""
        missing = self._missing
        while missing and missing[0][0] <= applied:
            missing.popleft()
        if committed <= applied or len(missing) >= MOST:
            return
        if not missing or (committed > missing[-1][0] and now - missing[-1][1] >= SPACING_MS):
            missing.append((committed, now))

    def seconds(self, now: float, applied: int) -> float:
        """How long the oldest unapplied entry has been missing, accurate to one second."""
        since = next((at for index, at in self._missing if index > applied), now)
        return round((now - since) / 1000, 3)
