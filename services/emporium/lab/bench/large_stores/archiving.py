"""Measures what the archive costs a busy store, and how long checks and restores take."""

import contextlib
import secrets
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor, wait
from functools import partial
from pathlib import Path
from statistics import median, stdev
from typing import Any, Final

import psutil

from emporium.admin.archive import claims
from emporium.admin.archive.layout import History
from emporium.admin.archive.survey import MOUNTED
from emporium.admin.backup.object_store import open_target
from emporium.lab.bench import systems_under_test, wrk, wrk_workloads
from emporium.lab.bench.cpu_time import tree_ms
from emporium.lab.bench.faults.failover import Progress
from emporium.lab.bench.large_stores.held_store import write_held_store
from emporium.lab.bench.large_stores.mass_expiry import ITEMS
from emporium.lab.bench.large_stores.scale import MIB, ScaleFigure
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.cluster.port import wait_until
from emporium.local.errors import LocalError
from emporium.local.readiness import status_of

FULL, QUICK = (64, (100_000, 1_000_000)), (2, (10_000,))
"""For a full and a quick run: the number of pairs of rounds (one with the archiver, one without),
and the number of orders in each store that is restored."""
CLIENTS, SECONDS = 256, 3
POLL_S, TIMEOUT_S = 0.2, 600.0
EMPORIUM: Final = (sys.executable, "-m", "emporium")


def measure(progress: Progress, *, quick: bool, target: str = "") -> Iterator[ScaleFigure]:
    """Run the benchmark, archiving under `target` or in a temporary directory.
    Raises LocalError."""
    wrk.require()
    pairs, sizes = QUICK if quick else FULL
    with tempfile.TemporaryDirectory(prefix="emporium-") as scratch:
        with _temporary(target or scratch) as url:
            yield from _cost(url, pairs, progress)
        for orders in sizes:
            with _temporary(target or scratch) as url:
                for name, value, unit in _restore(
                    url, orders, Path(scratch, str(orders)), progress
                ):
                    yield ScaleFigure(f"{orders:,} orders: {name}", value, unit)


@contextlib.contextmanager
def _temporary(target: str) -> Iterator[str]:
    with open_target(f"{target.rstrip('/')}/bench-{secrets.token_hex(4)}", patient=True) as objects:
        objects.put(MOUNTED, b"")
        try:
            yield objects.url
        finally:
            for history in History.all(objects):
                history.delete()
            objects.delete([MOUNTED, claims.key_of(1)])


@contextlib.contextmanager
def _started(*words: object) -> Iterator[psutil.Popen]:
    process = psutil.Popen([*EMPORIUM, *map(str, words)], stdout=subprocess.DEVNULL)
    try:
        yield process
    finally:
        with contextlib.suppress(psutil.NoSuchProcess):
            process.kill()
        process.communicate()


def _archiver(cluster: LocalCluster, url: str) -> contextlib.AbstractContextManager[psutil.Popen]:
    catalog = ",".join(each.address for each in cluster.launcher.plan.of("catalog"))
    return _started("archive", url, "--catalog", catalog, "--token-file", cluster.folder.token_file)


def _leader(cluster: LocalCluster) -> dict[str, Any]:
    statuses = map(status_of, cluster.launcher.plan.of("catalog"))
    return next((each for each in statuses if each and each.get("leading")), {})


def _catch_up(cluster: LocalCluster, archiver: psutil.Popen, *, verified: bool = False) -> float:
    """Wait until the archive has every ledger row or, with `verified`, until the archiver has read
    the archive back and checked it. Returns the archiver's peak RSS in MiB."""
    sizes = []

    def done() -> bool:
        sizes.append(archiver.memory_info().rss / MIB)
        status = _leader(cluster)
        if verified:
            return bool(status.get("archive_verified_at"))
        return status.get("archive_lag_rows") == 0

    wait_until(done, TIMEOUT_S, "the archive catches up", poll_s=POLL_S)
    return max(sizes)


def _cost(url: str, pairs: int, progress: Progress) -> Iterator[ScaleFigure]:
    """Measure throughput with and without archiving. The archiver is suspended in one round of each
    pair, and catches up between rounds."""
    progress("Archive: starting a store")
    rates: dict[bool, list[float]] = {False: [], True: []}
    lag_s = cpu_ms = 0.0
    with (
        systems_under_test.store(3, "server", items=wrk_workloads.ITEMS_FILE, ARCHIVE=url) as store,
        _archiver(store, url) as archiver,
        ThreadPoolExecutor(1) as pool,
    ):
        address = systems_under_test.frontends_of(store)[0]
        load = partial(wrk.run, address, wrk_workloads.ORDER, CLIENTS, SECONDS)
        load()
        for is_on in (False, True, True, False) * (pairs // 2):
            _catch_up(store, archiver)
            if not is_on:
                archiver.suspend()
            cpu_ms -= tree_ms(archiver.pid)
            running = pool.submit(load)
            while wait([running], POLL_S).not_done:
                lag_s = max(lag_s, _leader(store).get("archive_lag_seconds", 0) * is_on)
            cpu_ms += tree_ms(archiver.pid)
            archiver.resume()
            rates[is_on].append(running.result().rate)
            progress(f"  archiver {'on' if is_on else 'off'}: {rates[is_on][-1]:.0f} orders/s")
    ratios = [on / off for off, on in zip(rates[False], rates[True], strict=True)]
    yield ScaleFigure("throughput without the archiver", median(rates[False]), "orders/s")
    yield ScaleFigure("relative throughput with it", median(ratios), "x")
    yield ScaleFigure("the same over all rounds", sum(rates[True]) / sum(rates[False]), "x")
    yield ScaleFigure("its standard error", 100 * stdev(ratios) / pairs**0.5, "%")
    yield ScaleFigure("archiver CPU time", cpu_ms / (10 * pairs * SECONDS), "% of a core")
    yield ScaleFigure("highest lag", lag_s, "s")


def _restore(
    url: str, orders: int, data: Path, progress: Progress
) -> Iterator[tuple[str, float, str]]:
    progress(f"Archive: a store with {orders:,} orders")
    prepare = partial(
        write_held_store,
        items=ITEMS,
        progress=lambda _: None,
        holds_per_item=orders // len(ITEMS),
        hold_seconds=0,  # place confirmed orders instead of holds
    )
    counts = {"frontend": 1, "catalog": 3, "order": 3}
    with (
        LocalCluster.fresh(counts, settings=(("ARCHIVE", url),), prepare=prepare) as cluster,
        _archiver(cluster, url) as archiver,
    ):
        progress("  archiving")
        began = time.monotonic()
        yield "archiver memory", _catch_up(cluster, archiver), "MiB"
        yield "first copy", time.monotonic() - began, "s"
        progress("  reading back")
        began, cpu_ms = time.monotonic(), tree_ms(archiver.pid)
        yield "read-back memory", _catch_up(cluster, archiver, verified=True), "MiB"
        yield "read-back", time.monotonic() - began, "s"
        yield "read-back CPU time", (tree_ms(archiver.pid) - cpu_ms) / 1000, "s"
    for command, *words in (("verify", "--archive", url), ("restore", url, "--data", str(data))):
        progress(f"  running {command}")
        began, peak = time.monotonic(), 0
        with _started(command, *words) as process:
            while (code := process.poll()) is None:
                peak = max(peak, process.memory_info().rss)
                time.sleep(POLL_S)
        if code:
            raise LocalError(f"`emporium {command}` of {url} exited with code {code}")
        yield command, time.monotonic() - began, "s"
        yield f"{command} memory", peak / MIB, "MiB"
