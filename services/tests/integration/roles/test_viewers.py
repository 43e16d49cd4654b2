"""Many viewers of the cluster's events at one frontend of a real store, of every kind."""

import contextlib
import signal
import socket
import threading
from collections.abc import Iterator

import pytest

from emporium.client.http_client import Recorded
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.workload.store import Store
from emporium.local.launcher import Launcher
from emporium.local.layout import Endpoint
from emporium.local.readiness import status_of
from tests.support.shared_store import repaired
from tests.support.waiting import eventually

COUNTS = {"frontend": 1, "catalog": 3, "order": 1}
ASK = b"GET /v1/cluster/events HTTP/1.1\r\nHost: localhost\r\n\r\n"
READERS = 100
OTHERS = 20  # of each kind
DEADLINE_S = 30.0


@pytest.fixture(scope="module")
def cluster() -> Iterator[LocalCluster]:
    """A store with one frontend of the usual 16 threads."""
    items = "init,4,1000000,10,distributed systems,Enough for everybody\n"
    with LocalCluster.fresh(COUNTS, items=items, cache_mode="frontend", faults=False) as running:
        yield running


@pytest.fixture
def store(cluster: LocalCluster) -> Launcher:
    """The shared store. Tests kill a catalog replica or stop the frontend."""
    return repaired(cluster.launcher)


class Viewer:
    """A client of the stream of events."""

    def __init__(self, frontend: Endpoint, *, takes: int = 0, ask: bytes = ASK) -> None:
        """`takes` is the size of its receive buffer, 0: the usual one."""
        self.text = b""
        self.sock = socket.socket()
        if takes:
            self.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, takes)
        self.sock.settimeout(DEADLINE_S)
        self.sock.connect((frontend.host, frontend.port))
        self.sock.sendall(ask)

    def sees(self, words: bytes) -> bytes:
        """Read until this was there; all that was read. Raises TimeoutError."""
        while words not in self.text:
            more = self.sock.recv(65_536)
            assert more, self.text
            self.text += more
        return self.text


@contextlib.contextmanager
def viewers(
    frontend: Endpoint, count: int, *, takes: int = 0, ask: bytes = ASK
) -> Iterator[list[Viewer]]:
    """So many of a kind, who are gone afterwards."""
    made = [Viewer(frontend, takes=takes, ask=ask) for _ in range(count)]
    try:
        yield made
    finally:
        for each in made:
            each.sock.close()


@contextlib.contextmanager
def purchases(launcher: Launcher) -> Iterator[list[int]]:
    """Somebody buys all the while; the numbers of his orders. None fails."""
    numbers: list[int] = []
    stop = threading.Event()
    failed: list[object] = []

    def buy() -> None:
        store = Store([f"http://{each.address}" for each in launcher.plan.of("frontend")])
        try:
            while not stop.is_set():
                bought = store.buy("4")
                if isinstance(bought, Recorded):
                    numbers.append(bought.number)
                else:
                    failed.append(bought)
        finally:
            store.close()

    thread = threading.Thread(target=buy)
    thread.start()
    try:
        yield numbers
    finally:
        stop.set()
        thread.join()
    assert failed == []


def test_far_more_viewers_than_threads_see_what_happens(store: Launcher) -> None:
    """A hundred who read, some who never do, some who say half a request and some who ask byte by
    byte, while the shop sells; then a replica dies, and every reader is told."""
    (frontend,) = store.plan.of("frontend")
    with (
        viewers(frontend, OTHERS, takes=2_048) as silent,
        viewers(frontend, OTHERS, ask=ASK[:40]),
        viewers(frontend, READERS) as readers,
        viewers(frontend, OTHERS, ask=b"") as slow,
        purchases(store) as numbers,
    ):
        for byte in ASK:
            for each in slow:
                each.sock.send(bytes([byte]))
        everybody = [*readers, *slow]
        for each in everybody:
            answer = each.sees(b"event: cluster\ndata: ")
            assert answer.startswith(b"HTTP/1.1 200 OK\r\n")
        status = status_of(frontend)
        assert status is not None
        assert status["viewers"] == len(everybody) + len(silent)
        sold = len(numbers)
        eventually(lambda: len(numbers) > sold + 5, "purchases")
        store.kill("catalog-2", signal.SIGKILL)
        for each in everybody:
            each.sees(b'"what":"silent","role":"catalog","id":2')
        sold = len(numbers)
        eventually(lambda: len(numbers) > sold + 5, "purchases afterwards")
    eventually(lambda: (status_of(frontend) or {}).get("viewers") == 0, "nobody looks any more")


@pytest.mark.full
def test_a_slow_viewer_is_dropped_and_comes_back(store: Launcher) -> None:
    """Its places are free when it takes nothing any more. When it returns it is told what it has
    missed."""
    (frontend,) = store.plan.of("frontend")
    with viewers(frontend, OTHERS, takes=2_048) as slow:
        for each in slow:
            each.sees(b"event: cluster\ndata: ")
        store.kill("catalog-2", signal.SIGKILL)
        gone = "the slow viewers' end"
        eventually(lambda: (status_of(frontend) or {}).get("viewers") == 0, gone, timeout_s=60)
        again = ASK.replace(b"\r\n\r\n", b"\r\nLast-Event-ID: 0\r\n\r\n")
        with viewers(frontend, OTHERS, ask=again) as returned:
            for each in returned:
                each.sees(b'"what":"silent","role":"catalog","id":2')
            assert (status_of(frontend) or {}).get("viewers") == OTHERS


@pytest.mark.full
def test_viewers_get_a_clean_end_when_the_frontend_leaves(store: Launcher) -> None:
    """The last chunk of a whole answer, at SIGTERM, and no process that waits for them."""
    (frontend,) = store.plan.of("frontend")
    with viewers(frontend, READERS) as readers:
        for each in readers:
            each.sees(b"event: cluster\ndata: ")
        store.kill("frontend-0", signal.SIGTERM)
        for each in readers:
            assert each.sees(b"\r\n0\r\n\r\n").endswith(b"\r\n0\r\n\r\n")
    eventually(lambda: store.state("frontend-0") != "up", "the frontend's end")
