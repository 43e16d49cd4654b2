"""Idempotency keys that the caller chooses."""

import uuid

import pytest

from emporium import Client, Refused, RejectedError
from tests.support.fake_server import serve
from tests.support.frontend import TOKEN
from tests.support.gateway import forward, gateway, respond

IMPOSSIBLE = ["cart-1042", "checkout/2040/000017", "k" * 129, " ", "€" * 16, "a\nb" * 8, 1042]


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
