"""Concurrent equal reads share a request, and stay linearizable (PROTOCOL 4.5)."""

import random
from itertools import count

import pytest

from emporium.core.contracts.messages import shop_requests as shop
from emporium.core.contracts.messages.failures import Malformed
from emporium.core.http.overload import shared_reads
from emporium.lab.checkers.shop import check
from emporium.lab.checkers.shop_history import Call, ReadAvailability, SeenAvailability
from emporium.roles.frontend.routing import copies
from tests.simulation.clients.shop_recorder import RESPONSES, events_of
from tests.support.fakes.fakes import FakePending
from tests.support.in_memory.loop_server import Server
from tests.support.in_memory.wired_frontend import CACHE_MODES, WiredFrontend
from tests.support.in_memory.wired_shop import cancel, cart
from tests.support.sampling import sampled
from tests.unit.roles.frontend.api.test_loop_routes import request

LOOK = "/v1/availability?items=b"


class SlowResponses(Server):
    """A frontend whose calls take effect at once, but return only when they are released."""

    def __init__(self, mode="off"):
        self.store, self.held, self.calls = WiredFrontend(mode), [], 0
        super().__init__(self.store.client.application)
        self.rule, self.store.connections.call = self.store, self._call

    def _call(self, role, replica, payload, _timeout_ms, done):
        response = self.rule(role, replica, payload)
        self.held.append(done)
        self.calls += 1
        return FakePending(lambda *_: response, role, replica, payload)

    def get(self, path):
        """Start a request."""
        client = self.connect(request(f"GET {path}"))
        self.run()
        return client

    def run(self, release=0):
        """Release some responses, and let every task run until it waits."""
        for _ in self.held[:release]:
            self.held.pop(0)()
        for _ in range(8):
            self.until(lambda: True)

    def statuses(self, clients):
        """Release all responses."""
        while self.held:
            self.run(release=1)
        return {each.responses()[0].status for each in clients}


@pytest.fixture(autouse=True)
def _no_timers(monkeypatch):
    monkeypatch.setattr(copies, "ASK_MS", 1e6)
    monkeypatch.setattr(shared_reads, "MAX_WAIT_MS", 1e6)


@pytest.mark.parametrize("path", [LOOK, "/v1/items/a", "/v1/items?topic=x", "/v1/items?q=a"])
def test_identical_reads_that_arrive_during_a_call_share_the_next_call(path):
    """They may outnumber the queue's slots, and a read of another key does not wait for them."""
    with SlowResponses() as server:
        clients = [server.get(path) for _ in range(300)] + [server.get("/v1/items/b")]
        assert server.calls == 2
        assert (server.statuses(clients), server.calls) == ({200}, 3)


def test_an_error_of_a_shared_read_reaches_every_waiting_client_and_is_not_cached():
    with SlowResponses() as server:
        server.rule = lambda *_: Malformed("items", "injected")
        assert server.statuses([server.get(LOOK) for _ in range(4)]) == {400}
        server.rule = server.store
        assert server.statuses([server.get(LOOK)]) == {200}


def test_a_read_makes_its_own_call_after_a_bounded_wait_for_a_stalled_identical_read(monkeypatch):
    monkeypatch.setattr(shared_reads, "MAX_WAIT_MS", 1.0)
    with SlowResponses() as server:
        stalled, later = server.get(LOOK), server.get(LOOK)
        server.until(lambda: server.calls == 2)
        server.held.pop()()
        assert later.responses()[0].status == 200
        assert server.statuses([stalled, server.get(LOOK)]) == {200}


def random_history(mode):
    """The checker's finding on readers who watch the last unit being held and released."""
    chance, clock, calls, readers, held = random.Random(1), count(), [], {}, 0
    with SlowResponses(mode) as server:
        store = server.store.shop
        for action in chance.choices(["write", "read", "release"], [1, 4, 4], k=300):
            if action == "write":
                write = cancel(held) if held else cart(("b", 1), hold_seconds=60)
                order = RESPONSES[shop.OrderResult](store.ask(write))
                calls.append(Call("writer", next(clock), next(clock), write, order))
                held = 0 if held else order.number
            elif action == "read":
                readers[server.get(LOOK)] = next(clock)
            else:
                server.run(release=1)
            for client in [each for each in readers if each.output]:
                (item,) = client.responses()[0].json["items"]
                seen = SeenAvailability(
                    *map(item.get, ("available", "reason", "price", "may_return"))
                )
                calls.append(
                    Call("reader", readers.pop(client), next(clock), ReadAvailability("b"), seen)
                )
        entries = store.ask(shop.ReadFeed(0, "")).entries
    assert len(calls) > 100
    return check(calls, [event for entry in entries for event in events_of(entry)])


@pytest.mark.parametrize("mode", sampled(CACHE_MODES))
def test_the_linearizability_checker_catches_the_bug_of_sharing_a_read_that_was_already_sent(
    mode, monkeypatch
):
    """The same schedule passes without the injected bug."""
    finding = random_history(mode)
    assert finding.passed, finding.detail
    monkeypatch.setattr(shared_reads.SharedReads, "_may_join", lambda *_: True)
    finding = random_history(mode)
    assert not finding.passed
    assert "stale" in finding.detail
