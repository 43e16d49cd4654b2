"""Chooses the replica that a frontend nominates as leader in mode `leader` (PROTOCOL 2.5).

As in course designs 002 to 004, the responsive replica with the highest id is nominated. A leader
that an operator has chosen takes precedence. This module only reads the cluster view, and
`ClusterClient` sends the nominations to every replica of the group. A nomination commits nothing:
the nominee still needs the votes of a majority.
"""

from dataclasses import dataclass

from emporium.core.replication.messages import Nominate
from emporium.roles.frontend.routing.view import ClusterView


@dataclass(frozen=True, slots=True)
class _Announced:
    nomination: Nominate
    at_ms: float


class Picker:
    """Produces nominations for the groups in `roles`. A nomination is due immediately when the
    nominee or the epoch changes, and again after each failure timeout, because it can be lost."""

    def __init__(
        self, view: ClusterView, roles: tuple[str, ...], failure_timeout_ms: float
    ) -> None:
        self._view, self._roles, self._timeout_ms = view, roles, failure_timeout_ms
        self._announced: dict[str, _Announced] = {}

    def look(self, now: float) -> list[tuple[str, Nominate]]:
        """The nominations that are due now, by role."""
        due = []
        for role in self._roles:
            nomination = self._pick(role)
            last = self._announced.get(role)
            if nomination is None or (
                last is not None
                and last.nomination == nomination
                and now - last.at_ms < self._timeout_ms
            ):
                continue
            self._announced[role] = _Announced(nomination, now)
            self._view.nominated(role, nomination)
            due.append((role, nomination))
        return due

    def _pick(self, role: str) -> Nominate | None:
        """Among the reachable, caught-up voters that can lead, nominate the operator's choice, or
        else the highest id. The nomination has the newest known epoch. None if no replica
        qualifies."""
        reached = self._view.reached(role)
        fit = [
            each
            for each in reached
            if each.voter and each.caught_up and each.reaches_majority and not each.gives_way
        ]
        if not fit:
            return None
        epoch = max(each.epoch for each in reached)
        return Nominate(max((each.chosen, each.replica) for each in fit)[1], epoch)
