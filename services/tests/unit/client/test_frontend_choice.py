"""Where a client starts, and when `Retry-After` ends a call."""

import socket

import pytest
from werkzeug import Response

from emporium import Client, NoAnswerError, Recorded, Unknown
from emporium.client import _backoff, _start_frontend
from emporium.core.ops.clock import ManualClock
from tests.support.fakes.gateway import forward, gateway, respond
from tests.support.in_memory.frontend import TOKEN

HOUR_S = 3600
pytestmark = pytest.mark.timeout(60)


class Busy:
    """A gateway step that asks for a pause, and counts its requests."""

    def __init__(self, retry_after=str(24 * HOUR_S)):
        self.requests, self._retry_after = 0, retry_after

    def __call__(self, _request):
        self.requests += 1
        return Response("", 503, {"Retry-After": self._retry_after})


@pytest.mark.parametrize("limit", ["deadline_s", "retry_s"])
@pytest.mark.parametrize("retry_after", ["86400", "Fri, 31 Dec 2100 23:59:59 GMT"])
def test_a_retry_after_beyond_the_deadline_ends_the_call(limit, retry_after):
    """Each frontend is asked once, because queues and rate limits are its own."""
    steps = Busy(retry_after), Busy(retry_after)
    with (
        gateway(steps[0]) as one,
        gateway(steps[1]) as other,
        Client([one, other], token=TOKEN, **{limit: HOUR_S}) as client,
    ):
        assert isinstance(client.buy("1"), Unknown)
        with pytest.raises(NoAnswerError, match="503"):
            client.lookup("1")
        with pytest.raises(NoAnswerError):
            client.change("1", price=5)
    assert [each.requests for each in steps] == [3, 3]


@pytest.mark.parametrize("first", [0, 1])
def test_a_dead_frontend_does_not_prolong_it(first):
    """The reason is that of the frontend that responded."""
    with gateway(Busy()) as busy:
        with gateway(respond(502)) as down:
            pass
        with Client([busy, down], first=first, deadline_s=HOUR_S) as client:
            assert client.buy("1").reason.startswith("503")


def test_a_frontend_with_a_short_retry_after_is_retried_alone(shop):
    """The other frontend has said that it has no room in time."""
    step = Busy()
    with (
        gateway(step) as busy,
        gateway(Busy("0"), Busy("0"), forward(shop)) as good,
        Client([busy, good], first=0, deadline_s=HOUR_S) as client,
    ):
        assert isinstance(client.buy("1"), Recorded)
    assert step.requests == 1


@pytest.mark.parametrize("retry_after", ["", "soon", "nan", "-1", "1 Jan 99999 00:00 GMT"])
def test_an_invalid_retry_after_is_ignored(shop, retry_after):
    """The call goes on."""
    with gateway(Busy(retry_after), forward(shop)) as address, Client(address) as client:
        assert isinstance(client.buy("1"), Recorded)


def test_a_retry_date_is_measured_by_the_clock_of_its_sender():
    """The client's clock may be far behind."""
    dates = {
        "Date": "Fri, 31 Dec 2100 23:59:58 GMT",
        "Retry-After": "Fri, 31 Dec 2100 23:59:59 GMT",
    }
    assert _backoff.retry_after_s(Response("", 503, dates)) == 1


def test_new_clients_avoid_a_frontend_that_did_not_respond(shop):
    """A backend may create a client for each request."""
    with socket.create_server(("127.0.0.1", 0)) as silent, gateway(forward(shop)) as good:
        addresses = [f"127.0.0.1:{silent.getsockname()[1]}", good]
        with Client(addresses, first=0, deadline_s=0.1) as client:
            assert isinstance(client.buy("1"), Unknown)
        _start_frontend.PROCESS.record(f"http://{good}", responded=True)  # a port may be reused
        for _ in range(20):
            with Client(addresses, answer_timeout_s=HOUR_S) as client:
                assert client.lookup("1")


def test_starts_are_spread_and_one_client_at_a_time_tries_a_silent_frontend():
    """Separate processes share no memory, so only chance keeps them apart."""
    clock = ManualClock()
    starts = _start_frontend.StartChooser(lambda: clock.now_ms() / 1000)

    def chosen():
        return [starts.choose(["a", "b"]) for _ in range(100)]

    assert set(chosen()) == {0, 1}
    starts.record("a", responded=False)
    assert set(chosen()) == {1}
    clock.advance(1000 * _start_frontend.AVOID_S)
    assert chosen().count(0) == 1
    starts.record("b", responded=False)
    assert set(chosen()) == {0, 1}
    starts.record("a", responded=True)
    assert set(chosen()) == {0}
