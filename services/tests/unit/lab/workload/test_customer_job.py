"""The customers that the chart's job runs, against a fake shop."""

import json
import signal
import threading
from pathlib import Path

import pytest

from emporium.lab.report.results import BEGIN, END
from emporium.lab.workload import customer_job
from tests.support.fakes.fake_shop import FakeShop
from tests.support.fakes.fake_store import LOSE


@pytest.fixture(autouse=True)
def healthy(monkeypatch: pytest.MonkeyPatch) -> None:
    """The fake shop has no replicas that could be healthy."""
    monkeypatch.setattr(customer_job, "wait_until_healthy", lambda _get, _seconds: [])
    monkeypatch.setenv("EMPORIUM_ROLE", "client")


def run(shop: FakeShop, monkeypatch: pytest.MonkeyPatch, *words: str) -> int:
    """The exit code of the program for these words."""
    with shop.served() as url:
        monkeypatch.setenv("EMPORIUM_FRONTEND", url.removeprefix("http://"))
        return customer_job.main(words)


def test_each_probability_has_its_report(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """The report is between the marker lines, and its figures are in the folder."""
    words = ("sweep", "--p", "0,0.8", "--iterations", "10", "--output", str(tmp_path))
    assert run(FakeShop("toys"), monkeypatch, *words) == 0
    printed = capsys.readouterr().out
    report = printed.split(f"{BEGIN}\n")[1].split(f"\n{END}")[0]
    assert report == (tmp_path / "customers.md").read_text("utf-8")
    assert "**Verdict: passed**" in report
    figures = json.loads((tmp_path / "customers.json").read_text("utf-8"))
    assert [each["p"] for each in figures] == [0, 0.8]
    assert figures[0]["orders"] == 0 < figures[1]["orders"] == figures[1]["verified"]


@pytest.mark.parametrize(("edition", "sells"), [("stocks", True), ("toys", False)])
def test_sales_are_not_called_purchases(edition, sells, tmp_path: Path, monkeypatch) -> None:
    """A bazaar's customers also sell."""
    words = ("sweep", "--p", "0.8", "--iterations", "5", "--output", str(tmp_path))
    assert run(FakeShop(edition), monkeypatch, *words) == 0
    assert ("purchase" in (tmp_path / "customers.md").read_text("utf-8")) != sells


def test_a_lost_order_fails_the_job(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The exit code is the verdict."""
    words = ("client", "--p", "1", "--iterations", "5", "--output", str(tmp_path))
    assert run(FakeShop("stocks", bug=LOSE), monkeypatch, *words) == 1


def test_endless_customers_report_after_sigterm(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """They stop buying and check what they bought."""
    shop, main = FakeShop("toys"), threading.main_thread().ident or 0
    end = threading.Thread(target=lambda: _end_after_an_order(shop, main))
    end.start()
    try:
        words = ("client", "--endless", "--p", "1", "--output", str(tmp_path))
        assert run(shop, monkeypatch, *words) == 0
    finally:
        end.join()
        signal.sigtimedwait({signal.SIGTERM}, 0)  # one that was left would end the tests
        signal.pthread_sigmask(signal.SIG_UNBLOCK, {signal.SIGTERM})
    (figures,) = json.loads((tmp_path / "customers.json").read_text("utf-8"))
    assert figures["verified"] == len(shop.sales) > 0


def _end_after_an_order(shop: FakeShop, thread: int) -> None:
    shop.traded.wait()
    signal.pthread_kill(thread, signal.SIGTERM)
