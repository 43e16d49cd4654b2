"""When a crashed process is started again: soon, then after growing delays. Pure.

A process that crashes again and again has a reason, which its log has; restarting it each second
would only hide that. A process that has run for a while begins with the first delay again.
"""

from __future__ import annotations

FIRST_DELAY_S = 1.0
LONGEST_DELAY_S = 60.0
STEADY_S = 60.0  # of running, until the delays start again


class Restarts:
    """The restarts of one store's processes, by name; all times in seconds of one clock."""

    def __init__(self) -> None:
        """Start without a crash."""
        self._delays: dict[str, float] = {}
        self._started: dict[str, float] = {}
        self._due: dict[str, float] = {}

    def crashed(self, name: str, now: float) -> float:
        """Schedule a restart after a crash or a failed start. Returns the delay."""
        ran = now - self._started.pop(name, now)
        last = self._delays.get(name, 0.0) if ran < STEADY_S else 0.0
        delay = min(2 * last, LONGEST_DELAY_S) if last else FIRST_DELAY_S
        self._delays[name] = delay
        self._due[name] = now + delay
        return delay

    def due(self, now: float) -> list[str]:
        """The processes to be started now."""
        return [name for name, due in self._due.items() if due <= now]

    def started(self, name: str, now: float) -> None:
        """Record that a process runs again, by a restart or by `emporium start`."""
        self._due.pop(name, None)
        self._started[name] = now
