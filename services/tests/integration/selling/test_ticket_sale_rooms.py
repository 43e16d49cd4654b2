"""The example's page has the organizer's heading, and tells buyers about rooms."""

import re
import uuid
from html import unescape
from unittest import mock

import pytest

from emporium import Client
from emporium.testing import TemporaryStore
from tests.support.processes.ticket_shop import TicketShop

pytestmark = pytest.mark.full


@pytest.fixture(scope="module")
def emporium_store():
    """One store for all tests."""
    with TemporaryStore() as made:
        yield made


@pytest.fixture
def event(emporium_store, tmp_path, monkeypatch):
    """An event without items."""
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    with TicketShop(emporium_store, tmp_path) as shop:
        yield Event(emporium_store.client, shop)


class Event:
    """Items under a new topic, whose ids reveal nothing about their titles."""

    def __init__(self, store, shop):
        self.store, self.shop, self.topic = store, shop, uuid.uuid4().hex

    def add(self, title, price=0, **fields):
        return self.store.create_item(uuid.uuid4().hex, title=title, price=price, **fields).item

    def ticket(self, title, *uses, **fields):
        fields = {"uses": dict.fromkeys(uses, 1)} | fields if uses else fields
        return self.add(title, topic=self.topic, price=100, **fields)

    def open(self, **settings):
        app = self.shop.load("backend", TOPIC=self.topic, **settings).app
        app.config["SERVER_NAME"] = self.shop.url.removeprefix("http://")
        self.browser = app.test_client()
        return self.browser.get("/").text

    def order(self, cart):
        """Send the form of the buyer's own page, and return the alerts."""
        page = self.browser.get("/orders").text
        form = dict(re.findall(r'type="hidden" name="(\w+)" value="(\w*)"', page))
        response = self.browser.post("/cart", data=form | cart)
        if response.status_code == 307:
            response = self.browser.post(response.location, data=form | cart)
        if response.status_code == 303:
            response = self.browser.get(response.location)
        return " ".join(texts(response.text, 'p class="card alert"'))


def texts(page, tags):
    """The text of the elements that contain no markup."""
    return [unescape(each) for each in re.findall(rf"<(?:{tags})[^>]*>([^<]*)</", page)]


def numbers(text):
    """The numbers in a message."""
    return re.findall(r"\d+", text)


@pytest.mark.parametrize("heading", ["Fête <b>& {{ 1 }}</title>", " "])
def test_heading_is_the_organizers_text(event, heading):
    """The setting names the page and its tab, is never markup, and has a default."""
    expected = heading.strip() or "Conference tickets"
    assert texts(event.open(HEADING=heading), "title|h1") == [expected] * 2


@pytest.mark.parametrize("step", [1, -1])
def test_tickets_are_grouped_by_room(event, step):
    """Rooms, then passes, then other tickets appear by title, whichever was created first."""
    rooms = {x: event.add(x, capacity=9) for x in ["day 2", "Day 10 <i>"][::step]}
    first, last = rooms["day 2"], rooms["Day 10 <i>"]
    lunch = event.add("Lunch", price=12, stock=9)
    tickets = [
        ("Stream",),
        ("Picnic", lunch),
        ("Pass", last, first, lunch),
        ("Late", last),
        ("Child", first),
        ("adult", first, lunch),
    ]
    for each in tickets[::step]:
        event.ticket(*each, capacity=5)
    page = event.open()
    assert texts(page, "legend|h3") == [
        *("day 2", "adult", "Child"),
        *("Day 10 <i>", "Late"),
        *("day 2 + Day 10 <i>", "Pass"),
        *("Other tickets", "Picnic", "Stream"),
    ]
    assert len(set(re.findall(r'aria-labelledby="(.*?)"', page))) == len(tickets)


def test_event_without_rooms_has_no_groups(event):
    """No ticket is called "other" unless some have a room."""
    event.ticket("Stream", stock=5)
    assert texts(event.open(), "legend|h3") == ["Stream"]


def test_room_that_is_sold_directly_is_in_its_own_group(event):
    """Its seats are the same as those of the tickets that use it."""
    event.ticket("Child", event.ticket("Hall", capacity=5))
    assert texts(event.open(), "legend|h3") == ["Hall", "Child", "Hall"]


def test_rooms_cost_no_reads(event):
    """While the offers are recent, neither a view nor a latecomer's form calls the store."""
    adult = event.ticket("Adult", event.add("Saturday", capacity=2))
    event.open()
    with mock.patch("offers.KEEP_SECONDS", 600), mock.patch("offers.store", spec=Client) as store:
        assert "Saturday" in event.browser.get("/").text
        assert "Saturday" in event.order({adult: 3})
    assert not store.mock_calls


@pytest.mark.parametrize("held", [0, 1])
@pytest.mark.parametrize(("adults", "passes"), [(2, 2), (4, 0), (4, 4)])
def test_cart_that_does_not_fit_names_the_room(event, held, adults, passes):
    """The message has the seats that this buyer can get, and an order of that size succeeds."""
    large, small = event.add("Sunday", capacity=50), event.add("<b>{Saturday}", capacity=3)
    adult, weekend = event.ticket("Adult", small), event.ticket("Pass", large, small)
    event.open()
    if held:
        assert not event.order({adult: held})
    alert = event.order({adult: adults, weekend: passes})
    assert "<b>{Saturday}" in alert and "Sunday" not in alert and numbers(alert) == ["3"]
    assert not event.order({adult: 2, weekend: 1})
    assert event.store.lookup(small).stock == 0


def test_ticket_for_two_needs_two_seats(event):
    """The message counts seats, not tickets."""
    room = event.add("Saturday", capacity=3)
    couple = event.ticket("Couple", uses={room: 2})
    event.open()
    alert = event.order({couple: 2})
    assert "Saturday" in alert and numbers(alert) == ["3"]


def test_room_is_not_blamed_for_other_shortages(event):
    """Goods have no seats, and an own limit or a closed sale is not the room's fault."""
    room, lunch = event.add("Saturday", capacity=9), event.add("Lunch", stock=3)
    adult, child = event.ticket("Adult", room, lunch), event.ticket("Child", room, lunch)
    early = event.ticket("Early", room, capacity=1)
    late = event.ticket("Late", room, sale_starts_at="2090-01-01T00:00:00Z")
    event.open()
    for cart in ({early: 2}, {late: 10}):
        assert (alert := event.order(cart)) and "Saturday" not in alert
    for cart in ({adult: 4}, {adult: 2, child: 2}):
        alert = event.order(cart)
        assert "Lunch" in alert and "seat" not in alert and numbers(alert) == ["3"]
