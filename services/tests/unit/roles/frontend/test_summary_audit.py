"""The audit by summaries, over real state machines."""

import json
from http.client import IncompleteRead

import pytest
from flask import Flask

from emporium.core.contracts.messages.audit_requests import AskSummary
from emporium.core.http.web.digest_response import digest_response
from emporium.core.replication import wire
from emporium.roles.catalog.replica import audit_queries as catalog_queries
from emporium.roles.frontend.monitor.checks import LATE_MS
from emporium.roles.order import audit_queries as order_queries
from tests.support.in_memory.frontend import make_frontend
from tests.support.in_memory.loop_server import Server
from tests.support.in_memory.paired_states import PairedStates


def respond(pair, role, query):
    """The response of the pair's replica of that role."""
    if role == "order":
        return order_queries.respond(pair.order, pair.applied[role], query)
    return catalog_queries.respond(pair.catalog, pair.applied[role], query, None)


class Store:
    """Three replicas of each group. While `busy`, all of them advance before each summary."""

    def __init__(self):
        self.pairs, self.busy = [PairedStates() for _ in range(3)], False
        self.shop = shop = make_frontend()
        shop.connections.rule = self._respond
        self._trade(lag=0)

    def audit(self, query=""):
        """The response of a new audit."""
        self.shop.clock.advance(LATE_MS)
        return self.shop.client.get(f"/v1/audit{query}")

    def _trade(self, lag):
        for pair in self.pairs:
            pair.expire()
            number = pair.place("0", "1", hold_seconds=1)
            pair.settle(number, "confirmed")
            pair.place("2", "3", hold_seconds=1)
            pair.settle(number, "cancelled")
            pair.record(lag)

    def _respond(self, role, replica, query):
        if self.busy and isinstance(query, AskSummary):
            self._trade(lag=1)
        return wire.decode(wire.encode(respond(self.pairs[replica], role, query)))


@pytest.fixture(params=[False, True], ids=["idle", "busy"])
def store(request):
    """When it is busy, the groups have equal order counts but never the same totals."""
    found = Store()
    found.busy = request.param
    return found


def test_a_correct_store_passes_the_audit_and_the_items_of_all_pages_are_listed(store, monkeypatch):
    monkeypatch.setattr("emporium.roles.catalog.items.inventory.MAX_PAGE_ITEMS", 2)
    audit = store.audit().json
    assert (audit["good"], audit["item_count"], audit["next"]) == (True, 5, None)
    assert [item["held"] for item in audit["items"]] == [0, 0, 2, 2, 0]


@pytest.mark.parametrize("amounts", [(1, 0, 0), (0, 1, 0), (0, 0, 1)])
def test_a_wrong_total_outside_the_requested_page_fails_the_audit(store, amounts):
    store.pairs[1].order.totals.add("4", *amounts)
    store.pairs[1].order.totals.add("3", *(-each for each in amounts))
    assert store.audit("?limit=1").json["good"] is False


def test_a_replica_that_differs_only_in_a_price_is_reported_as_unequal(store):
    inventory = store.pairs[2].catalog.inventory
    inventory.change(inventory["4"], 1, None)
    assert store.audit().json["replicas_equal"] is False


@pytest.mark.parametrize("cached", ["", "?limit=1"])
def test_audit_pages_are_the_same_whether_or_not_a_complete_audit_is_cached(cached):
    store = Store()
    store.audit(cached)
    for after, expected in (("0", (["1", "2"], "2")), ("2", (["3", "4"], None))):
        page = store.shop.client.get(f"/v1/audit?after={after}&limit=2").json
        assert ([item["item"] for item in page["items"]], page["next"]) == expected
    assert store.shop.client.get("/v1/audit?after=none").status_code == 400


@pytest.mark.parametrize("role", ["catalog", "order"])
def test_the_digest_route_merges_the_item_totals_from_every_page_that_the_replica_returns(
    monkeypatch, role
):
    """The items are JSON text."""
    monkeypatch.setattr("emporium.core.ledger.columns.PAGE_RECORDS", 2)
    pair = Store().pairs[0]
    with Flask(__name__).test_request_context():
        found = digest_response(lambda query: respond(pair, role, query)).json
    items = json.loads(found["items"])
    assert [(items[n]["bought"], items[n].get("held")) for n in "03"] == [(0, None), (2, 2)]
    assert found["rows"] == pair.catalog.ledger.length


AUDIT = b"GET /v1/audit HTTP/1.1\r\n\r\n"


@pytest.fixture
def served(monkeypatch):
    """A server whose audit has three pages. `whole` is the same audit in one page."""
    store = Store()
    with Server(store.shop.client.application) as server:
        server.store, server.whole = store, store.audit("?limit=5").data
        monkeypatch.setattr("emporium.roles.frontend.api.bodies.audit_response.MAX_PAGE_ITEMS", 2)
        yield server


def stalled(server):
    """A client that has not taken the first page."""
    client = server.connect(AUDIT)
    client.get_write_buffer_size = lambda: 1
    client.protocol.pause_writing()
    server.until(lambda: client.output)
    return client


def test_a_streamed_audit_has_the_same_body_as_a_single_page_audit(served):
    """This holds in a pipeline, after HEAD, over HTTP/1.0, and on another WSGI server."""
    client = served.connect(AUDIT.replace(b"GET", b"HEAD") + AUDIT + AUDIT.replace(b"1.1", b"1.0"))
    assert [each.body for each in client.responses(head=True)] == [b"", served.whole, served.whole]
    assert served.store.audit().data == served.whole


def test_a_streamed_audit_does_not_fetch_later_pages_until_the_client_resumes_reading(served):
    """The stock is corrupted while the client stalls, so only a later read can fail the audit."""
    client = stalled(served)
    for pair in served.store.pairs:
        pair.catalog.inventory["2"].stock += 1
    client.protocol.resume_writing()
    assert client.responses()[0].json["good"] is False


def test_an_audit_that_fails_halfway_ends_with_a_truncated_response(served):
    client = stalled(served)
    served.store.shop.connections.rule = lambda *_: AskSummary()
    client.protocol.resume_writing()
    with pytest.raises(IncompleteRead):
        client.responses()
    assert client.ended


def test_a_streamed_audit_above_the_concurrency_limit_gets_503_until_a_slot_is_free(
    served, monkeypatch
):
    """Requests for a single page are still served."""
    monkeypatch.setattr("emporium.core.http.server.long_bodies.MAX_BODIES", 1)
    client = stalled(served)
    assert served.ask(AUDIT).status == 503
    assert served.ask(AUDIT.replace(b"audit", b"audit?limit=5")).status == 200
    client.abort()
    served.until(lambda: not client.protocol.environ)
    assert served.ask(AUDIT).body == served.whole
