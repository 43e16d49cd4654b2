"""`emporium status` on a local store: whether it sells, why not, and which faults it has."""

import json
from types import SimpleNamespace

import pytest

from emporium.cli import main as cli
from emporium.cli.commands.maintenance import upgrade
from emporium.cli.status import table
from emporium.local.launcher import Launcher

NAMES = ("frontend-0", "frontend-1", "catalog-0", "catalog-1", "order-0", "order-1")


def problem(kind, *processes, ms=None):
    """An element of `problems`."""
    return {"kind": kind, "processes": processes, "ms": ms, "text": f"{kind} {processes} {ms}"}


def frontend(reason="", *problems):
    """The `/status` of a frontend."""
    health = {"selling": not reason, "reason": reason, "problems": problems, "via": {}}
    return {"serving": True, "health": health}


@pytest.fixture
def statuses(monkeypatch):
    """The `/status` of each process. A deleted process is dead, and None does not respond."""
    found = {name: {"leading": name.endswith("0")} for name in NAMES}
    found |= {"frontend-0": frontend(), "frontend-1": frontend()}
    launcher = SimpleNamespace(
        plan=SimpleNamespace(
            endpoints=[
                SimpleNamespace(
                    name=name, role=name[:-2], replica=int(name[-1]), address="", note=""
                )
                for name in NAMES
            ]
        ),
        folder=SimpleNamespace(root="store", command="`emporium {}`".format, replica=str),
        state=lambda name: "up" if name in found else "dead",
        keys=lambda: dict.fromkeys(NAMES, SimpleNamespace(pid=1)),
        exit_message=lambda *_: "",
        restarts_with_other_code=lambda: False,
    )
    monkeypatch.setattr(Launcher, "running", lambda _: launcher)
    monkeypatch.setattr(table, "status_of", lambda each: json.loads(json.dumps(found[each.name])))
    return found


@pytest.fixture
def run(capsys, tmp_path):
    """Returns the exit code and the store's health, which the text form must show too."""

    def both_forms():
        code = cli.main(["status", "--json", "--data", str(tmp_path)])
        first, *others = (row["store_health"] for row in json.loads(capsys.readouterr().out))
        assert all(other == first for other in others)
        assert cli.main(["status", "--data", str(tmp_path)]) == code
        text = capsys.readouterr().out
        assert first["reason"] in text
        assert all(each["text"].lower() in text.lower() for each in first["problems"])
        return code, SimpleNamespace(**first)

    return both_forms


def test_the_problems_of_all_frontends_are_merged(statuses, run):
    """A problem that both report appears once, and a degraded store passes."""
    link = problem("link_down", "frontend-1", "order-0")
    statuses["frontend-0"] = frontend("", problem("slow_disk", "order-1", ms=400))
    statuses["frontend-1"] = frontend("", problem("slow_disk", "order-1", ms=410), link)
    code, health = run()
    assert (code, health.selling) == (0, True)
    assert [each["processes"] for each in health.problems] == [[*link["processes"]], ["order-1"]]


def test_the_store_sells_while_one_frontend_does(statuses, run):
    """The other frontend is listed as a problem."""
    statuses["frontend-1"] = frontend("isolated")
    code, health = run()
    assert (code, health.selling) == (0, True)
    (found,) = health.problems
    assert (found["kind"], found["processes"]) == ("not_selling", ["frontend-1"])


@pytest.mark.parametrize("other", [False, True])
@pytest.mark.usefixtures("statuses")
def test_the_status_warns_if_up_restarts_processes_with_another_release(other, capsys, tmp_path):
    Launcher.running(tmp_path).restarts_with_other_code = lambda: other
    assert cli.main(["status", "--data", str(tmp_path)]) == 0
    assert ("`emporium up`" in capsys.readouterr().err) == other


@pytest.mark.usefixtures("statuses")
def test_finalizing_waits_for_an_up_that_would_restart_old_processes(monkeypatch, tmp_path):
    """No frontend is asked."""
    monkeypatch.setattr(upgrade, "frontends_of", lambda _: None)
    Launcher.running(tmp_path).restarts_with_other_code = lambda: True
    assert cli.main(["upgrade", "finalize", "--data", str(tmp_path)]) == 1


@pytest.mark.parametrize("reasons", [("cut off", "cut off"), ("cut off", "isolated")])
def test_the_status_fails_if_no_frontend_sells(statuses, run, reasons):
    """All processes are up. Each reason is given once."""
    statuses["frontend-0"], statuses["frontend-1"] = map(frontend, reasons)
    code, health = run()
    assert (code, health.selling) == (1, False)
    assert all(health.reason.count(reason) == 1 for reason in reasons)


@pytest.mark.parametrize(
    ("name", "fields", "named"),
    [
        ("order-0", {"leading": False}, "order"),
        ("catalog-0", {"leading": False}, "catalog"),
        ("order-0", {"ledger_mismatch": True}, "order-0"),
    ],
)
def test_the_replicas_overrule_a_frontend_that_is_behind(statuses, run, name, fields, named):
    """Frontends learn of a lost leader or a ledger mismatch later."""
    statuses[name] |= fields
    code, health = run()
    assert (code, health.selling) == (1, False)
    assert named in health.reason


def test_a_leader_whose_health_port_is_silent_may_still_sell(statuses, run):
    """The status fails only because of the silent process."""
    statuses["order-0"] = None
    code, health = run()
    assert (code, health.selling) == (1, True)


def test_a_running_process_that_a_frontend_misses_has_a_broken_link(statuses, run):
    """Starting it would be no remedy."""
    statuses["frontend-0"] = frontend("", problem("process_down", "frontend-1"))
    assert [each["kind"] for each in run()[1].problems] == ["link_down"]


@pytest.mark.parametrize(("driver", "code"), [({"waiting_events": 9}, 0), ({}, 1)])
def test_a_busy_replica_is_not_shut_down(statuses, run, driver, code):
    """Neither reports its role."""
    statuses["order-1"] = {"up": False} | driver
    assert run()[0] == code


@pytest.mark.parametrize(("phase", "code"), [("starting", 1), ("migrating its journal", 0)])
def test_a_start_without_progress_is_a_problem(statuses, run, phase, code):
    """The replica may hang on its disk for ever."""
    statuses["order-1"] = {"up": False, "starting": phase}
    assert run()[0] == code


def test_a_store_without_frontends_does_not_sell(statuses, run):
    """A missing leader is reported as well."""
    del statuses["frontend-0"], statuses["frontend-1"]
    assert run()[1].selling is False
    statuses["order-0"]["leading"] = False
    code, health = run()
    assert code == 1
    assert "frontend" in health.reason
    assert "order" in health.reason


@pytest.mark.parametrize(
    ("reported", "expected"),
    [
        ({"health": {"selling": "maybe"}}, (0, None)),
        (None, (1, None)),
    ],
)
def test_frontends_that_report_no_health_are_not_said_to_sell(statuses, run, reported, expected):
    """Its report is invalid, or it is silent."""
    statuses["frontend-0"] = statuses["frontend-1"] = reported
    code, health = run()
    assert (code, health.selling) == expected
    assert health.reason


def test_low_space_is_shown_without_failing(statuses, capsys, tmp_path):
    """A replica that reports no disk space has an empty cell."""
    statuses["order-1"] |= {"disk_free_bytes": 100 * 2**20, "disk_size_bytes": 2**30}
    statuses["order-0"] |= {"disk_free_bytes": 100 * 2**30, "disk_size_bytes": 2**40}
    assert cli.main(["status", "--json", "--data", str(tmp_path)]) == 0
    rows = json.loads(capsys.readouterr().out)
    assert [row["disk_free_bytes"] for row in rows[3:]] == [None, 100 * 2**30, 100 * 2**20]
    assert cli.main(["status", "--data", str(tmp_path)]) == 0
    text = capsys.readouterr().out
    assert all(each in text for each in ("100 MiB (9%)", "100.0 GiB (9%)"))
    assert ("order-1" in text, "order-0" in text) == (True, False)


@pytest.mark.parametrize("verified", [{}, {"archive_verified_at": 1_800_000_000_000}])
def test_a_problem_of_the_archive_fails_a_store_that_sells(statuses, run, capsys, verified):
    """Even without a lag. An archive may not have been verified yet."""
    statuses["catalog-0"] |= {"archive_lag_seconds": 0, "archive_lag_rows": 0} | verified
    statuses["catalog-0"]["archive_problem"] = "denied"
    code, health = run()
    assert (code, health.selling) == (1, True) and "denied" in health.problems[0]["text"]
    statuses["catalog-0"]["archive_problem"] = ""
    assert cli.main(["status"]) == 0
    assert ("2027-01-15" if verified else "not verified") in capsys.readouterr().out
