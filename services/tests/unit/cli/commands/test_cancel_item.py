"""`cancel-item` and the filters of `orders`, with a real store in this process."""

import io
import json
import re
import threading

import pytest

from emporium import Client
from emporium.admin.items import item_cancellation, order_search
from emporium.admin.items.in_flight import in_flight
from emporium.admin.items.item_users import read_users
from emporium.cli.selection import store_client
from emporium.client._operations import Operations
from emporium.client.responses import HttpAnswer
from emporium.core.replication.feature_levels.levels import NEWEST
from emporium.roles.order import state_reads
from tests.support.in_memory.frontend import TOKEN
from tests.support.in_memory.wired_frontend import WiredFrontend
from tests.support.sampling import sampled

BOTH = {"show": 2, "cap": 1}


class Shop(Client):
    """A show costs 30.00 and uses a hall. `before` and `after` run at the next order write."""

    def __init__(self, level):
        super().__init__("shop.invalid:1", token=TOKEN, retry_s=5)
        self.wired, self.before, self.after = WiredFrontend(level=level), [], []
        self.create_item("hall", price=0, stock=50)
        self.create_item("cap", price=500, stock=50)
        self.create_item("show", price=3000, stock=50, uses={"hall": 1} if level >= 5 else None)
        self.level = level

    def _new_call(self):
        return Operations(self._shared, self._transport, self._fetch)

    async def _fetch(self, _call, method, url, headers=None, body=None):
        is_write = method == "POST" and "/orders" in url
        if is_write and self.before:
            self.before.pop()()
        headers = {"Authorization": self._shared.authorization, **headers}
        response = self.wired.client.open(url, method=method, headers=headers, json=body)
        if is_write and self.after:
            self.after.pop()()
        content = {"csv": response.text} if response.mimetype == "text/csv" else response.json
        return HttpAnswer(response.status_code, content, response.headers)

    def live(self):
        """The state and the lines of each order that has seats."""
        orders = [each for each in self.orders() if each.state in ("held", "confirmed")]
        return [(each.state, {x.item: x.quantity for x in each.lines}) for each in orders]


@pytest.fixture
def shop(request, monkeypatch):
    """The store that the commands reach. It is not thread-safe, so they get no concurrency."""
    monkeypatch.setattr(item_cancellation, "in_flight", map)
    made = Shop(getattr(request, "param", NEWEST))
    monkeypatch.setattr(store_client, "_connect", lambda *_: made)
    return made


@pytest.fixture
def run(run):
    """Runs a command, checks its exit code, and returns its JSON or all its text."""

    def command(words, code=0, *, parse=True):
        output = run(*words.split(), code=code)
        return json.loads(output.out) if parse and "--json" in words else output

    return command


def refunds(report):
    """The amount of each order."""
    return {each["order"]: each["amount"] for each in report["refunds"]}


def sell(shop):
    """Orders 1 and 2 are paid, 3 and 4 are held, and 5 has no show."""
    for seconds in None, 60:
        shop.place_order({"show": 1}, "ada", seconds)
        shop.place_order(BOTH, "bob", seconds)
    shop.place_order({"cap": 3})


def test_other_lines_keep_their_state_price_customer_and_deadline(shop, run):
    """Only paid orders are refunded, and the freed seats are not sold again."""
    sell(shop)
    deadline = shop.order(4).expires_at
    shop.change("cap", price=900, on_sale=False)
    shop.wired.wait(20_500)
    assert refunds(run("cancel-item show --yes --json")) == {1: 3000, 2: 6000}
    kept = [(x.replaces, x.state, x.total, x.customer, x.expires_at) for x in shop.orders(after=5)]
    assert kept == [(4, "held", 500, "bob", deadline), (2, "confirmed", 500, "bob", None)]
    assert shop.lookup("hall").stock == 50
    assert shop.place_order({"show": 1}).reason == "not_on_sale"
    shop.wired.wait(40_000)
    assert shop.order(6).state == "expired"


def test_a_replacement_keeps_the_reference(shop, run):
    """The commands set it and show it."""
    assert "cart-7" in run("buy show cap --reference cart-7").out
    run("cancel-item show --yes")
    assert [(x.replaces, x.reference) for x in shop.orders()] == [(None, "cart-7"), (1, "cart-7")]
    assert run("orders").out.count("cart-7") == 2


@pytest.mark.parametrize(("words", "answer"), [("--dry-run --yes", None), ("", None), ("", "no")])
def test_nothing_changes_without_consent(shop, run, monkeypatch, words, answer):
    """The amounts are shown first."""
    sell(shop)
    monkeypatch.setattr("sys.stdin", stdin := io.StringIO(answer or "yes"))
    stdin.isatty = lambda: bool(answer)
    before = shop.wired.shop.feed()
    assert "90.00" in run(f"cancel-item show {words}", 0 if words else 2)
    assert shop.wired.shop.feed() == before


def test_an_order_during_the_question_is_cancelled_too(shop, run, monkeypatch):
    """The item is still on sale then."""
    monkeypatch.setattr("sys.stdin", stdin := io.StringIO())
    stdin.isatty, stdin.readline = lambda: True, lambda: shop.place_order(BOTH) and "yes\n"
    assert refunds(run("cancel-item show cap --json")) == {1: 6500}
    assert shop.live() == []


@pytest.mark.parametrize("writes", sampled([3, 1, 4], 1))
def test_every_run_lists_all_refunds(shop, run, writes):
    """Also a refund whose response an interrupted run never saw."""

    def interrupt():
        raise KeyboardInterrupt

    sell(shop)
    shop.after = [interrupt] + [lambda: None] * (writes - 1)
    run("cancel-item show --yes", 130)
    for words, earlier in ("--yes", max(writes - 2, 0)), ("", 2), ("--dry-run", 2):
        report = run(f"cancel-item show --json {words}")
        assert refunds(report) == {1: 3000, 2: 6000}
        assert sum(each["earlier"] for each in report["refunds"]) == earlier


@pytest.mark.parametrize("writes", [0, 2, 3])
def test_two_runs_at_once_change_each_order_once(shop, run, writes):
    """Both list all refunds, but each change is claimed by one run."""
    sell(shop)
    reports = []

    def cancel():
        reports.append(run("cancel-item show --yes --json"))

    shop.before = [cancel] + [lambda: None] * writes
    cancel()
    assert list(map(refunds, reports)) == [{1: 3000, 2: 6000}] * 2
    assert sorted(x["order"] for each in reports for x in each["orders"]) == [1, 2, 3, 4]
    new = [x["order"] for each in reports for x in each["refunds"] if not x["earlier"]]
    assert sorted(new) == [1, 2]
    assert len(shop.orders()) == 7


def test_writes_are_concurrent(shop, run, monkeypatch):
    """Each write waits for a second one. The report keeps its order."""
    sell(shop)
    pair, lock, fetch = threading.Barrier(2, timeout=20), threading.Lock(), shop._fetch

    async def paired(call, method, url, *rest):
        if method == "POST" and "/orders" in url:
            pair.wait()
        with lock:
            return await fetch(call, method, url, *rest)

    monkeypatch.setattr(item_cancellation, "in_flight", in_flight)
    monkeypatch.setattr(shop, "_fetch", paired)
    report = run("cancel-item show --yes --json")
    assert [each["order"] for each in report["orders"]] == [3, 4, 1, 2]
    assert refunds(report) == {1: 3000, 2: 6000}


def test_a_cancellation_during_the_question_is_no_new_refund(shop, run, monkeypatch):
    """Whoever made it may have paid the refund. The answer is read as in other commands."""
    sell(shop)
    monkeypatch.setattr("sys.stdin", stdin := io.StringIO())
    stdin.isatty, stdin.readline = lambda: True, lambda: shop.cancel(1) and "Yes\n"
    listed = run("cancel-item show --json")["refunds"]
    assert [(each["order"], each["earlier"]) for each in listed] == [(1, True), (2, False)]


def test_a_transfer_or_an_even_swap_is_no_refund(shop, run):
    """The refunds of a chain of orders add up to its payment."""
    shop.place_order({"show": 3})
    shop.place_order({"show": 2}, replaces=1)
    shop.place_order({"show": 2}, "eve", replaces=2)
    shop.place_order({"cap": 6}, replaces=shop.place_order({"show": 1}).number)
    assert refunds(run("cancel-item show --yes --json")) == {1: 3000, 3: 6000}


def payments(report):
    """Whom each refund pays, for which references, and how much."""
    fields = "customer", "reference", "later_references", "amount"
    return [tuple(map(each.get, fields)) for each in report["refunds"]]


def test_the_refunds_of_a_chain_go_to_its_payment(shop, run):
    """It began with another item, and had a partial refund and a transfer."""
    shop.place_order({"cap": 18}, "ada", reference="pay-1")
    shop.place_order({"show": 3}, replaces=1)
    shop.place_order({"show": 2}, replaces=2)
    shop.place_order({"show": 2}, "eve", replaces=3, reference="gift-1")
    assert run("cancel-item show --dry-run --json")["orders"][0]["reference"] == "gift-1"
    assert payments(run("cancel-item show --yes --json")) == [
        ("ada", "pay-1", [], 3000),
        ("ada", "pay-1", ["gift-1"], 6000),
    ]
    table = run("cancel-item show --yes").out
    assert [table.count(each) for each in ("ada", "pay-1", "gift-1", "eve")] == [2, 2, 1, 0]


@pytest.mark.parametrize(
    ("hold_seconds", "customer", "expected"),
    [
        (60, "ada", ("ada", "second", [])),
        (60, "", ("bob", "second", [])),
        (None, "ada", ("ada", "first", ["second"])),
        (None, "", ("", "first", ["second"])),
    ],
)
def test_a_refund_has_the_reference_that_was_paid(shop, run, hold_seconds, customer, expected):
    """A hold that was replaced unpaid has no payment."""
    shop.place_order({"show": 1}, customer, hold_seconds, reference="first")
    shop.place_order({"show": 1}, customer, hold_seconds, replaces=1)
    shop.place_order({"show": 2}, "bob", replaces=2, reference="second")
    assert payments(run("cancel-item show --yes --json")) == [(*expected, 6000)]


def test_the_payers_cost_no_requests(shop, run, monkeypatch):
    """The list of the item's orders has them."""
    for number in range(3):
        paid = shop.place_order({"show": 1}, "ada", reference=f"pay-{number}")
        shop.cancel(shop.place_order({"show": 1}, "eve", replaces=paid.number).number)
    paths, get = [], shop.get
    monkeypatch.setattr(shop, "get", lambda path, *rest: paths.append(path) or get(path, *rest))
    assert len(run("cancel-item show --dry-run --json")["refunds"]) == 3
    assert sum(each.startswith("/v1/orders") for each in paths) == 1


def test_an_unpaid_hold_gets_no_refund_if_the_list_lacks_the_times(shop, run, monkeypatch):
    """A frontend omits them while it does not know the store's feature level."""
    shop.cancel(shop.place_order({"show": 1}, "ada", 60).number)
    row = {"order": "1", "confirmed_at": "unknown", "cancelled_at": "unknown"}
    monkeypatch.setattr(item_cancellation, "csv_rows", lambda *_: [row])
    assert run("cancel-item show --dry-run --json")["refunds"] == []


def test_the_users_of_more_items_than_one_request_allows_are_found(shop):
    names = [f"part-{n}" for n in range(30)]
    shop.create_items([{"item": name, "price": 1, "stock": 1} for name in names])
    shop.create_items([{"item": "kit", "price": 1, "stock": 1, "uses": {names[-1]: 1}}])
    assert [each.item for each in read_users(shop, names)] == ["kit"]


@pytest.mark.parametrize("pages", [4, 1, 0])
def test_the_times_come_from_the_list_until_a_page_fails(shop, run, monkeypatch, pages):
    """Each page has one order. Only the orders of the missing pages cost a history request."""
    sell(shop)
    for number in 3, 1, 4, 2:
        shop.cancel(number)
        shop.wired.wait(10)
    times = [shop.get(f"/v1/orders/{n}/history")["history"][-1]["at"] for n in (1, 2)]
    paths, fetch = [], shop._fetch

    async def failing(call, method, url, *rest):
        paths.append(url)
        if ".csv" in url and sum(".csv" in each for each in paths) > pages:
            return HttpAnswer(503, {}, {})
        return await fetch(call, method, url, *rest)

    monkeypatch.setattr("emporium.admin.items.order_search.PAGE", 1)
    monkeypatch.setattr(shop, "_fetch", failing)
    listed = run("cancel-item show --dry-run --json")["refunds"]
    assert [(each["order"], each["cancelled_at"]) for each in listed] == [*enumerate(times, 1)]
    assert sum(each.endswith("/history") for each in paths) == 4 - pages


def test_an_exchange_for_a_cheaper_named_item_is_a_refund(shop, run):
    """The number of units stays the same."""
    shop.place_order({"cap": 2}, replaces=shop.place_order({"show": 2}).number)
    assert refunds(run("cancel-item show cap --yes --json")) == {1: 5000, 2: 1000}


def test_a_line_that_cannot_grow_gets_advice(shop, run):
    """The new price alone would explain nothing, because the buyer has offered it."""
    shop.place_order({"show": 2})
    shop.change("show", price=3500)
    assert "separate order" in run("buy show:3@35.00 --replaces 1", 1)
    assert "separate order" not in run("buy show:3@30.00", 1)


@pytest.mark.full
@pytest.mark.parametrize("mode", ["", "--holds-only"])
@pytest.mark.parametrize("lines", [{"show": 2}, BOTH])
@pytest.mark.parametrize("event", sampled(["paid", "expired", "extended", "paid late"], 3))
def test_a_hold_changes_just_before_the_write(shop, run, mode, lines, event):
    """No hold is revived or becomes paid, and --holds-only spares what has been paid."""
    shop.place_order(lines, hold_seconds=60)
    events = {
        "paid": lambda: shop.confirm(1),
        "expired": lambda: shop.wired.wait(61_000),
        "extended": lambda: shop.place_order(lines, hold_seconds=600, replaces=1),
        "paid late": lambda: (shop.wired.wait(61_000), shop.place_order(lines, replaces=1)),
    }
    shop.before = [events[event]]
    report = run(f"cancel-item show --yes --json {mode}")
    is_paid = event == "paid" or (event == "paid late" and bool(mode))  # only then is it on sale
    if is_paid and mode:
        assert shop.live() == [("confirmed", lines)]
    elif event in ("expired", "paid late") or "cap" not in lines:
        assert shop.live() == []
    else:
        assert shop.live() == [("confirmed" if is_paid else "held", {"cap": 1})]
    assert sum(refunds(report).values()) == 6000 * (is_paid and not mode)
    assert shop.lookup("show").on_sale == bool(mode)


def test_a_late_payment_during_the_run_buys_nothing(shop, run):
    """The item is already off sale."""
    shop.place_order(BOTH, hold_seconds=1)
    shop.place_order(BOTH)
    shop.wired.wait(2_000)
    shop.before = [lambda: shop.place_order(BOTH, replaces=1)]
    assert refunds(run("cancel-item show --yes --json")) == {2: 6000}
    assert shop.live() == [("confirmed", {"cap": 1})]


def test_a_used_item_names_its_users(shop, run):
    """A hall is an error. On request, a part loses its own lines, and its bundles stay."""
    shop.create_item("pack", price=100, stock=5, uses={"cap": 1})
    shop.place_order({"show": 1, "cap": 1, "pack": 1})
    assert "show" in run("cancel-item hall --yes", 1)
    assert len(run("orders --item hall --json")) == 1
    assert "nope" in run("orders --item nope", 1)
    assert "nope" in run("cancel-item show nope --yes", 1)
    assert run("cancel-item cap --yes --direct-only --json")["used_by"] == ["pack"]
    assert shop.live() == [("confirmed", {"show": 1, "pack": 1})]
    assert shop.lookup("hall").on_sale


@pytest.mark.parametrize("had_own_order", sampled([True, False], 1))
@pytest.mark.parametrize("user", ["open", "paid", "held"])
def test_an_active_user_stops_the_command(shop, run, user, had_own_order):
    """The hall's own orders make no difference. Only holds matter to --holds-only."""
    if had_own_order:
        shop.cancel(shop.place_order({"hall": 1}, hold_seconds=9).number)
    if user != "open":
        shop.place_order({"show": 1}, hold_seconds=60 if user == "held" else None)
        shop.change("show", on_sale=False)
    before = shop.wired.shop.feed()
    assert "show" in run("cancel-item hall --yes", 1)
    run("cancel-item hall --yes --holds-only", int(user == "held"))
    assert shop.wired.shop.feed() == before
    run("cancel-item hall show --yes")
    assert shop.live() == []


def test_a_closed_user_without_live_orders_is_ignored(shop, run):
    """Nobody has a seat through it, or can buy one."""
    shop.cancel(shop.place_order({"show": 1}).number)
    shop.change("show", on_sale=False)
    assert run("cancel-item hall --yes --json")["off_sale"] == ["hall"]


def test_the_users_are_found_without_listing_the_catalog(shop, run, monkeypatch):
    """A large catalog takes longer to list than the item's orders."""
    monkeypatch.setattr(shop, "items", lambda: pytest.fail("it lists every item"))
    assert "show" in run("cancel-item hall --direct-only --yes")


@pytest.mark.parametrize("words", ["orders --state confirmed", "cancel-item show --dry-run"])
def test_a_transfer_between_pages_counts_once(shop, run, monkeypatch, words):
    """Order 1 is on the first page of one list, and on the last page of the other."""
    for _ in range(3):
        shop.place_order({"show": 1})
    monkeypatch.setattr(state_reads, "PAGE_ORDERS", 1)
    read = order_search.read_page

    def before_transfer(*arguments, **query):
        page = read(*arguments, **query)
        shop.place_order({"show": 1}, "friend", request_id="k" * 16, replaces=1)
        return page

    monkeypatch.setattr(order_search, "read_page", before_transfer)
    found = run(f"{words} --json")
    assert len(found["orders"] if "cancel" in words else found) == 3


def test_orders_are_listed_by_item_and_state(shop, run):
    """The command lists the newest first."""
    sell(shop)
    for words, numbers in {
        "--item cap --state confirmed": [5, 2],
        "--item cap --item show --last 3": [5, 4, 3],
        "--state held --customer ada": [3],
    }.items():
        assert [each["number"] for each in run(f"orders --json {words}")] == numbers
    assert [each.number for each in shop.orders(item=["cap", "hall"], state="held")] == [3, 4]
    run("orders 1 --state held", 2)


@pytest.mark.parametrize("shop", [4, 6], indirect=True)
def test_a_lower_level_asks_to_finalize_and_changes_nothing(shop, run):
    """Level 6 cannot keep a hold's deadline, and level 4 has no conditions at all."""
    sell(shop)
    assert "finalize" in run("cancel-item show --yes", 1)
    left = [state for state, lines in shop.live() if "show" in lines]
    assert left == ["confirmed"] * 2 + ["held"] * 2
    assert shop.lookup("show").on_sale


def test_keep_deadline_needs_an_open_hold_and_a_new_hold(shop):
    """It never confirms an order, and a shorter hold stays shorter."""
    old = shop.place_order(BOTH, hold_seconds=60)
    for options in {"replaces": 1}, {"hold_seconds": 5}:
        assert shop.place_order(BOTH, keep_deadline=True, **options).reason == "malformed"
    new = shop.place_order(BOTH, hold_seconds=5, replaces=1, keep_deadline=True)
    assert new.expires_at < old.expires_at
    shop.wired.wait(5_000)
    late = shop.place_order(BOTH, hold_seconds=5, replaces=2, keep_deadline=True)
    assert (late.reason, late.state) == ("order_state", "expired")


def test_sales_end_before_the_search(shop, run, monkeypatch):
    """It takes minutes for an old item of a large store."""
    seen = []
    monkeypatch.setattr(
        "emporium.admin.items.item_cancellation.scan",
        lambda *_: seen.append(shop.lookup("show").on_sale) or (),
    )
    run("cancel-item show --yes")
    assert set(seen) == {False}


def test_a_rejected_search_takes_nothing_off_sale(shop, run):
    """A search takes at most 25 items."""
    names = [f"day-{number}" for number in range(26)]
    shop.create_items([{"item": name, "price": 1, "stock": 1} for name in names])
    run(f"cancel-item {' '.join(names)} --yes", code=1)
    assert shop.lookup(names[0]).on_sale


def test_an_interrupted_search_asks_for_a_repeat(shop, run, monkeypatch):
    """The item is already off sale, but its orders are unchanged."""

    def interrupt(*_):
        raise KeyboardInterrupt

    monkeypatch.setattr("emporium.admin.items.item_cancellation.scan", interrupt)
    assert "Repeat" not in run("cancel-item show --dry-run", code=130)
    assert "Repeat" in run("cancel-item show --yes", code=130)
    assert not shop.lookup("show").on_sale


def test_the_output_ends_with_the_total_of_both_lists(shop, run):
    """The refunds of an interrupted run may have scrolled off the screen."""
    sell(shop)
    shop.cancel(1)
    last_lines = "".join(run("cancel-item show --yes").out.splitlines()[-3:])
    total = sum(refunds(run("cancel-item show --yes --json")).values())
    assert f"{total / 100:.2f} in 2 orders" in last_lines


def test_a_dry_run_does_not_end_with_a_total_that_lacks_the_planned_refunds(shop, run):
    sell(shop)
    shop.cancel(1)
    last_lines = "".join(run("cancel-item show --dry-run").out.splitlines()[-3:])
    assert "in 1 order" not in last_lines


def two_days(shop, units="capacity"):
    """Paid orders have 5 weekend passes and a family pass, and a hold has 2 weekend passes."""
    shop.create_item("sat", title="Hall, Saturday", price=0, **{units: 40})
    shop.create_item("sun", title="Hall, Sunday", price=0, **{units: 40})
    for name, uses in {
        "sunday": {"sun": 1, "cap": 1},
        "weekend": {"sat": 1, "sun": 1, "cap": 1},
        "family": {"sat": 4, "sun": 3},
    }.items():
        shop.create_item(name, price=1000, stock=40, uses=uses)
    shop.cancel(shop.place_order({"weekend": 3}).number)
    shop.place_order({"weekend": 5, "sunday": 1, "cap": 1})
    shop.place_order({"family": 1})
    shop.place_order({"weekend": 2}, hold_seconds=60)


def lost_seats(text):
    """The number of seats in each room that the text names by its title and ID."""
    return {room: int(n) for room, n in re.findall(r"Hall, \w+ \((\w+)\)\D+(\d+)", text)}


SUNDAY = "cancel-item sunday weekend family sun"


@pytest.mark.parametrize(("mode", "seats"), [("", 11), ("--holds-only", 2)])
def test_the_plan_counts_the_seats_that_other_rooms_lose(shop, run, mode, seats):
    """A dry run and a real run both name as many seats as become free."""
    two_days(shop)
    free = shop.lookup("sat").stock
    for words in "--dry-run", "--yes":
        assert lost_seats(run(f"{SUNDAY} {mode} {words}").out) == {"sat": seats}
    assert shop.lookup("sat").stock == free + seats


def test_other_rooms_are_named_before_the_question(shop, run, monkeypatch, capsys):
    """They are on standard error, like the question."""
    two_days(shop)
    seen = []
    monkeypatch.setattr("sys.stdin", stdin := io.StringIO())
    stdin.isatty, stdin.readline = lambda: True, lambda: seen.append(capsys.readouterr()) or "no"
    run(SUNDAY, 2)
    assert lost_seats(seen[0].err) == {"sat": 11}


@pytest.mark.parametrize("words", ["--dry-run", "--yes"])
def test_other_rooms_stay_out_of_the_json(shop, run, words):
    """The warning goes to standard error."""
    two_days(shop)
    output = run(f"{SUNDAY} --json {words}", parse=False)
    assert len(json.loads(output.out)["orders"]) == 3
    assert lost_seats(output.err) == {"sat": 11}


def test_a_repeat_counts_only_the_seats_that_are_left(shop, run):
    """The interrupted run has named all of them before its first write."""

    def interrupt():
        raise KeyboardInterrupt

    two_days(shop)
    shop.after = [interrupt]
    assert lost_seats(run(f"{SUNDAY} --yes", 130)) == {"sat": 11}
    assert lost_seats(run(f"{SUNDAY} --yes")) == {"sat": 9}
    assert "warning" not in run(f"{SUNDAY} --yes")


def test_a_pass_alone_names_all_its_rooms(shop, run):
    """The seats of tickets that stay are not counted."""
    two_days(shop)
    assert lost_seats(run("cancel-item family --dry-run")) == {"sat": 4, "sun": 3}


def test_no_warning_without_another_room(shop, run):
    """Every room is named, or the ticket has one room and goods."""
    two_days(shop)
    for words in f"{SUNDAY} sat", "cancel-item sunday", "cancel-item family --holds-only":
        assert "warning" not in run(f"{words} --dry-run")


def test_free_items_with_a_stock_are_no_rooms(shop, run):
    """Only a capacity makes a room."""
    two_days(shop, "stock")
    assert "warning" not in run(f"{SUNDAY} --dry-run")


def test_free_goods_beside_a_room_are_no_room(shop, run):
    """An included lunch has a stock and no price."""
    two_days(shop)
    shop.create_item("lunch", price=0, stock=50)
    shop.create_item("catered", price=1000, stock=40, uses={"sat": 1, "lunch": 1})
    shop.place_order({"catered": 2})
    assert "warning" not in run("cancel-item catered --dry-run")


def test_a_lost_room_does_not_stop_the_cancellation(shop, run, monkeypatch):
    """A recovery can lose an item that a ticket uses."""
    two_days(shop)
    lookup = shop.lookup
    monkeypatch.setattr(shop, "lookup", lambda item: lookup("lost" if item == "sat" else item))
    run(f"{SUNDAY} --yes")
    assert shop.live() == [("confirmed", {"cap": 1})]
