"""Metrics and the health port."""

import contextlib
import json
import socket
import sys
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

import pytest
import requests
from prometheus_client.parser import text_string_to_metric_families

from emporium.core.http.process import health
from emporium.core.http.process.health import Health, HealthServer
from emporium.core.ops import descriptors
from emporium.core.ops.errors import FatalError
from emporium.core.ops.permits import ConnectionPermits
from emporium.core.ops.telemetry import meanings
from emporium.core.ops.telemetry.metrics import OUTCOMES, FrontendMetrics, Metrics, ReplicaMetrics
from emporium.core.ops.version import VERSION
from tests.support.waiting import eventually

DEADLINE_S = 10.0


@dataclass
class Process:
    """A process whose health a test decides."""

    status: dict[str, Any] = field(default_factory=lambda: {"epoch": 3, "leading": True})
    reason: str = ""
    age_ms: float = 1.0

    def health(self) -> Health:
        """What the health port asks."""
        return Health(lambda: self.status, lambda: self.reason, lambda: self.age_ms)


@pytest.fixture
def process() -> Process:
    """A healthy process."""
    return Process()


@pytest.fixture
def counted() -> ReplicaMetrics:
    """Its metrics."""
    return ReplicaMetrics("catalog", 1)


@pytest.fixture
def server(process: Process, counted: Metrics) -> Iterator[HealthServer]:
    """Its health port, on a free port of loopback."""
    made = HealthServer("127.0.0.1", 0, process.health(), counted, frozenset())
    made.start()
    yield made
    made.stop()


def get(server: HealthServer, path: str) -> requests.Response:
    """Ask the health port."""
    return requests.get(f"http://127.0.0.1:{server.port}{path}", timeout=5)


def test_alive_is_a_driver_that_steps(server: HealthServer, process: Process) -> None:
    """A step that is too long ago is a dead process, ready or not."""
    process.reason = "learner"
    assert get(server, "/healthz").status_code == 200
    process.age_ms = 10_000.0
    answer = get(server, "/healthz")
    assert answer.status_code == 503
    assert "10000 ms" in answer.text


def test_unready_says_why(server: HealthServer, process: Process) -> None:
    """The reason is what `kubectl describe` shows."""
    assert get(server, "/readyz").text == "ready\n"
    process.reason = "catching up"
    answer = get(server, "/readyz")
    assert (answer.status_code, answer.text) == (503, "catching up\n")


def test_what_an_alert_asks_for_is_counted_from_zero() -> None:
    """Else its first time would be no increase."""
    lines = ReplicaMetrics("order", 2).text().decode().splitlines()
    assert 'emporium_leadership_changes_total{id="2",role="order"} 0.0' in lines
    lines = FrontendMetrics(1).text().decode().splitlines()
    for outcome, reason in OUTCOMES:
        own = f'id="1",outcome="{outcome}",reason="{reason}",role="frontend"'
        assert f"emporium_purchases_total{{{own}}} 0.0" in lines


def test_a_process_has_only_metrics_of_its_own_role() -> None:
    """A cache has no journal, and a replica sells to nobody."""
    names = {
        kind: {each.name for each in text_string_to_metric_families(made.text().decode())}
        for kind, made in (
            ("cache", Metrics("cache", 0)),
            ("frontend", FrontendMetrics(0)),
            ("replica", ReplicaMetrics("order", 0, "raft")),
        )
    }
    assert names["frontend"] - names["cache"] == {"emporium_purchases", "emporium_purchase_seconds"}
    assert names["replica"] - names["cache"] == {
        *("emporium_mode_info", "emporium_events", "emporium_leadership_changes"),
        *("emporium_step_seconds", "emporium_step_processor_seconds", "emporium_step_events"),
        "emporium_journal_sync_seconds",
    }
    assert names["cache"] <= names["frontend"] & names["replica"]


def test_an_outcome_that_is_not_listed_is_counted_too() -> None:
    """Only decided purchases have a time."""
    made = FrontendMetrics(0)
    for outcome, reason in (("recorded", ""), ("recorded", ""), ("refused", "new"), ("failed", "")):
        made.purchase(outcome, reason, 0.25)
    text = made.text().decode()
    own = 'role="frontend"'
    assert f'purchases_total{{id="0",outcome="recorded",reason="",{own}}} 2.0' in text
    assert f'purchases_total{{id="0",outcome="refused",reason="new",{own}}} 1.0' in text
    assert f'emporium_purchase_seconds_sum{{id="0",{own}}} 0.75' in text


def test_the_status_is_json(server: HealthServer, process: Process) -> None:
    """As the process gives it."""
    assert get(server, "/status").json() == process.status


def test_metrics_are_labelled_by_role_and_id(server: HealthServer, counted: ReplicaMetrics) -> None:
    """Counters, histograms, and the numbers of the status."""
    counted.request("/v1/items/<item>", 200, 0.003)
    counted.report("leadership_began")
    counted.report("refused_old_epoch", 2)
    counted.step(0.001, 0.0005, 5)
    counted.sync(0.0002)
    answer = get(server, "/metrics")
    assert answer.headers["Content-Type"].startswith("text/plain")
    own = 'id="1",role="catalog"'
    for line in (
        f'emporium_requests_total{{{own},route="/v1/items/<item>",status="200"}} 1.0',
        f'emporium_request_seconds_count{{{own},route="/v1/items/<item>"}} 1.0',
        f'emporium_events_total{{event="refused_old_epoch",{own}}} 2.0',
        f"emporium_step_events_sum{{{own}}} 5.0",
        f"emporium_journal_sync_seconds_count{{{own}}} 1.0",
    ):
        assert line in answer.text


def test_numbers_of_the_status_are_metrics(counted: Metrics, process: Process) -> None:
    """Flags count as 0 and 1, texts don't count, and each scrape sees the present."""
    counted.show(lambda: process.status)
    process.status = {"epoch": 9, "leading": False, "role": "catalog"}
    text = counted.text().decode()
    assert 'emporium_epoch{id="1",role="catalog"} 9.0' in text
    assert 'emporium_leading{id="1",role="catalog"} 0.0' in text
    assert "emporium_role" not in text


def test_two_processes_have_registries_of_their_own() -> None:
    """Tests and `emporium` run several in one interpreter."""
    ReplicaMetrics("order", 0).report("x")
    assert 'event="x"' not in ReplicaMetrics("order", 0).text().decode()


def raw(server: HealthServer, request: bytes) -> tuple[int, str, bytes]:
    """Status, head and body of what is answered to these bytes, to the end of the connection."""
    with socket.create_connection(("127.0.0.1", server.port), DEADLINE_S) as sock:
        sock.sendall(request)
        with contextlib.suppress(OSError):  # it may be closed already
            sock.shutdown(socket.SHUT_WR)
        with sock.makefile("rb") as answer:
            head, _, body = answer.read().partition(b"\r\n\r\n")
    return int(head.split()[1]), head.decode(), body


NAMED = b" HTTP/1.1\r\nHost: localhost\r\n\r\n"


@pytest.mark.parametrize(
    ("request_bytes", "status", "slug"),
    [
        (b"GET /favicon.ico" + NAMED, 404, "not-found"),
        (b"POST /healthz" + NAMED, 405, "method-not-allowed"),
        (b"BREW /" + NAMED, 405, "method-not-allowed"),
        (b"GET /" + b"x" * 70_000 + NAMED, 414, "too-large"),
        (b"GET\r\n\r\n", 400, "bad-request"),
        (b"GET / HTTP/1.1\r\n" + b"A: b\r\n" * 200 + b"\r\n", 431, "too-large"),
        (b"GET / HTTP/3.0\r\n\r\n", 505, "request"),
        (b"GET / HTTP/x\r\n\r\n", 400, "bad-request"),
        (b"GET /status HTTP/1.1\r\nHost: evil.example\r\n\r\n", 403, "forbidden"),
    ],
)
def test_what_the_health_port_refuses_is_told_in_a_problem_document(
    server: HealthServer, request_bytes: bytes, status: int, slug: str
) -> None:
    """As the shop's refusals; it lists what there is."""
    found, head, body = raw(server, request_bytes)
    assert found == status
    assert "Content-Type: application/problem+json" in head
    assert f"Content-Length: {len(body)}" in head
    told = json.loads(body)
    assert (told["type"], told["status"]) == (f"urn:emporium:problem:{slug}", status)
    assert told["definite"] is True
    assert body.endswith(b"}\n")
    assert ("Allow: GET, HEAD" in head) == (status == 405)


def test_a_look_without_the_body(server: HealthServer) -> None:
    """HEAD says what GET would, also of what there isn't."""
    for path, status in ((b"/healthz", 200), (b"/nowhere", 404)):
        found, head, body = raw(server, b"HEAD " + path + NAMED)
        assert (found, body) == (status, b"")
        assert "Content-Length: 0" not in head


def test_off_loopback_the_health_port_answers_to_any_name(
    process: Process, counted: Metrics
) -> None:
    """Kubelet and Prometheus ask by address."""
    server = HealthServer("127.0.0.1", 0, process.health(), counted)
    server.start()
    try:
        assert raw(server, b"GET /healthz HTTP/1.1\r\nHost: 10.0.0.7\r\n\r\n")[0] == 200
    finally:
        server.stop()


def test_an_error_inside_is_an_answer_too(server: HealthServer, process: Process) -> None:
    """A probe never hangs on our mistake."""
    process.status = {"bad": 1}
    del process.status
    assert get(server, "/status?x=1").status_code == 500


def test_a_taken_port_is_fatal_and_named(server: HealthServer, process: Process) -> None:
    """The line says which port."""
    with pytest.raises(FatalError, match=f"127.0.0.1:{server.port}.*Address"):
        HealthServer("127.0.0.1", server.port, process.health(), Metrics("order", 0))


@pytest.mark.parametrize("words", [b"", b"GET /readyz HTTP/1.1\r\nX-Slow: "])
def test_silent_connections_keep_no_probe_out(
    server: HealthServer, words: bytes, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Whoever comes pushes out the oldest one; and nobody stays beyond the time for a request,
    whatever trickles in."""
    monkeypatch.setattr(
        server, "_permits", ConnectionPermits(descriptors.shares().health, 600_000.0)
    )
    server.socket.listen(128)  # an overflowing backlog would delay connect() by a second
    with contextlib.ExitStack() as stack:
        for _ in range(100):
            connection = socket.create_connection(("127.0.0.1", server.port), 10)
            stack.enter_context(connection)
            with contextlib.suppress(OSError):
                connection.send(words)
        assert get(server, "/healthz").status_code == 200
        assert get(server, "/readyz").status_code in {200, 503}


def test_a_request_that_trickles_in_has_one_deadline(
    process: Process, counted: Metrics, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A byte now and then keeps no thread."""
    monkeypatch.setattr(health, "REQUEST_TIMEOUT_S", 0.3)
    monkeypatch.setattr(health._Handler, "timeout", 5.0)
    server = HealthServer("127.0.0.1", 0, process.health(), counted)
    server.start()
    try:
        with socket.create_connection(("127.0.0.1", server.port), 10) as connection:
            connection.settimeout(0.01)

            def ended() -> bool:
                try:
                    connection.send(b"a")
                    return connection.recv(1) == b""
                except TimeoutError:
                    return False
                except OSError:
                    return True

            eventually(ended, "the end", timeout_s=4.0, every_s=0.05)
    finally:
        server.stop()


def test_what_only_grows_is_a_counter_and_says_so(process: Process) -> None:
    """By the name that it ends in, by its type, and with a help that isn't its name."""
    process.status = {"hits": 3, "epoch": 2, "id": 1, "nobody knows": 5}
    made = Metrics("catalog", 1)
    made.show(lambda: process.status)
    families = {each.name: each for each in text_string_to_metric_families(made.text().decode())}
    for name, kind, value in (
        ("emporium_hits", "counter", 3.0),
        ("emporium_epoch", "gauge", 2.0),
        ("emporium_build_info", "gauge", 1.0),
    ):
        (sample,) = families[name].samples
        assert (families[name].type, sample.value) == (kind, value)
        assert sample.name == name + ("_total" if kind == "counter" else "")
    assert families["emporium_build_info"].samples[0].labels == {"version": VERSION}
    assert {"emporium_id", "emporium_nobody_knows"}.isdisjoint(families)
    assert families["emporium_peak_memory_bytes"].samples[0].value > 1 << 20
    assert "process_open_fds" in families or sys.platform != "linux"


def test_every_metric_says_what_it_is() -> None:
    """Nothing stands in two lists, no help repeats a name, and none ends as the series of a counter
    or a histogram do."""
    assert not meanings.COUNTERS.keys() & meanings.GAUGES.keys()
    assert not meanings.NAMES & (meanings.COUNTERS | meanings.GAUGES).keys()
    for name, text in (meanings.COUNTERS | meanings.GAUGES).items():
        assert text[0].isupper() or text[0].isdigit()
        assert text.lower() != name.replace("_", " ")
        assert not name.endswith(("_total", "_count", "_sum", "_bucket"))
