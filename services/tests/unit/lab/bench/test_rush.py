"""The rush's checks detect each kind of wrong outcome, and its buyers retry like good clients."""

import io
import json
from dataclasses import replace

import pytest
import yaml

from emporium.cli.commands.lab import bench
from emporium.cli.main import build_parser
from emporium.cli.shared.console import Console
from emporium.client.http_client import Order
from emporium.core.contracts.messages.events import ItemState
from emporium.core.contracts.messages.shop_requests import CartLine
from emporium.core.ops import descriptors
from emporium.lab.bench.rush import rush, rush_history
from emporium.lab.bench.rush.rush_checks import CHART_LIMITS_MIB, Stored, check, check_memory
from emporium.lab.checkers.shop_history import Event, SeenAvailability, SeenOrder
from emporium.lab.workload import crowd as crowd_module
from emporium.lab.workload.connection import LoadResponse
from emporium.lab.workload.crowd import REJECTED, Crowd, Purchase, Size
from emporium.local.errors import LocalError
from tests.support.repository import ROOT

TICKETS = 3
SOLD, LIMIT, OUTCOMES, ELECTIONS, AUDIT = range(5)
PURCHASES = {
    "paid": Purchase("ann", "paid", 2, seen_state="confirmed", number=1),
    "left": Purchase("bob", "left", 1, seen_state="held", number=2),
    "cancelled": Purchase("cy", "cancelled", 1, seen_state="cancelled", number=3),
    "late": Purchase("di", "late", 1, seen_state=REJECTED, reason="out_of_stock"),
    "greedy": Purchase("ann", "greedy", 2, seen_state=REJECTED, reason="customer_limit"),
    "back": Purchase("di", "back", 1, seen_state="confirmed", number=4),
}
ORDERS = {
    "paid": Order(1, "paid", "ticket", 2, "buy", "confirmed", "ann"),
    "left": Order(2, "left", "ticket", 1, "buy", "expired", "bob"),
    "cancelled": Order(3, "cancelled", "ticket", 1, "buy", "cancelled", "cy"),
    "back": Order(4, "back", "ticket", 1, "buy", "confirmed", "di"),
}
STORED = Stored(list(ORDERS.values()), 0, 0, {"catalog": 1, "order": 0}, audit=True)


def failed(purchases=PURCHASES, **stored) -> set[int]:
    """The positions of the failed checks."""
    findings = check(TICKETS, list(purchases.values()), replace(STORED, **stored))
    return {position for position, each in enumerate(findings) if not each.passed}


def changed(records, name, /, **fields):
    """The records, with other fields in one of them."""
    return records | {name: replace(records[name], **fields)}


def test_a_correct_rush_passes() -> None:
    """Holds may be confirmed, cancelled or left, and rejected buyers may return."""
    assert failed() == set()


@pytest.mark.parametrize(
    ("stored", "expected"),
    [
        ({"stock": 1}, {SOLD}),
        ({"held": 1}, {SOLD}),
        ({"elections": {"catalog": 0, "order": 0}}, {ELECTIONS}),
        ({"elections": {"catalog": 2, "order": 0}}, {ELECTIONS}),
        ({"elections": {"catalog": 1, "order": 1}}, {ELECTIONS}),
        ({"audit": False}, {AUDIT}),
        ({"audit": None}, {AUDIT}),
    ],
)
def test_a_wrong_final_state_fails(stored, expected) -> None:
    """Leftover tickets, other elections and an audit that is not good fail their own check."""
    assert failed(**stored) == expected


@pytest.mark.parametrize(
    ("orders", "expected"),
    [
        (changed(ORDERS, "left", state="confirmed"), {SOLD, OUTCOMES}),
        (changed(ORDERS, "paid", state="expired"), {SOLD, OUTCOMES}),
        (changed(ORDERS, "back", customer="ann"), {LIMIT, OUTCOMES}),
        (changed(ORDERS, "left", quantity=2), {OUTCOMES}),
        (changed(ORDERS, "left", number=9), {OUTCOMES}),
        ({key: each for key, each in ORDERS.items() if key != "left"}, {OUTCOMES}),
        (ORDERS | {"": replace(ORDERS["left"], number=9)}, {OUTCOMES}),
        (ORDERS | {"": replace(ORDERS["left"], number=9, request_id="late")}, {OUTCOMES}),
        (ORDERS | {"": replace(ORDERS["left"], number=9, request_id="other")}, {OUTCOMES}),
    ],
    ids="oversold unsold limit quantity number lost twice rejected unclaimed".split(),
)
def test_orders_that_differ_from_the_answers_fail(orders, expected) -> None:
    """Each order is the one that its buyer was told of."""
    assert failed(orders=list(orders.values())) == expected


@pytest.mark.parametrize(
    "fields",
    [
        {"seen_state": ""},
        {"seen_state": "status 400"},
        {"available": 1},
        {"reason": "customer_limit"},
    ],
)
def test_a_missing_or_false_answer_fails(fields) -> None:
    """A buyer without an order needs a rejection with a true reason."""
    assert failed(changed(PURCHASES, "late", **fields)) == {OUTCOMES}


def test_a_buyer_retries_with_its_key_after_the_requested_delay(monkeypatch) -> None:
    """Neither a 503 nor a broken connection counts as an answer."""
    responses = [LoadResponse(503, b"\r\nRetry-After: 3"), LoadResponse(0), LoadResponse(409)]
    requests, delays = [], []

    class Connection:
        def exchange(self, request):
            requests.append(request)
            yield from ()
            return responses.pop(0)

        def document(self):
            return {"reason": "out_of_stock", "available": 0}

    monkeypatch.setattr(crowd_module, "sleep", lambda seconds: delays.append(seconds) or ())
    crowd = Crowd(Size(1, 1, 1, 1, 0), "token", {})
    list(crowd._order(Connection(), crowd.buyers[0]))
    assert requests == [requests[0]] * 3 and delays == [3, crowd_module.RETRY_S]
    assert crowd.buyers[0].seen_state == REJECTED and len(crowd.writes) == 1


def test_a_low_open_file_limit_is_an_error(monkeypatch) -> None:
    """The error names the limit."""
    monkeypatch.setattr(descriptors, "raise_limit", lambda: 1024)
    with pytest.raises(LocalError, match="1024"):
        rush.run(rush.FULL, print)


@pytest.mark.full
def test_a_failed_rush_is_reported_before_the_error(monkeypatch, tmp_path) -> None:
    """Even without a single answer, the JSON file and the plot are written."""
    checks = check(TICKETS, [], STORED)
    result = rush.Result(rush.QUICK, dict.fromkeys(rush.FIGURES), checks, [], [])
    monkeypatch.setattr(rush, "run", lambda *_: result)
    path = tmp_path / "bench.json"
    options = ["bench", "rush", "--json", str(path), "--plots", str(tmp_path)]
    with pytest.raises(LocalError, match=checks[OUTCOMES].name):
        bench.run_bench(build_parser().parse_args(options), Console(io.StringIO(), colour=False))
    assert not json.loads(path.read_text())["rush"][0]["checks"][OUTCOMES]["passed"]
    assert (tmp_path / "rush.svg").exists()


@pytest.mark.parametrize(
    ("times", "seen", "is_true"),
    [
        ((1, 2), (1, None, 5, False), True),
        ((1, 2), (0, "out_of_stock"), False),  # before the hold was requested
        ((1, 11), (0, "out_of_stock", 5, True), True),
        ((13, 14), (1, None), False),
        ((13, 14), (0, "out_of_stock", 5, False), False),
        ((13, 14), (0, "out_of_stock", 6), False),
        ((13, 14), (0, "sale_ended"), False),
        ((21, 24), (0, "out_of_stock"), True),
        ((23, 24), (0, "out_of_stock"), False),  # after the cancellation was acknowledged
        ((23, 24), (2, None), False),
    ],
)
def test_a_stock_figure_must_be_true_during_its_request(times, seen, is_true) -> None:
    """The only ticket is held between 10 and 12 s, and released between 20 and 22 s."""
    hold = SeenOrder(1, "held", (CartLine("ticket", 1, 5),), "ann", expires_at=5_001)
    events = [
        Event("item.created", 0, ItemState("ticket", "", "", 5, 1)),
        Event("order.held", 1, hold),
        Event("order.cancelled", 2, replace(hold, state="cancelled", expires_at=0), "held"),
    ]
    crowd, ann = Crowd(Size(1, 1, 1, 1, 0), "", {}), Purchase("ann", "k", 1, "cancel", number=1)
    crowd.acknowledged = [(ann, 10, 12, "held", False), (ann, 20, 22, "cancelled", True)]
    crowd.seen_stock = [(crowd.buyers[0], *times, SeenAvailability(*seen))]
    assert rush_history.check(crowd, events).passed == is_true


@pytest.mark.parametrize("role", CHART_LIMITS_MIB)
def test_memory_is_compared_with_the_charts_limits(role) -> None:
    """A role that was not measured does not pass."""
    values = yaml.safe_load((ROOT / "charts/emporium/values.yaml").read_text())
    limit_mb = int(values[role]["resources"]["limits"]["memory"].removesuffix("Mi")) * 2**20 / 1e6
    for peak_mb, passes in ((limit_mb - 1, True), (limit_mb + 1, False), (None, False)):
        figures = dict.fromkeys(rush.FIGURES, 50.0) | {f"{role}_peak_mb": peak_mb}
        assert check_memory(figures).passed == passes
