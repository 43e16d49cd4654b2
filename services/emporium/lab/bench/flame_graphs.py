"""`make profile`: flame graphs of a store under load.

`profiling.sampling` samples the thread that holds the GIL in both leaders, the frontend and any
cache. It does not pause them, because a pause interrupts system calls and makes idle loops look
busy.
"""

import argparse
import subprocess
import sys
import time
from pathlib import Path

import psutil

from emporium.client.http_client import Client, NoAnswerError, StoreError
from emporium.core.contracts.roles import GROUPS
from emporium.core.ops.config.arguments import whole_number
from emporium.core.ops.config.token_files import token_to_send
from emporium.lab.bench import systems_under_test, wrk, wrk_workloads
from emporium.lab.bench.faults.failover import primary
from emporium.lab.cluster.local import LocalCluster
from emporium.local.errors import LocalError
from emporium.local.interrupts import stop_signals_interrupt
from emporium.local.layout import CACHE_MODES

PROFILER = (sys.executable, "-m", "profiling.sampling")
SAMPLES_A_SECOND = 250
WARM_S = 3
_WORKLOADS = {
    "order": wrk_workloads.ORDER,
    "hold": wrk_workloads.HOLD_AND_CONFIRM,
    "checkout": wrk_workloads.CHECKOUT,
}


def _create_items(cluster: LocalCluster, workload: wrk_workloads.Workload) -> None:
    if workload.items:
        with Client(cluster.frontends(), token=cluster.operator_token(), direct=True) as client:
            try:
                client.create_items(workload.items)
            except (NoAnswerError, StoreError) as error:
                raise LocalError(f"cannot create the workload's items: {error}") from None


def _load(cluster: LocalCluster, arguments: argparse.Namespace, seconds: int) -> None:
    """Apply the load, or leave the store idle if there are no clients."""
    if not arguments.clients:
        time.sleep(seconds)
        return
    address, workload = systems_under_test.frontends_of(cluster)[0], _WORKLOADS[arguments.workload]
    token = token_to_send(cluster.folder.sell_token_file)
    result = wrk.run(
        address, workload, arguments.clients, seconds, token=token, rate=arguments.rate
    )
    print(f"{result.rate:.0f} orders/s for {seconds} s, {result.failed} failed", file=sys.stderr)


def _sample(master: int, seconds: int, path: Path) -> subprocess.Popen[bytes]:
    """Start to sample the worker of the gunicorn process `master`."""
    worker = psutil.Process(master).children()[0].pid
    options = ["--mode=gil", "--all-threads", f"--sampling-rate={SAMPLES_A_SECOND}", "--binary"]
    target = [f"--duration={seconds}", f"--output={path}", str(worker)]
    return subprocess.Popen([*PROFILER, "attach", *options, *target], stdout=subprocess.DEVNULL)


def _record(arguments: argparse.Namespace) -> list[Path]:
    """Sample each role of a new store, and return the files of samples. Raises LocalError."""
    arguments.output.mkdir(parents=True, exist_ok=True)
    with systems_under_test.store(3, arguments.cache, items=wrk_workloads.ITEMS_FILE) as cluster:
        _create_items(cluster, _WORKLOADS[arguments.workload])
        _load(cluster, arguments, WARM_S)
        followers = {each.name for each in cluster.members() if each.role in GROUPS}
        followers -= {primary(cluster, role) for role in GROUPS}
        pids = {
            arguments.output / f"flame-{each.role}.bin": each.pid
            for each in cluster.members()
            if each.name not in followers
        }
        samplers = [_sample(pid, arguments.seconds, path) for path, pid in pids.items()]
        try:
            _load(cluster, arguments, arguments.seconds)
        finally:
            codes = [sampler.wait() for sampler in samplers]
    if any(codes):
        raise LocalError("the profiler failed", "it needs permission to read the store's memory")
    return list(pids)


def _draw(samples: Path, baseline: Path | None) -> None:
    """Write the flame graph of `samples` beside them, and print its path."""
    graph = samples.with_suffix(".html")
    kind = f"--diff-flamegraph={baseline / samples.name}" if baseline else "--flamegraph"
    command = [*PROFILER, "replay", kind, f"--output={graph}", str(samples)]
    subprocess.run(command, stdout=subprocess.DEVNULL, check=True)
    print(graph)


def main() -> int:
    """Profile a store."""
    parser = argparse.ArgumentParser(description="Record flame graphs of a store.")
    parser.add_argument(
        "--baseline",
        type=Path,
        metavar="DIR",
        help="color the graphs by their difference from the earlier run with --output DIR",
    )
    parser.add_argument(
        "--workload",
        choices=_WORKLOADS,
        default="order",
        help="plain orders, holds with confirmations, or such holds with a customer and a shared"
        " hall (default: order)",
    )
    for option, least, most, default, meaning in (
        ("--rate", 0, 1_000_000, 0, "orders per second of all clients; 0 for no limit"),
        ("--clients", 0, 10_000, 1, "concurrent clients; 0 for none"),
        ("--seconds", 1, 3600, 20, "sampling duration in seconds"),
    ):
        text = f"{meaning} (default: {default})"
        parser.add_argument(option, type=whole_number(least, most), default=default, help=text)
    parser.add_argument(
        "--output", type=Path, default=Path("output"), help="output directory (default: output)"
    )
    parser.add_argument(
        "--cache", choices=CACHE_MODES, default="off", help="cache mode (default: off)"
    )
    arguments = parser.parse_args()
    output, baseline = arguments.output, arguments.baseline
    if output.is_file():
        parser.error(f"--output must be a directory, but {output} is a file")
    if baseline and (baseline.resolve() == output.resolve() or not any(baseline.glob("*.bin"))):
        parser.error(f"--baseline {baseline} must hold an earlier run, and differ from --output")
    try:
        if arguments.clients:
            wrk.require()
        with stop_signals_interrupt():
            for samples in _record(arguments):
                _draw(samples, baseline)
        return 0
    except KeyboardInterrupt:
        return 130
    except (OSError, subprocess.CalledProcessError) as error:
        print(error, file=sys.stderr)
        return 1
    except LocalError as error:
        print(error, error.hint, sep="\n", file=sys.stderr)
        return error.exit_code


if __name__ == "__main__":
    sys.exit(main())
