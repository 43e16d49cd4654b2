"""Dead connections, backoff, the log of retries, and a follower of the feed in an outage."""

import logging
import socket
import threading
import types
from concurrent.futures import ThreadPoolExecutor

import pytest
from werkzeug import Response

from emporium import Client, NoAnswerError, Recorded, StoreError, Unknown
from emporium import Client as BlockingClient
from emporium.client import _calls, feed
from emporium.client._transports.blocking_transport import BlockingTransport
from tests.support.fakes.fake_server import json_response, serve
from tests.support.fakes.gateway import forward, gateway, respond

pytestmark = pytest.mark.timeout(60)
KEY = "the-secret-key-of-an-order"


def page(name):
    """A gateway's step that returns one event."""
    return respond(200, {"events": [{"id": name, "type": "item.changed"}], "next": name})


def test_dead_connections_cost_one_timeout():
    """The machine behind an address dies silently, and new connections reach another one."""
    burst, ended, dead = threading.Barrier(5), threading.Event(), set()

    def frontend(request):
        port = request.environ["REMOTE_PORT"]
        if request.args:
            dead.add(port)
            burst.wait()
        elif port in dead or request.cookies:
            ended.wait()
        response = json_response({"edition": "shop"})
        response.set_cookie("route", "to-this-machine")
        return response

    with serve(frontend) as url, Client(url, deadline_s=0, answer_timeout_s=30) as client:
        with ThreadPoolExecutor(5) as threads:
            list(threads.map(client.get, ["/v1/cluster?burst=1"] * 5))
        with pytest.raises(NoAnswerError):
            client.get("/v1/cluster", deadline_s=0.3)
        assert client.get("/v1/cluster")
        ended.set()


@pytest.fixture
def pauses(monkeypatch):
    """The pauses of the blocking client, whose clock advances only by them."""
    made = []

    async def sleep(_self, seconds):
        made.append(seconds)

    monkeypatch.setattr(BlockingTransport, "sleep", sleep)
    monkeypatch.setattr(_calls, "time", types.SimpleNamespace(monotonic=lambda: sum(made)))
    return made


def test_retries_back_off_with_jitter(pauses):
    """The first retry is prompt, and the last one is close to the deadline."""
    with gateway(respond(502)) as url, BlockingClient(url) as client:
        assert isinstance(client.buy("1", deadline_s=8), Unknown)
    assert len(set(pauses)) == len(pauses) <= 30
    assert max(pauses[0], pauses[-1]) <= 0.02
    assert 0.5 <= max(pauses) <= 1


def test_a_restarting_frontend_is_retried_promptly_at_first(pauses):
    """A refused connection puts no load on the store."""
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        with BlockingClient(f"127.0.0.1:{closed.getsockname()[1]}") as client:
            client.buy("1", deadline_s=20)
    first_long = next(index for index, each in enumerate(pauses) if each > 0.02)
    assert sum(pauses[:first_long]) >= 5
    assert len(pauses) - first_long < 50


def test_failovers_are_logged_without_secrets(shop, caplog):
    """No key, token or password appears."""
    caplog.set_level(logging.DEBUG, "emporium.client")
    with (
        serve(lambda _: None) as broken,
        gateway(
            respond(502, {"echo": [KEY, "Authorization: Bearer hunter2"]}), forward(shop)
        ) as good,
        Client([f"http://user:hunter2@{broken}", good], first=0) as client,
    ):
        assert isinstance(client.buy("1", request_id=KEY), Recorded)
    lines = [each.getMessage() for each in caplog.records if each.name == "emporium.client"]
    assert [broken in each for each in lines] == [True, False, True]
    levels = [each.levelname for each in caplog.records if each.name == "emporium.client"]
    assert levels == ["INFO", "INFO", "DEBUG"]
    assert good in lines[1] and "502" in lines[1]
    assert KEY not in caplog.text and "hunter2" not in caplog.text


@pytest.mark.parametrize("status", [502, 404])
def test_a_follower_outlasts_an_outage(status, caplog):
    """A gateway without backends may also respond with 404."""
    steps = page("1"), *[respond(status)] * 6, page("2")
    with gateway(*steps) as url, Client(url, deadline_s=0) as client:
        events = client.events(follow=True)
        assert [next(events).id, next(events).id] == ["1", "2"]
    assert any(each.levelno == logging.WARNING for each in caplog.records)


def test_a_follower_backs_off_when_each_call_fails_at_once(monkeypatch):
    """Such a call has no pause of its own."""
    made = []
    monkeypatch.setattr(feed, "time", types.SimpleNamespace(sleep=made.append))
    steps = [lambda _: Response("", 503, {"Retry-After": "999"})] * 20
    with gateway(*steps, page("1")) as url, BlockingClient(url, deadline_s=5) as client:
        assert next(client.events(follow=True)).id == "1"
    assert min(made[-3:]) >= 0.5


def test_a_follower_still_raises_what_no_retry_fixes(shop):
    """These are a wrong token, cursor or address, and the follower's own deadline."""
    gone = {"type": "urn:emporium:problem:cursor-invalid", "status": 410, "definite": True}
    for status, step in {401: forward(shop), 410: respond(410, gone)}.items():
        with gateway(page("1"), step) as url, Client(url, token="wrong") as client:
            with pytest.raises(StoreError) as raised:
                list(client.events(follow=True))
            assert raised.value.status == status
    with gateway(respond(404)) as url, Client(url) as client, pytest.raises(StoreError):
        next(client.events(follow=True))
    with gateway(respond(502)) as url, Client(url) as client, pytest.raises(NoAnswerError):
        next(client.events(follow=True, deadline_s=0))


def test_a_follower_resolves_the_end_once():
    """After an outage it continues from the cursor, although no event had arrived."""
    asked = []
    responses = [
        json_response({"events": [], "next": "cursor"}),
        *(Response(status=503) for _ in range(3)),
        json_response({"events": [{"id": "a", "type": "item.changed"}], "next": "a"}),
    ]

    def frontend(request):
        asked.append(request.args["after"])
        return responses.pop(0)

    with serve(frontend) as url, BlockingClient(url) as client:
        assert next(client.events("end", follow=True)).id == "a"
    assert asked == ["end", *["cursor"] * 4]
