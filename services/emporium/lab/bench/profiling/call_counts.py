"""Counts the Python function calls that a store makes per order, by role and function.

Call counts reveal performance changes that are too small to show in timings.
"""

import io
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
import zipfile
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Final

import psutil

import emporium
from emporium.client.http_client import Client, NoAnswerError, StoreError
from emporium.core.contracts.roles import GROUPS
from emporium.core.ops.config.token_files import token_to_send
from emporium.lab.bench import systems_under_test, wrk, wrk_workloads
from emporium.lab.bench.children import wait_until
from emporium.lab.bench.faults.failover import primary
from emporium.lab.bench.profiling import call_probe
from emporium.lab.cluster.local import READY_S, LocalCluster, temporary_plan
from emporium.lab.report import writer
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder
from emporium.local.readiness import first_not_ready

WORKING_TREE: Final = "working tree"
WARM_S: Final = 2
SHOWN: Final = 25
Calls = dict[tuple[str, str], float]
"""Calls per operation, by (role, function)."""


@dataclass(frozen=True, slots=True)
class Load:
    """The load on a store while it is profiled. With no clients, the store is idle."""

    workload: wrk_workloads.Workload
    clients: int
    seconds: int
    cache_mode: str
    rate: int = 0

    def warm_up(self, cluster: LocalCluster, seconds: int) -> None:
        """Create the workload's items, then apply the load for `seconds`. Raises LocalError."""
        if self.workload.items:
            with Client(cluster.frontends(), token=cluster.operator_token(), direct=True) as client:
                try:
                    client.create_items(self.workload.items)
                except (NoAnswerError, StoreError) as error:
                    raise LocalError(f"cannot create the workload's items: {error}") from None
        self.run(cluster, seconds)

    def run(self, cluster: LocalCluster, seconds: int) -> wrk.WrkResult:
        """Apply the load. For an idle store, a second counts as an operation. Raises LocalError."""
        if not self.clients:
            time.sleep(seconds)
            return wrk.WrkResult(seconds, seconds, 0, 0)
        address = systems_under_test.frontends_of(cluster)[0]
        token = token_to_send(cluster.folder.sell_token_file)
        return wrk.run(address, self.workload, self.clients, seconds, token=token, rate=self.rate)


def worker(cluster: LocalCluster, name: str) -> int:
    """The PID of the worker of the gunicorn master `name`."""
    master = next(member.pid for member in cluster.members() if member.name == name)
    return psutil.Process(master).children()[0].pid


def report(versions: Sequence[str], load: Load, output: Path) -> None:
    """Print the call counts of one version of the code, or compare two versions. The full table is
    written to calls.csv in `output`. Raises LocalError."""
    results = []
    with tempfile.TemporaryDirectory(prefix="emporium-") as name:
        directories = [Path(tempfile.mkdtemp(dir=name)) for _ in versions]
        sources = [*map(_source, versions, directories, strict=False)]
        output.mkdir(parents=True, exist_ok=True)
        for version, source, directory in zip(versions, sources, directories, strict=True):
            print(f"{version}: counting calls for {load.seconds} s", file=sys.stderr)
            with _store(source, directory, load.cache_mode) as cluster:
                results.append(_count(cluster, directory, load))
    table = {key: [each.get(key, 0) for each in results] for key in results[0] | results[-1]}
    keys = sorted(table, key=lambda key: -abs(table[key][0] - sum(table[key][1:])))
    rows = [[*key, *(f"{calls:.2f}" for calls in table[key])] for key in keys]
    writer.write_csv(path := output / "calls.csv", ("role", "function", *versions), rows)
    which = "Largest differences" if results[1:] else "Most frequent calls"
    lines = [
        f"Python calls per {'order' if load.clients else 'second'}:",
        *_totals(versions, results),
        f"\n{which} (all are in {path}):",
        *(f"{_line(role, calls)}  {function}" for role, function, *calls in rows[:SHOWN]),
    ]
    sys.stdout.writelines(f"{line}\n" for line in lines)


def _totals(versions: Sequence[str], results: Sequence[Calls]) -> Iterator[str]:
    yield _line("", [*versions, *("ratio" for _ in versions[1:])])
    for role in (*sorted({role for role, _ in results[0]}), "all"):
        sums = [sum(n for key, n in each.items() if role in (key[0], "all")) for each in results]
        yield _line(role, [*(f"{n:,.0f}" for n in sums), *(f"{n / sums[0]:.2f}" for n in sums[1:])])


def _line(role: str, cells: Sequence[str]) -> str:
    return f"  {role:17}" + "".join(f"{cell:>14.12}" for cell in cells)


def _source(version: str, directory: Path) -> Path:
    """The directory that contains the `emporium` package of `version`, which is `WORKING_TREE` or a
    git revision. A revision is first extracted into `directory`."""
    if version == WORKING_TREE:
        return Path(emporium.__file__).resolve().parents[1]
    command = ["git", "archive", "--format=zip", "--", version, "services/emporium"]
    done = subprocess.run(command, capture_output=True, check=False)
    if done.returncode:
        raise LocalError(
            f"cannot read {version!r}: {done.stderr.decode(errors='replace').strip()}",
            "name a commit, branch or tag of this repository",
        )
    with zipfile.ZipFile(io.BytesIO(done.stdout)) as archive:
        archive.extractall(directory)
    return directory / "services"


@contextmanager
def _store(source: Path, directory: Path, cache_mode: str) -> Iterator[LocalCluster]:
    """Start a store with the `emporium up` of the code in `source`, because that version may need
    other settings than the current launcher passes."""
    plan = temporary_plan({"frontend": 1, "catalog": 3, "order": 3}, cache_mode=cache_mode)
    config = "".join(f"{each.role},{each.address}\n" for each in plan.endpoints)
    (directory / "config").write_text(config, "utf-8")
    (directory / "items").write_text(wrk_workloads.ITEMS_FILE, "utf-8")
    shutil.copy(call_probe.__file__, directory / "sitecustomize.py")
    options = ["--config=config", "--items=items", "--data=data", f"--cache={cache_mode}"]
    paths = {"PYTHONPATH": f"{source}{os.pathsep}{directory}"}
    with subprocess.Popen(
        [sys.executable, "-m", "emporium", "up", *options],
        cwd=directory,
        env=systems_under_test.environment() | paths,
        stdout=subprocess.DEVNULL,
    ) as process:
        try:
            yield _when_ready(StoreFolder(directory / "data"), process)
        finally:
            process.terminate()


def _when_ready(folder: StoreFolder, process: subprocess.Popen[bytes]) -> LocalCluster:
    def cluster_if_ready() -> LocalCluster | None:
        with suppress(LocalError):
            if not first_not_ready((cluster := LocalCluster.running(folder)).launcher):
                return cluster
        return None

    error = LocalError("the store did not start", "use a working commit from release 0.7.0 on")
    return wait_until(cluster_if_ready, READY_S, error, process)


def _count(cluster: LocalCluster, directory: Path, load: Load) -> Calls:
    load.warm_up(cluster, WARM_S)
    roles = _roles(cluster)
    before = _counts(roles, directory)
    result = load.run(cluster, load.seconds)
    calls = _counts(roles, directory) - before
    if result.failed or not result.completed or roles != _roles(cluster):
        raise LocalError(
            f"the run is not valid: {result.completed} orders succeeded and {result.failed} failed"
            ", or a leader changed",
            "use an idle machine, or fewer --clients",
        )
    return {key: count / result.completed for key, count in calls.items()}


def _roles(cluster: LocalCluster) -> dict[int, str]:
    leaders, roles = {primary(cluster, role) for role in GROUPS}, {}
    for each in cluster.members():
        part = " leader" if each.name in leaders else " followers" * (each.role in GROUPS)
        roles[worker(cluster, each.name)] = each.role + part
    return roles


def _counts(roles: dict[int, str], directory: Path) -> Counter[tuple[str, str]]:
    counts, deadline = Counter[tuple[str, str]](), time.monotonic() + READY_S
    for pid in roles:
        os.kill(pid, call_probe.REPORT)
    for pid, role in roles.items():
        while not (path := directory / f"{pid}.json").exists():
            if time.monotonic() > deadline:
                raise LocalError(f"process {pid} ({role}) did not report its calls")
            time.sleep(0.01)
        for (file, function), count in json.loads(path.read_bytes()):
            counts[role, f"{file_label(file)}:{function}"] += count
        path.unlink()
    return counts


def file_label(file: str) -> str:
    """Shorten the path of a source file. Emporium's own files keep their path in the package,
    without the underscore that the roots of 0.7.0 have."""
    found = re.fullmatch(r".*/(emporium|site-packages|python3\.\d+)/(.*)", file)
    if not found:
        return file
    if found[1] != "emporium":
        return found[2]
    return re.sub(r"^_(tools/|(?=[a-z]+/))", "", found[2])
