"""The figures of overload and of costs by process, and the generator of many clients."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any, ClassVar

import pytest

from emporium.lab.bench import overload
from emporium.lab.bench.process_costs import ProcessCost, Usage, total
from emporium.lab.workload.many_clients import ManyClients
from emporium.local.errors import LocalError


def answers(good: int, refused: int = 0, seconds: float = 2.0) -> dict[str, Any]:
    """What the generator has counted in a round."""
    statuses = {"201": good, "503": refused, "0": 1}
    counted = {"latencies_ms": [10.0] * good, "statuses": statuses}
    return {"seconds": seconds, "cpu": 0.1, **counted}


def test_the_curve_compares_each_point_with_the_best() -> None:
    """Goodput is the median of the rounds, in purchases a second; refusals are a share of all
    answers, and other failures are counted."""
    found = overload.curve(
        {1: [answers(100)] * 3, 512: [answers(10), answers(80, 19), answers(90)]},
    )
    assert [(point.goodput, point.ratio) for point in found] == [(50, 1), (40, 0.8)]
    assert (found[0].refused, found[0].failed, found[0].verdict) == (0, 3, "")
    assert found[0].generator == pytest.approx(0.1)
    assert found[1].refused == pytest.approx(19 / 202, abs=1e-4)
    assert found[1].verdict == ">= 0.9x of the peak: not met"


def test_a_point_without_a_purchase_is_an_error() -> None:
    """No figure is made up for it."""
    with pytest.raises(LocalError, match="nothing was sold to 9 clients"):
        overload.curve({9: [answers(0, 50)]})


def test_idle_time_is_taken_off_the_cost() -> None:
    """What a process does without a purchase isn't the purchase's."""
    used, idle = Usage(cpu_ms=300, steps=140), Usage(cpu_ms=50, steps=20)
    assert used.less(idle, 2).over(100) == Usage(cpu_ms=2, steps=1)
    costs = [ProcessCost("order-0", 1, Usage(2, 3)), ProcessCost("order-0", 9, Usage(1, 1))]
    assert total([*costs, ProcessCost("order-1", 1, Usage(1, 1))], 1).usage == Usage(3, 4)


class Shop(BaseHTTPRequestHandler):
    """Sells to every second request, and closes a connection now and then."""

    protocol_version = "HTTP/1.1"
    keys: ClassVar[set[str]] = set()

    def do_POST(self) -> None:
        """A purchase."""
        self.rfile.read(int(self.headers["Content-Length"]))
        self.keys.add(self.headers["Idempotency-Key"])
        number = len(self.keys)
        self.send_response(201 if number % 2 else 503)
        self.send_header("Content-Length", "2")
        if number % 7 == 0:
            self.send_header("Connection", "close")
        self.end_headers()
        self.wfile.write(b"{}")

    def log_message(self, *_words: object) -> None:
        """Say nothing."""


@pytest.fixture
def shop() -> Iterator[str]:
    """The address of a shop."""
    Shop.keys.clear()
    with ThreadingHTTPServer(("127.0.0.1", 0), Shop) as server:
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield f"127.0.0.1:{server.server_port}"
        server.shutdown()


def test_many_clients_count_answers_by_status(shop: str) -> None:
    """Each request has a key of its own, and a closed connection is replaced."""
    task = {"address": shop, "requests_of": {"buy": ["1"]}, "clients": 5, "seconds": 0.4, "warm": 0}
    found = ManyClients(task).run()
    good, refused = found["statuses"]["201"], found["statuses"]["503"]
    assert len(found["latencies_ms"]) == good
    assert good > 7
    assert abs(good - refused) <= 5
    assert good + refused <= len(Shop.keys) <= good + refused + 5
    assert "0" not in found["statuses"]
