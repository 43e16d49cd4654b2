"""Compares the store with a tuned PostgreSQL baseline.

The baseline has three nodes with quorum commit, behind asyncpg and uvicorn. The baseline and one
store per cache mode run at the same time, and wrk loads them in turns.
"""

import secrets
import tempfile
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from statistics import median

import requests

from emporium.client.addresses import direct_request
from emporium.core.contracts.roles import GROUPS
from emporium.core.ops.config.token_files import token_to_send
from emporium.lab.bench import cpu_time, systems_under_test, wrk, wrk_workloads
from emporium.lab.bench.baselines import rivals, tuned_results, tuned_server, tuned_sql
from emporium.lab.bench.baselines.tuned_app import CONNECTIONS
from emporium.lab.bench.baselines.tuned_results import Comparison, Round, Scenario
from emporium.lab.bench.cloud_sale.sql import SETTINGS
from emporium.lab.bench.faults.failover import primary
from emporium.lab.bench.load.throughput import Effort, Progress
from emporium.lab.bench.wrk_workloads import SOLD_OUT, SOLD_OUT_ITEM
from emporium.lab.cluster.local import LocalCluster
from emporium.local.errors import LocalError

SCENARIOS = (
    Scenario("order", wrk_workloads.ORDER, 1, 0.5),
    Scenario("order", wrk_workloads.ORDER, 32, 1.0),
    Scenario("order", wrk_workloads.ORDER, 256, 1.5),
    Scenario("hot item", wrk_workloads.HOT_ORDER, 256, 4.0),
    Scenario("read", wrk_workloads.READ, 32, 1.5),
    Scenario("read", wrk_workloads.READ, 256),
    Scenario("ten lines", wrk_workloads.CART, 32),
    Scenario("hold+confirm", wrk_workloads.HOLD_AND_CONFIRM, 32),
    Scenario("sold out", SOLD_OUT, 256),
)
CACHE_MODES = ("frontend", "server")
FULL, QUICK = Effort(4, 3), Effort(1, 1)  # wrk accepts only whole seconds
POOL_SIZES = (16, 64)
"""More connections share more commits, but queue for the lock of a hot item. Each scenario is
compared with the faster pool."""


@dataclass(frozen=True, slots=True)
class System:
    """A running store or PostgreSQL baseline. `pids` returns, for each role such as "catalog
    leader", the pid at the root of the process tree that currently has that role."""

    address: str
    pids: Callable[[], dict[str, int]]
    token: str = ""


def run(effort: Effort, progress: Progress) -> Iterator[Comparison]:
    """Measure every scenario in every cache mode. Raises LocalError."""
    bin_dir = rivals.programs()
    progress("Tuned baseline: starting three PostgreSQL nodes, uvicorn and two stores")
    with ExitStack() as stack:
        systems = _baselines(stack, bin_dir)
        baselines = list(systems)
        for mode in CACHE_MODES:
            store = systems_under_test.store(
                3, mode, items=wrk_workloads.ITEMS_FILE + SOLD_OUT_ITEM
            )
            cluster = stack.enter_context(store)
            address = systems_under_test.frontends_of(cluster)[0]
            token = token_to_send(cluster.folder.sell_token_file)
            systems[mode] = System(address, partial(_store_pids, cluster), token)
        for number, scenario in enumerate(SCENARIOS, 1):
            progress(f"Scenario {number} of {len(SCENARIOS)}: {scenario.name}/{scenario.clients}")
            turns = {
                name: partial(_measure, system, scenario, int(effort.seconds))
                for name, system in systems.items()
            }
            rounds = tuned_results.in_turns(turns, effort.rounds, progress)
            best = max(
                map(rounds.__getitem__, baselines), key=lambda x: median(y.load.rate for y in x)
            )
            for mode in CACHE_MODES:
                yield tuned_results.compare(scenario, mode, rounds[mode], best)


def _measure(system: System, scenario: Scenario, seconds: int) -> Round:
    pids = system.pids()
    before = {role: cpu_time.tree_ms(pid) for role, pid in pids.items()}
    load = wrk.run(system.address, scenario.workload, scenario.clients, seconds, token=system.token)
    used = {role: cpu_time.tree_ms(pid) - before[role] for role, pid in pids.items()}
    drain(system.address)
    return Round(load, used, leader_changed=system.pids() != pids)


def drain(address: str) -> None:
    """Wait until the server has finished the requests that were in flight when wrk exited.

    This sends one more purchase, which queues behind those requests. Without the wait, they would
    use CPU time while the next system is being measured.
    """
    try:
        direct_request(
            "POST",
            f"http://{address}/v1/orders",
            json={"item": "1", "quantity": 1},
            headers={"Idempotency-Key": secrets.token_hex(16)},
            timeout=wrk.TIMEOUT_S,
        )
    except requests.RequestException as error:
        raise LocalError(f"{address} stopped responding: {error}") from None


def _store_pids(cluster: LocalCluster) -> dict[str, int]:
    members = {member.name: member for member in cluster.members()}
    for member in members.values():
        if not member.pid:
            raise LocalError(f"{member.name} exited during the benchmark")
    roles = {name: member.role for name, member in members.items()}
    labels = cpu_time.role_labels(roles, {primary(cluster, role) for role in GROUPS})
    return {label: members[name].pid for name, label in labels.items()}


def _baselines(stack: ExitStack, bin_dir: Path) -> dict[str, System]:
    folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="tuned-")))
    nodes, systems = rivals.Nodes(folder, bin_dir, settings=SETTINGS), {}
    database = stack.enter_context(nodes.group("primary", rivals.STANDBYS, tuned_sql.SCHEMA))
    pids = {f"standby {n}": nodes.pid(name) for n, name in enumerate(rivals.STANDBYS, 1)}
    for size in POOL_SIZES:
        address, app = stack.enter_context(tuned_server.serve(database, **{CONNECTIONS: str(size)}))
        own = {"app": app, "primary": nodes.pid("primary"), **pids}
        systems[f"PostgreSQL, {size} connections"] = System(address, own.copy, secrets.token_hex())
    return systems
