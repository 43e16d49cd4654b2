"""What `if` and `==` say about outcomes and orders."""

import pickle
from dataclasses import replace

import pytest

from emporium import Client, Line, NoAnswerError, Unknown
from tests.support.fakes.gateway import forward, gateway
from tests.support.in_memory.frontend import TOKEN
from tests.support.in_memory.wired_frontend import WiredFrontend

KEY = "the-key-of-one-order"


@pytest.fixture
def client():
    """An operator's client of a real catalog and order service."""
    with gateway(forward(WiredFrontend())) as url, Client(url, token=TOKEN, deadline_s=0) as client:
        yield client


@pytest.mark.parametrize(
    "write",
    [
        lambda client, quantity, key: client.buy("a", quantity, request_id=key),
        lambda client, quantity, key: client.place_order({"a": quantity}, "", 60, key),
    ],
    ids=["buy", "hold"],
)
def test_a_purchase_is_true_only_while_its_order_is_held_or_confirmed(client, write):
    assert not write(client, 10_000, None)
    assert (order := write(client, 1, KEY))
    assert client.cancel(order.number, KEY)
    assert not write(client, 1, KEY)
    assert not client.purchase(KEY)
    assert not client.confirm(order.number, KEY)


def test_an_unknown_outcome_is_neither_true_nor_false():
    with pytest.raises(NoAnswerError, check=lambda error: error.request_id == KEY):
        bool(Unknown(KEY, "timed out"))


def test_an_order_that_was_read_is_true_in_any_state(client):
    """Otherwise `if event.order:` would skip cancellations, also in a task queue's worker."""
    number = client.place_order({"a": 1}, request_id=KEY).number
    client.cancel(number, KEY)
    read = [client.order(number), *client.orders(), list(client.events())[-1].order]
    assert [each.state for each in read] == ["cancelled"] * 3
    assert all(read)
    assert all(pickle.loads(pickle.dumps(read)))  # noqa: S301


def test_orders_are_equal_only_in_the_same_state_and_with_the_same_lines(client):
    held = client.place_order({"a": 1}, hold_seconds=60, request_id=KEY)
    assert held == client.order(held.number)
    assert len({held, client.order(held.number)}) == 1
    assert held != replace(held, lines=(Line("b", 1, 0),))
    assert held != client.cancel(held.number, KEY)
    bought = client.buy("a")
    assert bought != replace(bought, state="cancelled")
