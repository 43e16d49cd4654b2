"""No argument changes the route, the parameters or the headers of a request."""

import contextlib
import enum

import pytest

from emporium import Client, Order, RejectedError, StoreError
from tests.support.fakes.gateway import forward, gateway
from tests.support.in_memory.frontend import TOKEN
from tests.support.in_memory.wired_frontend import WiredFrontend

KEY = "the-key-of-a-purchase"
TEXTS = ["", ".", "..", "%2e%2e", "..;", "1/history", "1%2Fhistory", "1/confirm#", "1/confirm?"]
TEXTS += ["gig/../vip", "gig\\..\\vip", "vip#", "vip?read=local", "vip&limit=1", "1\r\nX-Added: 1"]


@pytest.fixture
def sent():
    """The requests after the setup, as the server decodes them."""
    return []


@pytest.fixture
def address(sent):
    """A shop whose order 1 is a hold of the item `vip`."""
    deliver = forward(WiredFrontend())

    def record(request):
        sent.append(request)
        return deliver(request)

    with gateway(record) as address, Client(address, token=TOKEN) as client:
        client.create_item("vip", price=100, stock=9)
        client.place_order({"vip": 1}, "ada", 600, KEY).unwrap()
        sent.clear()
        yield address


def test_text_in_a_path_is_rejected_by_its_own_route(address, sent):
    """Each method reports it like any other invalid id."""
    routes = [["orders", "cancel"], ["orders", "confirm"], ["orders"]]
    with Client(address, token=TOKEN, deadline_s=0) as client:
        for text in TEXTS:
            sent.clear()
            assert client.cancel(text, KEY).reason == "malformed"
            assert client.confirm(text, KEY).reason == "malformed"
            assert client.order(text) is None
            with pytest.raises(StoreError):
                client.lookup(text)
            with pytest.raises(RejectedError):
                client.change(text, price=1)
            paths = [each.path.split("/") for each in sent]
            assert [[each[2], *each[4:]] for each in paths] == [*routes, ["items"], ["items"]]
            assert all(each[3].strip(".") and not set(each[3]) & set("%\\?#;") for each in paths)
            assert client.purchase(text).request_id == (text.strip() or text)
            assert len(sent) == len(paths)  # it sends no invalid key
        assert (client.order(1).state, client.lookup("vip").price) == ("held", 100)


def test_text_in_a_query_stays_one_value(address, sent):
    """The server receives it unchanged."""
    with Client(address, token=TOKEN, deadline_s=0) as client:
        text = "a&limit=1#/../%26+ ü"
        for name, call in (
            ("read", lambda: client.lookup("vip", text)),
            ("items", lambda: client.revision(text)),
            ("items", lambda: client.availability(text)),
            ("topic", lambda: client.items(text)),
            ("q", lambda: client.search(text)),
            ("customer", lambda: client.orders(customer=text)),
            ("request_id", lambda: client.order(1, request_id=text)),
            ("after", lambda: client.read_events(text)),
        ):
            with contextlib.suppress(StoreError):
                call()
            assert sent.pop().args[name] == text


def test_a_wrong_key_is_never_dropped_and_adds_no_header(address, sent):
    """Without the key, the token alone would cancel the order."""
    with Client(address, token=TOKEN, deadline_s=0) as client:
        for key in (" ", "\n", "#", "&", '""', f"{KEY}#", f"{KEY}\r\nX-Added: 1"):
            assert not isinstance(client.cancel(1, key), Order)
            with contextlib.suppress(StoreError):
                assert client.order(1, request_id=key) is None
        assert client.order(1).state == "held"
    assert not any("X-Added" in each.headers for each in sent)


def test_a_path_cannot_name_another_host(address, sent):
    """That host would receive the token."""
    with Client(address, token=TOKEN) as client, pytest.raises(ValueError):
        client.get(f"@{address}/v1/items")
    assert not sent


def test_digits_as_text_and_enums_are_ids(address):
    """`str` would give the name of the enum's member."""
    ticket = enum.Enum("Ticket", {"VIP": "vip"}, type=str).VIP
    with Client(address, token=TOKEN) as client:
        assert client.order("1").state == "held"
        assert client.confirm("1", KEY).state == "confirmed"
        assert client.cancel("01", KEY).state == "cancelled"
        assert client.lookup(ticket).item == "vip"
        assert client.revision(ticket)
