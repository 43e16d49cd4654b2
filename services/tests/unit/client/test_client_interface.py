"""The clients' outcomes, errors and types, as a backend sees them."""

import inspect
import re
import subprocess
import sys
from functools import partial
from unittest.mock import Mock

import pytest

from emporium import AsyncClient, Client, ItemNotFoundError, NoAnswerError, RejectedError
from emporium import Client as BlockingClient
from emporium.client.responses import REJECTIONS
from emporium.core.contracts.messages.shop_requests import ORDER_STATES
from emporium.core.contracts.rules import attributes as _attributes
from emporium.lab.checkers.orders import in_full
from tests.support.fakes.fake_server import serve
from tests.support.fakes.gateway import forward, gateway
from tests.support.in_memory.frontend import TOKEN
from tests.support.in_memory.wired_frontend import WiredFrontend
from tests.support.repository import ROOT
from tests.unit.client.test_client_gateways import KEY


@pytest.fixture
def url():
    """A shop with one ticket."""
    with gateway(forward(WiredFrontend())) as address:
        with BlockingClient(address, token=TOKEN) as client:
            client.create_item("ticket", price=1, stock=1)
        yield address


def test_unwrap_raises_for_anything_but_an_order(url):
    """A decided outcome can be logged without its key."""
    with Client(url) as client, serve(lambda _: None) as broken, Client(broken) as unlucky:
        for order in (client.place_order({"ticket": 1}, request_id=KEY), client.purchase(KEY)):
            assert order.unwrap() is order and KEY not in repr(order)
        refused = client.buy("ticket")
        assert not refused and refused.request_id not in repr(refused)
        with pytest.raises(RejectedError, check=lambda error: error.reason == "out_of_stock"):
            refused.unwrap()
        with pytest.raises(NoAnswerError, check=lambda error: error.request_id == KEY):
            unlucky.buy("ticket", request_id=KEY, deadline_s=0).unwrap()


def test_unwrap_returns_an_order_without_stock_only_to_cancel():
    """A retry finds its order in any state, and the backend must not charge for it."""
    wired = WiredFrontend()
    with gateway(forward(wired)) as address, Client(address, token=TOKEN) as client:
        client.create_item("ticket", price=1, stock=2)
        hold = partial(client.place_order, {"ticket": 1}, hold_seconds=1, request_id=KEY)
        buy = partial(client.buy, "ticket", request_id=KEY[::-1])
        held, bought = hold().unwrap(), buy().unwrap()
        for _ in range(2):
            cancelled = client.cancel(bought.number).unwrap()
            assert in_full(cancelled) == in_full(client.order(bought.number))
        wired.wait(2_000)
        for ended in (hold(), buy(), client.order(bought.number), client.confirm(held.number)):
            with pytest.raises(RejectedError, check=lambda error: error.reason == "order_state"):
                ended.unwrap()


def test_an_unknown_item_has_its_own_error(url):
    """Every read of named items raises it."""
    with Client(url, token=TOKEN) as client:
        for read in (client.lookup, client.availability, client.revision):
            with pytest.raises(ItemNotFoundError):
                read("absent")


def test_a_revision_guards_one_change(url):
    """The same restock is rejected the second time."""
    with Client(url, token=TOKEN) as client:
        revision = client.revision("ticket")
        assert client.change("ticket", restock=1, if_revision=revision)["stock"] == 2
        with pytest.raises(RejectedError):
            client.change("ticket", restock=1, if_revision=revision)


def test_a_token_is_one_line(url):
    """The error does not show the token."""
    with Client(url, token=f"{TOKEN}\r\n") as client:
        assert client.orders() == []
    for token in (f"{TOKEN}\nsecond", f"“{TOKEN}”"):
        with pytest.raises(ValueError, check=lambda error: TOKEN not in str(error)):
            Client(url, token=token)


def test_an_attempt_is_never_repeated():
    """aiohttp would repeat a GET on a broken connection."""
    seen = []
    with serve(seen.append) as address, Client(address) as client:
        assert client.attempt("GET", "/v1/items")[0] is None
    assert len(seen) == 1


def test_both_clients_have_the_same_methods():
    """Their mocks are blocking and awaitable, respectively."""

    def methods(kind):
        names = [name for name in dir(kind) if name[0] != "_"]
        return {name: inspect.signature(getattr(kind, name)).parameters for name in names}

    assert methods(BlockingClient) == methods(AsyncClient)
    assert isinstance(Mock(spec=BlockingClient).buy("1"), Mock)
    assert inspect.iscoroutinefunction(AsyncClient.buy)


PROGRAM = """
from datetime import datetime
from emporium import *
async def use(shop: Client, other: AsyncClient, item: ReadItem, refused: Refused) -> None:
    order = shop.place_order([Line("a", 1, 5)], replaces=7, require_on_sale=True).unwrap()
    shop.change("a", uses={}, capacity="", sale_ends_at="", if_revision=shop.revision("a"))
    await other.create_item("a", price=1, capacity=5, uses={"b": 1}, sale_ends_at=datetime.now())
"""
MISTAKES = [
    'shop.place_order({"a": 1}, hold_second=60)',
    'await other.change("a", capacty=1)',
    'shop.orders(state="canceled")',
    'order.state == "canceled"',
    'refused.reason == "out-of-stock"',
    'shop.availability("a")[0].reason == "sold_out"',
    '[each.type == "order.canceled" async for each in other.events()]',
    'other.buy("a")',
]


@pytest.mark.full
def test_mypy_accepts_the_manual_and_every_attribute_but_no_mistake(tmp_path):
    """Declare a new attribute in client/_types.py, and in `ReadItem` or `Order`."""
    pytest.importorskip("mypy")  # `make test-lowest` has no linters
    uses = {
        "item.{}": _attributes.SHOWN_ITEM_ATTRIBUTES,
        "order.{}": _attributes.ORDER_ATTRIBUTES,
        'shop.create_item("a", price=1, {}=None)': _attributes.ITEM_ATTRIBUTES,
        'shop.change("a", {}=None)': _attributes.EDIT_ATTRIBUTES,
        "shop.place_order([], {}=None)": _attributes.EXTENDED_CART_ATTRIBUTES,
    }
    lines = [use.format(each.name) for use, attributes in uses.items() for each in attributes]
    lines += [f"order.state == {each!r}" for each in ORDER_STATES]
    lines += [
        f"refused.reason == {each.replace('-', '_')!r}"
        for each in REJECTIONS.keys() - {"not-found"}
    ]
    lines += [f"{each}  # type: ignore" for each in MISTAKES]  # --strict reports an unused one
    manual = (ROOT / "docs/selling/python-client.md").read_text("utf-8")
    programs = re.findall(r"(?s)```python\n(.*?)```", manual)
    programs.append(PROGRAM + "".join(f"    {each}\n" for each in lines))
    for number, program in enumerate(programs):
        (tmp_path / f"use_{number}.py").write_text(program)
    command = [sys.executable, "-m", "mypy", "--strict", "--follow-imports=silent", "."]
    subprocess.run(command, cwd=tmp_path, env={"MYPYPATH": str(ROOT / "services")}, check=True)
