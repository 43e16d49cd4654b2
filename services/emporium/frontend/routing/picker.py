"""Which replica a frontend nominates as the leader of a group in mode `leader` (PROTOCOL 2.5).

The rule of the seeds 002 to 004: of the replicas that answer, the one with the greatest id. A
leader that an operator has chosen comes first. Pure: it looks at the view, and the frontends send
what it returns to every replica of the group. A nomination commits nothing; the votes of a majority
make the leader.
"""

from __future__ import annotations

from dataclasses import dataclass

from emporium.frontend.routing.view import ClusterView
from emporium.replication.messages import Nominate


@dataclass(frozen=True, slots=True)
class _Announced:
    nomination: Nominate
    at_ms: float


class Picker:
    """Nominates for the groups of `roles`: at once when its pick changes or a newer epoch is known,
    and again each failure timeout, because a nomination can be lost."""

    def __init__(
        self, view: ClusterView, roles: tuple[str, ...], failure_timeout_ms: float
    ) -> None:
        """Nothing is announced yet."""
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
        """The chosen leader, else the greatest id among the caught-up voters that can be reached,
        with the newest epoch that is known; None where there is none."""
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
