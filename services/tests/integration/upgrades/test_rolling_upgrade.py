"""The real code of the previous release, from git history, runs beside this code under load."""

import json
import signal

import pytest

from emporium.admin.archive.local_store import archiving
from emporium.admin.archive.starting import place_proofs, survey_in_time
from emporium.admin.local_store.description import describe
from emporium.core.ops.telemetry.scrape import read_release
from emporium.core.replication.feature_levels import levels
from emporium.lab.cluster.local import LocalCluster, temporary_plan
from emporium.lab.report.results import ScenarioResult
from emporium.lab.scenarios.context import Options, ScenarioContext
from emporium.lab.scenarios.items import SCARCE_ITEM, scenario_items
from emporium.lab.scenarios.runner import Scenario, play
from emporium.lab.scenarios.store_audit import StoreAudit
from emporium.local.folder import StoreFolder, write_json
from emporium.local.launcher import SERVE, Launcher
from emporium.local.readiness import status_of, wait_until_answers
from emporium_tools.releases import checkout
from tests.support import level_3
from tests.support.archives import new_archive
from tests.support.in_process import run_here
from tests.support.load import LIGHT_LOAD
from tests.support.processes.up_process import run_apart

pytestmark = pytest.mark.timeout(900)

WAIT_S = 60.0
PREVIOUS_RELEASE = "dc1c415c"


@pytest.fixture(
    params=[
        ("primary-backup", "server"),
        pytest.param(("leader", "frontend"), marks=pytest.mark.release),
        pytest.param(("raft", "off"), marks=pytest.mark.release),
    ],
    ids="-".join,
)
def old_store(request, tmp_path):
    """A store of the previous release. It takes snapshots often, so each side reads the other's."""
    mode, cache_mode = request.param
    items = tmp_path / "items"
    items.write_text(scenario_items())
    settings = {"SNAPSHOT_ENTRIES": "100", "CATALOG_MODE": mode, "ORDER_MODE": mode}
    settings["ARCHIVE"] = str(new_archive(tmp_path / "archive"))
    plan = temporary_plan(
        {"frontend": 2, "catalog": 3, "order": 3},
        cache_mode=cache_mode,
        items_file=str(items),
        settings=tuple(settings.items()),
    )
    command = ("env", f"PYTHONPATH={checkout(PREVIOUS_RELEASE) / 'services'}", *SERVE)
    launcher = Launcher(StoreFolder(tmp_path / "data"), plan, command)
    try:
        launcher.prepare()
        write_json(launcher.folder.store_file, describe(plan))
        launcher.start_all()
        wait_until_answers(launcher, WAIT_S)
        with archiving(launcher, "", print, None):
            yield LocalCluster(launcher)
    finally:
        launcher.stop(grace_s=0)


class Operator:
    """Performs the steps of the upgrade, and checks each one."""

    def __init__(self, cluster, context):
        self.cluster, self.context = cluster, context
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
        archive = dict(self.launcher.plan.settings)["ARCHIVE"]
        if name.startswith("catalog") and program == SERVE:
            self.context.wait_for_purchases(50)  # so that the archive gets ahead of the replica
            replica = self.folder.replica(name)
            place_proofs(survey_in_time(archive), replica, "")  # as its pod does
        self.launcher.command = program
        self.cluster.start(name)

    def roll(self, names, program):
        for name in names:
            self.stop(name)
            self.start(name, program)
            self.context.wait_healthy()
            self.context.wait_for_purchases(10)

    def status(self, name):
        return status_of(self.launcher.plan.endpoint(name)) or {}

    def reported(self, field):
        return [self.status(name).get(field) for name in self.replicas]

    def releases(self):
        return {read_release(each.health_address, WAIT_S) for each in self.launcher.plan.endpoints}

    def restart_all(self):
        """Upgrade with the documented command."""
        self.launcher.command = SERVE
        self.launcher.record_plan(self.launcher.plan.endpoints)
        run_apart("restart", *self.names[::-1], "--data", str(self.folder.root), timeout_s=300)
        self.context.wait_healthy()

    def finalize(self):
        for _ in range(2):
            done = run_here(
                "upgrade", "finalize", "--data", str(self.folder.root), "--wait", "30", "--json"
            )
            assert json.loads(done)["feature_level"] == levels.NEWEST
        self.wait(lambda: set(self.reported("feature_level")) == {levels.NEWEST}, "the new level")


def play_under_load(store, scenario, directory):
    """Check that no request fails and that the history is linearizable."""
    result = ScenarioResult(0, "upgrade", "")
    context = ScenarioContext(store, Options(load=LIGHT_LOAD), result, directory, lambda _: None)
    context.all_answered = True
    play(context, Scenario(0, "upgrade", scenario, under_load=True), StoreAudit())
    assert not result.error, result.error
    assert [each for each in result.checks + result.evidence if not each.passed] == []
    assert any("linearizable" in each.name for each in result.checks)
    failed = [each for each in context.recorder.operations() if each.outcome != "ok"]
    failed = [each for each in failed if each.reason != "order_state"]  # judged by the checker
    assert {(each.item, each.reason) for each in failed} <= {(SCARCE_ITEM, "out_of_stock")}


@pytest.mark.full
def test_a_shop_upgrades_and_rolls_back_under_load(old_store, tmp_path):
    """Holds, limits and a feed cursor survive, and every mixture of processes settles carts. A
    backup of such a mixture is intact. The second upgrade is finalized with a hold open."""
    send, data = level_3.sender(old_store), f"--data={old_store.folder.root}"
    level_3.use_everything(send)
    cursor = level_3.call(send, "GET /v1/events")["next"]
    cart = {"item": "ticket", "quantity": 4, "customer": "another", "hold_seconds": 600}
    backup = str(tmp_path / "backup")

    def scenario(context):
        operator = Operator(old_store, context)
        incarnations, previous = operator.reported("incarnation"), operator.releases()
        context.items_with_holds.add("ticket")
        for program in (SERVE, operator.old_code):  # the same order gives the opposite mixtures
            for name in operator.names:
                number = level_3.call(send, "POST /v1/orders", 201, cart)["number"]
                operator.roll([name], program)
                if (name, program) == ("catalog-1", SERVE):
                    assert operator.releases() > previous
                    run_apart("backup", backup, data)
                for action in ("confirm", "cancel"):
                    level_3.call(send, f"POST /v1/orders/{number}/{action}", body={})
                level_3.call(send, "PATCH /v1/items/poster", body={"title": f"No. {number}"})
        assert operator.releases() == previous
        number = level_3.call(send, "POST /v1/orders", 201, cart)["number"]
        operator.restart_all()
        assert operator.releases().isdisjoint(previous)
        operator.finalize()
        level_3.call(send, f"POST /v1/orders/{number}/cancel", body={})
        assert operator.reported("incarnation") == incarnations

    play_under_load(old_store, scenario, tmp_path)
    level_3.expect_everything_kept(send)
    assert level_3.call(send, f"GET /v1/events?after={cursor}")["events"]
    run_here("verify", "--all", data)
    run_here("verify", backup)
