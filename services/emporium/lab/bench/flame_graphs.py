"""`make profile`: flame graphs of a store under load, or its call counts.

py-spy samples the thread that holds the GIL in both leaders, the frontend and any cache. It does
not pause them, because a pause interrupts system calls and makes idle loops look busy.
"""

import argparse
import subprocess
import sys
from pathlib import Path

from emporium.core.contracts.roles import GROUPS
from emporium.lab.bench import systems_under_test, wrk, wrk_workloads
from emporium.lab.bench.faults.failover import primary
from emporium.lab.bench.profiling import call_counts
from emporium.lab.bench.profiling.call_counts import WORKING_TREE, Load, worker
from emporium.local.errors import LocalError
from emporium.local.interrupts import stop_signals_interrupt
from emporium.local.layout import CACHE_MODES

PROFILER = "py-spy"
SAMPLES_A_SECOND = 250
WARM_S = 3
_WORKLOADS = {
    "order": wrk_workloads.ORDER,
    "hold": wrk_workloads.HOLD_AND_CONFIRM,
    "checkout": wrk_workloads.CHECKOUT,
}


def _record(pid: int, seconds: int, path: Path) -> subprocess.Popen[bytes]:
    """Start py-spy, which samples the process `pid` and writes a flame graph to `path`."""
    options = ["--nonblocking", "--gil", "--threads", "--rate", str(SAMPLES_A_SECOND)]
    target = ["--duration", str(seconds), "--pid", str(pid), "--output", str(path)]
    return subprocess.Popen([PROFILER, "record", *options, *target], stdout=subprocess.DEVNULL)


def _profile(load: Load, output: Path) -> int:
    """Record the graphs and return the exit code. Raises LocalError."""
    output.mkdir(parents=True, exist_ok=True)
    with systems_under_test.store(3, load.cache_mode, items=wrk_workloads.ITEMS_FILE) as cluster:
        load.warm_up(cluster, WARM_S)
        names = {member.role: member.name for member in cluster.members()}
        names |= {role: primary(cluster, role) for role in GROUPS}
        paths = {name: output / f"flame-{role}.svg" for role, name in names.items()}
        samplers = [
            _record(worker(cluster, name), load.seconds, path) for name, path in paths.items()
        ]
        try:
            result = load.run(cluster, load.seconds)
        finally:
            codes = [sampler.wait() for sampler in samplers]
    if load.clients:
        print(f"{result.rate:.0f} orders/s while sampling, {result.failed} failed", file=sys.stderr)
    sys.stdout.writelines(f"{path}\n" for path in paths.values())
    return int(any(codes))


def main() -> int:
    """Profile a store."""
    parser = argparse.ArgumentParser(description="Record flame graphs of a store, or count calls.")
    parser.add_argument(
        "--calls", action="store_true", help="count Python calls by role and function instead"
    )
    parser.add_argument(
        "--compare",
        nargs="+",
        default=[],
        metavar="COMMIT",
        help="compare the calls of two commits, or of one commit and the working tree",
    )
    parser.add_argument(
        "--workload",
        choices=_WORKLOADS,
        default="order",
        help="plain orders, holds with confirmations, or such holds with a customer and a shared"
        " hall (default: order)",
    )
    parser.add_argument(
        "--rate", type=int, default=0, help="orders per second of all clients (default: no limit)"
    )
    parser.add_argument(
        "--clients", type=int, default=1, help="concurrent clients; 0 for none (default: 1)"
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
    load = Load(
        _WORKLOADS[arguments.workload],
        arguments.clients,
        arguments.seconds,
        arguments.cache,
        arguments.rate,
    )
    for name, least in ("clients", 0), ("seconds", 1), ("rate", 0):
        if (value := getattr(load, name)) < least:
            parser.error(f"--{name} must be at least {least}, not {value}")
    if arguments.output.is_file():
        parser.error(f"--output must be a directory, but {arguments.output} is a file")
    if arguments.compare[2:]:
        parser.error(f"--compare takes one or two commits, not {len(arguments.compare)}")
    try:
        if load.clients:
            wrk.require()
        with stop_signals_interrupt():
            if not (arguments.calls or arguments.compare):
                return _profile(load, arguments.output)
            call_counts.report([*arguments.compare, WORKING_TREE][:2], load, arguments.output)
        return 0
    except KeyboardInterrupt:
        return 130
    except OSError as error:
        print(error, file=sys.stderr)
        return 1
    except LocalError as error:
        print(error, error.hint, sep="\n", file=sys.stderr)
        return error.exit_code


if __name__ == "__main__":
    sys.exit(main())
