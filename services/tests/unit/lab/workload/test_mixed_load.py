"""The load mixes all kinds of order, and a store that mishandles any of them fails the run.

The store is the real frontend, catalog and order service, connected in memory.
"""

import dataclasses
import gc
import json
import random
import time
import types
from contextlib import closing, contextmanager
from functools import partial

import pytest
from msgspec.structs import asdict, replace

from emporium.contracts.activity import InitialItem
from emporium.core.contracts.messages import shop_requests as shop
from emporium.core.contracts.messages.audit_requests import CopyDigest
from emporium.core.contracts.messages.catalog_requests import ItemFound
from emporium.core.contracts.messages.events import CANCELLED, CONFIRMED, EVENTS_LEVEL, HELD
from emporium.core.contracts.messages.failures import LevelTooLow, OutcomeUnknown
from emporium.core.replication.feature_levels import levels
from emporium.core.replication.messages import LevelHeartbeat
from emporium.lab.checkers import history
from emporium.lab.checkers.shop_history import Event
from emporium.lab.report.results import FAILED, NOT_SHOWN
from emporium.lab.scenarios import fault_scenarios, runner
from emporium.lab.scenarios.context import Options
from emporium.lab.scenarios.items import LOAD_ITEMS, scenario_items
from emporium.lab.workload import buyer as buyer_module
from emporium.lab.workload.recording import LoadSettings
from emporium.lab.workload.store import Store
from emporium.roles.catalog.replica import audit_queries
from tests.support.fakes import fakes
from tests.support.fakes.fake_cluster import FakeCluster
from tests.support.fakes.fake_replicas import ReplicatedStore
from tests.support.fakes.fake_server import forward, serve
from tests.support.fakes.fake_store import items_in
from tests.support.in_memory import wired_shop
from tests.support.in_memory.frontend import TOKEN, make_frontend
from tests.support.sampling import sampled

SPEED = 20
"""Time passes faster for the buyers and the store, so that holds expire soon."""
OPTIONS = Options(
    purchases=40,
    before=10,
    during=10,
    load=LoadSettings(buyers=2, readers=1, buy_pause_s=0.001, read_pause_s=0.005),
)
ALL_KINDS = "every kind of order succeeded"
HISTORY = "reads linearizable"


def fast_clock():
    """Seconds."""
    return time.monotonic() * SPEED


@pytest.fixture(autouse=True)
def _fast_shop(monkeypatch):
    items = items_in(scenario_items())
    initial = [InitialItem(i.item, i.stock, i.price, i.topic, i.title) for i in items]
    monkeypatch.setattr(wired_shop, "ITEMS", tuple(initial))
    monkeypatch.setattr(buyer_module, "time", types.SimpleNamespace(monotonic=fast_clock))


class WiredCluster(FakeCluster):
    """`bug` gets each request of the frontend and a function that executes requests."""

    def __init__(self, bug, level, limits):
        super().__init__(ReplicatedStore())  # only for its processes
        self.shop, self.bug = wired_shop.WiredShop(level=level), bug
        self.frontend = make_frontend(store=self.respond, **limits)
        self.url, self.token, self.level, self.now = "", TOKEN, level, fast_clock()
        self.set_level(level)

    def set_level(self, level):
        with self.store.lock:
            self.level = level
            self.shop.set_level(level)
            for each in [fakes.heartbeat(of, n) for of in ("catalog", "order") for n in range(3)]:
                for callback in self.frontend.connections.heartbeat_callbacks:
                    callback(LevelHeartbeat(**asdict(each), level=level))
            self.frontend.live.gather()

    def respond(self, role, _replica, request):
        with self.store.lock:
            if getattr(request, "min_level", 0) > self.level:
                return LevelTooLow(request.min_level)
            before, self.now = self.now, fast_clock()
            self.shop.wait(1000 * (self.now - before))
            return self.bug(request, self.shop.ask if role == "order" else self.shop.operate)

    def frontends(self):
        return [self.url]

    def cache_mode(self):
        return "off"

    def operator_token(self):
        return self.token

    def _replica(self, process):
        return dataclasses.replace(super()._replica(process), feature_level=self.level)

    def digest(self, name):
        with self.store.lock:
            state = audit_queries.respond(self.shop.state, 0, CopyDigest(), None).digest
            text = self.shop.state.inventory.text()
        items = json.loads(text) if name.startswith("catalog") else {}
        return {**asdict(state), "items": items}


def correct(request, execute):
    """No bug."""
    return execute(request)


@contextmanager
def store(bug=correct, level=EVENTS_LEVEL, **limits):
    """A cluster whose frontend listens on loopback."""
    cluster = WiredCluster(bug, level, limits)
    with serve(partial(forward, cluster.frontend)) as address:
        cluster.url = f"http://{address}"
        yield cluster


def play(cluster, output, *steps, options=OPTIONS):
    """Run each step as a scenario under load. Returns the report."""
    known = [
        runner.Scenario(number, f"step{number}", step, under_load=True)
        for number, step in enumerate(steps or [lambda _: None], 1)
    ]
    return runner.run(cluster, [], output, lambda _line: None, options, known)


def findings(result):
    """By name."""
    return {each.name: each for each in result.checks + result.evidence}


@pytest.mark.parametrize(
    "limits", sampled([{}, {"ordering_needs_token": True}]), ids=["open", "token"]
)
def test_every_kind_of_order_is_placed_and_checked(limits, tmp_path):
    """Successive runs share a store, because a run leaves no hold open."""
    with store(**limits) as cluster:
        report = play(cluster, tmp_path, lambda _: None, lambda _: None)
        assert "held" not in cluster.shop.states()
        assert {"confirmed", "cancelled", "expired"} <= {*cluster.shop.states()}
    assert report.passed, report.to_text()
    assert all(ALL_KINDS in findings(result) for result in report.results)
    for word in ("plain purchases", "carts", "holds", "expired", "retries"):
        assert word in report.results[1].figures["checked"]
    kinds = {each.kind for each in history.read(tmp_path / "history-02.jsonl")}
    assert kinds == {"read", "buy", "confirm", "cancel", "retry"}


@pytest.mark.full
def test_a_run_keeps_no_events_of_earlier_runs(tmp_path):
    """A job of many long runs would otherwise exceed its memory limit."""
    counts = []

    def count_events(_context):
        gc.collect()
        counts.append(sum(type(each) is Event for each in gc.get_objects()))

    with store() as cluster:
        report = play(cluster, tmp_path, count_events, count_events)
    assert report.passed, report.to_text()
    assert counts[1] <= counts[0]


@pytest.mark.full
def test_carts_begin_when_an_upgrade_enables_them(tmp_path):
    """Until then the load has only plain purchases, and the report says why."""
    with store(level=1) as cluster:
        report = play(cluster, tmp_path, lambda _: None, lambda _: cluster.set_level(EVENTS_LEVEL))
    assert report.passed, report.to_text()
    before, after = report.results
    assert "feature level" in before.figures["checked"]
    assert ALL_KINDS not in findings(before)
    assert ALL_KINDS in findings(after)


@pytest.mark.full
def test_reads_before_an_upgrade_are_checked(tmp_path):
    """The feed does not show the stock of that time."""

    def stale_until_upgraded(request, execute):
        response = execute(request)
        if isinstance(response, ItemFound) and cluster.level < EVENTS_LEVEL:
            return replace(response, view=replace(response.view, stock=response.view.stock + 1))
        return response

    def upgrade(context):
        with context.store() as client:
            client.lookup(LOAD_ITEMS[0])
        cluster.set_level(EVENTS_LEVEL)

    with store(stale_until_upgraded, level=1) as cluster:
        (result,) = play(cluster, tmp_path, upgrade).results
    assert not findings(result)[HISTORY].passed


@pytest.mark.full
def test_other_clients_may_use_the_store_meanwhile(tmp_path):
    """Their items, orders and prices have no requests in the history."""

    def another_client(context):
        with context.operator() as client:
            client.create_item("seat", price=1, stock=5)
            client.change("seat", restock=1)
            client.change(LOAD_ITEMS[0], price=800)
            client.cancel(client.place_order({"seat": 2}, hold_seconds=600).number)

    with store() as cluster:
        report = play(cluster, tmp_path, another_client)
    assert report.passed, report.to_text()


@pytest.mark.full
def test_other_clients_may_use_items_and_replace_orders(tmp_path):
    """Only the feed shows that their orders take units of an item of the load."""

    def conference(context):
        with context.operator() as client:
            window = {"sale_ends_at": "2999-01-01T00:00:00Z"}
            client.create_item("pair", price=1, stock=5, uses={LOAD_ITEMS[0]: 2}, **window)
            first = client.place_order({"pair": 3})
            assert client.place_order({"pair": 2}, replaces=first.number).replaces == first.number
            client.buy("pair")

    with store(level=levels.NEWEST) as cluster:
        report = play(cluster, tmp_path, conference, lambda _: None)
    assert report.passed, report.to_text()


@pytest.mark.full
def test_stock_from_nowhere_fails_the_run(tmp_path):
    """No request in the history explains the restock."""

    def read_and_restock(context):
        with context.store() as client:
            client.lookup(LOAD_ITEMS[0])
        with cluster.store.lock:
            cluster.shop.operate(wired_shop.edit(LOAD_ITEMS[0], restock=1))

    with store() as cluster:
        (result,) = play(cluster, tmp_path, read_and_restock).results
    assert not findings(result)[HISTORY].passed


def loses_a_cart():
    """It acknowledges a cart that it never stores."""
    earlier = []

    def bug(request, execute):
        if not isinstance(request, shop.PlaceOrder) or request.hold_seconds:
            return execute(request)
        if len(earlier) != 1:
            earlier.append(execute(request))
            return earlier[-1]
        earlier.append(None)
        first = earlier[0].order
        lines = tuple(
            replace(first.lines[0], item=x.item, quantity=x.quantity) for x in request.lines
        )
        order = replace(first, number=10**6, request_id=request.request_id, lines=lines)
        return replace(earlier[0], order=order)

    return bug


def keeps_cancelled_stock():
    """Reads lack the units of cancelled orders."""
    cancelled = {}

    def bug(request, execute):
        response = execute(request)
        if isinstance(response, shop.OrderResult) and response.order.state == CANCELLED:
            cancelled[response.order.number] = response.order.lines
        if isinstance(response, ItemFound):
            view, lines = response.view, [x for each in cancelled.values() for x in each]
            kept = sum(line.quantity for line in lines if line.item == view.item)
            return replace(response, view=replace(view, stock=view.stock - kept))
        return response

    return bug


def confirms_after(state):
    """It acknowledges the confirmation of an order in this state."""

    def bug(request, execute):
        response = execute(request)
        confirms = isinstance(request, shop.SettleOrder) and request.state == CONFIRMED
        if confirms and response.order.state == state:
            return replace(response, order=replace(response.order, state=CONFIRMED))
        return response

    return bug


def repeats_a_cart():
    """A retry places a second order."""
    seen = set()

    def bug(request, execute):
        if not isinstance(request, shop.PlaceOrder):
            return execute(request)
        key = request.request_id
        response = execute(replace(request, request_id=f"{key}-2") if key in seen else request)
        seen.add(key)
        if isinstance(response, shop.OrderResult):
            return replace(response, order=replace(response.order, request_id=key))
        return response

    return bug


def forgets_cancellations():
    """It acknowledges the cancellation of a confirmed order, which stays confirmed."""

    def bug(request, execute):
        if isinstance(request, shop.SettleOrder) and request.state == CANCELLED:
            (order,) = execute(shop.ListOrders(request.number - 1, 1, "linearizable")).orders
            if order.state == CONFIRMED:
                response = execute(replace(request, state=CONFIRMED))
                return replace(response, order=replace(order, state=CANCELLED))
        return execute(request)

    return bug


def cancels_unasked():
    """It cancels each cart that a client retries."""

    def bug(request, execute):
        response = execute(request)
        if isinstance(request, shop.PlaceOrder) and getattr(response, "repeated", False):
            execute(wired_shop.cancel(response.order.number))
        return response

    return bug


@pytest.mark.full
@pytest.mark.parametrize(
    ("make_bug", "diagnosis"),
    sampled(
        [
            (loses_a_cart, "not in the feed"),
            (keeps_cancelled_stock, "response to QueryItem"),
            (partial(confirms_after, "cancelled"), "response to SettleOrder"),
            (partial(confirms_after, "expired"), "response to SettleOrder"),
            (repeats_a_cart, "several outcomes"),
            (forgets_cancellations, "response to SettleOrder"),
            (cancels_unasked, "no request could have caused it"),
        ]
    ),
)
def test_a_mishandled_order_fails_the_run(make_bug, diagnosis, tmp_path):
    """The shop checker names the fault."""

    def lapsed(context):
        operations = context.recorder.operations()
        return any(x.kind == "confirm" and x.request["hold_seconds"] == 1 for x in operations)

    def read_everything(context):
        context.cluster.wait_until(lambda: lapsed(context), 60, "a buyer has paid too late")
        context.wait_for_purchases(20)
        with context.store() as client:
            for item in LOAD_ITEMS:
                client.lookup(item)

    options = dataclasses.replace(OPTIONS, settle_s=0.1)
    with store(make_bug()) as cluster:
        (result,) = play(cluster, tmp_path, read_everything, options=options).results
    assert result.verdict == FAILED
    assert diagnosis in findings(result)[HISTORY].detail, result


def test_a_stale_state_of_a_single_order_fails_the_run(tmp_path):
    """The list of all orders is right."""

    def always_held(request, execute):
        response = execute(request)
        if isinstance(request, shop.ListOrders) and request.limit == 1:
            return replace(response, orders=tuple(replace(x, state=HELD) for x in response.orders))
        return response

    with store(always_held) as cluster:
        (result,) = play(cluster, tmp_path).results
    assert not findings(result)["each order can be read by its number"].passed


def test_a_buyer_who_leaves_cancels_a_hold_of_unknown_outcome(monkeypatch):
    """It would expire while the store is checked."""

    def loses_responses(request, execute):
        response = execute(request)
        return OutcomeUnknown(request.request_id) if isinstance(request, lost) else response

    lost = shop.PlaceOrder
    monkeypatch.setattr(
        buyer_module, "PLANS", [buyer_module.Plan(cart=True, hold_s=buyer_module.LONG_HOLD_S)]
    )
    with store(loses_responses) as cluster:
        shopping = buyer_module.Shopping(
            connect=lambda _first, token: Store([cluster.url], token=token, retry_s=0.5),
            record=lambda _operation: None,
            choose=lambda _rng: LOAD_ITEMS[0],
            quantities=(1,),
            sell_share=0,
            operator_token=str,
            features=buyer_module.StoreFeatures([cluster.url]),
        )
        with closing(buyer_module.Buyer(0, random.Random(1), shopping)) as buyer:
            buyer.shop(lambda: False)
            lost = ()
        assert cluster.shop.states() == ["cancelled"]


@pytest.mark.full
@pytest.mark.parametrize(("make_bug", "passed"), [(lambda: correct, True), (repeats_a_cart, False)])
def test_the_retry_storm_also_sends_a_cart(make_bug, passed, tmp_path):
    """Without the background load, only the storm can reveal a second order."""
    known = [runner.Scenario(13, "storm", fault_scenarios.retry_storm)]
    with store(make_bug()) as cluster:
        report = runner.run(cluster, [], tmp_path, lambda _line: None, OPTIONS, known)
    assert report.passed == passed, report.to_text()


@pytest.mark.full
def test_a_kind_that_never_succeeds_is_not_a_pass(tmp_path):
    """The buyers' token is wrong, so they cannot cancel plain purchases."""

    def start_with_a_wrong_token(context):
        cluster.operator_token, original = lambda: "wrong", cluster.operator_token
        context.start_load()
        cluster.operator_token = original

    options = dataclasses.replace(OPTIONS, before=20, purchases=20, settle_s=0.1)
    with store() as cluster:
        known = [runner.Scenario(1, "wrong-token", start_with_a_wrong_token)]
        (result,) = runner.run(cluster, [], tmp_path, lambda _line: None, options, known).results
    assert result.verdict == NOT_SHOWN, result
    assert "cancelled plain purchases" in findings(result)[ALL_KINDS].detail


@pytest.mark.full
def test_carts_are_checked_even_if_the_replicas_report_no_level(tmp_path, monkeypatch):
    """The buyers learn the level from a frontend."""
    replica = FakeCluster._replica
    monkeypatch.setattr(
        FakeCluster, "_replica", lambda *each: dataclasses.replace(replica(*each), feature_level=0)
    )
    with store(keeps_cancelled_stock()) as cluster:
        (result,) = play(cluster, tmp_path).results
    assert not findings(result)[HISTORY].passed
