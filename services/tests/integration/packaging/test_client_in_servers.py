"""The clients inside real application servers, and under the libraries that mock `requests`."""

import os
import signal
import socket
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
import requests_mock
import responses

from emporium import Client
from emporium.client.addresses import direct_request
from tests.support.certificates import Authority, needs_openssl
from tests.support.fakes.fake_server import forward, serve
from tests.support.in_memory.frontend import OPERATOR, TOKEN
from tests.support.in_memory.wired_frontend import WiredFrontend
from tests.support.repository import ROOT
from tests.support.sampling import sampled
from tests.unit.client.test_client_carts import HELD

CALLERS = 4
APPLICATION = """
import asyncio, os, emporium

options = {"ca_file": os.environ["CA"], "token": os.environ["TOKEN"]}
options |= {"deadline_s": 0, "answer_timeout_s": 3600}
shop = emporium.Client(os.environ["STORE"], **options)
async_shop = emporium.AsyncClient(os.environ["STORE"], **options)
shop.get(f"/v1/items?q={os.getpid()}")  # leaves an idle connection, perhaps before a fork

def order(client, path):
    deadline_s = 0.5 if path == "/silent" else None
    return client.place_order({path[1:]: 1}, str(os.getpid()), deadline_s=deadline_s)

def wsgi(environ, start):
    start("200 OK", [])
    return [type(order(shop, environ["PATH_INFO"])).__name__.encode()]

def asgi(place):
    async def application(scope, receive, send):
        outcome = await place(scope["path"])
        await send({"type": "http.response.start", "status": 200})
        await send({"type": "http.response.body", "body": type(outcome).__name__.encode()})
    return application

in_tasks = asgi(lambda path: order(async_shop, path))
in_threads = asgi(lambda path: asyncio.to_thread(order, shop, path))
"""
GUNICORN = "gunicorn --bind fd://{fd} application:wsgi"
UVICORN = "uvicorn --fd {fd} --lifespan off"
UWSGI = "uwsgi --http-socket fd://{fd} --master --module application:wsgi"
SERVERS = [
    f"{GUNICORN} -k gevent --preload",
    f"{GUNICORN} -k gevent",
    f"{GUNICORN} --threads {CALLERS} --preload",
    f"{GUNICORN} --threads {CALLERS}",
    f"{UWSGI} --processes {CALLERS}",
    f"{UWSGI} --threads {CALLERS}",
    f"{UVICORN} application:in_tasks",
    f"{UVICORN} application:in_threads",
]


@pytest.fixture(scope="session")
def uwsgi(tmp_path_factory):
    """The command of uWSGI."""
    target, lock = tmp_path_factory.mktemp("uwsgi"), ROOT / "requirements/uwsgi.txt"
    install = ["install", "--quiet", "--require-hashes", "--target", target, "-r", lock]
    subprocess.run([sys.executable, "-m", "pip", *install], check=True)
    return ["env", f"PYTHONPATH={target}", target / "bin/uwsgi"]


class Store:
    """Responds to orders only once all callers are waiting, and never for the item `silent`."""

    def __init__(self):
        self.shop, self.lock = WiredFrontend(), threading.Lock()
        seat = {"item": "seat", "price": 1, "stock": CALLERS}
        self.shop.client.post("/v1/items", json=seat, headers=OPERATOR)
        self.all_waiting, self.ended = threading.Barrier(CALLERS), threading.Event()
        self.uses = set()  # a connection's port, and the id of a process that sent on it

    def __call__(self, request):
        process = request.args.get("q") or request.json["customer"]
        self.uses.add((request.environ["REMOTE_PORT"], process))
        if b"silent" in request.data:
            self.ended.wait()
            return None
        if request.method == "POST":
            self.all_waiting.wait(60)
        with self.lock:
            return forward(self.shop, request)


@needs_openssl
@pytest.mark.full
@pytest.mark.timeout(600)
@pytest.mark.parametrize("scheme", sampled(["https", "http"]))
@pytest.mark.parametrize("command", sampled(SERVERS, full=1))
def test_a_worker_orders_concurrently_and_keeps_its_deadline(command, scheme, tmp_path, request):
    """Each order has one attempt, and no two processes share a connection."""
    (tmp_path / "application.py").write_text(APPLICATION)
    authority, store = Authority(tmp_path / "ca"), Store()
    tls = authority.certificate("store") if scheme == "https" else None
    with serve(store, tls) as address, socket.create_server(("127.0.0.1", 0)) as listener:
        name, *options = command.format(fd=listener.fileno()).split()
        program = request.getfixturevalue(name) if name == "uwsgi" else [sys.executable, "-m", name]
        variables = {"STORE": address, "CA": str(authority.ca), "TOKEN": TOKEN}
        if not tls:  # a name needs the resolver's thread
            variables |= {"STORE": address.replace("127.0.0.1", "localhost"), "CA": ""}
        url = f"http://127.0.0.1:{listener.getsockname()[1]}"

        def order(item):
            return direct_request("GET", f"{url}/{item}", timeout=60).text

        server = subprocess.Popen(
            [*program, *options],
            cwd=tmp_path,
            env=os.environ | variables | {"HOME": str(tmp_path)},
            pass_fds=[listener.fileno()],
            start_new_session=True,
        )
        try:
            with ThreadPoolExecutor(CALLERS) as threads:
                assert set(threads.map(order, ["seat"] * CALLERS)) == {"Order"}
            assert order("silent") == "Unknown"
        finally:
            store.ended.set()
            os.killpg(server.pid, signal.SIGKILL)
            server.wait()
    assert len(store.uses) == len(dict(store.uses))


@pytest.mark.parametrize("mocker", [responses.RequestsMock, requests_mock.Mocker])
def test_a_mock_of_requests_answers_the_client(mocker):
    """The mock starts after the client's first call."""
    with serve(lambda _: None) as address, Client(address, deadline_s=0) as client:
        client.buy("1")
        with mocker() as mock:
            mock.post(f"http://{address}/v1/orders", json=HELD)
            order = client.place_order({"1": 2}, request_id=HELD["request_id"]).unwrap()
    assert order.number == HELD["number"]
