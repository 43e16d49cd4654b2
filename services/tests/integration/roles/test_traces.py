"""The trace of a purchase over real processes, span by span, as a collector gets it."""

import socket
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest
import requests

from emporium.core.ops.telemetry.key_digests import key_digest
from emporium.lab.workload.store import Store
from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from tests.support.fakes.collector import Collector, SpanSeen
from tests.support.processes.up_process import Up, config_text
from tests.support.waiting import eventually

TRACE = "0af7651916cd43dd8448eb211c80319"
CALLER = "b7ad6b7169203331"  # the span of the browser, which has a collector of its own
SPANS = [  # their role and name, and those of the span that each belongs to
    ("frontend POST /v1/orders", CALLER),
    ("frontend order/Purchase", "frontend POST /v1/orders"),
    ("order order/Purchase", "frontend order/Purchase"),
    ("catalog catalog/SubmitBatch", "order order/Purchase"),
    ("catalog catalog/append", "catalog catalog/SubmitBatch"),
    ("catalog catalog/invalidate", "catalog catalog/SubmitBatch"),
    ("order order/append", "order order/Purchase"),
]


@pytest.fixture
def collector(monkeypatch: pytest.MonkeyPatch) -> Iterator[Collector]:
    """A collector to which the processes of a test send their spans soon."""
    found = Collector()
    monkeypatch.setenv("OTEL_EXPORTER_OTLP_ENDPOINT", found.url)
    monkeypatch.setenv("OTEL_BSP_SCHEDULE_DELAY", "100")
    yield found
    found.close()


@pytest.fixture
def store(collector: Collector, tmp_path: Path) -> Iterator[tuple[str, StoreFolder]]:
    """The address of a store's frontend, and its folder."""
    del collector
    config, folder = tmp_path / "config", StoreFolder(tmp_path / "data")
    config.write_text(config_text({"frontend": 1, "cache": 1, "catalog": 3, "order": 3}))
    up = Up("--data", str(folder.root), "--config", str(config)).ready()
    launcher = Launcher.running(folder)
    (frontend,) = (each for each in launcher.plan.endpoints if each.role == "frontend")
    yield f"http://{frontend.address}", folder
    up.close(list(launcher.keys().values()))


def buy(url: str, number: int, flags: str) -> None:
    """Buy a book, in a trace of the caller's."""
    traceparent = f"00-{TRACE}{number}-{CALLER}-{flags}"
    headers = {"Idempotency-Key": f"a-traced-purchase-{number}", "traceparent": traceparent}
    order = {"item": "4", "quantity": 1}
    answer = requests.post(f"{url}/v1/orders", json=order, headers=headers, timeout=10)
    assert answer.json()["number"] == number
    assert answer.headers["X-Request-Id"] == f"{TRACE}{number}"


@pytest.mark.full
def test_the_trace_of_a_purchase(collector: Collector, store: tuple[str, StoreFolder]) -> None:
    """It has the spans of frontend, order and catalog, of the entries of both logs and of the cache
    that drops its copy; a purchase that its caller doesn't sample has none. Log lines name both."""
    url, folder = store
    buy(url, 1, "00")
    with closing(Store([url])) as reader:
        eventually(lambda: reader.lookup("4").cached, "the cache has a copy to drop")
    buy(url, 2, "01")
    spans = list[SpanSeen]()

    def complete() -> bool:
        spans[:] = collector.trace(f"{TRACE}2")
        return len(spans) >= len(SPANS)

    eventually(complete, "all spans have come")
    names = {span.id: f"{span.process.partition('-')[0]} {span.name}" for span in spans}
    assert [(names[each.id], names.get(each.parent, each.parent)) for each in spans] == SPANS
    assert {span.host for span in spans} == {socket.gethostname()}
    request, _, purchase, take, append, invalidate, order_append = spans
    assert request.attributes["http.response.status_code"] == 201
    assert purchase.attributes["request_id"] == key_digest("a-traced-purchase-2")
    assert "a-traced-purchase" not in repr(spans)
    assert take.attributes["order"] == 2
    for entry in (append, order_append):
        assert entry.attributes["epoch"] >= 1
        assert entry.attributes["entries"] == 1
        disks = {event["replica"] for event in entry.events if event["name"] == "on disk"}
        assert len(disks) >= 2  # a majority
    assert invalidate.attributes["holder"].startswith("cache-0")
    assert invalidate.attributes["index"] == append.attributes["index"]
    for each in (append, invalidate):  # both at the same time
        assert take.began <= each.began <= each.ended <= take.ended <= purchase.ended
    assert collector.trace(f"{TRACE}1") == []
    lines = (folder.root / "logs" / "frontend-0.log").read_text("utf-8")
    assert all(f"trace_id={TRACE}{number} " in lines for number in (1, 2))
