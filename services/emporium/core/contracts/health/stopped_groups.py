"""Tracks, at a frontend, the groups that have stopped at a log entry which they cannot apply."""

from emporium.core.contracts.health.store_health import HealthProblem
from emporium.core.contracts.messages.bugs import EntryFailed
from emporium.core.replication.messages import Heartbeat


class StoppedGroups:
    """The `failed_entry` problem of each group. Thread-safe."""

    def __init__(self) -> None:
        self._problems: dict[str, HealthProblem] = {}

    def observe(self, role: str, message: object) -> None:
        """Record an `EntryFailed`, or clear it once the group's leader has applied its log."""
        if isinstance(message, EntryFailed):
            text = f"the {role} group {message}"
            self._problems[role] = HealthProblem("failed_entry", (role,), None, text)
        elif isinstance(message, Heartbeat) and message.leading and message.caught_up:
            self._problems.pop(role, None)

    def problems(self) -> tuple[HealthProblem, ...]:
        """One problem for each stopped group."""
        return tuple(self._problems.copy().values())
