"""Flame graphs of a store that sells: where the processor time of a purchase goes.

`make profile` samples both leaders, the frontend and any cache process with py-spy while wrk places
orders, and writes `output/flame-order.svg` and so on. A sample is taken of the thread that holds
Python's lock. The processes aren't paused for it: a pause interrupts their system calls, and makes
idle loops look busy.
"""

from __future__ import annotations

import argparse
import subprocess
import sys
from pathlib import Path

import psutil

from emporium.contracts.roles import GROUPS
from emporium.lab.bench import systems_under_test, wrk, wrk_workloads
from emporium.lab.bench.failover import primary
from emporium.lab.cluster.local import LocalCluster
from emporium.local.errors import LocalError
from emporium.local.layout import CACHE_MODES

PROFILER = "py-spy"
SAMPLES_A_SECOND = 250
WARM_S = 3


def _worker(cluster: LocalCluster, name: str) -> int:
    """The process that works under the gunicorn master `name`."""
    master = next(member.pid for member in cluster.members() if member.name == name)
    return psutil.Process(master).children()[0].pid


def _record(pid: int, seconds: int, path: Path) -> subprocess.Popen[bytes]:
    """Begin to sample a process."""
    options = ["--nonblocking", "--gil", "--threads", "--rate", str(SAMPLES_A_SECOND)]
    target = ["--duration", str(seconds), "--pid", str(pid), "--output", str(path)]
    return subprocess.Popen([PROFILER, "record", *options, *target], stdout=subprocess.DEVNULL)


def _profile(cache_mode: str, clients: int, seconds: int, output: Path) -> int:
    """Record the graphs and return the exit code. Raises LocalError."""
    wrk.require()
    output.mkdir(parents=True, exist_ok=True)
    with systems_under_test.store(3, cache_mode, items=wrk_workloads.ITEMS_FILE) as cluster:
        address = systems_under_test.frontends_of(cluster)[0]
        wrk.run(address, wrk_workloads.ORDER, clients, WARM_S)
        names = {member.role: member.name for member in cluster.members()}
        names |= {role: primary(cluster, role) for role in GROUPS}
        paths = {name: output / f"flame-{role}.svg" for role, name in names.items()}
        samplers = [_record(_worker(cluster, name), seconds, path) for name, path in paths.items()]
        try:
            load = wrk.run(address, wrk_workloads.ORDER, clients, seconds)
        finally:
            codes = [sampler.wait() for sampler in samplers]
    print(f"{load.rate:.0f} orders/s while sampling, {load.failed} failed", file=sys.stderr)
    sys.stdout.writelines(f"{path}\n" for path in paths.values())
    return int(any(codes))


def main() -> int:
    """Draw the graphs."""
    parser = argparse.ArgumentParser(description="Record flame graphs of a store under load.")
    parser.add_argument(
        "--clients", type=int, default=1, help="number of concurrent clients (default: 1)"
    )
    parser.add_argument(
        "--seconds", type=int, default=20, help="sampling duration in seconds (default: 20)"
    )
    parser.add_argument(
        "--output", type=Path, default=Path("output"), help="output directory (default: output)"
    )
    parser.add_argument(
        "--cache", choices=CACHE_MODES, default="off", help="cache mode (default: off)"
    )
    arguments = parser.parse_args()
    try:
        return _profile(arguments.cache, arguments.clients, arguments.seconds, arguments.output)
    except LocalError as error:
        print(error, error.hint, sep="\n", file=sys.stderr)
        return error.exit_code


if __name__ == "__main__":
    sys.exit(main())
