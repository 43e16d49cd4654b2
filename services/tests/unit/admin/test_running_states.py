"""`verify` compares a store that is at work."""

from __future__ import annotations

import dataclasses

import pytest

from emporium.admin.inspect.digests import Digest
from emporium.admin.inspect.verify import RunningStates
from emporium.core.ledger.compared_states import item_errors


def state(name: str, sales: int, **other: object) -> Digest:
    """A replica that has applied this many sales of the only item, one entry for each."""
    role = name.rsplit("-", 1)[0]
    counts = {"bought": sales, "sold_back": 0}
    if role == "catalog":
        counts |= {"initial": 100, "restocked": 0, "stock": 100 - sales}
    right = Digest(name, role, sales, f"{role} {sales}", sales, f"chain {sales}", {"1": counts})
    return dataclasses.replace(right, **other)  # type: ignore[arg-type]


def verdicts(*states: Digest) -> list[bool]:
    """Whether the replicas are equal, and the stock conserved. Each state is a round."""
    seen = RunningStates()
    for each in states:
        seen.add([each])
    return [found.passed for found in seen.findings()]


BUSY = [
    *(state("catalog-0", 5), state("catalog-1", 4), state("catalog-2", 3)),
    *(state("order-0", 2), state("order-1", 1)),
    *(state("catalog-0", 9), state("catalog-1", 5), state("catalog-2", 5)),
    *(state("order-0", 4), state("order-1", 2)),
]


def test_replicas_that_are_never_at_one_entry_together_are_compared() -> None:
    """It is enough that each was at an entry at which another one has been."""
    assert verdicts(*BUSY) == [True, True]
    assert verdicts(*BUSY[:5]) == [False, False], "nothing could be compared yet"


@pytest.mark.parametrize(
    ("wrong", "expected"),
    [
        (state("catalog-1", 5, digest="other"), [False, True]),
        (state("order-1", 2, chain="other"), [False, True]),
        (state("order-0", 9, chain="other"), [False, True]),
        (state("order-0", 4, inventory={"1": {"bought": 3, "sold_back": 0}}), [True, False]),
    ],
)
def test_a_difference_is_found_in_whichever_round_it_was_seen(
    wrong: Digest, expected: list[bool]
) -> None:
    """Later rounds don't take it back."""
    others = [each for each in BUSY if (each.name, each.applied) != (wrong.name, wrong.applied)]
    assert verdicts(wrong, *others) == expected


def test_a_finding_stays_and_is_listed_once() -> None:
    """However often the replicas are asked again, at the same entry and later."""
    unequal = [state("catalog-0", 5), state("catalog-1", 5, digest="other")]
    sums = state("order-0", 5, inventory={"1": {"bought": 4, "sold_back": 0}})
    later = [state(name, 6) for name in ("catalog-0", "catalog-1", "order-0")]
    [error] = item_errors(unequal[0].inventory, sums.inventory)
    expected = [
        "digest: catalog-0 catalog 5, catalog-1 other",
        f"catalog-0, {error}; catalog-1, {error}",
    ]
    seen = RunningStates()
    for states in ([*unequal, sums], [*unequal, sums], later, later):
        seen.add(states)
        assert [found.detail for found in seen.findings()] == expected
