"""The retry policy of a write: which replica to try next, and which error to report in the end.

It uses no clock, threads or network, so the simulation runs the same code as the frontend.
"""

from typing import Protocol

from emporium.core.contracts.health.leaders import NO_REPLICA
from emporium.core.contracts.messages.batches import Batch, Decided
from emporium.core.contracts.messages.missing_orders import ORDERS_MISSING
from emporium.core.contracts.messages.shop_requests import SettleOrder
from emporium.core.contracts.rules.retries import after_retry, may_hide_success
from emporium.core.ops import errors
from emporium.roles.frontend.routing.view import ObservedLeader

FIRST_PAUSE_MS, LONGEST_PAUSE_MS = 10.0, 160.0
MOST_TRIES = 100
_NO_HINT = errors.Misdirected()


class View(Protocol):
    """The part of the cluster view that the retry policy uses."""

    def choose(self, role: str, *, without: frozenset[int] = frozenset()) -> int:
        """Pick the next serving replica round-robin, skipping the ids in `without`. Returns
        NO_REPLICA if none is left."""

    def leader(self, role: str) -> ObservedLeader | None:
        """The leader of the role's group, or None if the frontend knows none."""


class Tries:
    """Tracks the attempts of a write or a batch. They go to the leader of `role`, or with `in_turn`
    to its replicas round-robin. `perhaps_done` is set once an attempt may have taken effect."""

    def __init__(self, view: View, role: str, *, in_turn: bool) -> None:
        self.perhaps_done = False
        self._view = view
        self.role = role
        self._in_turn = in_turn
        self._reason = "no leader is known"
        self._tried: frozenset[int] = frozenset()
        self._hint = _NO_HINT
        self._pause_ms = FIRST_PAUSE_MS

    def target(self) -> int:
        """Return the replica to ask now; NO_REPLICA while none is known."""
        if self._in_turn:
            chosen = self._view.choose(self.role, without=self._tried)
            if chosen == NO_REPLICA and self._tried:
                self._tried = frozenset()
                chosen = self._view.choose(self.role)
            return chosen
        leader = self._view.leader(self.role)
        hint, self._hint = self._hint, _NO_HINT  # a leader hint is used for one attempt
        if hint.hint >= 0 and (leader is None or hint.epoch > leader.epoch):
            return hint.hint
        return NO_REPLICA if leader is None else leader.route

    def failed(self, target: int, error: errors.EmporiumError) -> None:
        """Record a failed attempt. Raises `error` if a retry would not help or would add to an
        overload. It never raises a definite rejection once an earlier attempt may have taken
        effect."""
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

    def answered(self, request: object, response: object) -> object:
        """The response to pass on. Raises OutcomeUnknown if it rejects a write that an earlier
        attempt may have made. In a batch, only that write's outcome becomes unknown."""
        if not self.perhaps_done:
            return response
        if isinstance(request, Batch) and isinstance(response, Decided):
            return Decided(tuple(map(after_retry, request.writes, response.outcomes, strict=True)))
        if isinstance(request, SettleOrder) and may_hide_success(request, response):
            raise errors.OutcomeUnknown(request.request_id)
        return response

    def for_one(self) -> Tries:
        """The further attempts of one write that this batch has left undecided."""
        tries = Tries(self._view, self.role, in_turn=self._in_turn)
        tries.perhaps_done = self.perhaps_done
        return tries

    def pause_ms(self) -> float:
        """The backoff before the next attempt. The caller stops waiting early if the cluster view
        changes, for example when a leader is elected."""
        pause, self._pause_ms = self._pause_ms, min(2 * self._pause_ms, LONGEST_PAUSE_MS)
        return pause

    def given_up(self, request_id: str) -> errors.ServiceError:
        """The error to report at the deadline. It is definite only if no attempt can have taken
        effect."""
        if self.perhaps_done:
            return errors.OutcomeUnknown(request_id)
        return errors.NotServing(f"the {self.role} group is unavailable: {self._reason}")


def _is_final(error: errors.EmporiumError) -> bool:
    is_rejected = isinstance(error, errors.Overloaded | errors.RequestError)
    return is_rejected or error.detail == ORDERS_MISSING.reason
