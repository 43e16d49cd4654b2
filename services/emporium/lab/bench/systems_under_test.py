"""Starts the processes of a benchmark: a minimal Flask server, stores and the load generator.

Each runs separately from the benchmark's own process, and is stopped afterwards. The servers listen
on free loopback ports.
"""

import json
import os
import platform
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import emporium
from emporium.core.ops.terminal import plural
from emporium.lab.bench import children
from emporium.lab.cluster.local import LocalCluster
from emporium.local.errors import LocalError
from emporium.local.layout import HOST
from emporium.local.ports import free_base
from emporium.local.readiness import get_json

GENERATOR = "emporium.lab.workload.generator"
BARE = "emporium.lab.bench.baselines.bare_app"
START_S = 15.0
TASK_S = 300.0  # the timeout of a load generator task
LOOKUP = "/lookup?item_number=1"

ITEMS = """\
init,1,9000000,10,distributed systems,How to get a good grade in 677 in 20 minutes a day
init,2,9000000,20,distributed systems,RPCs for Dummies
init,3,9000000,5,graduate school,Xen and the Art of Surviving Graduate School
init,4,9000000,15,graduate school,Cooking for the Impatient Graduate Student
init,5,9000000,15,graduate school,How to finish Project 3 on time
init,6,9000000,15,graduate school,Why theory classes are so hard
init,7,9000000,15,travel,Spring in the Pioneer Valley
"""
"""The books of the course designs, with ample stock."""
BOOKS = [str(number) for number in range(1, 8)]
TOPICS = ["distributed+systems", "graduate+school", "travel"]


@dataclass(frozen=True, slots=True)
class SystemUnderTest:
    """A system to measure. `requests_of` tells the load generator which requests to send."""

    name: str
    address: str
    requests_of: dict[str, list[str]]


@dataclass(frozen=True, slots=True)
class Sample:
    """The result of a load generator run. `timings` has the `Server-Timing` headers, if
    requested."""

    seconds: float
    latencies_ms: list[float]
    failed: int
    timings: list[str] = field(default_factory=list)

    @property
    def rate(self) -> float:
        """Successful responses per second."""
        return len(self.latencies_ms) / self.seconds if self.seconds else 0.0


def environment(**settings: str) -> dict[str, str]:
    """The environment for a child process. It inherits all variables except `EMPORIUM_*`, and gets
    `settings` and a PYTHONPATH that includes this package."""
    inherited = {k: v for k, v in os.environ.items() if not k.startswith("EMPORIUM_")}
    package = str(Path(emporium.__file__).resolve().parent.parent)
    inherited["PYTHONPATH"] = os.pathsep.join(
        filter(None, (package, inherited.get("PYTHONPATH", "")))
    )
    return inherited | {f"EMPORIUM_{name}": value for name, value in settings.items()}


# --- the load generator ---


def generate(task: dict[str, Any], generator: str = GENERATOR) -> dict[str, Any]:
    """Run a task in a load generator process. Raises LocalError."""
    try:
        done = subprocess.run(
            [sys.executable, "-m", generator],
            input=json.dumps(task) + "\n",
            capture_output=True,
            text=True,
            env=environment(),
            timeout=TASK_S,
            check=True,
        )
    except subprocess.CalledProcessError as error:
        raise LocalError(f"the load generator failed: {error.stderr[-400:]}") from None
    except subprocess.TimeoutExpired:
        raise LocalError(f"the load generator did not finish within {TASK_S:g} s") from None
    result: dict[str, Any] = json.loads(done.stdout)
    return result


def measure(system: SystemUnderTest, clients: int, **options: Any) -> Sample:
    """Load `system` with `clients` concurrent clients. Raises LocalError.

    In `options`, `seconds` or `requests` sets the length of the run, `warm` sets the warm-up
    requests per client, and `timings` collects the `Server-Timing` headers.
    """
    task = {
        "mode": "measure",
        "address": system.address,
        "requests_of": system.requests_of,
        "clients": clients,
    }
    result = generate(task | options)
    sample = Sample(result["seconds"], result["latencies_ms"], result["failed"], result["timings"])
    if not sample.latencies_ms:
        raise LocalError(f"{system.name}: all {sample.failed} requests failed")
    return sample


class BackgroundBuyers:
    """A load generator process whose clients buy continuously until `end` is called."""

    def __init__(self, addresses: list[str], clients: int, pause_s: float) -> None:
        """Start the load generator. Each client pauses for `pause_s` between purchases."""
        self._process = subprocess.Popen(
            [sys.executable, "-m", GENERATOR],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
            env=environment(),
        )
        task = {
            "mode": "buy",
            "addresses": addresses,
            "requests_of": {"buy": BOOKS},
            "clients": clients,
            "pause": pause_s,
        }
        if self._process.stdin is not None:
            self._process.stdin.write(json.dumps(task) + "\n")
            self._process.stdin.flush()

    def end(self) -> dict[str, Any]:
        """Stop buying. Returns the times of the successes, and the failures. Raises LocalError."""
        try:
            output, _ = self._process.communicate("stop\n", timeout=START_S + children.STOP_S)
        except subprocess.TimeoutExpired:
            self.kill()
            raise LocalError(
                f"the load generator did not stop within {START_S + children.STOP_S:g} s"
            ) from None
        result: dict[str, Any] = json.loads(output)
        return result

    def kill(self) -> None:
        """Kill the load generator, and discard its results."""
        with self._process:  # closes the pipes
            self._process.kill()


# --- the systems ---


@contextmanager
def bare_endpoint() -> Iterator[str]:
    """Run a bare Flask endpoint under gunicorn. Yields its address. Raises LocalError."""
    port = free_base(HOST, (0,))
    settings = environment(ROLE="client", HOST=HOST, PORT=str(port), THREADS="16")
    with children.running(
        [sys.executable, "-m", BARE], env=settings, stderr=subprocess.DEVNULL
    ) as process:
        error = LocalError("the bare endpoint failed to start")
        children.wait_until(lambda: get_json(HOST, port, LOOKUP)[0], START_S, error, process)
        yield f"{HOST}:{port}"


@contextmanager
def store(
    replicas: int, cache_mode: str, frontends: int = 1, *, items: str = ITEMS, **settings: str
) -> Iterator[LocalCluster]:
    """Run a fresh store with `replicas` replicas of catalog and order. Raises LocalError."""
    counts = {"frontend": frontends, "catalog": replicas, "order": replicas}
    with LocalCluster.fresh(
        counts, items=items, cache_mode=cache_mode, faults=False, settings=tuple(settings.items())
    ) as cluster:
        yield cluster


def frontends_of(cluster: LocalCluster) -> list[str]:
    """The public addresses of the frontends."""
    return [endpoint.address for endpoint in cluster.launcher.plan.of("frontend")]


@contextmanager
def all_of(*contexts: Any) -> Iterator[list[Any]]:
    """Enter several contexts, and leave them in reverse order."""
    with ExitStack() as stack:
        yield [stack.enter_context(context) for context in contexts]


# --- the machine ---


def machine() -> dict[str, str]:
    """The properties of this machine that affect benchmark results."""
    return {
        "cores": str(os.cpu_count() or 1),
        "system": f"{platform.system()} {platform.machine()}",
        "python": f"{platform.python_implementation()} {platform.python_version()}",
    }


def machine_line() -> str:
    """The properties from `machine` on one line."""
    shape = machine()
    return f"{plural(int(shape['cores']), 'core')}, {shape['system']}, {shape['python']}"
