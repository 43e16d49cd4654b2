"""Real stores under nohup, on IPv6, with foreign variables and with simulated storage faults."""

import json
import os
import signal
import socket
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest
import requests

from emporium.cli.main import main
from emporium.local import ports
from emporium.local.layout import default_endpoints, port_offsets
from emporium.local.readiness import get_json
from tests.support.fakes.collector import Collector
from tests.support.processes.up_process import HOST, SERVICES, Up, config_text, run_apart
from tests.support.waiting import eventually, never

COUNTS = {"frontend": 1, "catalog": 1, "order": 1}


def has_ipv6():
    """Whether this machine has IPv6 loopback; some containers do not."""
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        return False
    return True


needs_ipv6 = pytest.mark.skipif(not has_ipv6(), reason="no IPv6 loopback")


class ByHand:
    """One process per role, each started by its own command."""

    def __init__(self, directory):
        self.directory = directory
        self.processes = {}
        self.urls = {}

    def start(self, host=HOST, through=(), cache_mode="off", **options):
        counts = COUNTS | {"cache": int(cache_mode == "server")}
        endpoints = default_endpoints(counts, host, ports.free_base(HOST, port_offsets(counts)))
        common = [f"--cache-mode={cache_mode}", *(f"--{e.role}={e.address}" for e in endpoints)]
        for each in endpoints:
            command = [*through, sys.executable, "-m", "emporium", each.role, *common]
            self.urls[each.role] = each.url
            with (self.directory / each.role).open("w") as log:
                self.processes[each.role] = subprocess.Popen(
                    [*command, *options.get(each.role, ())],
                    cwd=self.directory,
                    env=os.environ | {"PYTHONPATH": str(SERVICES)},
                    stdout=log,
                    stderr=log,
                    start_new_session=True,
                )

        def ready():
            assert not self.ended()
            return get_json(host, endpoints[0].port, f"/v1/purchases/{'0' * 32}")[0] == 200

        eventually(ready, "the store answers", every_s=0.1)
        return self.urls["frontend"]

    def ended(self):
        return [self.log(role) for role, each in self.processes.items() if each.poll() is not None]

    def log(self, role):
        return (self.directory / role).read_text()

    def signal(self, number):
        for process in self.processes.values():
            if process.poll() is None:
                os.killpg(process.pid, number)


@pytest.fixture
def by_hand(tmp_path):
    """Services that are killed after the test."""
    store = ByHand(tmp_path)
    yield store
    store.signal(signal.SIGKILL)
    for process in store.processes.values():
        process.wait()


@pytest.fixture
def start_up(tmp_path):
    """Starts `up`, and returns it with its frontend's URL and its `--data` option."""
    started = []

    def start(*words, host=HOST, **named):
        config, data = config_text(COUNTS).replace(HOST, host), f"--data={tmp_path / 'data'}"
        (tmp_path / "config").write_text(config)
        started.append(Up(data, f"--config={tmp_path / 'config'}", *words, **named))
        return started[0].ready(), config.split()[0].replace("frontend,", "http://"), data

    yield start
    for up in started:
        up.close([])


def get(url):
    """The status of a single attempt to read."""
    return requests.get(url, timeout=60).status_code


BOUGHT = (200, 201)  # 200: the frontend retried after a stall


def buy(url):
    """The status of a single attempt to buy."""
    headers = {"Idempotency-Key": "k" * 32, "Origin": url}
    body = {"item": "1", "quantity": 1}
    return requests.post(f"{url}/v1/orders", json=body, headers=headers, timeout=60).status_code


@pytest.mark.full
def test_up_survives_a_hangup_under_nohup(start_up):
    """SIGTERM still stops it."""
    up, _, _ = start_up(through=("nohup",), stand_in=())
    up.signal(signal.SIGHUP)
    never(lambda: up.process.poll() is not None, "up ends", 1.5)
    up.signal(signal.SIGTERM)
    assert up.ends() == 0


@pytest.mark.full
def test_services_tolerate_nohup_and_empty_variables(by_hand, monkeypatch, request):
    """A shell hangs up the whole process group, including gunicorn's worker. Compose files and CI
    systems pass unset variables as empty ones."""
    collector = Collector()
    request.addfinalizer(collector.close)
    monkeypatch.setenv("OTEL_EXPORTER_OTLP_ENDPOINT", collector.url)
    monkeypatch.setenv("OTEL_BSP_SCHEDULE_DELAY", "100")
    for name in ("TRACES_ENDPOINT", "TIMEOUT", "COMPRESSION"):
        monkeypatch.setenv(f"OTEL_EXPORTER_OTLP_{name}", "")
    monkeypatch.setenv("WEB_CONCURRENCY", "")
    url = by_hand.start(through=("nohup",))
    by_hand.signal(signal.SIGHUP)
    assert buy(url) in BOUGHT
    assert not by_hand.ended()
    eventually(lambda: collector.spans, "spans arrive")


@pytest.mark.full
@needs_ipv6
def test_up_and_its_commands_work_on_ipv6(start_up, capsys):
    """The printed URL has brackets."""
    up, url, data = start_up(host="[::1]")
    assert url in up.text
    assert buy(url) in BOUGHT
    assert main(["status", data]) == 0
    status = capsys.readouterr().out
    assert "[::1]:" in status
    assert "primary" in status
    assert main(["client", "--frontends", url.removeprefix("http://"), "--iterations=2"]) == 0
    assert main(["verify", data]) == 0


@pytest.mark.full
@needs_ipv6
def test_services_listen_on_their_listed_ipv6_address(by_hand):
    """`--host` is optional, and may have brackets."""
    assert buy(by_hand.start("::1", cache_mode="server", order=["--host=[::1]"])) in BOUGHT


@pytest.mark.parametrize(
    "cache_mode",
    ["server", *(pytest.param(m, marks=pytest.mark.release) for m in ("frontend", "off"))],
)
@pytest.mark.full
def test_a_store_delay_may_exceed_every_timeout(by_hand, cache_mode):
    """Only the replicas are given the delay."""
    short = ["--request-timeout-ms=2000"]
    slow = [*short, "--store-delay-ms=2100"]
    url = by_hand.start(cache_mode=cache_mode, frontend=short, catalog=slow, order=slow)
    direct = f"{by_hand.urls['catalog']}/query_by_item?item_number=2"
    reads = [f"{url}/v1/items/2", f"{url}/v1/items", direct]
    with ThreadPoolExecutor() as pool:
        statuses = pool.map(get, reads)
        assert buy(url) in BOUGHT
        assert list(statuses) == [200] * len(reads)


@pytest.mark.full
def test_commands_wait_for_a_slow_store(start_up, tmp_path):
    """The delay exceeds a client's usual timeout for one attempt."""
    _, url, data = start_up("--store-delay-ms=6500", "--cache=off")
    with ThreadPoolExecutor() as pool:
        restock = pool.submit(run_apart, "restock", "1", "5", data)
        report = tmp_path / "report.json"
        run_apart("client", "--frontends", url, "--iterations=1", "--p=0", f"--json={report}")
        assert json.loads(report.read_text())["noticed"] == {}
        restock.result()


@pytest.mark.full
def test_a_failed_disk_is_not_reported_as_a_failed_start(by_hand):
    """The last lines give the cause and the process."""
    url = by_hand.start(order=["--fail-store=order-0@order=1"])
    buy(url)
    assert by_hand.processes["order"].wait(30) == 3
    ending = "\n".join(by_hand.log("order").splitlines()[-4:])
    assert "EMPORIUM_FAIL_STORE" in ending
    assert "boot" not in ending
