"""`emporium check-lab` starts, kills and cleans up real processes."""

import signal
import socket
import subprocess
import sys
from contextlib import suppress
from types import SimpleNamespace

import psutil
import pytest

from emporium.cli.main import main
from emporium.editions import designs
from emporium.lab.check_lab import processes
from emporium.local.ports import free_base
from tests.support.documented_commands import is_seen, repository_terminal, steps
from tests.support.processes.lab_variants import BREAKS_ON_DISK, DEAD_LEADER, LEAN, setting
from tests.support.processes.student_store import (
    COMMAND,
    LESSON,
    check_lab,
    edit,
    lesson_store,
    preset_store,
    violations,
    with_verdict,
)
from tests.support.sampling import sampled
from tests.support.waiting import eventually

pytestmark = [pytest.mark.local, pytest.mark.timeout(900)]

DEFAULT = ["api", "cache", "race", "crash", "recovery"]
LAB_3 = ["api", "cache", "hits", "invalidation", "race", "restock", "crash", "recovery", "replicas"]
FOUND_BY = {1: "api", 2: "cache", 3: "cache", 4: "race", 5: "crash", 6: "crash", 7: "recovery"}
HANGING = """\
import pathlib, signal, socket, subprocess, sys
signal.signal(signal.SIGTERM, signal.SIG_IGN)
subprocess.run("sleep 300 &", shell=True, start_new_session=True)
print("noise\\n" * 1_000_000, "<b>last words</b>")
server = socket.create_server(("127.0.0.1", int(sys.argv[1])))
connection = server.accept()
pathlib.Path("asked").touch()
signal.pause()
"""
NO_REVERSE_LOOKUPS = """\
import os, sys
LOOKUPS = ("socket.gethostbyaddr", "socket.getnameinfo")
sys.addaudithook(lambda event, _: event in LOOKUPS and os._exit(99))
"""


def running_in(directory):
    """The processes that work in a directory."""
    found = []
    for process in psutil.process_iter():
        with suppress(psutil.Error):
            found += [process] * (process.cwd() == str(directory))
    return found


def lone_process(directory, command, settings=""):
    """Write a lab file with one process. Returns its port."""
    port = free_base("127.0.0.1", [0])
    (directory / "hanging.py").write_text(HANGING)
    (directory / "lab.toml").write_text(
        f'edition = "toys"\nurl = "http://127.0.0.1:{port}"\nitems = ["Tux"]\n{settings}\n'
        f'[[process]]\nname = "web"\nrole = "frontend"\ncommand = "{command}"\nport = {port}\n'
        f"env = {{PORT = {port}}}"
    )
    return port


@pytest.mark.full
@pytest.mark.parametrize("number", sampled([signal.SIGINT, signal.SIGTERM, signal.SIGKILL]))
def test_a_stopped_run_leaves_no_process(tmp_path, number):
    """The server hangs, ignores SIGTERM and has a daemon. Its output is bounded, and is text."""
    lone_process(tmp_path, f"{sys.executable} hanging.py $PORT", "timeout_seconds = 200")
    with subprocess.Popen(COMMAND, cwd=tmp_path, stdout=subprocess.DEVNULL) as run:
        eventually((tmp_path / "asked").exists, "the first request")
        run.send_signal(number)
    eventually(lambda: not running_in(tmp_path), "all processes end")
    if number != signal.SIGKILL:
        page = (tmp_path / "output/check-lab/report.html").read_text()
        assert run.returncode == 130
        assert "&lt;b&gt;last words" in page and len(page) < 500_000


@pytest.mark.parametrize(
    ("command", "settings", "shown"),
    sampled(
        [
            ("echo $((6 * 7))nd; exit 3", "", "42nd"),
            ("sleep 300", "startup_seconds = 0.1", "startup_seconds"),
            ("sleep 300", 'setup = "echo $((6 * 7))nd; false"', "42nd"),
        ]
    ),
)
def test_a_store_that_does_not_start_is_not_checked(tmp_path, command, settings, shown):
    """The message has the reason."""
    lone_process(tmp_path, command, settings)
    status, report = check_lab(tmp_path)
    assert (status, with_verdict(report, "not checked")) == (2, DEFAULT)
    assert shown in report["checks"][0]["message"]
    assert not running_in(tmp_path)


@pytest.mark.parametrize("platform", ["darwin", "linux"])
def test_a_late_start_on_macos_names_the_reverse_lookup(tmp_path, monkeypatch, capsys, platform):
    """Other systems do not have that delay."""
    monkeypatch.setattr(processes, "sys", SimpleNamespace(platform=platform))
    lone_process(tmp_path, "sleep 300", "startup_seconds = 0")
    assert main(["check-lab", str(tmp_path), f"--output={tmp_path}"]) == 2
    assert ("getfqdn" in capsys.readouterr().out) == (platform == "darwin")


def test_another_program_on_a_port_is_left_alone(tmp_path):
    """It may be the same store, so `setup` must not delete its data."""
    port = lone_process(tmp_path, "touch started", 'setup = "touch started"')
    with socket.create_server(("127.0.0.1", port)):
        assert check_lab(tmp_path)[0] == 2
    assert not (tmp_path / "started").exists()


@pytest.mark.full
def test_the_corrected_store_passes(tmp_path, monkeypatch):
    """Only the replicated role is killed, and no process makes a reverse lookup."""
    (tmp_path / "sitecustomize.py").write_text(NO_REVERSE_LOOKUPS)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=":")
    lesson_store(tmp_path)
    status, report = check_lab(tmp_path)
    assert (status, with_verdict(report, "passed")) == (0, LAB_3)
    killed = {each["process"] for each in report["timeline"]["events"] if each["what"] == "killed"}
    assert killed == {"order-1", "order-2", "order-3"}
    assert not running_in(tmp_path)


@pytest.mark.release
def test_grading_finds_a_failover_bug_behind_a_race(tmp_path):
    """`setup` leaves the damaged file, so the kills need a new copy."""
    lesson_store(tmp_path, edits=LEAN + BREAKS_ON_DISK + DEAD_LEADER)
    (row,) = check_lab(tmp_path, "--checks=crash", "--repeat=1")[1]["submissions"]
    assert [name for name, runs in row["checks"].items() if runs["failed"]] == ["race", "crash"]


def quick_store(path, bugs=()):
    """The lesson's store without waits."""
    lesson_store(path, bugs, [*LEAN, setting("stale_seconds = 0")])
    edit(path / "lab.toml", "failover_seconds = 2", "failover_seconds = 0")


@pytest.mark.release
def test_a_gap_in_replication_is_blamed_on_crash(tmp_path):
    """The lowest ID leads, so the gap shows only after the followers have restarted."""
    quick_store(tmp_path)
    edit(tmp_path / "frontend.py", "REPLICAS.values()", "reversed(REPLICAS.values())")
    dropped = "orders.update({n: o for n, o in new.items() if ID == 1 or n != '2'})"
    edit(tmp_path / "order.py", "orders.update(new)", dropped)
    assert violations(check_lab(tmp_path, "--checks", "crash")[1]) == {"crash": "lost_order"}


@pytest.mark.release
def test_invisible_orders_leave_the_kills_unchecked(tmp_path):
    """The stock says nothing about order replicas."""
    quick_store(tmp_path, bugs=[7])
    with (tmp_path / "lab.toml").open("a") as file:
        file.write('[api]\norder = ""\naccepted = ["order_number"]')
    status, report = check_lab(tmp_path, "--checks", "recovery")
    assert (status, with_verdict(report, "not checked")) == (2, ["crash", "recovery"])


@pytest.mark.release
def test_missed_orders_are_blamed_on_recovery(tmp_path):
    """They go missing during the Crash check, which still completes."""
    quick_store(tmp_path, bugs=[7])
    status, report = check_lab(tmp_path, "--checks", "crash,recovery")
    assert (status, violations(report)) == (1, {"recovery": "lost_order"})
    assert with_verdict(report, "passed") == ["crash"]


@pytest.mark.release
@pytest.mark.parametrize("bug", FOUND_BY)
def test_each_bug_of_the_lesson_fails_its_check(tmp_path, bug):
    """Alone, and as the first failure while the later bugs remain."""
    for bugs in ([bug], range(bug, 8)):
        lesson_store(tmp_path, bugs)
        status, report = check_lab(tmp_path)
        first, *others = (each for each in report["checks"] if each["verdict"] == "failed")
        assert (status, first["name"]) == (1, FOUND_BY[bug])
        assert f"#{bug}-" in first["lesson"]
        assert len(bugs) > 1 or not others


@pytest.mark.release
@pytest.mark.parametrize(
    ("check", "change", "rule"),
    [
        ("restart", ("order.py", 'save(f"order-{ID}", orders)', "pass"), "lost_order"),
        ("restart", ("catalog.py", 'load("catalog"', 'load("absent"'), "wrong_stock"),
        ("pause", ("lab.toml", "setup =", "timeout_seconds = 5\nsetup ="), "unavailable"),
        ("load", ("catalog.py", "sleep(0.03)", "sleep(0.2)"), "wrong_stock"),
    ],
)
def test_the_optional_checks_find_more(tmp_path, check, change, rule):
    """The lesson's store neither detects a pause nor retries safely."""
    lesson_store(tmp_path)
    edit(tmp_path / change[0], *change[1:])
    assert violations(check_lab(tmp_path, "--checks", check)[1]) == {check: rule}
    assert not running_in(tmp_path)


@pytest.mark.release
@pytest.mark.parametrize("preset", designs())
def test_the_presets_pass(tmp_path, preset):
    """000 and 001 are bookstores, 001 has no replicas, and the stocks of 002 need no restock."""
    preset_store(tmp_path, preset)
    optional = ["load", "pause", "restart"] * (preset == "003")
    status, report = check_lab(tmp_path, *["--checks", "all"] * bool(optional))
    usual = {"000": DEFAULT, "001": DEFAULT[:3], "002": {*LAB_3} - {"restock"}}.get(preset, LAB_3)
    assert (status, {*with_verdict(report, "passed")}) == (0, {*usual, *optional})


@pytest.fixture
def terminal(tmp_path):
    """A shell in the repository."""
    yield from repository_terminal(tmp_path)


@pytest.mark.full
def test_the_lesson_starts_as_written(terminal):
    """Its commands print the documented table."""
    ((commands, seen),) = steps(LESSON.read_text())
    assert is_seen(seen, terminal.run(f"{commands}test $? = 1"))
