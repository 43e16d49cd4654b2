"""What only `AsyncClient` has: a queue for connections, cancellation and event loops."""

import asyncio
import gc
import socket
import threading
import time
import types
import weakref

import pytest

from emporium import AsyncClient, NoAnswerError, Recorded, Unknown
from tests.support.fakes.fake_server import forward, serve
from tests.support.in_memory.frontend import TOKEN

pytestmark = [pytest.mark.timeout(60), pytest.mark.full]
HOUR_S = 3600


class Stalled:
    """A frontend that withholds its first response until `released`."""

    def __init__(self, shop):
        self.shop, self.requests = shop, 0
        self.arrived, self.released = threading.Event(), threading.Event()

    def __call__(self, request):
        self.requests += 1
        response = None if "wait" in request.args else forward(self.shop, request)
        if self.requests == 1:
            self.arrived.set()
            self.released.wait()
        return response

    async def start(self, call):
        task = asyncio.create_task(call)
        await asyncio.to_thread(self.arrived.wait)
        return task


@pytest.fixture
def stalled(shop, monkeypatch):
    """A running Stalled, for clients with one connection."""
    monkeypatch.setattr("emporium.client._transports.async_transport.MAX_CONNECTIONS", 1)
    made = Stalled(shop)
    with serve(made) as made.url:
        yield made
        made.released.set()


async def start_all(*calls):
    """Returns their tasks once they are waiting."""
    tasks = [asyncio.create_task(each) for each in calls]
    await asyncio.sleep(0)
    return tasks


@pytest.mark.parametrize("frontends", [1, 2])
def test_a_queued_order_gets_a_whole_attempt_at_the_current_frontend(
    stalled, shop, frontends, monkeypatch
):
    """It waits until the order before it has timed out, and does not follow it to a frontend that
    the client has left."""

    async def buy(urls):
        client = AsyncClient(urls, first=0, deadline_s=0, answer_timeout_s=HOUR_S)
        calls = [await stalled.start(client.buy("1")), *await start_all(client.buy("1"))]
        later = types.SimpleNamespace(monotonic=lambda: time.monotonic() + HOUR_S)
        monkeypatch.setattr("emporium.client._calls.time", later)
        return [type(await each) for each in calls]

    with serve(lambda request: forward(shop, request)) as other:
        assert asyncio.run(buy([stalled.url, other][:frontends])) == [Unknown, Recorded]
    assert stalled.requests == 3 - frontends


def test_a_deadline_in_the_queue_blames_no_frontend(stalled):
    """The write certainly had no effect, so there is no key to repeat."""

    async def change(urls):
        client = AsyncClient(urls, first=0, deadline_s=0, answer_timeout_s=HOUR_S)
        first = await stalled.start(client.buy("1"))
        with pytest.raises(NoAnswerError, check=lambda error: not error.request_id):
            await client.change("1", restock=1, deadline_s=0.01)
        stalled.released.set()
        return [type(await each) for each in (first, client.buy("1"))]

    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        urls = [stalled.url, f"127.0.0.1:{closed.getsockname()[1]}"]
        assert asyncio.run(change(urls)) == [Recorded, Recorded]
    assert stalled.requests == 2


def test_a_long_poll_takes_no_connection_from_orders(stalled):
    """The poll is still open after the order."""

    async def buy():
        client = AsyncClient(stalled.url, token=TOKEN)
        poll = await stalled.start(client.read_events(wait_s=HOUR_S))
        assert isinstance(await client.buy("1"), Recorded) and not poll.done()

    asyncio.run(buy())


@pytest.mark.parametrize("own_key", [None, "the-key-that-the-caller-has"])
def test_a_cancellation_logs_the_key_that_would_be_lost(stalled, caplog, own_key):
    """It logs neither the caller's key nor that of a queued order, and frees the connection."""

    async def buy():
        client = AsyncClient(stalled.url, answer_timeout_s=HOUR_S)
        sent = await stalled.start(client.buy("1", request_id=own_key))
        calls = [sent, *await start_all(client.buy("1"))]
        for each in calls:
            each.cancel()
        await asyncio.wait(calls)
        assert all(each.cancelled() for each in calls)
        logged = [each.args[-1] for each in caplog.records if each.name == "emporium.client"]
        (key,) = filter(None, [own_key, *logged])
        return await client.buy("1", request_id=key)

    again = asyncio.run(buy())
    assert (again.number, again.repeated) == (1, True)


@pytest.mark.filterwarnings("ignore::ResourceWarning")
def test_a_closed_loop_is_released(stalled):
    """Unlike `asyncio.run`, a plain `close` does not close the loop's session."""
    stalled.released.set()
    client, loop = AsyncClient(stalled.url), asyncio.new_event_loop()
    loop.run_until_complete(client.lookup("1"))
    loop.close()
    loop = weakref.ref(loop)
    asyncio.run(client.lookup("1"))
    gc.collect()
    assert loop() is None
