"""`emporium check-lab` against running stores: what it finds, and what it must not allege."""

import csv
import itertools
import json
import socket
import threading
import xml.etree.ElementTree as ET
from contextlib import suppress
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from werkzeug import Response

from emporium.cli.main import main
from emporium.lab.check_lab import (
    advice,
    basic_checks,
    client,
    lab_file,
    races,
    shopper,
    transport,
)
from emporium.lab.check_lab.problems import Failure
from tests.support import repository
from tests.support.fakes.fake_server import json_response, serve
from tests.support.processes.student_store import ToyStore, violations, with_verdict
from tests.support.sampling import sampled

WITHOUT_FAULTS = ["api", "cache", "race"]
REPORTS = Path("output/check-lab")
MINIMAL = 'edition = "toys"\nurl = "http://127.0.0.1:1"\nitems = ["Tux"]\n'
PROCESS = '[[process]]\nname = "a"\nrole = "frontend"\ncommand = "touch started"\nport = 1\n'


@pytest.fixture(autouse=True)
def _directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture(autouse=True)
def _small_crowd(monkeypatch):
    monkeypatch.setattr(races, "MIN_ORDERS", 16)
    monkeypatch.setattr(races, "MAX_ORDERS", 16)


def check(store, *arguments, api="", **settings):
    """The exit status and the report."""
    with serve(store) as address:
        usual = {"edition": "toys", "url": f"http://{address}", "items": list(store.stock)}
        settings = (
            usual | {"failover_seconds": 0, "stale_seconds": 0, "restock_seconds": 0} | settings
        )
        lines = [f"{name} = {json.dumps(value)}" for name, value in settings.items()]
        Path("lab.toml").write_text("\n".join([*lines, "[api]", api]))
        status = main(["check-lab", "lab.toml", "--seed", "1", *arguments])
    return status, json.loads((REPORTS / "report.json").read_text())


def store_with(**steps):
    """A store with some steps replaced."""
    return type("Changed", (ToyStore,), steps)()


def restocking(below, level):
    """A store that restocks as part of a purchase."""

    def deduct(self, name, quantity):
        left = self.stock[name] - quantity
        self.stock[name] = level if left < below else left

    return store_with(deduct=deduct)


def test_faults_are_not_checked_without_processes():
    """They count against the exit status only if they were asked for."""
    status, report = check(ToyStore())
    assert (status, with_verdict(report, "passed")) == (0, WITHOUT_FAULTS)
    assert with_verdict(report, "not checked") == ["crash", "recovery"]
    assert len(ET.parse(REPORTS / "junit.xml").findall(".//skipped")) == 2  # noqa: S314
    assert check(ToyStore(), "--checks", "api,pause")[0] == 2
    assert len(ET.parse(REPORTS / "junit.xml").findall(".//error")) == 1  # noqa: S314


@pytest.mark.parametrize(
    "store",
    sampled(
        [
            restocking(1, 100),
            restocking(1, 5000),
            restocking(10, 100),
            store_with(lookup=lambda s, n: ToyStore.lookup(s, n) if s.stock.get(n) else s.reject()),
            store_with(reject=lambda _: json_response({"error": {"code": 404}})),
            store_with(reject=lambda _: json_response({"error": {"message": "no"}}, 500)),
            store_with(
                reject=lambda _: json_response({"order_no": -1, "message": "Trade failed!"})
            ),
            store_with(accept=lambda _, number: Response(str(number))),
            store_with(
                accept=lambda _, n: json_response({"error": None, "orderNumber": str(n)}, 201)
            ),
            store_with(accept=lambda _, n: json_response(json.dumps({"order_number": n}))),
        ]
    ),
)
def test_correct_variations_pass_without_settings(store):
    """Restocking and response formats are the student's choice."""
    status, report = check(store)
    assert (status, with_verdict(report, "passed")) == (0, WITHOUT_FAULTS)


@pytest.mark.full
@pytest.mark.parametrize(
    ("steps", "found"),
    sampled(
        [
            ({"reject": lambda _: Response("Traceback", 500)}, {"api": "wrong_response"}),
            ({"reject": lambda _: None}, {"api": "wrong_response"}),
            (
                {"order": lambda self, n: ToyStore.order(self, min(n, len(self.orders) - 1))},
                {"api": "wrong_response"},
            ),
            (
                {"allows": lambda self, name, _: self.stock.get(name, 0) > 0},
                {"api": "wrong_response", "race": "oversold"},
            ),
            (
                {"allows": lambda self, name, quantity: self.stock.get(name, 0) > quantity},
                {"race": "wrong_rejection"},
            ),
            ({"shown": lambda *_: 100}, {"cache": "stale_stock"}),
            (
                {"deduct": lambda s, name, q: ToyStore.deduct(s, name, min(q, 9))},
                {"race": "oversold"},
            ),
            ({"shown": lambda self, name: 2 * self.stock[name] - 100}, {"cache": "wrong_stock"}),
            (
                {"accept": lambda self, n: ToyStore.accept(self, n - (n == 3))},
                {"race": "reused_number"},
            ),
            (
                {"order": lambda self, n: self.reject() if n == 5 else ToyStore.order(self, n)},
                {"race": "lost_order"},
            ),
            (
                {"order": lambda *_: json_response({"name": "Tux", "quantity": 77})},
                {"api": "changed_order", "race": "changed_order"},
            ),
        ],
        2,
    ),
)
def test_a_bug_fails_its_check_with_few_requests_as_proof(steps, found):
    """No other check is blamed."""
    status, report = check(store_with(**steps))
    assert (status, violations(report)) == (1, found)
    for each in report["checks"]:
        if each["name"] in found:
            assert 1 <= len(each["evidence"]) <= 12 and each["cause"] and each["lesson"]
    assert len(ET.parse(REPORTS / "junit.xml").findall(".//failure")) == len(found)  # noqa: S314


def test_a_stale_cache_leaves_the_race_unchecked():
    """Lookups are the only view of the stock."""
    assert "race" in with_verdict(check(store_with(shown=lambda *_: 100))[1], "not checked")


@pytest.mark.parametrize(("stale_seconds", "status"), [(0, 1), (60, 0)])
def test_a_late_invalidation_is_allowed_for_the_stated_time(stale_seconds, status):
    """A pass then has a note."""
    previous = {}

    def deduct(self, name, quantity):
        previous[name] = self.stock[name]
        self.stock[name] -= quantity

    store = store_with(deduct=deduct, shown=lambda self, name: previous.pop(name, self.stock[name]))
    found, report = check(store, "--checks", "cache", stale_seconds=stale_seconds)
    assert found == status
    assert status or report["checks"][0]["notes"]


@pytest.mark.parametrize("effect", sampled(["at once", "never", "later"]))
def test_an_unanswered_purchase_has_an_unknown_outcome(effect):
    """It may take effect at any time. A hidden retry would show as a second deduction."""
    count, delayed = itertools.count(), []

    def buy(self, name, quantity):
        number = next(count)
        if number == 5:
            delayed.append((name, quantity))
        if number == {"at once": 5, "later": 15}.get(effect):
            ToyStore.buy(self, *delayed[0])
        return None if number == 5 else ToyStore.buy(self, name, quantity)

    status, report = check(store_with(buy=buy), failover_seconds=60)
    assert (status, with_verdict(report, "passed")) == (0, WITHOUT_FAULTS)


def test_stocks_are_sold_too():
    """That checks the invalidation after a sale, and leaves stock for the next run."""
    store = ToyStore()
    assert check(store, edition="stocks")[0] == 0
    assert min(store.stock.values()) > 50
    lowest = {}

    def shown(self, name):
        lowest[name] = min(lowest.get(name, 100), self.stock[name])
        return lowest[name]

    assert violations(check(store_with(shown=shown), edition="stocks")[1]) == {
        "cache": "stale_stock"
    }


def test_each_problem_names_the_setting_that_fixes_it():
    """The store differs in paths, body and fields, and needs its cookie. Nothing is alleged."""

    def route(self, request):
        if request.path == "/toy":
            name = request.args["id"]
            response = json_response({"left": self.stock[name]} if name in self.stock else "nope")
            response.set_cookie("session", "1")
            return response
        if request.path == "/orders/" and request.form and request.cookies:
            return self.buy(request.form["toy"], int(request.form["n"]))
        return self.order(int(request.args["n"])) if request.path == "/o" else Response("?", 404)

    store = store_with(route=route, accept=lambda _, number: json_response({"ticket": number}))
    store.stock["Rubik's cube & 100%/é"] = 100
    api = ""
    for setting in (
        'lookup = "GET /toy?id={item}"',
        'stock_field = "left"',
        'buy = "POST /orders/"\nbody = "form"\nfields = {toy = "{item}", n = "{quantity}"}',
        'number_field = "ticket"',
        'order = "GET /o?n={number}"',
        'rejected = ["nope"]',
    ):
        status, report = check(store, "--checks", "api", api=api)
        (result,) = report["checks"]
        assert (status, result["verdict"]) == (2, "not checked")
        assert f"api.{setting.split()[0]}" in result["message"] and result["evidence"]
        api += setting + "\n"
    assert check(store, api=api)[0] == 0


def test_a_limit_per_order_is_a_setting():
    """Rejecting a large order is no violation."""
    limited = {"allows": lambda self, name, q: q <= 5 and ToyStore.allows(self, name, q)}
    status, report = check(store_with(**limited), "--checks", "race")
    assert status == 2 and "api.max_quantity" in report["checks"][0]["message"]
    assert check(store_with(**limited), "--checks", "race", api="max_quantity = 5")[0] == 0


def test_an_empty_store_is_not_checked():
    """Nothing can be bought."""
    store = ToyStore()
    store.stock = {"Tux": 0}
    status, report = check(store)
    assert (status, with_verdict(report, "passed"), violations(report)) == (2, [], {})


@pytest.mark.full
def test_a_seed_repeats_the_purchases():
    """Another seed changes them."""
    stores = [ToyStore() for _ in range(3)]
    for store, seed in zip(stores, "445", strict=True):
        check(store, "--checks", "cache", "--seed", seed)
    assert stores[0].orders[:2] == stores[1].orders[:2] != stores[2].orders[:2]


def test_responses_stay_text(capsys):
    """In the terminal, the page and the XML file."""
    check(store_with(reject=lambda _: Response(b"<script>\x1b[2J\0\xff]]>", 500)))
    assert "\x1b" not in capsys.readouterr().out
    assert "<script>" not in (REPORTS / "report.html").read_text()
    assert "<script>" in ET.parse(REPORTS / "junit.xml").find(".//failure").text  # noqa: S314


@pytest.mark.parametrize(
    ("first", "endless", "timeout_s", "status"),
    [
        (b"", b"", 0.1, 0),
        (b"HTTP/1.1 200 OK\r\n\r\n", b"x" * 9999, 200, 0),
        (b"", b"HTTP/1.1 100 Continue\r\n\r\n", 200, 0),
        (b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n12", None, 200, 0),
        (b"not HTTP\n", b"", 200, 0),
        (b'HTTP/1.1 200 OK\n\n{"a": 1}', b"", 200, 200),
    ],
    ids=["silent", "endless body", "endless headers", "truncated", "garbage", "no length"],
)
def test_every_request_ends(first, endless, timeout_s, status):
    """Only a complete response counts."""

    def respond():
        with server.accept()[0] as connection, suppress(OSError):
            connection.recv(9999)
            connection.sendall(first)
            while endless:
                connection.sendall(endless)
            if endless is not None:
                connection.recv(1)

    with socket.create_server(("127.0.0.1", 0)) as server:
        thread = threading.Thread(target=respond)
        thread.start()
        client = transport.Transport(f"http://127.0.0.1:{server.getsockname()[1]}", timeout_s)
        assert client.send("GET", "/").status == status
        thread.join()


@pytest.mark.parametrize(
    ("text", "named"),
    [
        (MINIMAL.replace("toys", "toy"), "bookstore"),
        (MINIMAL.replace("http://", ""), "url"),
        (MINIMAL.replace('"Tux"', ""), "items"),
        (MINIMAL.replace('"Tux"', '"Tux", "tux"'), "tux"),
        (MINIMAL + "failover_second = 3", "failover_seconds"),
        (MINIMAL + "timeout_seconds = nan", "timeout_seconds"),
        (MINIMAL + "restock_below = 500", "restock_to"),
        (MINIMAL + "oops\n", "line 4"),
        (MINIMAL + '[api]\nlookup = "GET /products/{name}"', "{item}"),
        (MINIMAL + '[api]\nlookup = "GET /products"', "{item}"),
        (MINIMAL + PROCESS + "failover_seconds = 3", "failover_seconds"),
        (MINIMAL + PROCESS + 'cwd = "absent"', "absent"),
        (MINIMAL + PROCESS * 2, "name"),
        (MINIMAL + PROCESS.replace("= 1", "= 2"), "url"),
        (MINIMAL + PROCESS.replace("frontend", "orders"), "catalog"),
    ],
)
def test_an_invalid_file_starts_nothing(text, named, capsys):
    """The report of an earlier run is replaced, so that no grader reads it."""
    REPORTS.mkdir(parents=True)
    (REPORTS / "report.json").write_text('{"verdict": "passed"}')
    Path("lab.toml").write_text(text)
    assert main(["check-lab", "lab.toml", "--json"]) == 2
    report = json.loads(capsys.readouterr().out)
    assert named in report["checks"][0]["message"]
    assert report == json.loads((REPORTS / "report.json").read_text())
    assert not Path("started").exists()


@pytest.mark.parametrize("name", ["lab.toml", ".", "nowhere/lab.toml"])
def test_a_missing_file_is_one_line_and_leaves_nothing(name, capsys):
    """The line says how to get the file."""
    assert main(["check-lab", name]) == 2
    printed = capsys.readouterr()
    (line,) = (printed.out + printed.err).splitlines()
    assert "lab.toml" in line and "--init" in line
    assert not [*Path().iterdir()]


@pytest.mark.parametrize("content", [b"edition =", b"PK\x03\x04", b'edition = "cars"'])
def test_an_unusable_file_is_one_line(content, capsys):
    """A grader's script still finds the report."""
    Path("lab.toml").write_bytes(content)
    assert main(["check-lab"]) == 2
    printed = capsys.readouterr()
    (line,) = (printed.out + printed.err).splitlines()
    assert "lab.toml" in line
    assert json.loads((REPORTS / "report.json").read_text())["verdict"] == "not checked"


@pytest.mark.parametrize(
    ("option", "result"),
    [
        ("--json", REPORTS / "report.json"),
        ("--output=out", Path("out/report.json")),
        ("--repeat=1", REPORTS / "summary.json"),
    ],
)
def test_a_missing_file_is_recorded_for_a_grader(option, result):
    """A submission without a file must not vanish from the results."""
    assert main(["check-lab", option]) == 2
    assert json.loads(result.read_text())["verdict"] == "not checked"


def test_a_missing_file_removes_the_earlier_report():
    """A grader would take it for this run's."""
    REPORTS.mkdir(parents=True)
    (REPORTS / "report.json").write_text('{"verdict": "passed"}')
    assert main(["check-lab"]) == 2
    assert not (REPORTS / "report.json").exists()


@pytest.mark.parametrize("edition", ["toys", "stocks", "bookstore"])
def test_init_writes_a_valid_file_once(edition):
    """Its commented settings are valid too."""
    path = Path("lab.toml")
    assert main(["check-lab", "--init", "--edition", edition]) == 0
    assert lab_file.read(path).edition == edition
    lines = path.read_text().splitlines()
    edited = "\n".join(line.removeprefix("# ") if " = " in line else line for line in lines)
    path.write_text(edited)
    assert lab_file.read(path).setup
    assert main(["check-lab", "--init"]) == 2
    assert path.read_text() == edited


def test_every_lesson_exists():
    """Failures refer to headings in the manual."""
    links = " ".join(f"[x]({each.lesson})" for each in advice.ADVICE.values())
    assert links and not repository.broken_links(repository.ROOT / "README.md", links)


def restock_on_rejection(self, name, quantity):
    """Replaces `allows`."""
    if not (enough := self.stock[name] >= quantity):
        self.stock[name] = 100
    return enough


@pytest.mark.parametrize(
    "store",
    sampled([restocking(50, 100), restocking(1, 5), store_with(allows=restock_on_rejection)]),
)
def test_an_undeclared_restock_is_not_overselling(store):
    """The other buyers hide it by buying the new units."""
    for stock in (23, 83, 100):
        store.stock = dict.fromkeys(store.stock, stock)
        status, report = check(store, "--checks", "race")
        assert status != 1
    assert "restock_below" in str(report["checks"])


class Bookstore(ToyStore):
    """Sells single copies without order numbers."""

    def __init__(self, accepted="bought", rejected="failed"):
        super().__init__()
        self.stock, self.replies = {"1": 20, "2": 20}, (rejected, accepted)

    def route(self, request):
        _, verb, name = request.path.split("/")
        if verb == "lookup":
            return self.lookup(name)
        return json_response(self.replies[self.buy(name, 1).status_code == 200])


@pytest.mark.parametrize(
    "replies",
    [
        ({"result": "Success"}, {"result": "Failed"}),
        ({"bought": True, "failed": False}, {"bought": False, "failed": True}),
        ({"success": 1}, {"success": 0}),
        ({"buy_success": "True"}, {"buy_success": "False"}),
        ("Bought book", "Purchase unsuccessful"),
    ],
)
def test_a_bookstore_needs_no_order_numbers(replies):
    """The name of a field does not make a success."""
    status, report = check(Bookstore(*replies), edition="bookstore")
    assert (status, with_verdict(report, "passed")) == (0, WITHOUT_FAULTS)


def test_numbers_are_compared_without_an_order_lookup():
    """They are still in the responses."""
    store = store_with(accept=lambda self, _: ToyStore.accept(self, 7))
    assert violations(check(store, api='order = ""')[1])["race"] == "reused_number"


def test_server_errors_in_a_race_are_reported_and_may_take_effect_later():
    """A frontend may report its backend's timeout as status 500."""
    count, delayed = itertools.count(), []

    def buy(self, name, quantity):
        if (number := next(count)) == 3:
            delayed.extend((name, quantity))
            return json_response({"error": {"code": 500}}, 500)
        if number == 12:
            self.deduct(*delayed)
        return ToyStore.buy(self, name, quantity)

    status, report = check(store_with(buy=buy), "--checks", "race")
    assert status == 0 and report["checks"][0]["notes"]


@pytest.mark.parametrize(("api", "status"), [("", 2), ('rejected = ["none left"]', 0)])
def test_status_503_is_a_rejection_only_if_declared(api, status):
    """It may also be a passing outage."""
    store = store_with(reject=lambda _: json_response({"error": "none left"}, 503))
    assert check(store, "--checks", "api", api=api)[0] == status


@pytest.fixture
def clock(monkeypatch):
    """The checker's waits take no time, and add to `skipped` instead."""

    def sleep(seconds):
        fake.skipped += seconds

    real_ns = client.now_ns
    fake = SimpleNamespace(skipped=0, sleep=sleep, monotonic=lambda: client.now_ns() / 1e9)
    monkeypatch.setattr(client, "now_ns", lambda: real_ns() + int(fake.skipped * 1e9))
    monkeypatch.setattr(shopper, "time", fake)
    return fake


def breaking(response, lasts=lambda: True):
    """A store that gives this response to purchases after its fourth order."""

    def buy(self, name, quantity):
        return response if len(self.orders) >= 4 and lasts() else ToyStore.buy(self, name, quantity)

    return store_with(buy=buy)


@pytest.mark.usefixtures("clock")
@pytest.mark.parametrize(
    "response",
    [None, Response("Traceback", 500), json_response({"error": "x"}, 500), Response("null")],
)
def test_a_store_that_stops_selling_fails_race(response):
    """The evidence has a lone purchase on each side of the concurrent purchases."""
    status, report = check(breaking(response), "--checks", "race,restock", restock_seconds=1e-6)
    assert (status, violations(report)) == (1, {"race": "stopped_serving"})
    before, *burst, after = report["checks"][0]["evidence"]
    assert before["status"] == 200 and len(burst) == races.BUYERS
    assert all(before["until"] <= each["at"] <= each["until"] <= after["at"] for each in burst)
    assert "api.buy" not in str(report["checks"])


@pytest.mark.usefixtures("clock")
def test_a_store_that_stops_in_another_check_fails_only_race():
    """That check has no verdict, because this store cannot be restarted."""
    report = check(breaking(None))[1]
    assert violations(report) == {"race": "stopped_serving"}
    assert with_verdict(report, "passed") == ["api"]


def test_a_passing_overload_is_no_violation(clock):
    """It may outlast failover_seconds, which is 0 here."""
    store = breaking(Response("busy", 503), lambda: clock.skipped < 10)
    assert check(store, "--checks", "race")[0] == 0


@pytest.mark.usefixtures("clock")
def test_a_misspelled_item_is_no_violation():
    """Lookups have worked, but not for this item."""
    status, report = check(ToyStore(), items=["Tux", "Wale"])
    assert status == 2 and "items" in report["checks"][0]["message"]


@pytest.mark.usefixtures("clock")
def test_every_report_shows_a_stopped_store(capsys):
    """An earlier failure does not hide it in the class's table."""
    store = breaking(Response("Traceback", 500))
    store.reject = lambda: None
    with serve(store) as address:
        Path("lab.toml").write_text(MINIMAL.replace("127.0.0.1:1", address))
        assert main(["check-lab", "--checks=api,race", "--repeat=1"]) == 1
    (row,) = csv.DictReader((REPORTS / "summary.csv").read_text().splitlines())
    page = REPORTS / row["report"]
    message = json.loads(page.with_suffix(".json").read_text())["checks"][1]["message"]
    assert (row["api_failed"], row["race_failed"]) == ("1", "1")
    for text in (row["reason"], page.read_text(), page.with_name("junit.xml").read_text()):
        assert message in text
    assert message in " ".join(capsys.readouterr().out.split())


def test_stocks_do_not_restock():
    """A rising stock is a violation there."""
    store = store_with(deduct=lambda self, name, q: ToyStore.deduct(self, name, -abs(q)))
    assert violations(check(store, edition="stocks")[1]) == {"cache": "wrong_stock"}


def test_a_declared_restock_does_not_hide_overselling():
    """The stock is full again, but the purchases were impossible."""
    store = restocking(1, 100)
    store.allows = lambda _, quantity: quantity <= 100
    assert violations(check(store, "--checks", "race")[1]) == {"race": "oversold"}


def test_a_periodic_top_up_is_not_a_stale_cache():
    """The first top-up undoes a purchase at once. The second shows that the stock rises."""
    store, lookups = ToyStore(), itertools.count()

    def shown(name):
        if len(store.orders) == 2 or (len(store.orders) == 3 and next(lookups) == 3):
            store.stock[name] = 100
        return store.stock[name]

    store.shown = shown
    status, report = check(store, "--checks", "cache")
    assert status == 2 and "restock_below" in report["checks"][0]["message"]


def test_text_responses_are_not_misread():
    """A comma may group digits, and a title may sound like an error."""
    store = Bookstore("Bought Why Systems Fail")
    store.stock["1"] = store.stock["2"] = 1001
    store.lookup = lambda name: Response(f"In stock: {store.stock[name]:,}, Cost: 5")
    status, report = check(store, "--checks", "cache", edition="bookstore")
    assert status == 2 and "api.accepted" in report["checks"][0]["message"]
    assert check(store, "--checks", "cache", edition="bookstore", api='accepted=["bought"]')[0] == 0


def test_a_failure_while_choosing_an_item_is_a_verdict():
    """The cache check passes it on, also before it has chosen any item."""
    buyer = Mock(scale=1, pick_trusted=Mock(side_effect=Failure.__new__(Failure)))
    with pytest.raises(Failure):
        basic_checks.cache(buyer)


@pytest.mark.parametrize(("edition", "status"), [("toys", 2), ("stocks", 0)])
def test_a_race_needs_enough_concurrent_orders(edition, status):
    """Stocks can be sold back, so they need few units."""
    store = ToyStore()
    store.stock = dict.fromkeys(store.stock, 12)
    assert check(store, "--checks", "race", edition=edition)[0] == status


def test_an_order_must_have_the_requested_number():
    """Its item and quantity may be those of its neighbor."""

    def order(self, number):
        return json_response({"number": number + (number == 5), **self.orders[number]})

    report = check(store_with(order=order), "--checks", "race")[1]
    assert violations(report) == {"race": "changed_order"}


def test_a_lab_without_order_lookups_is_not_accused():
    """The hint names the setting, which also selects the checks."""
    status, report = check(store_with(order=lambda *_: None), "--checks", "api")
    assert status == 2 and "microservices" in report["checks"][0]["message"]
    status, report = check(store_with(order=lambda *_: None), lab="microservices")
    assert (status, [each["name"] for each in report["checks"]]) == (0, WITHOUT_FAULTS)


def test_the_checks_of_a_named_lab_are_required():
    """A file without processes cannot pass them."""
    status, report = check(ToyStore(), lab="replication")
    assert (status, with_verdict(report, "passed")) == (2, WITHOUT_FAULTS)


@pytest.mark.parametrize(
    ("level", "invalidates", "found"),
    [
        (100, True, {}),
        (100, False, {"restock": "stale_restock"}),
        (0, True, {"restock": "no_restock"}),
    ],
)
def test_a_restock_must_reach_the_cache(level, invalidates, found):
    """It follows the first lookup that shows no stock."""
    cached = {}

    def shown(self, name):
        if not (stock := cached.get(name, self.stock[name])):
            self.stock[name] = level
            cached.update({} if invalidates else {name: 0})
        return stock

    status, report = check(store_with(shown=shown), "--checks", "restock", restock_seconds=1e-6)
    assert (status, violations(report)) == (len(found), found)


def test_an_immediate_restock_passes():
    """A cache that always shows the full stock looks the same, until the next purchase."""
    arguments = ("--checks", "restock")
    assert check(restocking(1, 100), *arguments, restock_seconds=1e-6)[0] == 0
    assert check(store_with(shown=lambda *_: 100), *arguments, restock_seconds=1e-6)[0] != 0
