"""The ticket sale guide's backend sells a small hall through crashes and unreliable webhooks."""

import json
import random
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from stripe import WebhookSignature

from emporium import Client
from emporium.lab.cluster.local import LocalCluster
from tests.support.processes.ticket_shop import (
    EXAMPLES,
    TicketShop,
    customer_of,
    kill_leader,
    seats_over_time,
    tickets,
)
from tests.support.waiting import eventually

pytestmark = [pytest.mark.full, pytest.mark.timeout(600)]

SEATS = 16
PRICES = {"early": 19900, "regular": 29900, "student": 9900}


@pytest.fixture
def cluster():
    """A replicated shop."""
    counts = {"frontend": 1, "catalog": 3, "order": 3}
    with LocalCluster.fresh(counts, edition="shop", cache_mode="frontend") as made:
        yield made


@pytest.fixture
def store(cluster):
    """The operator's client of a store with the guide's items in a small hall."""
    with Client(cluster.frontends(), token=cluster.operator_token(), deadline_s=120) as client:
        client.create_item("hall", price=0, capacity=SEATS, on_sale=False, limit_per_customer=4)
        for item, price in PRICES.items():
            client.create_item(item, price=price, stock=SEATS, topic="tickets", uses={"hall": 1})
        yield client


@pytest.fixture
def shop(cluster, tmp_path, monkeypatch):
    """The backend, not yet started, and the fake."""
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    with TicketShop.replicated(cluster, tmp_path) as made:
        yield made


def test_every_payment_ends_with_tickets_or_a_refund(cluster, store, shop, tmp_path):
    """The hall is never oversold, and the previous release's SDK and consumer still work."""
    lucky, unlucky = pay_after_expiry(store, shop)
    family = crash_during_checkout(store, shop)
    reject_bad_requests(store, shop, family)
    buyers = sell_out(cluster, store, shop)
    for session, when in zip(unlucky, ("before", "after"), strict=True):
        with shop.crashing(when):
            shop.deliver(shop.event_of(session))
        shop.start()

    declined, abandoned, slow, *others = buyers
    shop.pay(declined, "pay_by_debit", "debit_fails")
    assert shop.call_stripe(f"/v1/checkout/sessions/{abandoned['id']}/expire").status_code == 200
    shop.pay(slow, "pay_by_debit", "debit_succeeds")
    for session in others:
        shop.pay(session)
    replay_webhooks(shop, lambda: kill_leader(cluster, "order"))
    assert [shop.refunds(each) for each in unlucky] == [[9900], [9900]]
    assert store.lookup("hall").stock == 4
    check_payments(store, shop)

    refund_in_parts(store, shop, family)
    refund_in_full(store, shop, lucky)
    # Stripe does not expire a paid session, but even that event must not cancel a paid order.
    stale = {"object": slow | {"payment_status": "unpaid"}}
    shop.deliver_until_accepted(shop.event_of(abandoned) | {"data": stale})
    replay_webhooks(shop, lambda: None)
    assert tickets(store, customer_of(slow)) == {"regular": 2}
    check_payments(store, shop)
    check_hall(store)
    check_consumer(store, shop, tmp_path)
    shown = repr(shop.responses) + repr(shop.stripe.saved) + shop.log.read_text()
    assert [each.number for each in store.orders() if each.request_id in shown] == []


def pay_after_expiry(store, shop):
    """Four holds expire before their webhooks. Returns one with tickets and two still waiting."""
    shop.start()
    lucky = shop.pay(shop.checkout("lucky", regular=2))
    refunded, *unlucky = (shop.pay(shop.checkout(f"late{n}", student=1)) for n in range(3))
    for hold in store.orders():
        store.place_order(hold.lines, hold_seconds=1, replaces=hold.number).unwrap()
    eventually(lambda: store.lookup("hall").stock == SEATS, "the holds expire")
    shop.call_stripe("/v1/refunds", payment_intent=refunded["payment_intent"])
    with ThreadPoolExecutor() as pool:
        list(pool.map(shop.deliver_until_accepted, [*map(shop.event_of, (lucky, refunded))] * 3))
    assert tickets(store, "lucky") == {"regular": 2}
    assert tickets(store, "late0") == {}
    shop.stop()
    return lucky, unlucky


def crash_during_checkout(store, shop):
    """A retry continues with the same hold and session."""
    cart, sessions = {"early": 3, "student": 1}, len(shop.stripe.sessions)
    for when in "before", "after":
        shop.start()
        with shop.crashing(when):
            shop.post("/checkout/a", {"customer": "family", **cart})
    shop.start()
    session = shop.checkout("family", **cart)
    assert len(shop.stripe.sessions) == sessions + 1
    assert [each.state for each in store.orders(customer="family")] == ["held"]
    return shop.pay(session)


def reject_bad_requests(store, shop, family):
    """Neither a forged or old signature nor an invalid cart changes anything."""
    body, sign = json.dumps(shop.event_of(family)), WebhookSignature.generate_signature_header
    secret = shop.environment["WEBHOOK_SECRET"]
    for signature in (
        "",
        sign(body, "guess"),
        sign("{}", secret),
        sign(body, secret, time.time() // 2),
    ):
        assert shop.post("/webhook", body, **{"Stripe-Signature": signature})[0] == 400
    assert tickets(store, "family") == {}
    for cart in {"hall": 1}, {"early": -1}, {"early": "x"}, {"early": 1, "customer": "a@b.example"}:
        assert shop.post("/checkout/a", {"customer": "c", **cart})[0] == 400
    assert shop.checkout("family", "b", regular=1) == "customer_limit"
    other_sale = {"object": family | {"metadata": {}}}
    assert shop.deliver(shop.event_of(family) | {"data": other_sale}) == 200


def sell_out(cluster, store, shop):
    """Nine customers want the last ten seats during a failover. Returns the sessions."""
    with ThreadPoolExecutor(4) as pool:
        results = pool.map(lambda n: shop.checkout(f"c{n}", regular=2), range(9))
        kill_leader(cluster, "catalog")
        results = list(results)
    assert results.count("out_of_stock") == 4
    assert store.lookup("hall").stock == 0
    return [each for each in results if each != "out_of_stock"]


def replay_webhooks(shop, fault):
    """Deliver every event three times, concurrently and in a shuffled order."""
    events = shop.stripe.events * 3
    random.Random(len(events)).shuffle(events)
    with ThreadPoolExecutor(4) as pool:
        results = pool.map(shop.deliver_until_accepted, events)
        fault()
        list(results)


def refund_in_parts(store, shop, family):
    """Refunds work after a ticket's sale has ended, and survive crashes and repetition."""
    store.change("early", price=1, sale_ends_at="2020-01-01T00:00:00Z")
    keep_two = ("refund", family["id"], "--keep", "early", "2")
    with shop.crashing("before"):
        shop.staff(*keep_two, "--keep", "student", "1")
    assert shop.refunds(family) == []
    shop.race(shop.deliver_until_accepted, *[shop.event_of(family)] * 2)
    assert shop.refunds(family) == [19900]
    with shop.crashing("after"):
        shop.staff(*keep_two)
    assert shop.staff(*keep_two) == 0
    assert shop.staff(*keep_two, "--keep", "regular", "1") == 1
    assert (tickets(store, "family"), shop.refunds(family)) == ({"early": 2}, [19900, 9900])


def refund_in_full(store, shop, lucky):
    """`reconcile` completes an interrupted refund, but refunds nothing with the wrong secret."""
    with shop.crashing("before"):
        shop.staff("refund", lucky["id"])
    refunds = len(shop.stripe.refunds)
    assert shop.staff("reconcile", KEY_SECRET="mistyped") == 1
    assert len(shop.stripe.refunds) == refunds
    assert shop.staff("reconcile") == 0
    assert (tickets(store, "lucky"), shop.refunds(lucky)) == ({}, [59800])


def check_payments(store, shop):
    """Each customer has tickets and refunds worth exactly the amount paid."""
    for session in shop.stripe.sessions.values():
        owned = tickets(store, customer_of(session))
        worth = sum(PRICES[item] * quantity for item, quantity in owned.items())
        paid = session["amount_total"] if session["payment_status"] == "paid" else 0
        assert worth + sum(shop.refunds(session)) == paid, session


def check_hall(store):
    """The tickets never exceed the seats."""
    seats = list(seats_over_time(store))
    assert max(seats) == SEATS
    assert store.lookup("hall").stock == SEATS - seats[-1]


def check_consumer(store, shop, directory):
    """The consumer rebuilds the stock and the guest list."""
    stock = {f"{each.item}: {each.stock} available" for each in store.items() if each.stock < 10**6}
    guests = {
        f"order {order.number}: {order.customer}, {line.quantity} x {line.item}"
        for order in store.orders()
        for line in order.lines
        if order.state == "confirmed"
    }
    command = [sys.executable, EXAMPLES / "consumer.py", directory / "events.db"]
    output = subprocess.check_output(command, env=shop.environment, text=True, timeout=120)
    assert {x for x in output.splitlines() if not x.startswith("events")} == stock | guests
