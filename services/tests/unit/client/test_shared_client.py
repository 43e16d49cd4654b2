"""Concurrent calls of one client: in threads, in forked processes and in tasks."""

import asyncio
import multiprocessing
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from emporium import AsyncClient, Client, NoAnswerError
from emporium import Client as BlockingClient
from emporium.client._transports import connections as connections_module
from tests.support.fakes.fake_server import forward, json_response, serve
from tests.support.waiting import eventually
from tests.unit.client.test_client_carts import HELD

pytestmark = pytest.mark.timeout(60)
PATIENT = {"deadline_s": 0, "answer_timeout_s": 3600}
PATH = "/v1/cluster"


class Server:
    """Responds with the client's port. A request with a query waits for `released`."""

    def __init__(self):
        self.waiting, self.released = [], threading.Event()

    def __call__(self, request):
        if request.args:
            self.waiting.append(threading.current_thread())  # it ends with its connection
            self.released.wait()
        return json_response({"edition": "shop", "port": request.environ["REMOTE_PORT"]})

    def hold(self, client, count=1):
        calls = [self.threads.submit(client.get, f"{PATH}?wait=1") for _ in range(count)]
        eventually(lambda: len(self.waiting) == count, "the requests arrive")
        return calls

    def connections(self):
        return sum(each.is_alive() for each in self.waiting)


@pytest.fixture
def server():
    """A running Server."""
    made = Server()
    with serve(made) as made.url, ThreadPoolExecutor(8) as made.threads:
        yield made
        made.released.set()


def test_each_call_has_its_own_deadline_and_connection(server):
    """The timeouts of the others do not end a call's only attempt."""
    with Client(server.url, **PATIENT) as client:
        (patient,) = server.hold(client)
        hasty = [server.threads.submit(client.get, f"{PATH}?wait=1", n / 50) for n in range(1, 8)]
        assert all(isinstance(each.exception(), NoAnswerError) for each in hasty)
        assert client.get(PATH) == client.get(PATH)
        server.released.set()
        assert patient.result()


def test_calls_that_fail_together_move_the_client_on_once(server):
    """Two steps would lead back to the failed frontend."""
    both = threading.Barrier(2)

    def drop(_request):
        both.wait()

    with serve(drop) as broken, Client([broken, server.url], first=0, **PATIENT) as client:
        calls = [server.threads.submit(client.get, PATH) for _ in range(2)]
        assert all(isinstance(each.exception(), NoAnswerError) for each in calls)
        assert client.get(PATH)


@pytest.mark.parametrize("kept", [0, 2])
def test_idle_connections_are_bounded(server, monkeypatch, kept):
    """`close` lets the requests in flight finish, and keeps none of their connections."""
    monkeypatch.setattr(connections_module, "MAX_IDLE", 2)
    with BlockingClient(server.url, **PATIENT) as client:
        calls = server.hold(client, 6)
        if not kept:
            client.close()
        server.released.set()
        assert all(each.result() for each in calls)
        eventually(lambda: server.connections() <= kept, "the other connections close")


@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_a_fork_during_a_call_shares_no_connection(server):
    """The child neither uses nor closes the parent's connections."""

    def in_child():
        with client:
            assert client.get(PATH) != idle

    with BlockingClient(server.url, **PATIENT) as client:
        (busy,) = server.hold(client)
        idle = client.get(PATH)
        child = multiprocessing.get_context("fork").Process(target=in_child, daemon=True)
        child.start()
        child.join()
        assert (child.exitcode, client.get(PATH)) == (0, idle)
        server.released.set()
        assert busy.result()


@pytest.mark.parametrize("ending", [TimeoutError, asyncio.CancelledError])
def test_a_cancelled_order_is_repeated_with_its_key(shop, ending):
    """The second call runs on another event loop."""
    bought, released = threading.Event(), threading.Event()

    def withhold(request):
        response = forward(shop, request)
        bought.set()
        released.wait()
        return response

    async def cancelled():
        async with asyncio.timeout(None) as limit:
            task = asyncio.create_task(client.buy("1", request_id=HELD["request_id"]))
            await asyncio.to_thread(bought.wait)
            limit.reschedule(0) if ending is TimeoutError else task.cancel()
            await task

    with serve(withhold) as url:
        client = AsyncClient(url, **PATIENT)
        with pytest.raises(ending):
            asyncio.run(cancelled())
        released.set()
        again = asyncio.run(client.buy("1", request_id=HELD["request_id"]))
    assert (again.number, again.repeated) == (1, True)


@pytest.mark.full
def test_a_thousand_orders_share_connections_and_start_no_thread(monkeypatch):
    """Each gets the response to its own request."""
    from aiohttp import test_utils, web  # noqa: PLC0415 (slow to import)

    keys, peers = [f"key-{n:012}" for n in range(1000)], set()

    async def respond(request):
        peers.add(request.transport)
        return web.json_response(HELD | {"request_id": request.headers["Idempotency-Key"]})

    async def rush():
        async with test_utils.RawTestServer(respond) as store:
            client = AsyncClient(f"127.0.0.1:{store.port}", answer_timeout_s=3600)
            with monkeypatch.context() as patch:
                patch.delattr(threading.Thread, "start")
                return await asyncio.gather(
                    *(client.place_order({"1": 2}, request_id=key) for key in keys)
                )

    assert [each.unwrap().request_id for each in asyncio.run(rush())] == keys
    assert 1 < len(peers) <= 100


def test_a_missing_extra_is_named(monkeypatch):
    """The constructor fails, before any call."""
    monkeypatch.setitem(sys.modules, "aiohttp", None)
    monkeypatch.delitem(sys.modules, "emporium.client._transports.async_transport", raising=False)
    with pytest.raises(ImportError, match=r"\[async\]"):
        AsyncClient("127.0.0.1:1")
