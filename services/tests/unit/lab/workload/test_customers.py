"""The customers of `emporium client`: they speak to every edition and notice what goes wrong."""

import io
import json
from pathlib import Path

import pytest

from emporium.cli.commands.lab.client import run_client
from emporium.cli.main import build_parser
from emporium.cli.shared.console import Console
from emporium.client.http_client import StoreError
from emporium.client.responses import HttpAnswer
from emporium.client.shops import read_answer
from emporium.lab.report.customers import LOOKUP, ORDER, PURCHASE, CustomerReport
from emporium.lab.workload import customers, fast_customers
from emporium.lab.workload.customers import CustomerSettings
from emporium.lab.workload.latencies import LatencySummary
from emporium.local.errors import CommandLineError
from tests.support.fakes.fake_shop import RESET, UNAVAILABLE, FakeShop
from tests.support.fakes.fake_store import CHANGE, LOSE
from tests.support.sampling import sampled

VISITS = CustomerSettings(p=0.8, clients=3, iterations=20, sell_share=0.0, tries=2)


@pytest.fixture(params=[customers, fast_customers], ids=["SDK", "fast"])
def visit(request):
    """A function that returns the report of a visit to a fake shop."""

    def run(shop: FakeShop, settings: CustomerSettings = VISITS) -> CustomerReport:
        with shop.served() as url:
            return request.param.run([url], settings)

    return run


@pytest.mark.parametrize(
    ("edition", "dialect"),
    sampled(
        [
            ("stocks", "course"),
            ("toys", "course"),
            ("stocks", "002"),
            ("toys", "003"),
            ("toys", "004"),
        ],
        2,
    ),
)
def test_customers_understand_each_edition_in_each_dialect(
    visit, edition: str, dialect: str
) -> None:
    """They buy until little is left, and find every order as they remember it."""
    shop = FakeShop(edition, dialect)
    report = visit(shop)
    assert report.good
    assert report.verified == report.orders == len(shop.sales) > 20
    assert report.noticed == {}
    counts = {kind: found.count for kind, found in report.latencies().items()}
    assert counts[LOOKUP] == 60
    assert counts[PURCHASE] >= counts[ORDER] == report.orders
    assert sum(shop.stock.values()) + sum(o.quantity for o in shop.sales) == 300


def test_customers_sell_where_they_may(visit) -> None:
    """Half of the time, so that a bazaar isn't sold out. With a sell share of 1 the stock only
    grows; a toy store refuses such customers."""
    shop = FakeShop("stocks")
    assert visit(shop, CustomerSettings(p=1.0, iterations=20)).good
    assert {order.side for order in shop.sales} == {"buy", "sell"}
    sellers = CustomerSettings(p=1.0, iterations=10, sell_share=1.0)
    shop = FakeShop("stocks")
    assert visit(shop, sellers).verified == 10
    assert min(shop.stock.values()) >= 100 < max(shop.stock.values())
    with pytest.raises(StoreError, match=r"\b1\b"):
        visit(FakeShop("toys"), sellers)


@pytest.mark.parametrize(("bug", "noticed"), [(UNAVAILABLE, "503"), (RESET, "broken connection")])
def test_a_failed_try_is_noticed_and_repeated_under_its_request_id(
    visit, bug: str, noticed: str
) -> None:
    """With a second try every purchase succeeds once; with one try the run isn't good."""
    one = CustomerSettings(p=1.0, iterations=10)
    shop = FakeShop("toys", bug=bug)
    report = visit(shop, one)
    assert report.good
    assert report.noticed == {noticed: 10}
    assert len(shop.sales) == 10
    report = visit(FakeShop("toys", bug=bug), CustomerSettings(p=1.0, iterations=10, tries=1))
    assert (report.good, report.failed, report.orders) == (False, 5, 5)


@pytest.mark.parametrize("bug", [LOSE, CHANGE])
def test_an_order_that_differs_is_a_mismatch(visit, bug: str) -> None:
    """Every other order is verified."""
    report = visit(FakeShop("stocks", bug=bug))
    assert not report.good
    assert report.noticed == {"mismatch": 1}
    assert report.verified == report.orders - 1 > 0
    assert "'number': 1," in report.lines()[-1]


def test_customers_keep_to_the_given_items(visit) -> None:
    """A store that was tested has other items too."""
    shop = FakeShop("toys")
    report = visit(shop, CustomerSettings(p=1.0, iterations=5, items=("Fox",)))
    assert {order.item for order in shop.sales} == {"Fox"}
    assert report.cpu_s > 0


def test_fast_customers_buy_while_something_else_happens() -> None:
    """They verify their orders afterwards, and an error there stops them."""
    shop = FakeShop("toys")
    with shop.served() as url:
        report = fast_customers.run([url], VISITS, shop.traded.wait)
        assert report.verified == report.orders > 0
        with pytest.raises(ZeroDivisionError):
            fast_customers.run([url], VISITS, lambda: 1 / 0)


def test_the_command_prints_and_writes_its_figures(tmp_path: Path) -> None:
    """The exit code is the verdict."""
    words = ["client", "--clients", "2", "--iterations", "5", "--p", "1", "--quantity", "2-3"]
    words += ["--json", str(tmp_path / "json"), "--csv", str(tmp_path / "csv"), "--frontends"]
    console = Console(io.StringIO(), colour=False)
    with FakeShop("toys").served() as url:
        arguments = build_parser().parse_args([*words, url.removeprefix("http://")])
        assert run_client(arguments, console) == 0
    assert isinstance(console.stream, io.StringIO)
    assert "100.00%" in console.stream.getvalue()
    figures = json.loads((tmp_path / "json").read_text("utf-8"))
    assert figures["latencies"][PURCHASE]["count"] == 10
    assert len((tmp_path / "csv").read_text("utf-8").splitlines()) == 31
    with FakeShop("toys", bug=LOSE).served() as url:
        assert run_client(build_parser().parse_args([*words, url]), console) == 1


@pytest.mark.parametrize("command", sampled(["client", "sweep"]))
def test_another_edition_than_the_stores_is_refused(command: str) -> None:
    """In one line, before any customer comes."""
    with FakeShop("stocks").served() as url:
        words = [command, "--edition", "toys", "--frontends", url]
        arguments = build_parser().parse_args(words)
        with pytest.raises(CommandLineError, match=r"--edition toys.*stocks"):
            arguments.run(arguments, Console(io.StringIO(), colour=False))


def test_a_problem_document_has_no_fields_of_an_order() -> None:
    """Its `type` is no side."""
    problem = {"type": "urn:emporium:problem:not-found", "title": "Not found", "status": 404}
    assert read_answer(HttpAnswer(404, problem, {})) == (404, {})


@pytest.mark.parametrize(
    "words", [["--quantity", "3-2"], ["--p", "1.1"], ["--p", "x"], ["--frontends", "a b"]]
)
def test_a_wrong_option_names_its_value(
    words: list[str], capsys: pytest.CaptureFixture[str]
) -> None:
    """Before any request."""
    with pytest.raises(SystemExit):
        build_parser().parse_args(["client", *words])
    assert words[1] in capsys.readouterr().err


def test_a_summary_without_an_answer_has_only_failures() -> None:
    """No time is made up."""
    assert LatencySummary.of([], 3) == LatencySummary(count=3, failed=3)
    found = LatencySummary.of([float(ms) for ms in range(1, 101)], 1)
    assert (found.count, found.p50_ms, found.p95_ms, found.p99_ms, found.max_ms) == (
        *(101, 50, 95, 99, 100),
    )


def test_a_page_that_is_no_item_is_a_failure() -> None:
    """A store whose answers can't be read isn't taken for one that has sold out."""
    shop = FakeShop("toys")
    with shop.served() as url:
        report = customers.run(
            [url], CustomerSettings(edition="stocks", iterations=5, sell_share=0.0)
        )
    assert (report.good, report.noticed, report.orders) == (False, {"404": 25}, 0)


def test_ctrl_c_ends_the_lookups_and_the_orders_are_checked() -> None:
    """A second one ends it all at once."""
    endless, shop = CustomerSettings(clients=2, iterations=10**6, pause_s=0.01), FakeShop("stocks")
    presses = [KeyboardInterrupt()]

    def progress(_text: str) -> None:
        if presses:
            raise presses.pop()

    with shop.served() as url:
        report = customers.run([url], endless, progress, checks_when_interrupted=True)
        assert report.good
        assert report.verified == report.orders > 0
        presses[:] = [KeyboardInterrupt()]
        with pytest.raises(KeyboardInterrupt):
            customers.run([url], endless, progress)
