"""The table of replica states and transitions, and its enforcement by the core."""

import itertools
import json
from collections.abc import Container

import pytest

from emporium.core.leases.manager import LeaseManager
from emporium.core.replication.core import Core
from emporium.core.replication.effects import Durable
from emporium.core.replication.settings import CoreSettings
from emporium.core.replication.snapshots.rows import NoTable, Rows
from emporium.core.replication.state_machine import Outcome
from emporium.core.replication.states import TRANSITIONS, InvariantError, State


class Nothing:
    """A state machine without a state."""

    stamp = 0
    rows = Rows(NoTable(), lambda _, texts: texts)

    def apply(self, _index: int, _command: str) -> Outcome:
        """Nothing."""
        return Outcome(None)

    def start(self, _data: str) -> tuple[str, ...]:
        """Nothing."""
        return ()

    def head(self) -> str:
        """Nothing."""
        return json.dumps(None)

    def sections(self, _stored: Container[str]) -> tuple[str, tuple[()]]:
        """Nothing."""
        return self.head(), ()

    def resume(self, _head: str) -> None:
        """Nothing."""


def core() -> Core:
    """An empty replica of three."""
    settings = CoreSettings(role="catalog", replica=0, members=(0, 1, 2))
    return Core(settings, Nothing(), Durable("i1"), 0.0, LeaseManager)


def test_every_state_is_reachable_from_empty_and_none_returns_to_empty() -> None:
    reached = {State.EMPTY}
    while True:
        more = {end for start, end in TRANSITIONS if start in reached} - reached
        if not more:
            break
        reached |= more
    assert reached == set(State)
    assert all(end is not State.EMPTY for _, end in TRANSITIONS)


def test_every_state_except_empty_has_a_transition_to_follower() -> None:
    """A replica can always give up a campaign or a leadership."""
    others = set(State) - {State.EMPTY, State.FOLLOWER}
    assert all((state, State.FOLLOWER) in TRANSITIONS for state in others)


@pytest.mark.parametrize(
    ("start", "end"), list(itertools.permutations(State, 2)), ids=lambda state: state.value
)
def test_the_core_allows_only_the_state_transitions_in_the_table(start: State, end: State) -> None:
    replica = core()
    replica.replica.state = start
    if (start, end) in TRANSITIONS:
        replica.become(end)
        assert replica.replica.state is end
    else:
        with pytest.raises(InvariantError):
            replica.become(end)
