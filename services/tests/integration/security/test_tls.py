"""A store of real processes with TLS between them."""

import re
import shutil
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from itertools import product
from pathlib import Path

import pytest
import requests

from emporium.client.http_client import Recorded
from emporium.core.ops.telemetry.scrape import read_metrics
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.workload.store import Store
from emporium.local.launcher import SERVE
from tests.support.certificates import Authority, needs_openssl
from tests.support.waiting import eventually

FILES = ("TLS_CERT_FILE", "TLS_KEY_FILE", "TLS_CA_FILE")
EVERY_ROLE = ("emporium:frontend", "emporium:catalog", "emporium:order")
BOOK = "4"
SERVES_S = 30.0

pytestmark = needs_openssl


@pytest.mark.full
def test_certificates_are_replaced_under_a_running_store_and_bind_roles(tmp_path: Path) -> None:
    """After a change of authority, old processes and a new one know each other. A catalog replica
    with a frontend's certificate is kept out, and the others sell."""
    used = [tmp_path / name for name in FILES]

    def write(authority: Authority) -> None:
        for path, source in zip(used, authority.files("all", *EVERY_ROLE), strict=True):
            shutil.copy(source, path)

    write(Authority(tmp_path / "first"))
    settings = tuple((name, str(path)) for name, path in zip(FILES, used, strict=True))
    counts = {"frontend": 1, "catalog": 3, "order": 1}
    with LocalCluster.fresh(counts, cache_mode="off", settings=settings) as cluster:
        store = Store(cluster.frontends())
        assert isinstance(store.buy(BOOK), Recorded)
        second = Authority(tmp_path / "second")
        write(second)
        cluster.kill("catalog-1")
        cluster.start("catalog-1")
        cluster.wait_until(lambda: cluster.replicas("catalog")[1].healthy, SERVES_S, "it is back")
        cluster.kill("catalog-2")
        stolen = second.files("frontend", "emporium:frontend")
        shown = (f"EMPORIUM_{name}={path}" for name, path in zip(FILES, stolen, strict=True))
        cluster.launcher.command = ("env", *shown, *SERVE)
        cluster.start("catalog-2")
        line = "emporium:frontend.*emporium:catalog-2"
        log = cluster.folder.log("catalog-2")
        eventually(lambda: re.search(line, log.read_text()), line, timeout_s=SERVES_S)
        assert not cluster.replicas("catalog")[2].serving
        assert isinstance(store.buy(BOOK), Recorded)
        store.close()


@pytest.mark.full
def test_an_order_ends_a_poll_over_https_and_stays_off_the_health_ports(tmp_path: Path) -> None:
    """Those ports are always plain."""
    certificate, key, ca = Authority(tmp_path / "ca", strict=True).files("all")
    https = (("HTTPS_CERT_FILE", certificate), ("HTTPS_KEY_FILE", key), ("HTTPS_OFFSET", "50"))
    counts = {"frontend": 1, "catalog": 1, "order": 1}
    with LocalCluster.fresh(counts, settings=https) as cluster, ThreadPoolExecutor() as pool:
        plan, token = cluster.launcher.plan, cluster.operator_token()
        (frontend,) = plan.of("frontend")
        url = f"https://127.0.0.1:{frontend.port + 50}/v1"
        headers = {"Authorization": f"Bearer {token}", "Idempotency-Key": "private-" * 4}
        send = partial(requests.request, headers=headers, verify=ca, timeout=SERVES_S)
        cursor = send("GET", f"{url}/events").json()["next"]
        poll = pool.submit(send, "GET", f"{url}/events?after={cursor}&wait=20")
        eventually(
            lambda: read_metrics(frontend.health_address).get("emporium_waiting_polls"), "a poll"
        )
        order = {"lines": [{"item": BOOK, "quantity": 1}], "customer": "private-name"}
        assert send("POST", f"{url}/orders", json=order).status_code == 201
        assert poll.result().json()["events"]
        for process, path in product(plan.endpoints, ("status", "metrics", "healthz", "readyz")):
            page = requests.get(f"http://{process.health_address}/{path}", timeout=SERVES_S)
            assert not re.search(f"private-|{re.escape(token)}", page.text)
