"""Planted bugs of the voter set, each with the directed schedule that shows it (PROTOCOL 1.5)."""

from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Any

from emporium.core.replication.election.election import Election
from emporium.core.replication.membership.membership import Membership
from emporium.core.replication.membership.voters import Voters, majority
from emporium.core.replication.messages import ChangeVoters
from tests.simulation.plants.scripts import Script, _cut, _mend, _opened, _state, follow
from tests.simulation.replica import Replica

if TYPE_CHECKING:
    from tests.simulation.run import Store

NO = False


def _asked(store: Store, replica: Replica, *, voter: bool) -> Callable[[], bool]:
    """Whether the leader could be asked to change a replica of the catalog."""
    return lambda: store.operator.ask("catalog", ChangeVoters(replica.replica, voter))


def _voter_ids(replica: Replica) -> tuple[int, ...]:
    return _state(replica).voters.ids


def _voters_are(replicas: Iterable[Replica], voters: Iterable[Replica]) -> Callable[[], bool]:
    """Whether these replicas know that the others are the voters, and that this is committed."""
    ids = tuple(sorted(replica.replica for replica in voters))

    def known() -> bool:
        states = [_state(replica) for replica in replicas]
        return all(s.voters.ids == ids and not s.voters.changing(s.commit) for s in states)

    return known


def _passed(store: Store, timeouts: float) -> Callable[[], bool]:
    end = store.world.now + timeouts * store.plan.timeout_ms
    return lambda: store.world.now > end


def _separate(store: Store, one: list[Replica], other: list[Replica]) -> Callable[[], None]:
    """Cut two parts of a group off from each other; what undoes it."""
    for replica in one:
        _cut(store, replica, *other)
    for replica in other:
        _cut(store, replica, *one)

    def mend() -> None:
        for replica in one:
            _mend(store, replica, *other)
        for replica in other:
            _mend(store, replica, *one)

    return mend


def _sell_everywhere(store: Store) -> None:
    for client in store.clients:
        client.buy_once("1")


def grow_cut_in_two(store: Store) -> Script:
    """Of three voters the leader is cut off from the two others, with two learners. An operator
    asks it for both of them as voters at once."""
    group = store.by_rank("catalog")
    c0, c1, c2, c3, c4 = group
    yield _opened(c0)
    for last, left in ((c4, group[:4]), (c3, group[:3])):
        yield _asked(store, last, voter=False)
        yield _voters_are(group, left)
    yield _passed(store, 0.5)  # the leader knows that the learners have everything
    store.network.swallow = lambda source, _: source == c0.name and c3.replica in _voter_ids(c0)
    yield _asked(store, c3, voter=True)
    yield lambda: c3.replica in _voter_ids(c0)  # confirmed and appended, but sent to nobody
    mend = _separate(store, [c0, c3, c4], [c1, c2])
    store.network.swallow = None
    yield _asked(store, c4, voter=True)
    _sell_everywhere(store)
    yield lambda: bool(_state(c1).open or _state(c2).open)
    _sell_everywhere(store)
    yield _passed(store, 0.5)
    mend()


def four_cut_in_two(store: Store) -> Script:
    """Four voters, as between five and three, are cut into two and two."""
    group = store.by_rank("catalog")
    c0, c1, c2, c3, c4 = group
    yield _opened(c0)
    yield _asked(store, c4, voter=False)
    yield _voters_are(group, group[:4])
    mend = _separate(store, [c0, c1], [c2, c3])
    _sell_everywhere(store)
    yield _passed(store, 2.5)
    mend()


def removed_while_deaf(store: Store) -> Script:
    """The preferred replica receives nothing, and is removed. When it receives messages again, the
    leader has just fallen silent, and only the last in rank can be elected."""
    c0, *others = store.by_rank("catalog")
    c1, c2, c3, c4 = others
    yield _opened(c0)
    for replica in others:
        _cut(store, replica, c0)
    yield _opened(c1)
    yield _asked(store, c0, voter=False)
    yield _voters_are(others, others)
    yield _passed(store, 2.5)
    c1.pause()
    mend = _separate(store, [c2], [c3])
    for replica in others:
        _mend(store, replica, c0)
    yield _opened(c4)
    c1.resume()
    mend()


VOTER_SCRIPTS = {
    "grow, cut in two": follow(grow_cut_in_two),
    "four, cut in two": follow(four_cut_in_two),
    "removed while deaf": follow(removed_while_deaf),
}


def _of_the_smaller_set(original: Any) -> Any:
    """The majority of the odd number that the group will end at."""

    def update(self: Any) -> None:
        original(self)
        size = len(self.ids)
        self.majority = majority(size - 1 + size % 2)

    return update


def _never(_original: Any) -> Any:
    return lambda *_arguments: NO


VOTER_PLANTS: tuple[tuple[str, type, str, Callable[[Any], Any], str], ...] = (
    ("two membership changes at once", Membership, "_changing", _never, "grow, cut in two"),
    (
        "majority of the new set before its entry",
        Voters,
        "_update",
        _of_the_smaller_set,
        "four, cut in two",
    ),
    ("a removed replica disrupts", Election, "_was_removed", _never, "removed while deaf"),
)
"""(name, owner, function, bug, schedule): all of rule 1.5, with five replicas."""
