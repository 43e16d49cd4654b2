"""The SDK, the shop commands and the import against a store of the edition `shop`."""

import asyncio
import json

import pytest

from emporium import AsyncClient, Client, Line, Refused, RejectedError
from emporium.admin.importing.item_import import MAX_BATCH_ITEMS, ItemImport
from emporium.editions.item_files import reader
from emporium.editions.item_files.options import ReadOptions
from emporium.lab.cluster.local import LocalCluster
from emporium.local.folder import write_json

ITEMS = "id,price,stock,on_sale,limit_per_customer\nticket,45,50,,2\nposter,5,50,,\nlater,1,1,no,\n"


@pytest.fixture(scope="module")
def store():
    """A shop with public items, and one process for each role."""
    counts = {"frontend": 1, "cache": 0, "catalog": 1, "order": 1}
    with LocalCluster.fresh(
        counts,
        items=ITEMS,
        edition="shop",
        cache_mode="off",
        faults=False,
        settings=(("PRIVATE", "false"),),
    ) as cluster:
        write_json(cluster.folder.store_file, {"edition": "shop", "catalog": 1, "order": 1})
        yield cluster


@pytest.fixture
def client(store):
    """A client with the operator token."""
    with Client(store.frontends(), token=store.operator_token()) as operator:
        yield operator


@pytest.fixture
def run(run, store):
    """Runs a command, and returns its output or, if it must fail, its errors."""

    def command(line, code=0):
        output = run(*line.split(), data=None if "--url" in line else store.folder.root, code=code)
        return output.err if code else json.loads(output.out) if "--json" in line else output.out

    return command


def feed_from_now(client):
    """An iterator at the end of the feed."""
    feed = client.events()
    list(feed)
    return feed


def test_a_hold_is_confirmed_and_cancelled(store, client):
    """The order's key does not replace a token, and a retry sees the current state."""
    feed, cart = feed_from_now(client), [Line("poster", 1, 500), ("ticket", 2), ("poster", 2)]
    held = client.place_order(cart, "a&b é", 600)
    assert (held.state, held.total, client.lookup("poster").held) == ("held", 10500, 3)
    for action in (client.confirm, client.cancel):  # as after a restore that reused the number
        assert action(held.number, "the-key-of-a-lost-order").reason == "unknown_order"
    assert client.order(held.number).state == "held"
    with Client(store.frontends()) as visitor:
        assert visitor.cancel(held.number).reason == visitor.buy("poster").reason == "unauthorized"
        assert visitor.confirm(held.number, held.request_id).reason == "unauthorized"
    assert client.confirm(held.number, held.request_id).state == "confirmed"
    assert client.cancel(held.number).state == client.cancel(held.number).state == "cancelled"
    late = client.confirm(held.number)
    assert (late.reason, late.state) == ("order_state", "cancelled")
    again = client.place_order(cart, "a&b é", 600, held.request_id)
    assert (again.number, again.state, again.repeated) == (held.number, "cancelled", True)
    assert client.purchase(held.request_id).state == "cancelled"
    assert [each.lines for each in client.orders(customer="a&b é")] == [held.lines]
    assert [each.type for each in feed] == ["order.held", "order.confirmed", "order.cancelled"]
    assert client.read_events(feed.cursor, wait_s=0.05) == ([], feed.cursor)


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        (Line("ticket", 1, 1), {"reason": "price_changed", "price": 4500}),
        (Line("ticket", 3), {"reason": "customer_limit", "limit": 2}),
        (Line("later"), {"reason": "not_on_sale"}),
        (Line("absent"), {"reason": "unknown_item"}),
    ],
)
def test_a_rejection_names_its_line(client, line, expected):
    """The limit and `on_sale` come from the store's initial item file."""
    outcome = client.place_order([Line("poster"), line], "bo")
    assert {name: getattr(outcome, name) for name in expected} == expected
    assert (outcome.line, outcome.item) == (1, line.item)


def test_item_writes_change_what_buy_may_do(client):
    """Each rejection has its own reason."""
    client.create_item("cap", price=1, stock=2, title="Red cap", on_sale=False)
    assert client.buy("cap").reason == "not_on_sale"
    client.change("cap", on_sale=True, limit_per_customer=1)
    assert client.buy("cap").reason == "customer_required"
    client.change("cap", limit_per_customer=0)
    assert client.buy("cap").state == "confirmed"
    assert client.place_order({"cap": 2}).available == 1
    assert client.cancel(999).reason == "unknown_order"
    with pytest.raises(RejectedError) as raised:
        client.create_items({"item": each, "price": 1, "stock": 1} for each in ("red-cap", "cap"))
    assert (raised.value.reason, raised.value.item) == ("item_exists", "cap")
    assert [each.item for each in client.search("CAP red")] == ["cap"]


def test_commands_run_a_sale_locally_and_remotely(store, run, monkeypatch):
    """Each token allows only its own commands."""
    url = f"--url {store.frontends()[0]}"
    sell = f"{url} --token-file {store.folder.sell_token_file}"
    read = f"{url} --token-file {store.folder.read_token_file}"
    run("add-item mug --price 7.50 --stock 4 --no-on-sale")
    assert "mug" in run("buy mug", 1)
    run("edit-item mug", 2)
    assert "manage" in run(f"edit-item mug --on-sale {sell}", 1)
    monkeypatch.setenv("EMPORIUM_SELL_TOKEN_FILE", str(store.folder.sell_token_file))
    monkeypatch.setenv("EMPORIUM_MANAGE_TOKEN_FILE", str(store.folder.token_files["manage"]))
    run(f"edit-item mug --on-sale {url}")
    monkeypatch.delenv("EMPORIUM_MANAGE_TOKEN_FILE")
    monkeypatch.delenv("EMPORIUM_SELL_TOKEN_FILE")
    assert "7.50" in run("buy mug@7", 1)
    for command in ("buy mug", "restock mug 1", "upgrade status"):
        assert "--token-file" in run(f"{command} {url}", 1)
        assert str(store.folder.read_token_file) in run(f"{command} {read}", 1)
    marked = f"\ufeff{store.operator_token()}\r\n"  # as `read_text` returns it
    with Client(store.frontends(), token=marked) as client:
        assert client.get("/v1/access")["token"] == "operator"
    order = run(f"buy mug:2@7.50 poster --customer cy --hold 600 --json {sell}")
    number = order["number"]
    assert [each["held"] for each in run(f"items --search mug --json {url}")] == [2]
    for listing in ("orders --last 1", f"orders --customer cy {read}", f"orders {number}"):
        assert {"20.00", "held", "cy"} <= set(run(listing).split())
    run(f"cancel {number} --key the-key-of-a-lost-order {sell}", 1)
    assert "--key" in run(f"confirm {number} {sell}", 1)
    assert "--replaces-request-id" in run(f"buy mug --replaces {number} {sell}", 1)
    run(f"confirm {number} --key {order['request_id']} {sell}")
    run(f"cancel {number}")
    assert "cancelled" in run(f"confirm {number}", 1)
    assert "order.cancelled" in run(f"events {read}").splitlines()[-1]


def test_an_import_writes_once_and_only_a_valid_file(client, run, tmp_path):
    """A dry run, a second run and the store's own export write no events."""
    path, feed = tmp_path / "items.csv", feed_from_now(client)
    rows = "sku,title,price,stock\n" + "".join(f"i{n},=Item {n},2,9\n" for n in range(600))
    path.write_text(rows + "last,Last,soon,1\n")
    assert ":602:" in run(f"import {path}", 1)
    path.write_text(rows)
    assert "i0" in run(f"import {path} --dry-run")
    assert not list(feed)
    assert run(f"import {path} --json")["created"] == len(list(feed)) == 600
    client.buy("i1")
    client.place_order({"i2": 4}, hold_seconds=600)
    list(feed)
    assert run(f"import {path} --json")["stock_kept"] == 1
    run(f"export {tmp_path / 'export'}")
    run(f"import {next(tmp_path.glob('export/catalog*/*.csv'))} --set-stock --yes")
    assert not list(feed)
    run(f"import {path} --set-stock --yes")
    assert [(each.item.item, each.item.stock) for each in feed] == [("i1", 9)]


def importing(client, rows):
    """An import with `--set-stock`."""
    file = reader.parse("sku,price,stock,title\n" + rows, "file", ReadOptions(is_import=True))
    return ItemImport(client, file, set_stock=True)


@pytest.mark.parametrize(
    ("prefix", "title", "count"),
    [("s", "x", MAX_BATCH_ITEMS + 1), ("l", "字" * 500, 30)],
    ids=["count", "bytes"],
)
def test_an_interrupted_import_continues(client, prefix, title, count):
    """Each file exceeds one bound of a batch."""

    def interrupt(*_):
        raise KeyboardInterrupt

    rows = "".join(f"{prefix}{n},1,1,{title}\n" for n in range(count))
    first, second = importing(client, rows), importing(client, rows)
    with pytest.raises(KeyboardInterrupt):
        first.apply(first.plan(), interrupt)
    second.apply(second.plan(), print)
    assert 0 < len(second.written) == count - len(first.written)
    assert not second.plan().writes


def test_concurrent_writes_do_not_inflate_the_stock(client):
    """A sale stays sold, and another import's work is not repeated."""
    client.create_items({"item": each, "price": 100, "stock": 5} for each in ("sold", "twice"))
    job = importing(client, "sold,1,20,\ntwice,1,20,\nraced,1,20,\n")
    plan = job.plan()
    client.buy("sold", 2)
    other = importing(client, "twice,1,20,\nraced,1,20,\n")
    other.apply(other.plan(), print)
    job.apply(plan, print)
    assert [client.lookup(each).stock for each in ("sold", "twice", "raced")] == [18, 20, 20]


@pytest.mark.parametrize(
    ("command", "advice"),
    [
        ("load --seconds 1", "sell token"),
        ("client", "sell token"),
        ("heal", "--faults"),
        ("slow-disk order-0", "--faults"),
    ],
)
def test_demo_commands_explain_why_a_shop_rejects_them(run, command, advice):
    """They would otherwise count rejections, or report an unknown path."""
    assert advice in run(command, 1)


def test_an_invalid_request_is_not_worth_repeating(run, client):
    """The store rejects the sum of these lines, and a customer id that is a number."""
    assert "repeat" not in run(f"buy poster:600000 poster:600000 --key {'k' * 16}", 1)
    assert client.place_order({"poster": 1}, customer=0).reason == "malformed"


@pytest.mark.full
def test_a_thousand_async_orders_sell_exactly_the_stock(store, client):
    """The feed has each order once."""
    client.create_item("rush", price=1, stock=700)

    async def rush():
        async with AsyncClient(
            store.frontends(), token=store.operator_token(), deadline_s=120
        ) as shop:
            outcomes = await asyncio.gather(*(shop.place_order({"rush": 1}) for _ in range(1000)))
            return outcomes, [each.order async for each in shop.events() if each.order]

    outcomes, feed = asyncio.run(rush())
    sold = sorted(each.number for each in outcomes if not isinstance(each, Refused))
    assert len(sold) == 700
    assert sold == [each.number for each in feed if each.item == "rush"]
