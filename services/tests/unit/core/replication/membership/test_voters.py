"""Voter sets and majorities, compared with a naive model: any two majorities must intersect."""

import itertools
import json

import pytest

from emporium.core.replication.membership.voters import (
    VoterList,
    Voters,
    addition,
    majority,
    reached_by_majority,
    removal,
    replacement,
)
from emporium.core.replication.messages import ADD, NOOP, REMOVE, REPLACE, Entry

Voter = tuple[int, str]


def group(size: int) -> VoterList:
    """Replicas 0 … size-1 in their first incarnation."""
    return tuple((number, f"a{number}") for number in range(size))


def replace(index: int, replica: int, new: str) -> Entry:
    """A REPLACE entry."""
    return Entry(1, index, REPLACE, replacement(replica, "", new), "")


def dumb(base: VoterList, changes: list[tuple[int, Voter]], commit: int) -> set[Voter]:
    """The voters that count, as simply as possible: the set with all changes, without the id of a
    change that isn't committed."""
    counting = dict(base)
    for index, (replica, new) in changes:
        counting[replica] = new
        if index > commit:
            del counting[replica]
    return set(counting.items())


def majorities(voters: Voters, replicas: set[Voter], commit: int) -> list[set[Voter]]:
    """All smallest majorities."""
    counting = sorted(voter for voter in replicas if voters.counts(*voter, commit))
    return [set(chosen) for chosen in itertools.combinations(counting, voters.majority)]


@pytest.mark.parametrize("size", [1, 2, 3, 4, 5, 6, 7])
def test_any_two_majorities_intersect(size: int) -> None:
    needed = majority(size)
    chosen = [set(one) for one in itertools.combinations(range(size), needed)]
    assert all(one & other for one in chosen for other in chosen)
    assert 2 * (needed - 1) <= size


@pytest.mark.parametrize("size", [3, 5])
def test_the_voters_match_a_naive_model_through_two_replacements(size: int) -> None:
    base = group(size)
    for first, second in itertools.product(range(size), repeat=2):
        changes = [(10, (first, "b")), (20, (second, "c"))]
        replicas = {*base, (first, "b"), (second, "c"), (size, "stranger")}
        for known in range(len(changes) + 1):
            voters = Voters(base)
            voters.add(Entry(1, 9, NOOP, "", ""))
            for index, (replica, new) in changes[:known]:
                voters.add(replace(index, replica, new))
            # The second change is appended only when the first is committed.
            for commit in {0: (0, 30), 1: (9, 10, 30), 2: (10, 19, 20, 30)}[known]:
                counting = {voter for voter in replicas if voters.counts(*voter, commit)}
                assert counting == dumb(base, changes[:known], commit)


@pytest.mark.parametrize("size", [3, 5])
def test_majorities_during_a_voter_replacement_intersect_those_before_and_after_it(
    size: int,
) -> None:
    """They intersect in a replica that remembers its votes. Majorities from before and after are
    never in use at the same time: the later ones require that an intermediate majority has
    committed the change."""
    base = group(size)
    replicas = {*base, (0, "b")}
    before, changed = Voters(base), Voters(base)
    changed.add(replace(10, 0, "b"))
    old = majorities(before, replicas, 0)
    meanwhile = majorities(changed, replicas, 9)
    after = majorities(changed, replicas, 10)
    assert old
    assert meanwhile
    assert after
    for one, other in itertools.chain(
        itertools.product(old, meanwhile),
        itertools.product(meanwhile, meanwhile),
        itertools.product(meanwhile, after),
    ):
        assert one & other


IDS = range(5)
Change = tuple[str, int]


def entry_of(index: int, change: Change, voters: dict[int, str]) -> Entry:
    """The entry of a change. What it adds is a new incarnation, named for the entry."""
    kind, replica = change
    command = {
        ADD: addition(replica, f"n{index}"),
        REMOVE: removal(replica, voters.get(replica, "")),
        REPLACE: replacement(replica, voters.get(replica, ""), f"n{index}"),
    }[kind]
    return Entry(1, index, kind, command, "")


def possible(voters: dict[int, str]) -> list[Change]:
    """Every change that can follow; the last voter stays."""
    added = [(ADD, replica) for replica in IDS if replica not in voters]
    removed = [(REMOVE, replica) for replica in voters if len(voters) > 1]
    return added + removed + [(REPLACE, replica) for replica in voters]


def changed(voters: dict[int, str], index: int, change: Change) -> dict[int, str]:
    """The set after a change, as simply as possible."""
    kind, replica = change
    rest = {number: name for number, name in voters.items() if number != replica}
    return rest if kind == REMOVE else rest | {replica: f"n{index}"}


def smallest_majorities(counting: set[Voter], size: int) -> list[set[Voter]]:
    """Every smallest set of counting voters that is more than half of `size`."""
    most = range(len(counting) + 1)
    needed = next((count for count in most if 2 * count > size), size + 1)
    return [set(chosen) for chosen in itertools.combinations(sorted(counting), needed)]


def test_majorities_intersect_through_every_sequence_of_three_membership_changes() -> None:
    """The test starts from each set of up to five voters, and compares with a naive model. Every
    majority that is usable while a change is pending must intersect every majority before and after
    it."""
    sequences = 0
    starts = (group(size) for size in (1, 2, 3, 4, 5))
    paths: list[tuple[VoterList, dict[int, str], list[Entry]]]
    paths = [(start, dict(start), []) for start in starts]
    for index in (10, 20, 30):
        longer = []
        for start, before, entries in paths:
            for change in possible(before):
                after, kind = changed(before, index, change), change[0]
                path = [*entries, entry_of(index, change, before)]
                voters = Voters(start)
                for entry in path:
                    voters.add(entry)
                pending = dict(after)
                if kind == REPLACE and len(after) % 2:
                    del pending[change[1]]
                known = {*before.items(), *after.items()}
                for commit, expected in ((index - 1, pending), (index, after)):
                    counting = {voter for voter in known if voters.counts(*voter, commit)}
                    assert counting == set(expected.items())
                assert (voters.ids, dict(voters.at(index))) == (tuple(sorted(after)), after)
                meanwhile = smallest_majorities(set(pending.items()), len(after))
                assert all(len(chosen) == voters.majority for chosen in meanwhile)
                for other in (before, after):
                    chosen = smallest_majorities(set(other.items()), len(other))
                    assert all(a & b for a, b in itertools.product(chosen, meanwhile))
                sequences += 1
                longer.append((start, after, path))
        paths = longer
    assert sequences > 2_000


def test_the_majority_match_index_is_zero_if_fewer_than_a_majority_of_indexes_are_known() -> None:
    assert [reached_by_majority(known, 2) for known in ([], [5], [5, 7], [9, 5, 7])] == [0, 0, 5, 7]


def test_adding_two_voters_at_once_would_allow_disjoint_majorities() -> None:
    """This is the example of PROTOCOL 1.5: replicas 0, 3 and 4 of five, and 1 and 2 of three."""
    three, five = set(group(3)), set(group(5))
    pairs = itertools.product(smallest_majorities(three, 3), smallest_majorities(five, 5))
    assert any(not one & other for one, other in pairs)


def test_truncation_undoes_the_addition_or_removal_of_a_voter() -> None:
    voters = Voters(group(3))
    voters.add(entry_of(10, (ADD, 3), {}))
    assert voters.counts(3, "n10", 0)
    assert (voters.majority, voters.pending(9), voters.replacing(9)) == (3, 10, 0)
    voters.truncate_from(10)
    assert not voters.counts(3, "n10", 99)
    voters.add(entry_of(10, (REMOVE, 2), dict(group(3))))
    voters.add(entry_of(20, (REMOVE, 1), dict(group(3))))
    voters.settle(9)
    assert voters.changed_at(19) == 10
    voters.settle(10)
    assert (voters.ids, voters.majority, voters.changed_at(20)) == ((0,), 1, 20)
    assert voters.changed_at(19) == 0  # the older change is in the base
    voters.truncate_from(20)
    assert (voters.ids, voters.majority) == ((0, 1), 2)


def test_only_the_last_membership_change_in_a_log_can_be_pending() -> None:
    """A replica that starts with two changes in its log and no commit index counts the first as
    committed."""
    voters = Voters(group(3))
    voters.add(replace(10, 2, "b"))
    voters.add(replace(20, 0, "c"))
    assert voters.counts(2, "b", 0)
    assert not voters.counts(0, "c", 0)
    assert not voters.counts(0, "a0", 0)
    assert voters.changing(19)
    assert not voters.changing(20)


def test_truncation_undoes_the_replacement_of_a_voter() -> None:
    voters = Voters(group(3))
    voters.add(replace(10, 2, "b"))
    voters.truncate_from(10)
    assert voters.counts(2, "a2", 0)
    assert not voters.counts(2, "b", 99)
    assert voters.incarnation(2) == "a2"


def test_the_voter_set_at_an_index_includes_only_changes_up_to_that_index() -> None:
    """Snapshots store this set."""
    voters = Voters(group(3))
    voters.add(replace(10, 2, "b"))
    assert voters.at(9) == group(3)
    assert voters.at(10) == ((0, "a0"), (1, "a1"), (2, "b"))
    voters.rebase(voters.at(10))
    assert voters.counts(2, "b", 10)
    assert voters.ids == (0, 1, 2)


def test_an_unknown_id_or_incarnation_never_counts_as_a_voter() -> None:
    voters = Voters(group(3))
    assert not voters.counts(7, "a7", 0)
    assert not voters.counts(1, "", 0)
    assert voters.incarnation(7) == ""
    assert json.loads(replacement(1, "a", "b")) == {"replica": 1, "old": "a", "new": "b"}


def test_replacing_returns_the_index_of_a_pending_replacement_but_0_for_a_pending_removal() -> None:
    added, replaced = entry_of(10, (ADD, 3), {}), replace(20, 0, "c")
    for first, second, index in ((added, replaced, 20), (replace(10, 0, "c"), removed_at(20), 0)):
        voters = Voters(group(3))
        voters.add(first)
        voters.add(second)
        assert voters.replacing(10) == index


def removed_at(index: int) -> Entry:
    """The removal of replica 2."""
    return entry_of(index, (REMOVE, 2), dict(group(3)))
