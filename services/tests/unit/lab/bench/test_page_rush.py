"""The checks of the rush on the example's page find each kind of wrong outcome."""

from types import SimpleNamespace

import pytest

from tests.benchmarks.page_rush.checks import promptness, wrong_outcomes, wrong_payments
from tests.benchmarks.page_rush.slow_stripe import RateLimits
from tests.benchmarks.page_rush.visitors import Buyer


def order(state="confirmed", number=1):
    """Two tickets for 90."""
    return SimpleNamespace(number=number, state=state, total=90, quantity=2)


def session(name="a", status="paid"):
    """A payment page for order 1."""
    fields = {"id": name, "payment_intent": name, "payment_status": status, "amount_total": 90}
    return fields | {"metadata": {"emporium_order": "1"}}


def test_late_and_missing_answers_count_against_the_share():
    """One of twenty buyers may be late."""
    prompt, late, unanswered = Buyer("", 1, answer_s=2), Buyer("", 1, answer_s=2.1), Buyer("", 1)
    assert promptness([prompt] * 19 + [late]).passed
    assert not promptness([prompt] * 18 + [late, unanswered]).passed


def test_stripe_limits_each_endpoint_and_the_account():
    """Requests for different sessions share a limit, which recovers after a second."""
    limits = RateLimits()
    admitted = [sum(limits.admit("GET", f"/{x}/cs_{n}", 0) for n in range(30)) for x in "abcde"]
    assert admitted == [25, 25, 25, 25, 0]
    assert [limits.admit("GET", "/a/cs_1", now) for now in (0.9, 1)] == [False, True]


@pytest.mark.parametrize(
    ("sessions", "refunded", "orders", "wrong"),
    [
        ([session()], 0, [order()], 0),
        ([session()], 90, [order("expired")], 0),
        ([session()], 0, [order("expired")], 1),
        ([session()], 1, [order()], 1),
        ([session(status="unpaid")], 0, [order()], 1),
        ([session(), session("b")], 0, [order()], 1),
        ([session()], 0, [order(number=2)], 2),
    ],
)
def test_payments_must_match_each_order(sessions, refunded, orders, wrong):
    """Equal sums are not enough."""
    refunds = [{"payment_intent": "a", "amount": refunded}]
    assert len(list(wrong_payments(sessions, refunds, orders))) == wrong


@pytest.mark.parametrize(
    ("buyer", "state", "wrong"),
    [
        ((2, "a", True, ["confirmed"]), "confirmed", 0),
        ((2, "a", False, ["cancelled"]), "cancelled", 0),
        ((2, "a", True, [], True), "confirmed", 0),
        ((2, "a", True, [], True), "held", 1),
        ((1, "a", True, ["confirmed"]), "confirmed", 1),
        ((2, "a", True, ["confirmed"]), "expired", 1),
        ((2, "a", True, []), "confirmed", 1),
        ((2, "a", False, []), "confirmed", 1),
        ((2, "", False, []), "confirmed", 1),
        ((2, "", False, ["confirmed"]), "cancelled", 1),
    ],
)
def test_buyers_must_see_and_own_what_they_paid_for(buyer, state, wrong):
    """The last buyer is shown somebody else's order."""
    found = wrong_outcomes([Buyer("127.1.0.1", *buyer)], [session()], [order(state)])
    assert len(list(found)) == wrong
