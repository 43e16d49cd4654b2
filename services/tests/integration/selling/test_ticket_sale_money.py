"""The ticket sale guide's backend follows the staff's setup, and accounts for all money."""

import pytest

from emporium.testing import TemporaryStore
from tests.support.processes.ticket_shop import TicketShop, tickets

pytestmark = [pytest.mark.full, pytest.mark.timeout(600)]


@pytest.fixture
def emporium_store():
    """A shop that shows euros."""
    with TemporaryStore(settings={"EMPORIUM_CURRENCY": "€"}) as made:
        yield made


@pytest.fixture
def store(emporium_store):
    """The staff's client. They have left the hall on sale."""
    client = emporium_store.client
    client.create_item("hall", price=0, capacity=50)
    for item in "early", "regular":
        client.create_item(item, price=29900, stock=50, topic="tickets", uses={"hall": 1})
    return client


@pytest.fixture
def shop(emporium_store, tmp_path, monkeypatch):
    """The backend, not yet started, and the fake."""
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    with TicketShop(emporium_store, tmp_path) as made:
        yield made


def run(shop, *words, status=0):
    """The output of a staff command."""
    runner = shop.load("backend").app.test_cli_runner()
    result = runner.invoke(args=words, catch_exceptions=False)
    assert result.exit_code == status, result.output
    return result.output


def test_items_and_currency_follow_the_store(store, shop):
    """No part of a cart is dropped, and no price is charged in another currency or unit."""
    shop.start()
    store.create_item("vip", price=50000, stock=5, topic="tickets")
    session = shop.checkout("ada", vip=2, regular=1, early=0)
    assert (session["amount_total"], session["currency"]) == (129900, "eur")
    for cart in {"vpi": 1}, {"hall": 1}, {"no id": 1}, {"vip": [1, 1]}, {"vip": [0, 1]}:
        assert shop.post("/checkout/a", {"customer": "bob", "regular": 1, **cart})[0] == 400
    assert len(list(store.orders())) == 1
    shop.load("backend", CURRENCY="EUR", SHOP_URL=f"{shop.url}/")
    with pytest.raises(SystemExit, match="SHOP_URL"):
        shop.load("backend", SHOP_URL=f"{shop.url}/shop")
    for currency, cause in ("", "CURRENCY"), ("usd", "€"), ("chf", "€"), ("jpy", "decimal"):
        with pytest.raises(SystemExit, match=cause):
            shop.load("backend", CURRENCY=currency)


def test_a_throttled_checkout_keeps_its_hold_for_the_retry(store, shop, monkeypatch):
    """Stripe's rate limit is no rejection."""
    shop.start()
    cart = {"customer": "ada", "early": 2}
    with monkeypatch.context() as patch:
        patch.setattr(shop.stripe, "RATE_LIMIT", 0)
        assert shop.post("/checkout/a", cart)[0] == 503
    assert shop.post("/checkout/a", cart)[0] == 200
    assert [order.state for order in store.orders()] == ["held"]


def test_a_late_payment_for_a_closed_item_is_refunded(emporium_store, store, shop):
    """The end of a sale window is no reason for a refund, and the first decision is final."""
    shop.start()
    ended = shop.pay(shop.checkout("ended", early=1))
    closed = shop.pay(shop.checkout("closed", early=1, regular=1))
    for hold in store.orders():
        emporium_store.expire_hold(hold.number)
    store.change("early", sale_ends_at="2020-01-01T00:00:00Z")
    store.change("regular", on_sale=False)
    shop.deliver_until_accepted(shop.event_of(ended))
    with shop.crashing("before"):
        assert shop.deliver(shop.event_of(closed)) == 0
    store.change("regular", on_sale=True)
    store.change("early", on_sale=False)
    run(shop, "refund", ended["id"], "--keep", "early", "1")
    store.change("early", on_sale=True)
    run(shop, "reconcile")
    assert (tickets(store, "ended"), shop.refunds(ended)) == ({"early": 1}, [])
    assert (tickets(store, "closed"), shop.refunds(closed)) == ({}, [59800])


def test_each_refund_is_made_once_and_reported(store, shop):
    """Repeated `--keep` options add up."""
    shop.start()
    session = shop.pay(shop.checkout("ada", early=3))
    keep_two = ("refund", session["id"], *("--keep", "early", "1") * 2)
    assert shop.race(lambda words: shop.staff(*words), keep_two, keep_two) == [0, 0]
    assert (tickets(store, "ada"), shop.refunds(session)) == ({"early": 2}, [29900])
    store.cancel(2)
    assert shop.race(shop.staff, "reconcile", "reconcile") == [0, 0]
    assert shop.refunds(session) == [29900, 59800]
    assert all(each["id"] in shop.log.read_text() for each in shop.stripe.refunds)


def test_each_difference_is_reported_until_it_is_resolved(store, shop):
    """A full refund in Stripe leaves the same state as a restore that undoes a cancellation."""
    shop.start()
    excess, restored, failed = (shop.pay(shop.checkout(name, early=3)) for name in "abc")
    run(shop, "reconcile")
    unpaid = store.confirm(int(shop.checkout("d", early=2)["metadata"]["emporium_order"]))
    shop.call_stripe("/v1/refunds", payment_intent=excess["payment_intent"], amount=29900)
    shop.call_stripe("/v1/refunds", payment_intent=restored["payment_intent"])
    run(shop, "refund", failed["id"], "--keep", "early", "2")
    shop.stripe.refunds[-1]["status"] = "failed"

    report = run(shop, "reconcile", status=1)
    assert f"order {unpaid.number}:" in report
    for session in excess, restored, failed:
        assert session["id"] in report
        assert shop.deliver(shop.event_of(session)) == 200
    assert failed["id"] in shop.log.read_text()
    run(shop, "refund", restored["id"], "--keep", "early", "1", status=1)
    run(shop, "refund", restored["id"])
    run(shop, "refund", excess["id"], "--keep", "early", "2")
    assert (tickets(store, "a"), tickets(store, "b")) == ({"early": 2}, {})
    assert len(shop.stripe.refunds) == 3
    shop.call_stripe("/v1/refunds", payment_intent=failed["payment_intent"], amount=29900)
    store.cancel(unpaid.number)
    run(shop, "reconcile")
    shop.stripe.sessions["lost"] = restored | {"id": "lost", "metadata": {"emporium_order": "99"}}
    assert "99" in run(shop, "reconcile")
    excess["currency"] = "usd"
    assert excess["id"] in run(shop, "reconcile", status=1)
