"""Run a store at its documented maxima under the chart's memory limits, and print the peaks."""

import argparse
import os
import platform
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Any, Final

import yaml

import full_store
from containers import Containers, limited
from emporium.admin.backup.pods import in_pod_source
from emporium.client.addresses import direct_request
from emporium.core.contracts.rules.shop_limits import MAX_ITEMS
from emporium.core.http.server.connection_table import HTTPS_WEIGHT
from emporium.core.ops.config.arguments import whole_number
from emporium.core.ops.descriptors import MOST_PUBLIC
from emporium.core.ops.telemetry.scrape import read_status
from emporium.lab.bench import wrk
from emporium.lab.bench.load.connections import require_load
from emporium.lab.bench.load.https import OFFSET as HTTPS_PORT_OFFSET
from emporium.lab.bench.load.https import https_settings
from emporium.lab.bench.wrk_workloads import Workload
from emporium.lab.cluster.local import LocalCluster, temporary_plan
from emporium.lab.cluster.port import DeadlinePassedError, wait_until
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder
from emporium.local.launcher import SERVE, Launcher
from emporium_tools.errors import ToolError

VALUES: Final = yaml.safe_load(
    Path(__file__).with_name("emporium").joinpath("values.yaml").read_bytes()
)
COUNTS: Final = {"frontend": 1, "cache": 1, "catalog": 3, "order": 3}
JOBS: Final = ("backup", "archive")
ROLES: Final = (*COUNTS, *JOBS)
LOAD_S, TIMEOUT_S = 10, 600
ORDER: Final = """
function request()
  local key = next_key()
  local body = '{"customer":"%s","lines":[{"item":"%0WIDTHd","quantity":1}]}'
  local headers = {["Content-Type"] = "application/json", ["Idempotency-Key"] = key}
  return wrk.format("POST", "/v1/orders", headers, body:format(key, math.random(LAST)))
end
"""
BACKUP_JOB: Final = """
import sys, pathlib, boto3
from emporium.admin import backup_job as job
boto3.client("s3", "local", aws_access_key_id="unused", aws_secret_access_key="unused")
folder, file = job.StoreFolder(pathlib.Path(sys.argv[1])), pathlib.Path(sys.argv[2])
job.back_up(folder, job.read_store(folder), file, print, len)
job.read_store_backup(file, len)
"""
"""What the CronJob does once it has the journals."""


class Trial:
    """The steps, each of which raises if the store does not do its work."""

    def __init__(
        self,
        containers: Containers,
        folder: StoreFolder,
        items: Sequence[Any],
        https: dict[str, str],
    ) -> None:
        self._containers, self._folder, self._items = containers, folder, items
        serve = (*containers.enter("$EMPORIUM_ROLE-$EMPORIUM_ID"), *SERVE)
        archive = ("ARCHIVE", str(folder.root / "archive"))
        plan = temporary_plan(COUNTS, faults=False, settings=(archive, *https.items()))
        self.launcher = Launcher(folder, plan, serve)
        self._cluster = LocalCluster(self.launcher)
        self._frontend = self.launcher.plan.endpoint("frontend-0")

    def steps(self) -> Iterator[str]:
        """Yield the name of each step after running it."""
        cluster = self._cluster
        self.launcher.prepare()
        self.launcher.start_all()
        self._wait_healthy()
        yield "first start after a restore"
        for each in cluster.replicas():
            cluster.kill(each.name)
            cluster.start(each.name)
        self._wait_healthy()
        yield "restart"
        self._read()
        yield "full cache and audit"
        self._order("http", 0, MOST_PUBLIC)
        yield "orders at the connection limit"
        self._order("https", HTTPS_PORT_OFFSET, MOST_PUBLIC // HTTPS_WEIGHT)
        yield "the same with HTTPS"
        for name in ("catalog-2", "order-2"):
            cluster.lose_disk(name)
            cluster.start(name)
        self._wait_healthy()
        yield "rebuild of a replica"
        for name in ("catalog-0", "order-0"):
            self._run(name, "-c", in_pod_source(), "copy")
        self._run("backup", "-c", BACKUP_JOB, self._folder.root, self._folder.root / "backup")
        yield "backup"
        self._archive()
        yield "archive"
        self.launcher.stop(grace_s=0)
        self._restore()
        yield "restore from the archive"

    def _wait(self, condition: Callable[[], object], what: str) -> None:
        def checked() -> object:
            self._containers.check()
            return condition()

        wait_until(checked, TIMEOUT_S, what, poll_s=0.5)

    def _wait_healthy(self) -> None:
        self._wait(lambda: all(each.healthy for each in self._cluster.replicas()), "all serve")
        self._wait(lambda: self._get("audit?limit=1").get("good"), "the audit passes")

    def _get(self, path: str) -> Any:
        url = f"http://{self._frontend.address}/v1/{path}"
        return direct_request("GET", url, timeout=TIMEOUT_S).json()

    def _read(self) -> None:
        """The lists of topics are the largest cache entries."""
        pages = [f"items?topic={each.topic}" for each in self._items[: VALUES["cache"]["items"]]]
        for page in pages:
            self._wait(lambda page=page: "items" in self._get(page), "a page is read")  # type: ignore[misc]
        self._wait(lambda: len(self._get("audit").get("items", ())) == len(self._items), "audited")

    def _order(self, scheme: str, offset: int, connections: int) -> None:
        script = ORDER.replace("WIDTH", str(len(self._items[0].item)))
        workload = Workload(script.replace("LAST", str(len(self._items) - 1)))
        address = f"{self._frontend.host}:{self._frontend.port + offset}"
        health = self._cluster.member("catalog-0").health
        before = self._cluster.replicas("catalog")[0].applied

        def took_snapshot() -> bool:
            result = wrk.run(address, workload, connections, LOAD_S, scheme)
            return result.rate > 0 and (read_status(health) or {}).get("snapshot_index", 0) > before

        self._wait(took_snapshot, "orders cause a snapshot")

    def _archive(self) -> None:
        catalog = self.launcher.plan.of("catalog")
        command = [*self._containers.enter("archive"), sys.executable, "-m"]
        command += ["emporium.admin._archiver", str(self._folder.root / "archive")]
        command += ["--catalog", ",".join(each.address for each in catalog)]
        command += ["--token-file", str(self._folder.token_files["operator"])]
        with subprocess.Popen(command) as archiver:
            try:
                self._wait(self._archived, "the archive is verified")
            finally:
                archiver.kill()

    def _archived(self) -> bool:
        found = [read_status(each.health) or {} for each in self._cluster.members()]
        return any(
            each.get("archive_verified_at") and not each["archive_lag_rows"] for each in found
        )

    def _restore(self) -> None:
        """The catalog's init container."""
        root, peer = self._folder.root, self.launcher.plan.endpoint("catalog-1").health_address
        store = ("--catalog", peer, "--edition", "bookstore", "--price-decimals", "2")
        program = "emporium.admin._restore_replica"
        self._run("catalog-0", "-m", program, root / "archive", "--data", root / "new", *store)

    def _run(self, container: str, *arguments: str | Path) -> None:
        command = [*self._containers.enter(container), sys.executable, *arguments]
        environment = os.environ | {"EMPORIUM_DATA_DIR": str(self._folder.replica(container))}
        subprocess.run(command, env=environment, stdout=subprocess.DEVNULL, check=True)


def chart_limit(role: str) -> int:
    """The role's default memory limit in MiB."""
    text = VALUES[role]["resources"]["limits"]["memory"]
    return int(text[:-2]) * {"Mi": 1, "Gi": 1024}[text[-2:]]


def run(shape: str, count: int, limits: dict[str, int]) -> None:
    """Print a row for each step."""
    require_load()
    roles = {f"{role}-{n}": role for role in COUNTS for n in range(COUNTS[role])}
    roles |= {job: job for job in JOBS}
    with ExitStack() as stack:
        containers = stack.enter_context(limited({name: limits[roles[name]] for name in roles}))
        print(f"{count:,} {shape} items on Python {platform.python_version()}")
        _row("MiB", ROLES)
        _row("enforced limit", [limits[role] for role in ROLES])
        folder = StoreFolder(Path(stack.enter_context(tempfile.TemporaryDirectory())))
        items = full_store.items(shape, count)
        full_store.write(folder, items, VALUES["requests"]["refusalsMib"])
        trial = Trial(containers, folder, items, stack.enter_context(https_settings()))
        stack.callback(trial.launcher.stop, grace_s=0)
        stack.callback(containers.check)  # a kill explains any other error
        for step in trial.steps():
            containers.check()
            peaks = containers.take_peaks()
            _row(step, [max(peaks[n] for n in roles if roles[n] == role) for role in ROLES])
        disk = sum(file.stat().st_size for file in folder.replica("catalog-0").rglob("*"))
        print(f"All steps fit. A catalog replica has {disk >> 20} MiB on disk.")


def _row(name: str, cells: Sequence[object]) -> None:
    print(f"{name:32}", *(f"{cell or '':>8}" for cell in cells), flush=True)


def main() -> None:
    """Exit with an error unless every step ran within enforced limits."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter
    )
    add = parser.add_argument
    add("--items", type=whole_number(2_000, MAX_ITEMS), default=MAX_ITEMS, help="number of items")
    add("--shape", choices=full_store.SHAPES, default="typical", help="size of each item")
    for role in ROLES:
        mib = whole_number(1, 1 << 20)
        add(f"--{role}", type=mib, default=chart_limit(role), metavar="MIB", help="memory limit")
    given = parser.parse_args()
    try:
        run(given.shape, given.items, {role: getattr(given, role) for role in ROLES})
    except (ToolError, LocalError, DeadlinePassedError) as error:
        sys.exit(f"error: {error}")


if __name__ == "__main__":
    main()
