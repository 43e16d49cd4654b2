"""What is run against a fault: the pure rules' unit tests, the core's scripts, simulated seeds.

A seed's verdict is that of `run_seed`; every directed schedule is played too, as its planted bug's
seed plays it without the bug.
"""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import pytest
from _pytest.runner import runtestprotocol

from tests.simulation.plants.plants import PLANTS
from tests.simulation.run import run_seed
from tests.support.repository import SERVICES

SEEDS = range(1, 41)
PACKAGES = {
    "replication": "core/replication",
    "leases": "core/leases",
    "catalog": "roles/catalog",
    "order": "roles/order",
    "cache": "roles/cache",
}
NOT_PURE = ("app.py", "wsgi.py", "client.py")  # adapters, threads: tested over HTTP, by processes
PARTS = (
    "applier both_services cache* campaign_timer catalog* core* election first_start follower"
    " group_rules lag late_messages leadership lease* log_sync log_writer membership newcomers"
    " order* policies raft_rules reads refusals replacement replication* replicator restocker rows"
    " sequencer stamps state_transfer states status store_delay tables tracker transfer"
    " visible_sales voters wire"
).split()
PATTERNS = tuple(f"unit/**/test_{part}.py" for part in PARTS)


@dataclass(frozen=True, slots=True)
class Witness:
    """Something that says whether all is well."""

    name: str
    sees_fault: Callable[[], bool]
    file: Path | None = None  # of a unit test


def tests() -> list[str]:
    """The files for pytest to collect."""
    folder = SERVICES / "tests"
    found = (path for pattern in PATTERNS for path in folder.glob(pattern))
    return sorted(str(path) for path in found if not path.stem.endswith("_routes"))


def sources(package: str) -> list[str]:
    """A package's pure files, below services/emporium."""
    folder = SERVICES / "emporium"
    paths = sorted((folder / package).rglob("*.py"))
    pure = [path for path in paths if path.name not in (*NOT_PURE, "__init__.py")]
    return [str(path.relative_to(folder)) for path in pure]


def witnesses(items: list[pytest.Item]) -> list[Witness]:
    """All of them."""
    seen = [Witness(item.nodeid, partial(_fails, item), item.path) for item in items]
    seen += [Witness(f"seed {seed}", partial(_seed_fails, seed)) for seed in SEEDS]
    schedules = {(p.seed, p.profile, p.script): p for p in PLANTS if p.script}
    for (seed, profile, script), plant in schedules.items():
        name = f"{script}, seed {seed}, {profile}"
        seen.append(Witness(name, lambda plant=plant: bool(plant.run(planted=False).failure)))  # type: ignore[misc]
    return seen


def _fails(item: pytest.Item) -> bool:
    return any(report.failed for report in runtestprotocol(item, nextitem=None, log=False))


def _seed_fails(seed: int) -> bool:
    return bool(run_seed(seed).failure)
