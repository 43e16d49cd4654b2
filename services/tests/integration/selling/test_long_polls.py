"""The event feed of a real store: long polls, failover, shutdown and restore."""

import contextlib
import http.client
import json
import signal

import pytest

from emporium import Client, CursorInvalidError, Order
from emporium.lab.cluster.local import LocalCluster
from emporium.local.folder import write_json
from emporium.local.readiness import status_of
from tests.support.processes.up_process import run_apart
from tests.support.shared_store import repaired
from tests.support.waiting import eventually

ITEMS = "init,1,1000,10,music,Concert\n"
POLLS = 300
TIMEOUT_S = 45  # less than the polls' wait, so an expired poll cannot pass for a woken poll


@pytest.fixture(scope="module")
def cluster():
    """The shared store. Tests kill the order leader or stop frontend 0."""
    counts = {"frontend": 2, "catalog": 1, "order": 3}
    with LocalCluster.fresh(counts, items=ITEMS, cache_mode="off") as running:
        yield running


@pytest.fixture
def store(cluster):
    """A client of frontend 1. Polls use its cursors at frontend 0."""
    repaired(cluster.launcher)
    with Client(cluster.frontends()[1:]) as client:
        yield client


def _end_of_feed(store):
    return store.read_events("end").next


def _buy(store):
    order = store.place_order({"1": 1})
    assert isinstance(order, Order), order
    return order.number


def _await_waiting(cluster, count):
    frontend = cluster.launcher.plan.endpoint("frontend-0")
    eventually(
        lambda: (status_of(frontend) or {}).get("waiting_polls") == count,
        f"{count} polls are waiting",
        TIMEOUT_S,
    )


@contextlib.contextmanager
def _polls(cluster, cursor, count):
    address = cluster.member("frontend-0").address
    polls = [http.client.HTTPConnection(address, timeout=TIMEOUT_S) for _ in range(count)]
    with contextlib.ExitStack() as stack:
        for poll in polls:
            stack.callback(poll.close)
            poll.request("GET", f"/v1/events?after={cursor}&wait=60")
        _await_waiting(cluster, count)
        yield polls


def _page(poll):
    response = poll.getresponse()
    assert response.status == 200, response.read()
    return json.load(response)


@pytest.mark.full
def test_hundreds_of_polls_leave_room_for_a_purchase(cluster, store):
    """They all get its event, and a connection can then poll again until its wait ends."""
    with _polls(cluster, _end_of_feed(store), POLLS) as polls:
        with Client(cluster.frontends()[:1], deadline_s=0) as without_retries:
            number = _buy(without_retries)
        first, *others = map(_page, polls)
        assert [event["order"]["number"] for event in first["events"]] == [number]
        assert others == [first] * (POLLS - 1)
        polls[0].request("GET", f"/v1/events?after={first['next']}&wait=0.1")
        assert _page(polls[0]) == {"events": [], "next": first["next"]}


def test_events_match_the_order_and_item_routes(store):
    """Only the idempotency key and the read index are left out, and `used` is added."""
    cursor = _end_of_feed(store)
    held = store.place_order({"1": 2}, "ada", hold_seconds=600)
    orders = [store.get(f"/v1/orders/{number}") for number in (held.number, _buy(store))]
    item = store.change("1", price=5)
    del orders[0]["request_id"], orders[1]["request_id"], item["commit_index"]
    orders = [each | {"used": []} for each in orders]
    events = store.get(f"/v1/events?after={cursor}")["events"]
    assert [event["type"] for event in events] == ["order.held", "order.confirmed", "item.changed"]
    assert [event.get("order") or event["item"] for event in events] == [*orders, item]


def test_a_disconnected_client_frees_its_slot(cluster, store):
    """The slot is free long before the wait ends."""
    with _polls(cluster, _end_of_feed(store), 3) as polls:
        polls[0].close()
        _await_waiting(cluster, 2)
    _await_waiting(cluster, 0)


def test_a_pipelined_request_ends_the_wait(cluster, store):
    """Both responses arrive in order."""
    with _polls(cluster, _end_of_feed(store), 1) as (poll,):
        poll.sock.sendall(b"GET /v1/items/1 HTTP/1.0\r\nHost: localhost\r\n\r\n")
        with poll.sock.makefile("rb") as stream:
            received = stream.read()
    assert received.index(b'"events":[]') < received.index(b"Concert")


def test_polls_wait_through_a_failover(cluster, store):
    """They get the first event of the new order leader."""
    with _polls(cluster, _end_of_feed(store), 3) as polls:
        leaders = eventually(lambda: [r for r in cluster.replicas("order") if r.leading], "leader")
        cluster.kill(leaders[0].name)
        number = _buy(store)
        assert [_page(poll)["events"][0]["order"]["number"] for poll in polls] == [number] * 3


def test_shutdown_ends_polls_with_an_empty_page(cluster, store):
    """No connection is cut."""
    cursor = _end_of_feed(store)
    with _polls(cluster, cursor, 50) as polls:
        cluster.kill("frontend-0", signal.SIGTERM)
        assert [_page(poll) for poll in polls] == [{"events": [], "next": cursor}] * 50


@pytest.mark.full
def test_a_restore_invalidates_only_the_cursors_after_the_backup(tmp_path):
    """They stay invalid while the ledger is shorter, as long, and longer than before."""
    counts, backup = {"frontend": 1, "catalog": 1, "order": 1}, str(tmp_path / "backup")
    with LocalCluster.fresh(counts, items=ITEMS) as old, Client(old.frontends()) as store:
        _buy(store)
        kept_events, kept = list(store.events()), _end_of_feed(store)
        write_json(old.folder.store_file, {"edition": "bookstore", "catalog": 1, "order": 1})
        run_apart("backup", backup, "--data", str(old.folder.root))
        _buy(store)
        (lost_event,), lost = store.read_events(kept)
        assert _end_of_feed(store) == lost

    def restore(folder):
        run_apart("restore", backup, "--data", str(folder.root), "--yes")

    with LocalCluster.fresh(counts, prepare=restore) as new, Client(new.frontends()) as store:
        assert list(store.events()) == kept_events
        for _ in range(3):
            for wait_s in (0, 60):
                with pytest.raises(CursorInvalidError):
                    store.read_events(lost, wait_s)
            _buy(store)
        events = list(store.events(kept))
    assert [event.order.number for event in events] == [2, 3, 4]
    assert lost_event.id not in {event.id for event in events}
