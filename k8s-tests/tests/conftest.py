"""One cluster for the session, and one shared store, on which the scenario job runs.

The tests of the shared store come first, so that the scenarios' verdicts come early. The store is
then removed, and the other tests install their own. Within each group, files run in alphabetical
order.
"""

import contextlib
import shutil
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

sys.path.insert(0, str(Path(__file__).resolve().parent.parent))

from emporium_e2e import session as e2e
from emporium_e2e._controllers.process import Fabric, fabric_of
from emporium_e2e._plugin import CLEAN_UP, INSTALL, REMOVE, Run, uses
from emporium_e2e._s3 import Bucket, bucket_beside
from emporium_e2e.cluster import CONTEXT, OUTPUT, OWN, Cluster, build_release_images
from emporium_e2e.session import RunResult
from emporium_e2e.settings import Settings
from emporium_e2e.steps import Steps, report
from emporium_e2e.workload import Shop
from emporium_tools.signals import uninterrupted
from tests.support.processes.s3_server import DEFAULT, available

RUN = pytest.StashKey[Run]()


def pytest_configure(config: pytest.Config) -> None:
    """Add the plugin."""
    config.stash[RUN] = Run()
    config.pluginmanager.register(config.stash[RUN])


@pytest.fixture(scope="session")
def e2e_run(pytestconfig: pytest.Config) -> Run:
    """The plugin."""
    return pytestconfig.stash[RUN]


@pytest.fixture(scope="session")
def settings(e2e_run: Run) -> Settings:
    """The settings from the environment."""
    return e2e_run.settings


@pytest.fixture(scope="session")
def steps(e2e_run: Run) -> Steps:
    """The steps with their durations."""
    return e2e_run.steps


@pytest.fixture(scope="session")
def releases(request: pytest.FixtureRequest) -> tuple[str, ...]:
    """The releases whose upgrades this session tests."""
    items = [item for item in request.session.items if uses(item, "release")]
    return tuple(item.callspec.params["release"] for item in items)


@pytest.fixture(scope="session")
def cluster(e2e_run: Run, steps: Steps, request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """A cluster that is up and has the images."""
    chosen = e2e_run.cluster
    try:
        with e2e_run.ending_on_error(request.session):
            chosen.prepare(steps, next_images=e2e_run.next_images)
        yield chosen
    finally:
        with uninterrupted():
            with contextlib.suppress(OSError):  # the terminal may be gone
                steps.reach(CLEAN_UP)
                steps.report(f"{CLEAN_UP} ...")
            if e2e_run.settings.keep:
                report("E2E_KEEP=1: keeping the cluster")
            else:
                chosen.down()


@pytest.fixture(autouse=True)
def _numbered(e2e_run: Run, request: pytest.FixtureRequest) -> None:
    """Begin the test's step, after those that the session's fixtures take."""
    if not uses(request.node, "shop"):
        request.getfixturevalue("_own_stores")
    e2e_run.begin_test(request.node.nodeid)


@pytest.fixture(scope="session")
def _own_stores(cluster: Cluster, steps: Steps, releases: tuple[str, ...]) -> Iterator[None]:
    """Free the CPU time of the shared store, and begin the builds that would have disturbed its
    scenarios. They fill the cache during the next tests; the upgrade test repeats a failed one."""
    if REMOVE in steps.plan:
        with steps.step(REMOVE):
            Shop(cluster, cluster.settings.namespace).remove_namespace(wait=not cluster.temporary)
    with ThreadPoolExecutor(1) as pool:
        for release in releases if cluster.kind != CONTEXT else ():
            pool.submit(build_release_images, release)
        yield


@pytest.fixture
def empty(cluster: Cluster, settings: Settings, request: pytest.FixtureRequest) -> Iterator[Shop]:
    """An empty namespace that is named after the test's file."""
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
def shop(cluster: Cluster, e2e_run: Run, request: pytest.FixtureRequest) -> Iterator[Shop]:
    """The shared store, installed where `restricted` is enforced."""
    settings = e2e_run.settings
    made = Shop(cluster, settings.namespace)
    with e2e_run.ending_on_error(request.session):
        made.make_namespace()
    try:
        with e2e_run.ending_on_error(request.session), e2e_run.steps.step(INSTALL):
            made.install()
        yield made
    finally:
        if settings.keep:
            report(f"E2E_KEEP=1: keeping the store in namespace {settings.namespace}")
        elif not cluster.temporary:
            with uninterrupted():
                made.remove_namespace()


@pytest.fixture(scope="session")
def found(shop: Shop, e2e_run: Run, request: pytest.FixtureRequest) -> RunResult:
    """The result of the scenario job; the page is written."""
    with e2e_run.ending_on_error(request.session):
        e2e_run.found = e2e.run_scenarios(shop, e2e_run.job_settings, e2e_run.steps)
    return e2e_run.found
