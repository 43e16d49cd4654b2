"""One store for the whole session: a cluster, a namespace, an installed chart, one scenario job.

Files run in alphabetical order. Those before test_install.py use stores of their own.
"""

from __future__ import annotations

import contextlib
import os
import shutil
import sys
from collections.abc import Generator, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path

import pytest

sys.path.insert(0, str(Path(__file__).resolve().parent.parent))

from emporium_e2e import session as e2e
from emporium_e2e._controllers.process import Fabric, fabric_of
from emporium_e2e._s3 import Bucket, bucket_beside
from emporium_e2e.cluster import CONTEXT, OUTPUT, OWN, Cluster, build_release_images
from emporium_e2e.session import RunResult
from emporium_e2e.settings import Settings
from emporium_e2e.steps import Steps, report
from emporium_e2e.workload import Shop
from emporium_tools import signals
from emporium_tools.errors import ToolError
from emporium_tools.signals import uninterrupted
from tests.support.s3_server import DEFAULT, available

FOUND = pytest.StashKey[RunResult]()
FAILED = pytest.StashKey[list[str]]()


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add `--quick`."""
    parser.addoption(
        "--quick", action="store_true", help="omit the rollback and the deselected scenarios"
    )


def pytest_configure(config: pytest.Config) -> None:
    """Start without failed tests."""
    config.stash[FAILED] = []


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item,
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Record failed tests, without those of a scenario's verdict, which the page has anyway."""
    report = yield
    if report.failed and not (report.when == "call" and item.name.startswith("test_scenario[")):
        when = "" if report.when == "call" else f" ({report.when})"
        item.config.stash[FAILED].append(f"{item.name}{when}")
    return report


@pytest.hookimpl(trylast=True)
def pytest_sessionfinish(session: pytest.Session, exitstatus: int) -> None:
    """Write the page once more after the clean-up, with the result of the whole run."""
    judged = session.config.stash.get(FOUND, None)
    if judged is not None:
        e2e.finish(judged, session.config.stash[FAILED], int(exitstatus))


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Remove pytest's time limit: every wait has its own deadline, and a limit would leave faults
    in place."""
    for item in items:
        item.add_marker(pytest.mark.timeout(0))


@contextlib.contextmanager
def exit_on_error() -> Iterator[None]:
    """End the session with the reason: without a store no test can run."""
    try:
        yield
    except ToolError as error:
        pytest.exit(f"e2e: {error}", returncode=1)


@pytest.fixture(scope="session")
def settings() -> Iterator[Settings]:
    """The settings from the environment, for the only run."""
    signals.unwind()
    with contextlib.ExitStack() as stack:
        with exit_on_error():
            found = e2e.read(os.environ)
            stack.enter_context(e2e.only_run())
        yield found


@pytest.fixture(scope="session")
def steps() -> Steps:
    """The steps with their durations."""
    return Steps()


def selected(request: pytest.FixtureRequest, test: str) -> tuple[str, ...]:
    """The parameters with which this session runs a test."""
    return tuple(item.callspec.id for item in request.session.items if item.originalname == test)


@pytest.fixture(scope="session")
def releases(request: pytest.FixtureRequest) -> tuple[str, ...]:
    """The releases whose rolling upgrades this session tests."""
    return selected(request, "test_rolling_upgrade_and_rollback")


@pytest.fixture(scope="session")
def cluster(
    settings: Settings, steps: Steps, releases: tuple[str, ...], request: pytest.FixtureRequest
) -> Iterator[Cluster]:
    """A cluster that is up and has the images."""
    runs_scenarios = any("found" in item.fixturenames for item in request.session.items)
    with exit_on_error():
        chosen = e2e.choose_cluster(settings)
    try:
        with exit_on_error():
            next_images = e2e.NEXT in e2e.scenarios_of(settings, chosen.kind) and runs_scenarios
            chosen.prepare(steps, next_images=next_images)
        with ThreadPoolExecutor(1) as pool:
            if chosen.kind != CONTEXT and not settings.names:
                # Fills the cache during the first tests. The upgrade test repeats a failed build.
                for release in releases:
                    pool.submit(build_release_images, release)
            yield chosen
    finally:
        if settings.keep:
            report("E2E_KEEP=1: keeping the cluster")
        else:
            with uninterrupted():
                chosen.down()


@pytest.fixture
def full(settings: Settings) -> None:
    """Skip the test in `make e2e`, before it creates a namespace."""
    if not settings.full:
        pytest.skip("e2e-full only: requires further installations")


@pytest.fixture
def empty(cluster: Cluster, settings: Settings, request: pytest.FixtureRequest) -> Iterator[Shop]:
    """An empty namespace that is named after the test's file."""
    if settings.names:
        pytest.skip("NAMES selects scenarios only")
    name = request.path.stem.removeprefix("test_").replace("_", "-")
    with Shop(cluster, f"{settings.namespace}-{name}", name).temporary_namespace() as made:
        yield made


@pytest.fixture
def bucket(cluster: Cluster, tmp_path: Path, request: pytest.FixtureRequest) -> Iterator[Bucket]:
    """A bucket that outlives the namespace. A parameter selects the server: SeaweedFS creates a
    missing bucket, so tests of a wrong bucket use MinIO."""
    kind = getattr(request, "param", DEFAULT)
    if cluster.kind != OWN or not available(kind):
        pytest.skip(f"requires the local cluster, and micromamba for {kind}")
    with bucket_beside(cluster, tmp_path / "s3", kind) as made:
        yield made


@pytest.fixture
def fabric(cluster: Cluster, tmp_path: Path, request: pytest.FixtureRequest) -> Iterator[Fabric]:
    """The place for real controllers. Their logs are kept in the run's output."""
    if cluster.kind != OWN or not shutil.which("micromamba"):
        pytest.skip("requires the local cluster, and micromamba for the controllers")
    with fabric_of(
        cluster, tmp_path / "fabric", OUTPUT / "controllers" / request.node.name
    ) as made:
        yield made


@pytest.fixture(scope="session")
def shop(cluster: Cluster, settings: Settings, steps: Steps) -> Iterator[Shop]:
    """The store, installed where `restricted` is enforced."""
    made = Shop(cluster, settings.namespace)
    with exit_on_error():
        made.make_namespace()
    try:
        with exit_on_error(), steps.step("install the chart"):
            made.install()
        yield made
    finally:
        if settings.keep:
            report(f"E2E_KEEP=1: keeping the store in namespace {settings.namespace}")
        elif not cluster.temporary:
            with uninterrupted():
                made.remove_namespace()


@pytest.fixture(scope="session")
def found(
    shop: Shop, settings: Settings, steps: Steps, request: pytest.FixtureRequest
) -> RunResult:
    """The result of the scenario job; the page is written."""
    if request.config.getoption("--quick") and not settings.names:
        settings = replace(settings, names=selected(request, "test_scenario"))
    with exit_on_error():
        judged = e2e.run_scenarios(shop, settings, steps)
    request.config.stash[FOUND] = judged
    return judged
