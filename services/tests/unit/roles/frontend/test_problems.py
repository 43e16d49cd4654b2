"""Every kind of problem, from the replicas' statuses to every consumer.

`tests/chart/alerts.py` continues from the metric, and `browser/test_health.py` from `/v1/cluster`.
"""

import json
import math
import re
import shutil
from dataclasses import replace
from types import SimpleNamespace

import pytest

from emporium.admin import smoke
from emporium.cli import main as cli
from emporium.cli.status import table
from emporium.client.http_client import Client
from emporium.core.contracts.health.absence import Absence
from emporium.core.contracts.health.kinds import SEVERITY
from emporium.core.contracts.messages.bugs import EntryFailed
from emporium.core.contracts.messages.missing_orders import OWNER
from emporium.core.net import absences
from emporium.core.net.frames import Peer
from emporium.core.node import gauges
from emporium.core.ops import watched_files
from emporium.core.ops.telemetry.problem_metrics import ProblemCollector
from emporium.core.replication import wire
from emporium.local.launcher import Launcher
from emporium.roles.frontend.api.bodies import cluster_document
from emporium.roles.frontend.monitor.divergence import Divergence
from emporium.roles.frontend.routing.diagnosis import Problem
from tests.support.fakes.fakes import FakeConnections
from tests.support.in_memory.frontend import make_frontend

CATALOG, ORDER = ([f"{role}-{id_}" for id_ in range(3)] for role in ("catalog", "order"))
DEAD = None
HALTED = {"up": False, "halted": "untrusted_journal", "halted_reason": "a sync failed"}
CONFLICT = HALTED | {"halted": "conflicting_history"}
COPYING = {"up": False, "starting": "copying rows"}
FOLLOWER = {"leading": False}
WAITING = FOLLOWER | {"stalled": True, "caught_up": False}
EMPTY = WAITING | {"voter": False}
OTHER_GROUP = WAITING | {"group": "other"}
HISTORY = "0123456789abcdef-1"
STOPPED = {"missing_orders": HISTORY}
ARCHIVE = {"archive_lag_seconds": 0, "archive_lag_rows": 0, "archive_problem": ""}


class Store:
    """A real frontend and the real commands, over replicas with these changes to their status."""

    def __init__(self, monkeypatch, capsys, changes):
        self.capsys = capsys
        monkeypatch.setattr(FakeConnections, "heartbeat_all", lambda _: None)
        monkeypatch.setattr(watched_files, "problems", dict)
        monkeypatch.setattr(absences, "current", lambda: changes.get("absent", {}))
        self.shop = shop = make_frontend()
        self.statuses = {name: self.status_of(name, changes) for name in CATALOG + ORDER}
        for name in filter(self.statuses.get, self.statuses):
            self.report(name)
        if kind := changes.get("observed"):
            ends = ("order-1", "order-2") if "link" in kind else ("order-1",)
            monkeypatch.setattr(shop.cluster, "problems", lambda: (Problem(kind, ends),))
        shop.cluster.received("order", 0, changes.get("message"))
        divergence = Divergence(self.having("diverged"), self.having("ledger_mismatch"))
        parts = replace(shop.live._parts, divergence=lambda: divergence)
        self.health = cluster_document.health(parts)
        self.cluster = json.loads(json.dumps(cluster_document.cluster(parts))) | {"edition": "shop"}
        assert shop.client.get("/v1/cluster").status_code == 200  # which checks the schema
        own = {"health": self.cluster["health"], "diverged_replicas": divergence.diverged}
        self.statuses["frontend-0"] = changes.get("frontend-0", own)
        pages = {"/v1/cluster": self.cluster, "/v1/items": {"items": []}}
        monkeypatch.setattr(smoke, "getter", lambda *_: pages.get)
        monkeypatch.setattr(Client, "get", lambda _, path: pages[path])
        monkeypatch.setattr(table, "status_of", lambda each: self.statuses[each.name])
        monkeypatch.setattr(Launcher, "running", self.launcher)

    @staticmethod
    def status_of(name, changes):
        """None for a dead replica."""
        changed, leads = changes.get(name, {}), name.endswith("0")
        if changed is DEAD or "up" in changed:
            return changed
        usual = {"voter": True, "caught_up": True, "group": name[:-2]}
        return usual | {"leading": leads, "can_commit": leads} | changed

    def having(self, field):
        """The replicas with this field."""
        return tuple(name for name, each in self.statuses.items() if each and field in each)

    def report(self, name):
        """Deliver a replica's heartbeat and gauges."""
        own, who, sent = self.statuses[name], (name[:-2], int(name[-1])), []
        if "up" not in own:
            fields = {field: own[field] for field in ("leading", "voter", "group")}
            self.shop.connections.heartbeat(*who, **fields)
        frontend = SimpleNamespace(
            peer=Peer("frontend", 0), send=sent.append, rows_requested_at=-math.inf
        )
        peers = [
            SimpleNamespace(peer=Peer(who[0], int(each[-1])), rows_requested_at=math.inf)
            for each in self.having("starting")
            if each.startswith(who[0])
        ]
        gauges.report(own, [frontend, *peers])
        for record in sent:
            for receive in self.shop.connections.message:
                receive(*who, wire.decode(wire.encode(record)))

    def launcher(self, folder):
        """The part of a launcher that `status` uses."""
        endpoints = [
            SimpleNamespace(name=name, role=name[:-2], replica=int(name[-1]), address="", note="")
            for name in self.statuses
        ]
        return SimpleNamespace(
            plan=SimpleNamespace(endpoints=endpoints),
            folder=folder,
            state=lambda name: "up" if self.statuses[name] else "dead",
            keys=lambda: dict.fromkeys(self.statuses, SimpleNamespace(pid=1)),
            exit_message=lambda *_: "",
            restarts_with_other_code=lambda: False,
        )

    def status(self, *options):
        """The exit code and the problems, which the text form must show too."""
        code = cli.main(["status", "--json", *options])
        problems = json.loads(self.capsys.readouterr().out)[0]["store_health"]["problems"]
        assert cli.main(["status", *options]) == code
        text = self.capsys.readouterr().out.lower()
        assert all(each[part].lower() in text for each in problems for part in ("text", "remedy"))
        return code, problems


@pytest.fixture
def store(monkeypatch, capsys, changes):
    """The store of a test's `changes`."""
    return Store(monkeypatch, capsys, changes)


MARKED = HALTED | {"halted": "unfinished_restore"}
CASES = [  # the kinds, the fault, and the exit codes of `status` and the smoke test
    ("", {}, 0, 0),
    ("cannot_sell", {"order-0": FOLLOWER}, 1, 1),
    ("cannot_sell", {"catalog-0": {"can_commit": False}}, 1, 1),
    ("cannot_sell", {"order-0": {"unlinked": True}}, 1, 1),
    ("cannot_sell", {"order-0": {"copying_ledger": True}}, 1, 1),
    ("ledger_mismatch cannot_sell", {"order-0": {"ledger_mismatch": True}}, 1, 1),
    ("missing_orders cannot_sell", {"catalog-0": STOPPED}, 1, 1),
    ("", {"catalog-1": STOPPED}, 0, 0),  # it has not heard of `resume-sales` yet
    ("failed_entry", {"message": EntryFailed(7, "KeyError")}, 1, 1),
    ("conflicting_history", {"catalog-2": CONFLICT}, 1, 1),
    ("conflicting_history", {"catalog-2": OTHER_GROUP}, 1, 1),
    ("replica_stuck", {"order-2": OTHER_GROUP | {"voter": False}}, 1, 1),  # it was removed
    ("replica_behind", {"order-2": {"group": "", "voter": False}}, 0, 1),  # during a restore
    ("diverged", {"catalog-2": {"diverged": True}}, 1, 1),
    ("process_down", {"order-1": DEAD}, 1, 1),
    ("replica_halted", {"order-1": HALTED, "observed": "voter_down"}, 1, 1),
    ("unfinished_restore", {"order-1": MARKED}, 1, 1),
    ("replica_stuck", {"order-1": WAITING}, 1, 1),
    ("clock_offset", {"catalog-0": {"clock_offset_seconds": 11}}, 1, 0),
    ("clock_offset", {"catalog-0": {"clock_offset_seconds": -3e7}}, 1, 0),
    ("archive", {"catalog-0": ARCHIVE | {"archive_problem": "denied"}}, 1, 1),
    *((kind, {"observed": kind}, 1, 1) for kind in ("voter_down", "voter_without_address")),
    *((kind, {"observed": kind}, 1, 1) for kind in ("replica_without_vote", "reload_failed")),
    ("overfull", {"catalog-0": {"overfull_items": 2}}, 1, 0),
    ("replica_behind", {"order-1": {"voter": False}}, 0, 1),
    ("replica_behind", {"order-1": COPYING}, 0, 1),
    ("archive_lag", {"catalog-0": ARCHIVE | {"archive_lag_seconds": 77}}, 0, 1),
    *((kind, {"observed": kind}, 0, 0) for kind in ("link_down", "slow_link", "slow_disk")),
    ("low_disk", {"order-1": {"disk_free_bytes": 49, "disk_size_bytes": 100}}, 0, 0),
]


def test_this_files_test_cases_cover_every_kind_of_health_problem_except_not_selling():
    """Only `status` reports that kind, by comparing frontends. See `test_status_health.py`."""
    assert {kind for case in CASES for kind in case[0].split()} == {*SEVERITY} - {"not_selling"}


@pytest.mark.parametrize(("kinds", "changes", "status_code", "smoke_code"), CASES)
def test_each_fault_shows_in_status_health_and_metrics_and_sets_status_and_smoke_exit_codes(
    store, kinds, status_code, smoke_code
):
    expected = [(kind, SEVERITY[kind]) for kind in kinds.split()]
    (local_code, local), (remote_code, remote) = (
        store.status(),
        store.status("--url", "http://127.0.0.1:8000"),
    )
    for problems in (local, remote, store.cluster["health"]["problems"]):
        assert [(each["kind"], each["severity"]) for each in problems] == expected
        assert all(each["remedy"] for each in problems)
    assert store.health.selling is ("cannot_sell" not in kinds)
    assert local_code == remote_code == status_code
    assert smoke.main(["--seconds", "0"]) == smoke_code
    metric = next(ProblemCollector(lambda: store.health.problems, 0).collect())
    assert {(each.labels["kind"], each.labels["severity"]) for each in metric.samples} == {
        *expected
    }


@pytest.mark.parametrize("changes", [{"order-1": WAITING}])
def test_a_stuck_replica_is_not_shown_as_caught_up(store):
    """Its heartbeat claims that it is caught up while it lacks less than a batch."""
    assert [row["caught_up"] for row in store.cluster["replicas"][3:6]] == [True, False, True]


@pytest.mark.parametrize(
    "changes",
    [
        {"catalog-0": {"clock_offset_seconds": 99}, "catalog-2": DEAD},
        {"order-0": {"unlinked": True}, "catalog-2": DEAD},
    ],
)
def test_status_advises_fixing_a_clock_offset_or_disconnected_leaders_before_starting_a_replica(
    store,
):
    """A catalog replica that starts during a clock offset may expire every hold."""
    assert ["`emporium start" in each["remedy"] for each in store.status()[1]] == [False, True]


@pytest.mark.parametrize("changes", [{"catalog-0": ARCHIVE | {"missing_orders": OWNER}}])
def test_a_store_without_the_claim_cannot_sell_but_lacks_no_orders(store):
    """A restore would not help."""
    code, (problem,) = store.status()
    assert code == 1 and problem["kind"] == "cannot_sell" and "restore" not in problem["remedy"]


@pytest.mark.parametrize(
    "changes",
    [
        {"catalog-0": STOPPED},
        {"catalog-0": STOPPED, "order-2": DEAD},
        {"catalog-0": {"missing_orders": "archive"}},
    ],
)
def test_the_missing_orders_problem_mentions_a_cloned_store(store):
    """A clone that has written to the archive looks like a rollback."""
    remote = store.status("--url", "http://127.0.0.1:8000")[1]
    for problems in (store.status()[1], remote, store.cluster["health"]["problems"]):
        assert "clone" in problems[0]["remedy"]


@pytest.mark.parametrize("changes", [dict.fromkeys(CATALOG + ORDER, DEAD)])
@pytest.mark.parametrize(("free", "is_full"), [(0, True), (4096, True), (2**29, False)])
def test_status_recommends_freeing_space_if_the_disk_of_dead_replicas_is_full(
    store, monkeypatch, free, is_full
):
    """A full disk has lost nothing, so the remedy for a lost majority would do harm."""
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(free=free, total=2**32))
    first, *_, last = store.status()[1]
    assert last["kind"] == "low_disk" and ("full" in last["text"]) is is_full
    assert ("space" in first["remedy"], "majority" in first["remedy"]) == (is_full, not is_full)


@pytest.mark.parametrize(
    "changes",
    [dict.fromkeys(CATALOG, DEAD) | {"absent": dict.fromkeys(CATALOG, cause)} for cause in Absence],
)
def test_the_status_command_says_why_the_frontend_cannot_connect_to_the_catalog_replicas(
    store, changes
):
    """A DNS outage is no reason to consider the majority lost."""
    cause = changes["absent"]["catalog-0"]
    code, (outage, *problems) = store.status("--url", "http://127.0.0.1:8000")
    assert code == 1 and [cause.text in each["text"] for each in problems] == [True] * 3
    assert cause.remedy in outage["remedy"]
    assert ("majority" in outage["remedy"]) is (cause is not Absence.NO_DNS)


def catalog(*statuses):
    """The changes for the three catalog replicas."""
    return dict(zip(CATALOG, statuses, strict=True))


@pytest.mark.parametrize("changes", [catalog(MARKED, MARKED, MARKED)])
def test_no_remedy_replaces_a_group_during_an_unfinished_restore(store):
    """Its replicas look like those of a lost majority."""
    for problems in (store.status()[1], store.cluster["health"]["problems"]):
        assert all("restore.md" in each["remedy"] for each in problems)


NEW_CATALOG = ["down", "group force-new catalog", "up"]
RESTORE = ["down", "restore", "up", "resume-sales"]
MISMATCH = {"order-0": {"ledger_mismatch": True}}


@pytest.mark.parametrize("has_frontend", [True, False])
@pytest.mark.parametrize(
    ("changes", "commands"),
    [
        (catalog(DEAD, DEAD, WAITING), ["start catalog-0 catalog-1"]),
        (catalog(DEAD, HALTED, WAITING), ["start catalog-0"]),
        (catalog(DEAD, HALTED, HALTED), ["start catalog-0"]),
        (catalog(WAITING | {"active_faults": 2}, HALTED, WAITING), ["heal"]),
        (catalog(WAITING, HALTED, WAITING), []),
        (catalog(*[FOLLOWER | {"voter": False}] * 3), []),  # the first start
        (catalog(WAITING, HALTED, HALTED), NEW_CATALOG),
        (catalog(WAITING, EMPTY, EMPTY), NEW_CATALOG),
        (catalog({}, {}, CONFLICT), NEW_CATALOG),
        ({"order-2": OTHER_GROUP}, NEW_CATALOG),
        (catalog({"missing_orders": "catalog-2"}, {}, CONFLICT), NEW_CATALOG),
        (catalog(STOPPED, {}, CONFLICT) | MISMATCH, RESTORE),  # the archive has the most rows
        (
            catalog(STOPPED | ARCHIVE | {"archive_problem": "the store lacks changes"}, {}, {}),
            RESTORE,
        ),
        (MISMATCH, NEW_CATALOG),
        (MISMATCH | {"catalog-2": DEAD}, ["start catalog-2"]),
        (dict.fromkeys(CATALOG + ORDER, HALTED), [*NEW_CATALOG[:2], "group force-new order", "up"]),
        ({"catalog-0": {"clock_offset_seconds": 99}}, ["reset-clock --yes"]),
    ],
)
def test_status_recommends_the_commands_that_fit_the_fault_with_the_data_directory(
    store, commands, has_frontend, tmp_path
):
    if not has_frontend:
        store.statuses["frontend-0"] = DEAD
    _, problems = store.status("--data", str(tmp_path))
    text = " ".join(dict.fromkeys(each["remedy"] for each in problems))
    assert ("frontend-0" in text) is not has_frontend
    found = re.findall(f"`emporium ([^`]*?)(?: frontend-0)? --data {tmp_path}`", text)
    assert [each for each in found if each != "start"] == commands
