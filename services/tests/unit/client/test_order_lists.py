"""A list of orders shows one instant, however many pages it takes."""

import pytest

from emporium import Client
from emporium.roles.order import state_reads
from tests.support.fakes.gateway import forward, gateway
from tests.support.in_memory.frontend import OPERATOR, TOKEN
from tests.support.in_memory.wired_frontend import WiredFrontend
from tests.support.in_memory.wired_shop import cancel, cart, edit


def read(client, filters):
    return [(each.number, each.state) for each in client.orders(**filters)]


@pytest.fixture
def store(monkeypatch):
    """Five orders, in pages of two."""
    monkeypatch.setattr(state_reads, "PAGE_ORDERS", 2)
    store = WiredFrontend(level=8)
    store.shop.operate(edit("a", stock=99))
    for _ in range(5):
        store.shop.ask(cart(("a", 1), customer="ada"))
    return store


@pytest.mark.parametrize("filters", [{}, {"state": "confirmed"}, {"customer": "ada"}])
def test_writes_between_pages_do_not_change_the_list(store, filters):
    """Otherwise an order that has been read and its replacement would both count as confirmed."""
    send = forward(store)

    def after_writes(request):
        store.shop.race(cancel(1), cancel(4), cart(("a", 1), customer="ada"))
        return send(request)

    with gateway(send, after_writes, send) as address, Client(address, token=TOKEN) as client:
        assert read(client, filters) == [(number, "confirmed") for number in range(1, 6)]
        assert (6, "confirmed") in read(client, filters)


@pytest.mark.parametrize("query", ["", "state=confirmed", "customer=ada"])
def test_the_watermark_is_that_of_the_instant(store, query):
    """A poller that continues from the watermark must not skip the later orders."""
    at = store.client.get("/v1/orders", headers=OPERATOR).json["at"]
    store.shop.ask(cart(("a", 1), customer="ada"))
    page = store.client.get(f"/v1/orders?after=4&at={at}&{query}", headers=OPERATOR).json
    assert (page["watermark"], page["next"]) == (5, None)


def test_the_instant_of_another_history_is_rejected(store):
    """A query may end with a separator."""
    position = store.client.get("/v1/orders?", headers=OPERATOR).json["at"].partition("-")[0]
    response = store.client.get(f"/v1/orders?after=2&at={position}-{'0' * 32}&", headers=OPERATOR)
    assert response.status_code == 410
