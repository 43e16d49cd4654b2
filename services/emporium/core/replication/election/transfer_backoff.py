"""Delays automatic leadership transfers to a replica after a failed transfer to it.

A transfer counts as failed from its start until the target has led for some time. The failures of a
target that shuts down or is proven dead are forgotten, because a restarted replica must stay
healthy for a while before a failback anyway (PROTOCOL 2.4).
"""

from dataclasses import dataclass
from typing import Final

SUCCESS_TIMEOUTS: Final = 30
MAX_FAILBACK_DELAY_MS: Final = 600_000.0
MAX_HANDOVER_DELAY_MS: Final = 30_000.0
"""The maximum backoff when the leader hands over because it is impaired. It is shorter than the
maximum for a failback, because an impaired leader slows every order while it waits."""
MAX_DOUBLINGS: Final = 16


@dataclass(frozen=True, slots=True)
class _Failures:
    count: int
    last: float


class TransferBackoff:
    """Counts this replica's failed leadership transfers to each target. Times are in ms."""

    def __init__(self, first_delay_ms: float, timeout_ms: float) -> None:
        """The delay is `first_delay_ms`, doubled for each consecutive failure."""
        self._first_delay_ms, self._timeout_ms = first_delay_ms, timeout_ms
        self._failures: dict[int, _Failures] = {}

    def started(self, target: int, now: float) -> None:
        """Count a new transfer to `target` as failed, until `leads` or `forgive` clears the
        count."""
        self._failures[target] = _Failures(self.failures(target) + 1, now)

    def leads(self, target: int, now: float, since: float) -> None:
        """Forget the failures of `target` if its leadership, begun at `since`, has lasted for
        `SUCCESS_TIMEOUTS` failure timeouts."""
        if now - since >= SUCCESS_TIMEOUTS * self._timeout_ms:
            self.forgive(target)

    def forgive(self, target: int) -> None:
        """Forget a target's failures."""
        self._failures.pop(target, None)

    def failures(self, target: int) -> int:
        """Return the number of consecutive failed transfers to `target`."""
        return self._failures[target].count if target in self._failures else 0

    def allows(self, target: int, now: float, max_delay_ms: float) -> bool:
        """Whether the backoff for `target`, capped at `max_delay_ms`, is over."""
        failures = self._failures.get(target)
        if failures is None:
            return True
        delay_ms = self._first_delay_ms * 2.0 ** min(failures.count, MAX_DOUBLINGS)
        return now - failures.last >= min(delay_ms, max_delay_ms)
