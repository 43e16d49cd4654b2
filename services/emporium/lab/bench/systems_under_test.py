"""The systems to be measured: a bare endpoint, stores, and the load generator that sends requests.

All of them are processes of their own on free ports of loopback, and are stopped afterwards.
"""

from __future__ import annotations

import json
import os
import platform
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import emporium
from emporium.lab.cluster.local import LocalCluster
from emporium.local.errors import LocalError
from emporium.local.interrupts import shielded
from emporium.local.layout import HOST
from emporium.local.ports import free_base
from emporium.local.readiness import POLL_S, get_json
from emporium.ops.terminal import plural

GENERATOR = "emporium.lab.workload.generator"
BARE = "emporium.lab.bench.bare_app"
START_S = 15.0
STOP_S = 10.0
TASK_S = 300.0  # for the longest task of the generator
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
"""The seeds' books, with enough of each."""
BOOKS = [str(number) for number in range(1, 8)]
TOPICS = ["distributed+systems", "graduate+school", "travel"]


@dataclass(frozen=True, slots=True)
class SystemUnderTest:
    """A system with its address. `requests_of` is as in the generator's tasks."""

    name: str
    address: str
    requests_of: dict[str, list[str]]


@dataclass(frozen=True, slots=True)
class Sample:
    """The results of the generator. `timings` are the answers' `Server-Timing` headers, where
    requested."""

    seconds: float
    latencies_ms: list[float]
    failed: int
    timings: list[str] = field(default_factory=list)

    @property
    def rate(self) -> float:
        """Good answers per second."""
        return len(self.latencies_ms) / self.seconds if self.seconds else 0.0


def environment(**settings: str) -> dict[str, str]:
    """The environment of a process: this one's without its settings, with the package's path, and
    `settings`."""
    inherited = {k: v for k, v in os.environ.items() if not k.startswith("EMPORIUM_")}
    package = str(Path(emporium.__file__).resolve().parent.parent)
    inherited["PYTHONPATH"] = os.pathsep.join(
        filter(None, (package, inherited.get("PYTHONPATH", "")))
    )
    return inherited | {f"EMPORIUM_{name}": value for name, value in settings.items()}


# --- the generator ---


def generate(task: dict[str, Any], generator: str = GENERATOR) -> dict[str, Any]:
    """Run a task in a generator. Raises LocalError."""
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
    """Measure one system. `options` are `seconds` or `requests`, `warm` and `timings`. Raises
    LocalError."""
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
    """A generator whose clients buy all the time, until `end`."""

    def __init__(self, addresses: list[str], clients: int, pause_s: float) -> None:
        """Start the generator."""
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
        """Stop it. Returns the times of successful buys, and the failures. Raises LocalError."""
        try:
            output, _ = self._process.communicate("stop\n", timeout=START_S + STOP_S)
        except subprocess.TimeoutExpired:
            self.kill()
            raise LocalError(
                f"the load generator did not stop within {START_S + STOP_S:g} s"
            ) from None
        result: dict[str, Any] = json.loads(output)
        return result

    def kill(self) -> None:
        """Kill it, without a result."""
        with self._process:  # closes the pipes
            self._process.kill()


# --- the systems ---


@contextmanager
def bare_endpoint(threads: int = 16) -> Iterator[str]:
    """Run a bare Flask endpoint under gunicorn. Yields its address. Raises LocalError."""
    port = free_base(HOST, (0,))
    with ExitStack() as stack:
        with shielded():
            process = subprocess.Popen(
                [sys.executable, "-m", BARE],
                stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
                stderr=subprocess.DEVNULL,
                env=environment(ROLE="client", HOST=HOST, PORT=str(port), THREADS=str(threads)),
                start_new_session=True,  # gunicorn acts on a hangup even under nohup
            )
            stack.callback(_stop, process)
        deadline = time.monotonic() + START_S
        while not get_json(HOST, port, LOOKUP)[0]:
            if process.poll() is not None or time.monotonic() > deadline:
                raise LocalError("the bare endpoint failed to start")
            time.sleep(POLL_S)
        yield f"{HOST}:{port}"


def _stop(process: subprocess.Popen[bytes]) -> None:
    process.terminate()
    try:
        process.wait(STOP_S)
    except subprocess.TimeoutExpired:
        process.kill()
        process.wait()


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
    """The properties of this machine that affect a ratio."""
    return {
        "cores": str(os.cpu_count() or 1),
        "system": f"{platform.system()} {platform.machine()}",
        "python": f"{platform.python_implementation()} {platform.python_version()}",
    }


def machine_line() -> str:
    """The same properties on one line."""
    shape = machine()
    return f"{plural(int(shape['cores']), 'core')}, {shape['system']}, {shape['python']}"
