"""Only the store's own response decides a cart, a confirmation or a position in the feed."""

import pytest

from emporium import Client, CursorInvalidError, NoAnswerError, Refused, StoreError, Unknown
from tests.support.fakes.gateway import gateway, respond
from tests.unit.client.test_client_gateways import FOREIGN, KEY, OTHER, problem

LINES = [{"item": "1", "quantity": 2, "price": 5}]
HELD = {"number": 3, "request_id": KEY, "side": "buy", "state": "held", "total": 10, "lines": LINES}


@pytest.mark.parametrize(
    "response",
    [
        *FOREIGN,
        (200, HELD),
        (200, HELD | OTHER | {"lines": [LINES[0] | {"quantity": 1}]}),
        problem(409, "not-on-sale", **OTHER),
        problem(409, "not-on-sale"),
    ],
)
def test_another_response_decides_nothing(response):
    """This includes another cart, another key and an order in its previous state."""
    with gateway(respond(*response)) as address, Client(address, deadline_s=0) as client:
        assert isinstance(client.place_order({"1": 1}, request_id=KEY), Unknown)
        assert isinstance(client.confirm(3), Unknown)
        with pytest.raises(StoreError):
            client.create_items([{"item": "1"}])
        with pytest.raises(StoreError):
            client.read_events(wait_s=1)


@pytest.mark.parametrize("rejection", [(401, "unauthorized"), (409, "feature-not-enabled")])
def test_an_unusable_request_settles_only_a_first_attempt(rejection):
    """It is not retried."""
    lost, rejected = respond(502), respond(*problem(*rejection))
    with gateway(*[lost, rejected] * 3) as address, Client(address, deadline_s=3600) as client:
        assert isinstance(client.place_order({"1": 1}), Unknown)
        assert isinstance(client.cancel(3), Unknown)
        with pytest.raises(NoAnswerError) as raised:
            client.create_item("1", price=1, stock=1)
        assert raised.value.request_id
        assert isinstance(client.place_order({"1": 1}), Refused)


def test_a_missing_state_is_not_reported_as_confirmed():
    """A default would report an unpaid order as paid."""
    order = {name: value for name, value in HELD.items() if name != "state"}
    with (
        gateway(respond(200, order)) as address,
        Client(address) as client,
        pytest.raises(StoreError),
    ):
        client.order(3)


def test_the_cursor_never_passes_an_undelivered_event():
    """The iterator continues after an empty poll and an outage, but not after a restore."""
    cursors = []

    def page(ids, cursor):
        events = [{"id": each, "type": "order.held", "order": HELD} for each in ids]
        document = {"events": events, "next": cursor}
        return respond(200, document, after=lambda request: cursors.append(request.args["after"]))

    down, gone = respond(502), respond(*problem(410, "cursor-invalid"))
    steps = (page("ab", "2"), page("", "2"), down, down, down, page("c", "3"), gone)
    with gateway(*steps) as address, Client(address, deadline_s=0) as client:
        feed = client.events("0", follow=True, deadline_s=0)
        assert (next(feed).id, feed.cursor, feed.at_page_end) == ("a", "0", False)
        assert (next(feed).id, feed.cursor, feed.at_page_end) == ("b", "2", True)
        with pytest.raises(NoAnswerError):
            next(feed)
        assert (next(feed).id, feed.cursor) == ("c", "3")
        with pytest.raises(CursorInvalidError):
            next(feed)
    assert cursors == ["0", "2", "2"]
