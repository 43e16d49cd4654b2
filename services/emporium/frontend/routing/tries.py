"""The tries of one write: which replica is asked next, and which error is the answer in the end.

It is pure, without clock, threads and calls: the simulation uses it as the frontend does.
"""

from __future__ import annotations

from typing import Protocol

from emporium.contracts._health.leaders import NO_REPLICA
from emporium.contracts._messages.missing_orders import ORDERS_MISSING
from emporium.frontend.routing.view import ObservedLeader
from emporium.ops import errors

FIRST_PAUSE_MS, LONGEST_PAUSE_MS = 10.0, 160.0
MOST_TRIES = 100
_NO_HINT = errors.Misdirected()


class View(Protocol):
    """What a write needs of the cluster view."""

    def choose(self, role: str, *, without: frozenset[int] = frozenset()) -> int:
        """See `ClusterView.choose`."""

    def leader(self, role: str) -> ObservedLeader | None:
        """See `ClusterView.leader`."""


class Tries:
    """The tries of one write to the leader of `role` or, `in_turn`, to its replicas. `perhaps_done`
    is True as soon as a try may have done the write."""

    def __init__(self, view: View, role: str, *, in_turn: bool) -> None:
        self.perhaps_done = False
        self._view = view
        self._role = role
        self._in_turn = in_turn
        self._reason = "no leader is known"
        self._tried: frozenset[int] = frozenset()
        self._hint = _NO_HINT
        self._pause_ms = FIRST_PAUSE_MS

    def target(self) -> int:
        """Return the replica to ask now; NO_REPLICA while none is known."""
        if self._in_turn:
            chosen = self._view.choose(self._role, without=self._tried)
            if chosen == NO_REPLICA and self._tried:
                self._tried = frozenset()
                chosen = self._view.choose(self._role)
            return chosen
        leader = self._view.leader(self._role)
        hint, self._hint = self._hint, _NO_HINT  # a hint is good for one try
        if hint.hint >= 0 and (leader is None or hint.epoch > leader.epoch):
            return hint.hint
        return NO_REPLICA if leader is None else leader.route

    def failed(self, target: int, error: errors.EmporiumError) -> None:
        """Note a try without an outcome. Raises the error when another try wouldn't help or would
        add to the load; but never one that says "surely not done" after a try that may have done
        the write."""
        if isinstance(error, errors.Misdirected):
            self._hint = error
        elif _is_final(error) and not self.perhaps_done:
            raise error
        elif isinstance(error, errors.ServiceError | errors.RequestError):
            self.perhaps_done = self.perhaps_done or not error.definite
        else:
            raise error
        self._reason = error.detail
        self._tried |= {target}

    def pause_ms(self) -> float:
        """Return how long to wait for a change of the view before the next try."""
        pause, self._pause_ms = self._pause_ms, min(2 * self._pause_ms, LONGEST_PAUSE_MS)
        return pause

    def given_up(self, request_id: str) -> errors.ServiceError:
        """Return the error for the client at the deadline. It is true for every try."""
        if self.perhaps_done:
            return errors.OutcomeUnknown(request_id)
        return errors.NotServing(f"the {self._role} group is unavailable: {self._reason}")


def _is_final(error: errors.EmporiumError) -> bool:
    is_rejected = isinstance(error, errors.Overloaded | errors.RequestError)
    return is_rejected or error.detail == ORDERS_MISSING.reason
