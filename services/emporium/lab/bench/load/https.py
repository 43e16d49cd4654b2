"""Compares HTTPS with HTTP on one frontend, and measures its memory at the connection limit."""

import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from statistics import median
from typing import Final

from emporium.core.http.server.connection_table import HTTPS_WEIGHT
from emporium.core.ops.descriptors import MOST_PUBLIC
from emporium.core.ops.telemetry.scrape import read_metrics
from emporium.lab.bench import systems_under_test, wrk
from emporium.lab.bench.baselines.tuned_comparison import drain
from emporium.lab.bench.faults.failover import Progress
from emporium.lab.bench.large_stores.scale import MIB, ScaleFigure
from emporium.lab.bench.load.connections import require_load
from emporium.lab.bench.measuring import ratios
from emporium.lab.bench.wrk_workloads import ITEMS_FILE, ORDER, READ
from emporium.local.errors import LocalError

CLIENTS, ROUNDS, SECONDS, LIMIT_SECONDS = 64, 8, 4, 30
OFFSET: Final = 50  # keeps the HTTPS ports within the store's block of ports
_REQUEST: Final = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=a"


def measure(progress: Progress, *, quick: bool) -> Iterator[ScaleFigure]:
    """Run the comparison on a fresh store. Raises LocalError."""
    require_load()
    progress("HTTPS: starting a store")
    with (
        https_settings() as settings,
        systems_under_test.store(3, "server", 1, items=ITEMS_FILE, **settings) as cluster,
    ):
        (frontend,) = cluster.launcher.plan.of("frontend")
        addresses = {"http": frontend.address, "https": f"{frontend.host}:{frontend.port + OFFSET}"}
        failed = 0
        for name, workload in (("orders", ORDER), ("reads", READ)):
            wrk.run(frontend.address, workload, CLIENTS, 1)  # warm-up
            rates: dict[str, list[float]] = {scheme: [] for scheme in addresses}
            for number in range(2 if quick else ROUNDS):
                for scheme in sorted(addresses, reverse=bool(number % 2)):
                    drain(frontend.address)
                    result = wrk.run(addresses[scheme], workload, CLIENTS, SECONDS, scheme)
                    if not result.completed:
                        raise LocalError(f"all {name} over {scheme} failed")
                    progress(f"  {scheme}: {result.rate:.0f} {name}/s")
                    rates[scheme].append(result.rate)
                    failed += result.failed
            for scheme, values in rates.items():
                yield ScaleFigure(f"{name}: {scheme}", median(values), f"{name}/s")
            for kind, ratio in ratios(rates["https"], rates["http"]).to_json().items():
                yield ScaleFigure(f"{name}: https / http, {kind}", ratio, "x")
        yield ScaleFigure("rejected or failed", failed, "requests")
        limit = MOST_PUBLIC // HTTPS_WEIGHT
        result = wrk.run(addresses["https"], ORDER, limit, LIMIT_SECONDS, "https")
        if not result.completed:
            raise LocalError(f"no order succeeded on {limit:,} connections", "use an idle machine")
        peak = read_metrics(frontend.health_address, wrk.TIMEOUT_S)["emporium_peak_memory_bytes"]
    yield ScaleFigure(f"{limit:,} connections: throughput", result.rate, "orders/s")
    yield ScaleFigure(f"{limit:,} connections: rejected or failed", result.failed, "requests")
    yield ScaleFigure(f"{limit:,} connections: peak frontend memory", peak / MIB, "MiB")


@contextmanager
def https_settings() -> Iterator[dict[str, str]]:
    """Yield the settings for HTTPS with a temporary certificate."""
    with tempfile.TemporaryDirectory() as folder:
        certificate, key = f"{folder}/https.crt", f"{folder}/https.key"
        command = ["openssl", *_REQUEST.split(), "-out", certificate, "-keyout", key]
        try:
            subprocess.run(command, check=True, capture_output=True)
        except (OSError, subprocess.CalledProcessError) as error:
            raise LocalError(f"creating a certificate requires openssl: {error}") from None
        yield {"HTTPS_CERT_FILE": certificate, "HTTPS_KEY_FILE": key, "HTTPS_OFFSET": str(OFFSET)}
