"""A write's tries: whom they go to, and what may be told of them in the end (PROTOCOL 3.5)."""

import pytest

from emporium.core.contracts.health.leaders import NO_REPLICA
from emporium.core.ops import errors
from emporium.roles.frontend.routing.tries import LONGEST_PAUSE_MS, Tries
from emporium.roles.frontend.routing.view import ObservedLeader


class View:
    """A view that a test sets."""

    def __init__(self, leader: ObservedLeader | None = None, serving: tuple[int, ...] = ()) -> None:
        self.known, self.serving = leader, serving

    def choose(self, role: str, *, without: frozenset[int] = frozenset()) -> int:
        """The smallest that serves."""
        assert role == "order"
        return next((each for each in self.serving if each not in without), NO_REPLICA)

    def leader(self, role: str) -> ObservedLeader | None:
        """As it was set."""
        assert role == "order"
        return self.known


def test_an_attempt_goes_to_the_leader_and_a_hint_to_a_newer_leader_is_used_once() -> None:
    view = View(ObservedLeader(0, 3))
    tries = Tries(view, "order", in_turn=False)
    assert tries.target() == 0
    tries.failed(0, errors.Misdirected(2, 4))
    assert [tries.target(), tries.target()] == [2, 0]
    tries.failed(0, errors.Misdirected(2, 3))
    assert tries.target() == 0  # the hint is no newer than what is known
    view.known = None
    assert tries.target() == NO_REPLICA
    tries.failed(0, errors.Misdirected(-1, 9))
    assert tries.target() == NO_REPLICA
    tries.failed(0, errors.Misdirected(1, 1))
    assert tries.target() == 1


def test_round_robin_tries_every_serving_replica_before_repeating_one() -> None:
    tries = Tries(View(serving=(0, 2)), "order", in_turn=True)
    asked = []
    for _ in range(3):
        asked.append(tries.target())
        tries.failed(asked[-1], errors.Unreachable(sent=False))
    assert asked == [0, 2, 0]
    assert Tries(View(), "order", in_turn=True).target() == NO_REPLICA


UNSURE = [
    errors.TimedOut(),
    errors.Unreachable(sent=True),
    errors.Abandoned(),
    errors.OutcomeUnknown("x"),
]
SURE = [errors.Unreachable(sent=False), errors.NotServing("no"), errors.Misdirected(1, 1)]


@pytest.mark.parametrize("unsure", UNSURE, ids=lambda error: type(error).__name__)
def test_after_an_indefinite_attempt_the_outcome_stays_unknown_despite_definite_errors(
    unsure: errors.ServiceError,
) -> None:
    tries = Tries(View(), "order", in_turn=False)
    tries.failed(0, SURE[0])
    tries.failed(0, unsure)
    for error in (*SURE, errors.Overloaded(5), errors.BadRequest("item")):
        tries.failed(1, error)
    told = tries.given_up("mine")
    assert isinstance(told, errors.OutcomeUnknown)
    assert told.request_id == "mine"


def test_if_all_attempts_fail_definitely_the_error_is_not_serving_with_the_last_reason() -> None:
    tries = Tries(View(), "order", in_turn=False)
    assert tries.given_up("mine").definite
    for error in SURE:
        tries.failed(0, error)
    tries.failed(0, errors.NotServing("the disk is full"))
    told = tries.given_up("mine")
    assert isinstance(told, errors.NotServing)
    assert told.detail.endswith("the disk is full")


@pytest.mark.parametrize("final", [errors.Overloaded(5), errors.BadRequest("item")])
def test_overloaded_and_bad_request_errors_of_a_first_attempt_are_raised_without_a_retry(
    final: errors.EmporiumError,
) -> None:
    tries = Tries(View(), "order", in_turn=False)
    with pytest.raises(type(final)) as raised:
        tries.failed(0, final)
    assert raised.value is final


def test_a_fatal_error_is_raised_without_a_retry_even_after_an_indefinite_attempt() -> None:
    tries = Tries(View(), "order", in_turn=False)
    tries.failed(0, errors.TimedOut())
    with pytest.raises(errors.FatalError):
        tries.failed(0, errors.FatalError("x"))


def test_the_pause_between_attempts_doubles_up_to_a_maximum() -> None:
    tries = Tries(View(), "order", in_turn=False)
    pauses = [tries.pause_ms() for _ in range(6)]
    assert pauses == [10, 20, 40, 80, 160, LONGEST_PAUSE_MS]
