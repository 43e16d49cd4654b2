"""The orders file arrives complete in one response, or visibly fails."""

import csv
import http.client
import socket
from itertools import islice

import pytest

from emporium.core.contracts.messages.failures import Unavailable
from emporium.core.contracts.messages.order_selection import SelectOrders
from emporium.core.http.web import access
from emporium.core.ledger import order_scan
from emporium.core.ops import errors
from emporium.core.ops.telemetry.audit_log import AuditLog
from emporium.roles.frontend.api.bodies import fields
from emporium.roles.frontend.api.routes import order_reports
from emporium.roles.order import state_reads
from tests.support.in_memory.frontend import OPERATOR, TOKEN
from tests.support.in_memory.loop_server import Server
from tests.support.in_memory.wired_frontend import WiredFrontend
from tests.support.in_memory.wired_shop import cancel, cart, edit

COUNT = fields.MOST_ORDERS + 2


def filled(**options):
    """A store with more than a page of orders."""
    store = WiredFrontend(**options)
    store.shop.operate(edit("a", stock=999))
    for _ in range(COUNT):
        store.shop.ask(cart(("a", 1)))
    return store


def download(store, query="", version="1.1"):
    """The file's text, as an HTTP client reads it from a TCP connection."""
    with (
        Server(store.client.application) as server,
        socket.create_server(("127.0.0.1", 0)) as port,
        socket.create_connection(port.getsockname(), timeout=30) as link,
    ):
        accepted, _ = port.accept()
        server.finish(server.start(server.loop.connect_accepted_socket(server.protocol, accepted)))
        headers = f"Host: localhost\r\nAuthorization: Bearer {TOKEN}"
        link.sendall(f"GET /v1/orders.csv?{query} HTTP/{version}\r\n{headers}\r\n\r\n".encode())

        def read():
            with http.client.HTTPResponse(link) as response:
                response.begin()
                return response.read().decode()

        return server.finish(server.loop.run_in_executor(None, read))


def numbers(text):
    """The order number of each row."""
    return [int(row["order"]) for row in csv.DictReader(text.splitlines())]


@pytest.mark.parametrize("version", ["1.1", "1.0"])
def test_the_file_has_every_order_and_the_audit_log_has_every_page(version, tmp_path):
    store = filled(audit=AuditLog("x", 0, str(tmp_path)))
    assert numbers(download(store, version=version)) == list(range(1, COUNT + 1))
    assert f"last={COUNT}" in (tmp_path / "audit/x-0.log").read_text()


def test_pages_without_a_matching_order_do_not_end_the_file(monkeypatch):
    monkeypatch.setattr(order_scan, "STEP_ROWS", 16)
    monkeypatch.setattr(state_reads, "_SCAN_STEPS", 1)
    store = filled()
    store.shop.ask(cancel(COUNT))
    assert numbers(download(store, "state=cancelled")) == [COUNT]


@pytest.mark.parametrize("version", ["1.1", "1.0"])
@pytest.mark.parametrize("served", [50, 150])
def test_an_outage_after_the_first_page_fails_the_download(version, served, monkeypatch):
    """HTTP/1.0, which nginx uses by default, has no final chunk that could be missing."""
    monkeypatch.setattr(fields, "MOST_ORDERS", 50)
    monkeypatch.setattr("emporium.roles.frontend.routing.reading.MOST_TRIES", 1)
    store = filled()
    store.connections.rule = lambda *call: (
        Unavailable("no majority") if getattr(call[2], "cursor", 0) >= served else store(*call)
    )
    with pytest.raises((http.client.IncompleteRead, ConnectionResetError)):
        download(store, version=version)


def test_the_next_page_is_requested_before_a_page_is_formatted(monkeypatch):
    """Pages have 50 orders. The first page is sent at once, and nothing follows the sixth."""
    monkeypatch.setattr(fields, "MOST_ORDERS", 50)
    store, requested, format_page = filled(), [], order_reports._csv_of

    def counting(*arguments):
        requested.append(sum(type(each) is SelectOrders for _, _, each in store.connections.calls))
        return format_page(*arguments)

    monkeypatch.setattr(order_reports, "_csv_of", counting)
    assert numbers(download(store)) == list(range(1, COUNT + 1))
    assert requested == [1, 3, 4, 5, 6, 6]


@pytest.mark.parametrize("received", [1, 2])
def test_no_page_follows_the_loss_of_access(monkeypatch, received):
    """The last of the three pages is read before the second is sent."""
    monkeypatch.setattr(fields, "MOST_ORDERS", 100)
    with filled().client.get("/v1/orders.csv", headers=OPERATOR) as response:
        chunks = response.iter_encoded()
        assert len(list(islice(chunks, received))) == received
        monkeypatch.setattr(access, "has", lambda *_: False)
        with pytest.raises(errors.Unauthorized):
            next(chunks)


@pytest.mark.parametrize("path", ["/v1/orders", "/v1/orders.csv", "/v1/events"])
def test_every_page_comes_straight_from_the_leader(path):
    store = WiredFrontend()
    store.shop.ask(cart(("a", 1)))
    for _ in range(3):
        assert store.client.get(path, headers=OPERATOR).status_code == 200
    assert {replica for role, replica, _ in store.connections.calls if role == "order"} == {0}


def test_a_limit_gives_one_page_and_a_link_to_the_next():
    store = filled()
    first = store.client.get("/v1/orders.csv?limit=2", headers=OPERATOR)
    second = store.client.get(first.headers["Link"][1:].partition(">")[0], headers=OPERATOR)
    assert numbers(first.text + second.text) == [1, 2, 3, 4]
