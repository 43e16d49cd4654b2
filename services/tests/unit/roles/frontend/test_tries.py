"""A write's tries: whom they go to, and what may be told of them in the end (PROTOCOL 3.5)."""

from __future__ import annotations

import pytest

from emporium._core.contracts.health.leaders import NO_REPLICA
from emporium._core.ops import errors
from emporium._roles.frontend.routing.tries import LONGEST_PAUSE_MS, Tries
from emporium._roles.frontend.routing.view import ObservedLeader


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


def test_it_goes_to_the_leader_or_to_a_newer_one_that_a_replica_names_once() -> None:
    """A hint is good for one try, and only where it is newer than what the view knows."""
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


def test_in_turn_each_is_asked_before_one_is_asked_again() -> None:
    """Without a known replica there is no target."""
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
def test_after_a_try_that_may_have_done_it_no_error_says_surely_not(
    unsure: errors.ServiceError,
) -> None:
    """Not even by later answers that are sure of themselves."""
    tries = Tries(View(), "order", in_turn=False)
    tries.failed(0, SURE[0])
    tries.failed(0, unsure)
    for error in (*SURE, errors.Overloaded(5), errors.BadRequest("item")):
        tries.failed(1, error)
    told = tries.given_up("mine")
    assert isinstance(told, errors.OutcomeUnknown)
    assert told.request_id == "mine"


def test_what_surely_did_nothing_is_told_so_with_the_last_reason() -> None:
    """Every try was definite."""
    tries = Tries(View(), "order", in_turn=False)
    assert tries.given_up("mine").definite
    for error in SURE:
        tries.failed(0, error)
    tries.failed(0, errors.NotServing("the disk is full"))
    told = tries.given_up("mine")
    assert isinstance(told, errors.NotServing)
    assert told.detail.endswith("the disk is full")


@pytest.mark.parametrize("final", [errors.Overloaded(5), errors.BadRequest("item")])
def test_no_further_try_is_made_where_it_is_no_use(final: errors.EmporiumError) -> None:
    """The client gets the error as it is."""
    tries = Tries(View(), "order", in_turn=False)
    with pytest.raises(type(final)) as raised:
        tries.failed(0, final)
    assert raised.value is final


def test_a_fault_of_this_process_is_not_tried_again() -> None:
    """Whatever may have been done."""
    tries = Tries(View(), "order", in_turn=False)
    tries.failed(0, errors.TimedOut())
    with pytest.raises(errors.FatalError):
        tries.failed(0, errors.FatalError("x"))


def test_pauses_double_up_to_a_bound() -> None:
    """In ms."""
    tries = Tries(View(), "order", in_turn=False)
    pauses = [tries.pause_ms() for _ in range(6)]
    assert pauses == [10, 20, 40, 80, 160, LONGEST_PAUSE_MS]
