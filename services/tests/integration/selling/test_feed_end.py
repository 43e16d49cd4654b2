"""A consumer that starts at the end of a real store's feed."""

import asyncio
import json
import re

import pytest

from emporium import AsyncClient, Client
from emporium.client._operations import Operations
from emporium.lab.cluster.local import LocalCluster
from emporium.local.folder import write_json


@pytest.fixture(scope="module")
def store():
    """Two frontends of one shop."""
    counts = {"frontend": 2, "cache": 0, "catalog": 1, "order": 1}
    items = "id,price,stock\nticket,45,50\n"
    with LocalCluster.fresh(counts, items=items, edition="shop", cache_mode="off") as cluster:
        write_json(cluster.folder.store_file, {"edition": "shop", "catalog": 1, "order": 1})
        yield cluster


@pytest.fixture
def client(store):
    """A client of frontend 1, which has just placed an order."""
    with Client(store.frontends()[1:], token=store.operator_token()) as operator:
        buy(operator)
        yield operator


def buy(client):
    """The number of a new order."""
    return client.place_order({"ticket": 1}).number


def numbers(events):
    """The order number of each event."""
    return [event.order.number for event in events]


def test_both_clients_get_a_cursor_for_another_frontend(store, client):
    """It is known before any event arrives, and leads to exactly the later orders."""
    options = {"token": store.operator_token()}

    async def start():
        async with AsyncClient(store.frontends()[:1], **options) as other:
            with pytest.raises(ValueError, match="read_events"):
                other.events("end")
            return (await other.read_events("end", wait_s=60)).next

    with Client(store.frontends()[:1], **options) as other:
        feed = other.events("end")
        cursors = [feed.cursor, other.read_events("end").next, asyncio.run(start())]
        later = [buy(client), buy(client)]
        assert numbers(feed) == later
    assert [numbers(client.events(cursor)) for cursor in cursors] == [later] * 3


def test_the_command_prints_a_cursor_to_resume_with(run, store, client):
    """The advice leads to exactly the later order."""
    output = run("events", "--after=end", data=store.folder.root)
    (option,) = re.findall(r"--after=\S+", output.err)
    assert not output.out
    number = buy(client)
    resumed = run("events", option, "--json", data=store.folder.root)
    assert json.loads(resumed.out)["order"]["number"] == number


def test_a_follower_prints_its_cursor_before_it_waits(run, store, client, monkeypatch, capsys):
    """A process that is killed before the first event can therefore resume."""

    class Killed(BaseException):
        pass

    async def kill_when_waiting(_self, path, _wait_s):
        assert "after=end" not in path
        printed.append(capsys.readouterr().err)
        raise Killed

    printed = []
    monkeypatch.setattr(Operations, "long_poll", kill_when_waiting)
    with pytest.raises(Killed):
        run("events", "--after=end", "--follow", data=store.folder.root)
    (cursor,) = re.findall(r"--after=(\S+)", printed[0])
    number = buy(client)
    assert numbers(client.events(cursor)) == [number]


def test_a_store_without_items_has_an_end():
    """The cursor leads to the store's first event."""
    counts = {"frontend": 1, "cache": 0, "catalog": 1, "order": 1}
    with (
        LocalCluster.fresh(counts, items="", edition="shop", cache_mode="off") as empty,
        Client(empty.frontends(), token=empty.operator_token()) as client,
    ):
        cursor = client.read_events("end").next
        assert list(client.events()) == []
        client.create_item("first", price=1, stock=1)
        assert [event.item.item for event in client.events(cursor)] == ["first"]
