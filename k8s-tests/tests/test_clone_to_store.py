"""`make install` turns a fresh clone of HEAD into a store, or gives advice that does."""

import re
import shlex
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from emporium.client.http_client import Recorded
from emporium.lab.scenarios.items import LOAD_ITEMS, scenario_items
from emporium.lab.workload.store import Store
from emporium_e2e.client import wait_until
from emporium_e2e.cluster import ASK_S, BUILD_S, CONTEXT, ROOT
from emporium_e2e.steps import report
from emporium_e2e.workload import CHART, GONE_S, OURS, READY_S, RELEASE, STORE, Shop
from emporium_tools.errors import ProgramError
from emporium_tools.programs import run

pytestmark = pytest.mark.release
Install = Callable[..., None]


@pytest.fixture
def clone(tmp_path: Path) -> Path:
    """A checkout without a virtual environment."""
    run(["git", "clone", "--quiet", ROOT, tmp_path / "clone"], ASK_S)
    return tmp_path / "clone"


@pytest.fixture
def install(empty: Shop, clone: Path) -> Iterator[Install]:
    """Runs `make install` with the given ARGS."""
    if empty.cluster.kind == CONTEXT:
        pytest.skip("requires a cluster that can load images")

    def make(options: str = "") -> None:
        command = ["make", "install", f"NAMESPACE={empty.namespace}", f"ARGS={options}"]
        report(shlex.join(command))
        run(command, BUILD_S, cwd=clone, env=env)

    with empty.cluster.user_environment() as env:
        yield make


def failure_of(install: Install, options: str = "") -> str:
    """The output of an installation that must fail."""
    with pytest.raises(ProgramError) as failure:
        install(options)
    report(f"expected failure: {failure.value}")
    return failure.value.output


def advised_options(output: str) -> str:
    """The addition to ARGS that a failure recommends."""
    return re.findall(r"ARGS: (.*)", output)[0]


def expect_sale(shop: Shop) -> None:
    """The default edition sells a book."""
    with shop.open_store() as store:
        assert isinstance(store.buy("4"), Recorded)


def frontends(store: Store) -> list[bool]:
    """Whether each listed frontend is healthy."""
    return [each["healthy"] for each in store.get("/v1/cluster")["frontends"]]


def test_a_quota_is_named_and_its_advice_works(empty: Shop, install: Install) -> None:
    """A plain `helm install` has failed before, without creating a pod."""
    empty.kubectl.text("create", "quota", "team", "--hard=limits.cpu=4")
    wait_until("the quota applies", ASK_S, lambda: empty.kubectl.get("quota", "team")["status"])
    with empty.evidence_of_failure():
        empty.helm.raw("install", RELEASE, str(CHART))
        output = failure_of(install)
        assert "quota: team" in output
        install(advised_options(output))
        expect_sale(empty)


def test_a_missing_default_class_is_named_and_the_advice_works(
    empty: Shop, install: Install
) -> None:
    """A plain `helm install` has failed before, and left claims without a class. Repeating the
    advice on the working store loses no order."""
    annotate = ("annotate", "--overwrite", "storageclass/standard")
    empty.kubectl.text(*annotate, "storageclass.kubernetes.io/is-default-class=false")
    try:
        with empty.evidence_of_failure(), empty.cluster.user_environment() as env:
            empty.helm.raw("install", RELEASE, str(CHART))
            output = failure_of(install)
            assert "default storage class" in output
            options = advised_options(output)
            advice = "\n".join(re.findall(r"(?m)^ +kubectl .*$", failure_of(install, options)))
            run(["sh", "-ec", advice], GONE_S, env=env)
            install(options)
            expect_sale(empty)
            orders = empty.orders()

            with pytest.raises(ProgramError):  # no claim is pending
                run(["sh", "-ec", advice], GONE_S, env=env)
            install()
            assert empty.orders() == orders
    finally:
        empty.kubectl.text(*annotate, "storageclass.kubernetes.io/is-default-class=true")


def test_make_install(empty: Shop, clone: Path, install: Install) -> None:
    """It repairs a failed installation, replaces only the pods with new code, and keeps the orders
    and values."""
    (clone / "items.txt").write_text(scenario_items(), "utf-8")
    with empty.evidence_of_failure():
        empty.remove_namespace()
        impossible = "--set-file items=items.txt --set nodeSelector.absent=label --timeout 10s"
        assert "node affinity/selector" in failure_of(install, impossible)
        empty.kubectl.text("label", "namespace", empty.namespace, f"{OURS}=")
        assert empty.pod_uids()
        install("--set nodeSelector.absent=null,frontend.replicas=1")
        assert not (clone / ".venv").exists()
        with empty.open_store() as store:
            assert isinstance(store.buy(LOAD_ITEMS[0]), Recorded)
        orders, before = empty.orders(), empty.pod_uids()

        install("--set upgrade.finalize=true")
        assert empty.pod_uids() == before

        (clone / "services/emporium/roles/order/changed.py").write_text("print('new')\n", "utf-8")
        install()
        assert empty.pod_uids() - before == empty.pod_uids("app.kubernetes.io/component=order")
        changed = ("python3", "-m", "emporium.roles.order.changed")
        assert empty.kubectl.execute(f"{STORE}-order-0", *changed) == b"new\n"
        assert empty.orders() == orders
        values = empty.helm.values(empty.helm.revision())
        assert (values["frontend"]["replicas"], values["upgrade"]["finalize"]) == (1, False)


def test_only_what_has_changed_restarts(empty: Shop, clone: Path, install: Install) -> None:
    """New code of the order role replaces its pods, and a new frontend replaces none."""
    small = "cache.mode=frontend,catalog.replicas=1,order.replicas=1,frontend.replicas=1"
    with empty.evidence_of_failure():
        install(f"--set {small},acknowledge.fewerThanThreeReplicas=true")
        before = empty.pod_uids()
        kept = before - empty.pod_uids("app.kubernetes.io/component=order")
        (clone / "services/emporium/roles/order/changed.py").touch()
        install("--set frontend.replicas=2")
        assert empty.pod_uids() & before == kept
        with empty.open_store() as store:
            wait_until("both are listed", READY_S, lambda: frontends(store) == [True, True])
        empty.helm.upgrade("--set=frontend.replicas=1", wait_s=READY_S)
        with empty.open_store() as store:
            wait_until("one is listed", READY_S, lambda: frontends(store) == [True])
        assert empty.pod_uids() > kept

        empty.helm.raw("uninstall", RELEASE)
        notes = empty.helm.raw("install", RELEASE, str(CHART), "--dry-run=server")
        assert b"adopts the volumes" in notes
