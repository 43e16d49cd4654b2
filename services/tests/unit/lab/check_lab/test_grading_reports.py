"""The reports of `emporium check-lab`, for one run and for many."""

import csv
import json
import os
import re
import signal
import threading
from datetime import datetime
from pathlib import Path
from urllib.parse import unquote

import pytest
from werkzeug import Response

from emporium.cli.main import main
from emporium.core.ops.version import VERSION
from emporium.lab.check_lab import advice, gradebook, lesson
from tests.support.fakes.fake_server import serve
from tests.support.processes.student_store import ToyStore

OUTPUT = Path("output/check-lab")


@pytest.fixture(autouse=True)
def _directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def submit(name, address):
    """Write the file of a running store."""
    Path(name).mkdir(parents=True)
    Path(name, "lab.toml").write_text(
        f'edition = "toys"\nurl = "http://{address}"\nitems = ["Tux"]\ntimeout_seconds = 999'
    )
    return name


def check(*arguments):
    """The exit status of the API check."""
    return main(["check-lab", "--checks", "api", "--seed", "7", *arguments])


def column(name):
    """A column of the summary."""
    with (OUTPUT / "summary.csv").open(newline="", encoding="utf-8") as file:
        return [row[name] for row in csv.DictReader(file)]


def failing(run):
    """A store that fails the API check only in this run, of which each places one order."""
    store = ToyStore()
    store.reject = lambda: Response("no", 500 if len(store.orders) == run else 404)
    return store


def test_a_report_says_what_was_checked(capsys):
    """It has the whole message, the violation in the timeline, and the lesson itself."""
    with serve(failing(1)) as address:
        assert check(submit("alice", address)) == 1
    assert {each.name for each in OUTPUT.iterdir()} == {"report.html", "report.json", "junit.xml"}
    report = json.loads((OUTPUT / "report.json").read_text())
    page, (result,) = (OUTPUT / "report.html").read_text(), report["checks"]
    assert report["file"] == str(Path.cwd() / "alice/lab.toml") and report["version"] == VERSION
    assert datetime.fromisoformat(report["date"]).tzinfo and report["date"] in page
    assert report["settings"]["timeout_seconds"] == 999 and "999" in page
    assert re.search("<title>[^<]*alice", page) and f"<td>{result['message']}</td>" in page
    assert re.search('<svg.*API.*class="mark".*</svg>', page)
    anchor = result["lesson"].partition("#")[2]
    assert f'href="#{anchor}"' in page and f'id="{anchor}"' in page and "KeyError" in page
    assert "&lt;details" not in page and re.search("<summary>Answer.*KeyError", page, re.DOTALL)
    assert report["to_read"][0] in capsys.readouterr().out and report["to_read"][0][:12] in page


def test_the_package_has_every_lesson():
    """The page needs no repository."""
    assert all(lesson.section(each.lesson) for each in advice.ADVICE.values())


def test_a_run_that_cannot_start_has_its_own_headline(capsys):
    """It is neither a pass nor a failure."""
    with serve(lambda _: Response(status=503)) as address:
        file = Path(submit("a", address), "lab.toml")
        file.write_text(f"{file.read_text()}\nstartup_seconds = 0\nfailover_seconds = 0")
        assert check("a") == 2
    assert "Verdict: not checked" in capsys.readouterr().out


def test_one_failure_among_repeats_fails(capsys):
    """Each run has its own seed, and the row leads to the run that failed."""
    with serve(failing(2)) as address:
        assert check(submit("a", address), "--repeat", "3", "--json") == 1
    counts = [column(each) for each in ("verdict", "runs", "api_passed", "api_failed")]
    assert counts == [["failed"], ["3"], ["2"], ["1"]]
    assert json.loads((OUTPUT / column("report")[0]).with_suffix(".json").read_text())["seed"] == 8
    summary = json.loads(capsys.readouterr().out)
    assert summary["to_read"] and summary == json.loads((OUTPUT / "summary.json").read_text())


def test_each_submission_has_its_own_row_and_report(capsys):
    """Names stay text, and a missing file stops nobody else."""
    names = ["x/lab", "y/lab", "=1+1", "007", 'é, "<b>#?\n\x1b[2J', "\udcff", "长" * 80]
    with serve(ToyStore()) as address:
        assert check("absent", *(submit(each, address) for each in names)) == 2
    assert column("verdict") == ["not checked"] + ["passed"] * len(names)
    assert column("submission")[:5] == ["absent", "x/lab", "y/lab", "'=1+1", "'007"]
    page = (OUTPUT / "summary.html").read_text()
    links = {unquote(each) for each in re.findall('href="([^#"]+)"', page)}
    assert links == set(column("report")) and len(links) == len(names) + 1
    assert all((OUTPUT / each).is_file() for each in links)
    assert "<b>" not in page and "\x1b" not in "".join(capsys.readouterr())


def test_earlier_results_are_set_aside():
    """They are neither lost nor taken for the new ones, and other files stay."""
    check("a", "b")
    (OUTPUT / "notes.txt").touch()
    summary, reports = (OUTPUT / "summary.csv").read_text(), column("report")
    for _ in range(2):
        check("c", "--repeat", "1")
    assert column("submission") == ["c"] and (OUTPUT / "notes.txt").exists()
    assert (OUTPUT / "earlier-1/summary.csv").read_text() == summary
    for each in reports:
        assert (OUTPUT / "earlier-1" / each).exists() and not (OUTPUT / each).exists()


def test_two_commands_cannot_share_their_results():
    """The second changes nothing."""
    check("a", "b")
    with gradebook.reserved(OUTPUT):
        assert check("c", "d") == 2
        assert not (OUTPUT / "summary.csv").exists()


def test_a_partial_pass_says_so():
    """`--checks` can leave out checks of the lab."""
    with serve(ToyStore()) as address:
        assert check(submit("a", address), "--repeat", "1") == 0
    assert "Race" in column("reason")[0]


def test_an_interrupt_keeps_the_finished_rows():
    """They were already on disk. One pass of two runs is no pass."""
    store, seen = ToyStore(), []

    def interrupting(request):
        if len(store.orders) == 4 and not seen:
            seen.extend(column("verdict"))
            os.kill(os.getpid(), signal.SIGINT)
        return store(request)

    with serve(interrupting) as address:
        assert check(*(submit(each, address) for each in "abc"), "--repeat", "2") == 130
    assert seen == column("verdict") == ["passed", "not checked", "not checked"]
    assert column("runs") == ["2", "2", "0"] and all(column("reason")[1:])


@pytest.mark.full
def test_a_hanging_store_does_not_stop_the_others():
    """It uses up the time limit only once."""
    done = threading.Event()
    with serve(lambda _: done.wait() and None) as hanging, serve(ToyStore()) as good:
        status = check(submit("a", hanging), submit("b", good), "--time-limit=3", "--repeat=2")
        done.set()
    assert (status, column("verdict"), column("runs")) == (2, ["not checked", "passed"], ["1", "2"])
    assert "--time-limit" in column("reason")[0]
