"""The real code of earlier releases, from git history, runs beside this code under load."""

import io
import json
import shutil
import signal

import pytest

from emporium.admin.archive.proofs import place_proofs, read_ends
from emporium.cli.main import main
from emporium.cli.shared.archive import while_up
from emporium.cli.shared.console import Console
from emporium.core.replication.feature_levels import levels
from emporium.core.storage.backup import read_journal
from emporium.lab.cluster.local import LocalCluster, temporary_plan
from emporium.lab.report.results import ScenarioResult
from emporium.lab.scenarios.context import Options, ScenarioContext
from emporium.lab.scenarios.items import SCARCE_ITEM, scenario_items
from emporium.lab.scenarios.post_run_checks import StoreAudit
from emporium.lab.scenarios.runner import Scenario, play
from emporium.local.folder import StoreFolder, write_json
from emporium.local.launcher import SERVE, Launcher
from emporium.local.readiness import status_of, wait_until_answers
from emporium_tools.releases import checkout
from tests.support import level_3
from tests.support.in_process import run_here
from tests.support.processes.up_process import run_apart
from tests.support.sampling import sampled

pytestmark = pytest.mark.timeout(900)

WAIT_S = 60.0
LEVELS = {"583c7883": 7, "a25a3e3a": 7, "5ca4d97d": 6, "5968580d": 5, "92a41824": 4}


def released(commit):
    """The command that runs a role of a release."""
    tokens = ("-u", "EMPORIUM_SELL_TOKEN_FILE", "-u", "EMPORIUM_READ_TOKEN_FILE")
    unknown = tokens if commit == "b93e8d8" else ()
    return ("env", *unknown, f"PYTHONPATH={checkout(commit) / 'services'}", *SERVE)


@pytest.fixture(
    params=[
        ("primary-backup", "server"),
        pytest.param(("leader", "frontend"), marks=pytest.mark.long),
        pytest.param(("raft", "off"), marks=pytest.mark.long),
    ],
    ids="-".join,
)
def old_store(request, release, tmp_path):
    """A store of an earlier release. It takes snapshots often, so each side reads the other's."""
    mode, cache_mode = request.param
    items = tmp_path / "items"
    items.write_text(scenario_items())
    settings = {"SNAPSHOT_ENTRIES": "100", "CATALOG_MODE": mode, "ORDER_MODE": mode}
    if LEVELS.get(release, 0) >= 7:
        settings["ARCHIVE"] = str(tmp_path / "archive")
    plan = temporary_plan(
        {"frontend": 2, "catalog": 3, "order": 3},
        cache_mode=cache_mode,
        items_file=str(items),
        settings=tuple(settings.items()),
    )
    launcher = Launcher(StoreFolder(tmp_path / "data"), plan, released(release))
    try:
        launcher.prepare()
        launcher.start_all()
        wait_until_answers(launcher, WAIT_S)
        with while_up(launcher, "", Console(io.StringIO())):
            yield LocalCluster(launcher)
    finally:
        launcher.stop(grace_s=0)


class Operator:
    """Performs the steps of the upgrade, and checks each one."""

    def __init__(self, cluster, context, capsys):
        self.cluster, self.context, self.capsys = cluster, context, capsys
        self.launcher, self.folder = cluster.launcher, cluster.folder
        self.old_code = self.launcher.command
        self.names = [endpoint.name for endpoint in self.launcher.plan.endpoints]
        self.replicas = [name for name in self.names if name.startswith(("catalog", "order"))]

    def wait(self, condition, what):
        self.cluster.wait_until(condition, WAIT_S, what)

    def stop(self, name):
        self.cluster.kill(name, signal.SIGTERM)
        self.wait(lambda: self.launcher.state(name) == "dead", f"{name} has stopped")

    def start(self, name, program):
        archive = dict(self.launcher.plan.settings).get("ARCHIVE")
        if archive and name.startswith("catalog") and program == SERVE:
            self.context.wait_for_purchases(50)  # so that the archive gets ahead of the replica
            replica = self.folder.replica(name)
            assert read_ends(archive, [replica], print)
            place_proofs(archive, [replica], print)  # as its pod does
        self.launcher.command = program
        self.cluster.start(name)

    def roll(self, names, program):
        for name in names:
            if self.launcher.state(name) != "dead":
                self.stop(name)
            self.start(name, program)
            self.context.wait_healthy()
            self.context.wait_for_purchases(10)

    def status(self, name):
        return status_of(self.launcher.plan.endpoint(name)) or {}

    def reported(self, field):
        return [self.status(name).get(field) for name in self.replicas]

    def expect_blocked_by(self, *blockers):
        def blocked():
            assert main(["upgrade", "finalize", "--data", str(self.folder.root)]) == 1
            error = self.capsys.readouterr().err
            return {name for name in self.names if name in error} == set(blockers)

        self.wait(blocked, f"finalize names {blockers}")

    def upgrade_and_roll_back(self):
        assert set(self.reported("feature_level")) == {None}
        self.launcher.command = SERVE
        self.launcher.record_plan(self.launcher.plan.endpoints)
        run_apart("restart", *self.names, "--data", str(self.folder.root), timeout_s=300)
        assert set(self.reported("feature_level")) == {levels.BASE}
        self.roll(self.names, self.old_code)  # the same order gives the opposite mixtures
        self.expect_blocked_by("frontend-0", "frontend-1")

    def upgrade_and_finalize(self, stale_copy):
        last = ["frontend-0", "catalog-1", "order-0"]
        self.roll([name for name in reversed(self.names) if name not in last], SERVE)
        self.expect_blocked_by(*last)
        self.roll(last[:2], SERVE)
        self.stop("order-0")
        shutil.copytree(self.folder.replica("order-0"), stale_copy)
        self.expect_blocked_by("order-0")
        assert main(["restart", "order-1", "--data", str(self.folder.root)]) == 1
        self.roll(["order-0"], SERVE)
        assert set(self.reported("feature_level")) == {levels.BASE}
        level_3.expect_disabled(level_3.sender(self.cluster))
        self.finalize()

    def finalize(self):
        for _ in range(2):
            done = run_here(
                "upgrade", "finalize", "--data", str(self.folder.root), "--wait", "30", "--json"
            )
            assert json.loads(done)["feature_level"] == levels.NEWEST
        self.wait(lambda: set(self.reported("feature_level")) == {levels.NEWEST}, "the new level")

    def start_old_code_on_a_new_journal(self, name):
        self.stop(name)
        before = read_journal(self.folder.replica(name))
        self.start(name, self.old_code)
        self.wait(lambda: self.launcher.state(name) == "dead", "the old code has exited")
        assert "format" in self.launcher.log_tail(name)
        assert before[0].whole
        assert read_journal(self.folder.replica(name)) == before
        self.roll([name], SERVE)

    def start_old_code_on_an_old_journal(self, name, stale_copy):
        self.stop(name)
        own = self.folder.replica(name)
        current = own.rename(stale_copy.with_name("current"))
        stale_copy.rename(own)
        before = read_journal(own)[1]
        offset = len(self.folder.log(name).read_text())
        self.start(name, self.old_code)
        self.wait(
            lambda: "message version" in self.folder.log(name).read_text()[offset:],
            "the old code is rejected by its peers",
        )
        self.context.wait_for_purchases()
        assert not self.status(name).get("serving")
        self.stop(name)
        assert read_journal(own)[1].durable() == before.durable()
        shutil.rmtree(own)
        current.rename(own)
        self.roll([name], SERVE)


def play_under_load(store, scenario, directory):
    """Check that no request fails and that the history is linearizable."""
    result = ScenarioResult(0, "upgrade", "")
    context = ScenarioContext(store, Options(), result, directory, lambda _: None)
    context.all_answered = True
    play(context, Scenario(0, "upgrade", scenario, under_load=True), StoreAudit())
    assert not result.error, result.error
    assert [each for each in result.checks + result.evidence if not each.passed] == []
    assert any("linearizable" in each.name for each in result.checks)
    failed = [each for each in context.recorder.operations() if each.outcome != "ok"]
    failed = [each for each in failed if each.reason != "order_state"]  # judged by the checker
    assert {(each.item, each.reason) for each in failed} <= {(SCARCE_ITEM, "out_of_stock")}


def verify(store):
    """Check every journal."""
    write_json(store.folder.store_file, {"edition": "bookstore", "catalog": 3, "order": 3})
    run_here("verify", "--all", "--data", str(store.folder.root))


@pytest.mark.acceptance
@pytest.mark.parametrize("release", sampled(LEVELS))
def test_a_shop_upgrades_and_rolls_back_under_load(old_store, release, tmp_path, capsys):
    """Holds, limits and a feed cursor survive, and every mixture of processes settles carts. The
    second upgrade is finalized with a hold open, which locks out the code of a lower level."""
    send = level_3.sender(old_store)
    level_3.use_everything(send, level_3.HOLD)
    cursor = level_3.call(send, "GET /v1/events")["next"]
    cart = {"item": "ticket", "quantity": 4, "customer": "another", "hold_seconds": 600}

    def scenario(context):
        operator = Operator(old_store, context, capsys)
        incarnations = operator.reported("incarnation")
        context.items_with_holds.add("ticket")
        for program in (SERVE, operator.old_code):  # the same order gives the opposite mixtures
            for name in operator.names:
                number = level_3.call(send, "POST /v1/orders", 201, cart)["number"]
                operator.roll([name], program)
                for action in ("confirm", "cancel"):
                    level_3.call(send, f"POST /v1/orders/{number}/{action}", body={})
                level_3.call(send, "PATCH /v1/items/poster", body={"title": f"No. {number}"})
        assert set(operator.reported("feature_level")) == {LEVELS[release]}
        number = level_3.call(send, "POST /v1/orders", 201, cart)["number"]
        operator.roll(operator.names[::-1], SERVE)
        referenced = cart | {"reference": "cart-7"}
        problem = level_3.call(send, "POST /v1/orders", 409, referenced)
        assert problem["type"].endswith("feature-not-enabled")
        operator.finalize()
        level_3.call(send, f"POST /v1/orders/{number}/cancel", body={})
        number = level_3.call(send, "POST /v1/orders", 201, referenced)["number"]
        cancelled = level_3.call(send, f"POST /v1/orders/{number}/cancel", body={})
        assert cancelled["reference"] == "cart-7"
        if LEVELS[release] < levels.NEWEST:
            operator.start_old_code_on_a_new_journal("order-1")
        else:
            operator.roll(["order-1"], operator.old_code)
        assert operator.reported("incarnation") == incarnations

    play_under_load(old_store, scenario, tmp_path)
    level_3.expect_everything_kept(send, level_3.HOLD)
    assert level_3.call(send, f"GET /v1/events?after={cursor}")["events"]
    verify(old_store)


@pytest.mark.slow
@pytest.mark.parametrize("release", ["b93e8d8"])
def test_upgrade_rollback_and_finalize_under_load(old_store, tmp_path, capsys):
    """Fenced old code keeps its data. Afterwards every new feature works, also on an order that
    the old release took."""
    send = level_3.sender(old_store)
    purchase = ({"item": "4", "quantity": 2}, "a-key-from-before-the-upgrade")
    old_order = level_3.call(send, "POST /v1/orders", 201, *purchase)

    def scenario(context):
        operator = Operator(old_store, context, capsys)
        incarnations = operator.reported("incarnation")
        operator.upgrade_and_roll_back()
        operator.upgrade_and_finalize(tmp_path / "stale")
        operator.start_old_code_on_a_new_journal("catalog-0")
        operator.start_old_code_on_a_new_journal("order-1")
        operator.start_old_code_on_an_old_journal("order-0", tmp_path / "stale")
        assert operator.reported("incarnation") == incarnations

    play_under_load(old_store, scenario, tmp_path)
    assert level_3.call(send, "POST /v1/orders", 200, *purchase).items() >= old_order.items()
    for _ in range(2):
        level_3.call(send, f"POST /v1/orders/{old_order['number']}/cancel", body={})
    assert level_3.call(send, "POST /v1/orders", 200, *purchase)["state"] == "cancelled"
    assert level_3.call(send, "GET /v1/items/4")["stock"] == 6
    level_3.use_everything(send)
    level_3.expect_everything_kept(send)
    verify(old_store)
