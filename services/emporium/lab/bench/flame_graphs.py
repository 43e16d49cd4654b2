"""Flame graphs of a store that sells: where the processor time of a purchase goes.

`make profile` samples the leaders of both groups and the frontend with py-spy while clients buy,
and writes `output/flame-order.svg` and so on. A sample is taken of the thread that holds Python's
lock. The processes aren't paused for it: a pause interrupts their system calls, and makes idle
loops look busy.
"""

from __future__ import annotations

import argparse
import subprocess
import sys
import time
from pathlib import Path

import psutil

from emporium.contracts.roles import GROUPS
from emporium.lab.bench import systems_under_test
from emporium.lab.bench.failover import primary
from emporium.lab.bench.systems_under_test import BackgroundBuyers
from emporium.lab.cluster.local import LocalCluster

PROFILER = "py-spy"
SAMPLES_A_SECOND = 250
WARM_S = 3.0


def _worker(cluster: LocalCluster, name: str) -> int:
    """The process that works under the gunicorn master `name`."""
    master = next(member.pid for member in cluster.members() if member.name == name)
    return psutil.Process(master).children()[0].pid


def _record(pid: int, seconds: int, path: Path) -> subprocess.Popen[bytes]:
    """Begin to sample a process."""
    options = ["--nonblocking", "--gil", "--threads", "--rate", str(SAMPLES_A_SECOND)]
    target = ["--duration", str(seconds), "--pid", str(pid), "--output", str(path)]
    return subprocess.Popen([PROFILER, "record", *options, *target], stdout=subprocess.DEVNULL)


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
    arguments = parser.parse_args()
    arguments.output.mkdir(parents=True, exist_ok=True)
    with systems_under_test.store(3, "off") as cluster:
        addresses = systems_under_test.frontends_of(cluster)
        buyers = BackgroundBuyers(addresses, arguments.clients, 0.0)
        try:
            time.sleep(WARM_S)
            names = {role: primary(cluster, role) for role in GROUPS} | {"frontend": "frontend-0"}
            paths = {name: arguments.output / f"flame-{role}.svg" for role, name in names.items()}
            samplers = [
                _record(_worker(cluster, name), arguments.seconds, path)
                for name, path in paths.items()
            ]
            codes = [sampler.wait() for sampler in samplers]
        finally:
            buyers.kill()
    sys.stdout.writelines(f"{path}\n" for path in paths.values())
    return int(any(codes))


if __name__ == "__main__":
    sys.exit(main())
