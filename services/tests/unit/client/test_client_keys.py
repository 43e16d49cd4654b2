"""Idempotency keys that the caller chooses."""

import uuid
from functools import partial

import pytest

from emporium import Client, NoAnswerError, Refused, RejectedError, Unknown
from tests.support.fakes.fake_server import serve
from tests.support.fakes.gateway import forward, gateway, respond
from tests.support.in_memory.frontend import TOKEN
from tests.support.in_memory.wired_frontend import WiredFrontend

IMPOSSIBLE = ["cart-1042", "checkout/2040/000017", "k" * 129, "", " ", "€" * 16, "a\nb" * 8, 1042]


def test_an_impossible_key_is_rejected_without_a_request():
    """`Unknown` would tell the caller to repeat it."""
    seen = []
    with serve(seen.append) as url, Client(url, deadline_s=0) as client:
        for key in IMPOSSIBLE:
            for outcome in (
                client.buy("1", request_id=key),
                client.place_order({"1": 1}, request_id=key),
                client.confirm(1, key),
                client.cancel(1, key),
                client.purchase(key),
            ):
                assert outcome == Refused(str(key), "malformed")
            replacement = client.place_order({"1": 1}, replaces=1, replaces_request_id=key)
            assert replacement.reason == "malformed"
            with pytest.raises(RejectedError, check=lambda error: error.reason == "malformed"):
                client.change("1", restock=1, request_id=key)
    assert not seen


def test_a_uuid_is_the_same_key_as_its_text(shop):
    """So is that text as bytes, or with the newline of a file."""
    key = uuid.uuid4()
    with gateway(forward(shop)) as url, Client(url, token=TOKEN, deadline_s=0) as client:
        number = client.buy("1", request_id=key).unwrap().number
        for same in (key, str(key), str(key).encode(), f"{key}\n"):
            assert client.buy("1", request_id=same).unwrap().number == number
            assert client.purchase(same).number == number
            assert client.order(number, request_id=same).number == number
        assert client.change("1", price=7, request_id=uuid.uuid4())["price"] == 7


def test_a_uuid_names_an_existing_order():
    """It is sent as text in the query, the body or the header."""
    key, seen = uuid.uuid4(), []

    def record(request):
        seen.append(f"{request.url} {request.get_data()} {dict(request.headers)}")
        return respond(502)(request)

    with serve(record) as url, Client(url, deadline_s=0) as client:
        client.confirm(1, key)
        client.cancel(1, key)
        client.place_order({"1": 1}, replaces=1, replaces_request_id=key)
        client.attempt("POST", "/v1/orders", key)
    assert [str(key) in each for each in seen] == [True] * 4


@pytest.fixture
def store():
    """A gateway's step that reaches a real catalog and order service."""
    return forward(WiredFrontend())


def invalid_orders(client):
    """Orders that no store accepts, each with the field that is wrong."""
    return [
        ("customer", partial(client.place_order, {"ticket": 1}, 42)),
        ("quantity", partial(client.place_order, {"ticket": "2"})),
        ("quantity", partial(client.place_order, {"ticket": 0})),
        ("lines", partial(client.place_order, {})),
        ("quantity", partial(client.buy, "ticket", 0)),
    ]


def invalid_item_writes(client):
    """Item writes that no store accepts, because of their price."""
    return [
        partial(client.create_item, "cap", price=-1, stock=1),
        partial(client.create_items, [{"item": "cap", "price": -1, "stock": 1}]),
        partial(client.change_items, [{"item": "ticket", "price": -1}]),
    ]


def test_an_invalid_write_with_an_unused_key_is_rejected(store):
    """An unknown outcome would tell the caller to repeat it. The key remains usable."""
    key = uuid.uuid4()
    with gateway(store) as url, Client(url, token=TOKEN, deadline_s=0) as client:
        for write in invalid_item_writes(client):
            with pytest.raises(RejectedError, match="price") as raised:
                write(request_id=key)
            assert raised.value.reason == "malformed"
        client.create_item("ticket", price=1, stock=9)
        for field, order in invalid_orders(client):
            outcome = order(request_id=key)
            assert outcome == Refused(str(key), "malformed") and field in outcome.detail
        assert client.place_order({"ticket": 1}, request_id=key).unwrap().number == 1


def test_an_invalid_order_does_not_deny_the_purchase_of_its_key(store):
    """`status` tells the caller to stop and look up the key."""
    key = uuid.uuid4()
    with gateway(store) as url, Client(url, token=TOKEN, deadline_s=0) as client:
        client.create_item("ticket", price=1, stock=9)
        client.place_order({"ticket": 1}, request_id=key).unwrap()
        for field, order in invalid_orders(client):
            outcome = order(request_id=key)
            assert (type(outcome), outcome.status) == (Unknown, 400) and field in outcome.reason
        assert client.purchase(key).number == 1


def test_an_invalid_item_write_does_not_deny_the_write_of_its_key(store):
    """The store cannot look up the key of a plain restock, so `change` never denies one."""
    created, restocked = uuid.uuid4(), uuid.uuid4()
    with gateway(store) as url, Client(url, token=TOKEN, deadline_s=0) as client:
        client.create_item("ticket", price=1, stock=9, request_id=created)
        client.change("ticket", restock=1, request_id=restocked)
        writes = [partial(each, request_id=created) for each in invalid_item_writes(client)]
        for write in (*writes, partial(client.change, "ticket", -1, request_id=restocked)):
            with pytest.raises(NoAnswerError, match="price") as raised:
                write()
            assert raised.value.status == 400


@pytest.mark.parametrize("lookup", [respond(502), respond(404), respond(200, {})])
def test_an_invalid_write_stays_unknown_if_its_key_cannot_be_looked_up(store, lookup):
    """The call ends without retrying the lookup."""
    steps = (store, lookup) * 2
    with gateway(*steps) as url, Client(url, token=TOKEN, deadline_s=3600) as client:
        outcome = client.place_order({}, request_id=uuid.uuid4())
        assert (type(outcome), outcome.status) == (Unknown, 400)
        with pytest.raises(NoAnswerError, check=lambda error: error.status == 400):
            client.create_item("cap", price=-1, request_id=uuid.uuid4())


def test_an_invalid_write_stays_unknown_after_an_attempt_without_a_response(store):
    """That attempt may still reach a frontend that accepts it, so a lookup proves nothing."""
    with gateway(respond(502), store) as url, Client(url, token=TOKEN) as client:
        assert isinstance(client.place_order({}, request_id=uuid.uuid4()), Unknown)
    with (
        gateway(respond(502), store) as url,
        Client(url, token=TOKEN) as client,
        pytest.raises(NoAnswerError),
    ):
        client.create_item("cap", price=-1, request_id=uuid.uuid4())
