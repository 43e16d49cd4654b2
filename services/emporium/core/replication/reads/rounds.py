"""Confirmation rounds, by which a leader verifies that it still leads (PROTOCOL 1.9, 1.11).

A round is a number that appends carry and responses echo. It is confirmed once a majority has
echoed it. A read, lease renewal or quorum check waits for a round that is sent *after* the request
arrived. An earlier round is not enough, because another leader may have committed entries since
that round was echoed.
"""

import math
from collections import deque


class Rounds:
    """Tracks a leader's rounds. `Replicator` sends them, and `Tracker` counts the echoes."""

    def __init__(self) -> None:
        self.sent = 0  # the newest round that was sent
        self.confirmed: int  # the newest round that a majority has echoed
        self.confirmed_sent: float  # when that round was sent, ms
        self.next: float  # when the next round is due, ms
        # When the last grace period began (see `excuse`), in ms. It is kept across leaderships.
        self._excused = -math.inf
        self._unconfirmed: deque[tuple[int, float]] = deque()  # (round, when it was sent)
        self._wanted = False

    def begin(self, now: float) -> None:
        """Start a leadership. The election counts as a confirmation, and the first round is due."""
        self.confirmed, self.confirmed_sent, self.next = self.sent, now, now

    def want(self) -> int:
        """Request a round in this step, and return its number."""
        self._wanted = True
        return self.sent + 1

    def send(self, now: float, interval_ms: float) -> bool:
        """Start a round if one was requested. Return whether a round was started."""
        if not self._wanted:
            return False
        self._wanted = False
        self.sent += 1
        self._unconfirmed.append((self.sent, now))
        self.next = now + interval_ms
        return True

    @property
    def unconfirmed(self) -> bool:
        """Whether a round was sent that no majority has echoed yet."""
        return bool(self._unconfirmed)

    def confirm(self, echoed: int) -> None:
        """Mark the rounds up to number `echoed` as confirmed, because a majority has echoed
        them."""
        while self._unconfirmed and self._unconfirmed[0][0] <= echoed:
            self.confirmed, self.confirmed_sent = self._unconfirmed.popleft()

    @property
    def unheard_since(self) -> float:
        """The time from which the check-quorum timeout runs, in ms."""
        return max(self.confirmed_sent, self._excused)

    def excuse(self, now: float, seldom_ms: float) -> bool:
        """Grant a grace period by restarting the check-quorum timeout, at most once per
        `seldom_ms`. Return whether it was granted."""
        if now - self._excused <= seldom_ms:
            return False
        self._excused = now
        return True
