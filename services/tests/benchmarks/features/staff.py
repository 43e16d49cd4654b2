"""Rows for the staff's other work: help, previews, releasing holds and calling off an item."""

import json
from functools import partial
from typing import Final

from emporium.local.layout import HOST
from emporium.local.ports import free_base
from tests.benchmarks import order_searches
from tests.benchmarks.features.sale import ROOM, SHOWS, cancel, rush
from tests.benchmarks.features.session import Result, Row, Session, expect, once, typical
from tests.benchmarks.features.store import PATIENCE_S
from tests.support.processes.ticket_shop import TicketShop
from tests.support.waiting import eventually

CONNECTIONS: Final = 32


def option(name: str, session: Session) -> Result:
    """`emporium --help` or `emporium --version`."""
    run = session.store.run
    baseline_s = session.shared("items --help", partial(run, "items", "--help"))
    return Result(typical(partial(run, name)), baseline_s)


def _preview(session: Session, body: object) -> Result:
    seats = len(session.sale.seats)
    with session.store.connect() as connection:
        count = partial(connection.count, "items", topic="seats", limit=1_000)
        baseline_s = session.shared("seats", lambda: expect(count(), seats))
        return Result(typical(partial(connection.send, "/v1/item-preview", body)), baseline_s)


def resize_room(session: Session) -> Result:
    """Preview a larger capacity of the seated room."""
    return _preview(session, {"change": [{"item": ROOM, "capacity": 3 * len(session.sale.seats)}]})


def add_seat(session: Session) -> Result:
    """Preview one more seat."""
    seat = {"item": "new-seat", "price": 3_000, "stock": 1, "uses": {ROOM: 1}}
    return _preview(session, {"create": [seat]})


def release_holds(session: Session) -> Result:
    """The example shop's command. The holds have no payment page, so they stay."""
    store, port = session.store, free_base(HOST, [0])
    programs = store.checkout / "docs" / "ticket_sale"
    settings = dict.fromkeys(("KEY_SECRET", "WEBHOOK_SECRET", "STRIPE_KEY"), "benchmark") | {
        "FRONTENDS": store.address,
        "SELL_TOKEN": store.token,
        "CURRENCY": "eur",
        "SHOP_URL": f"http://{HOST}:{port}",
        "STRIPE_API": f"http://{HOST}:{port}",
    }
    flask = "-m", "flask", "--app"
    command = partial(store.python, *flask, programs / "backend.py", **settings)
    holds, _ = order_searches.select(session, "state = 'held'")
    baseline_s = order_searches.by("state", "held", session).seconds
    serve = programs / "fake_stripe.py", "run", "--port", str(port)
    with store.spawn(*flask, *serve, **settings) as stripe:
        try:
            eventually(partial(TicketShop.listens, port), "the fake of Stripe", PATIENCE_S)
            seconds = typical(lambda: expect(command("release-holds").count("\n"), holds))
            start_s = typical(partial(command, "routes"))
            note = f"no hold has a payment page; any command of the shop takes {start_s:.2f} s"
            return Result(seconds, baseline_s, note)
        finally:
            stripe.kill()


def cancel_item(session: Session) -> Result:
    """`emporium cancel-item`. The baseline cancels as many orders of another item."""
    store, (show, other) = session.store, SHOWS
    with store.connect() as connection:
        numbers = [each["number"] for each in connection.listed("orders", item=other)]
    baseline_s = once(partial(rush, store, cancel, numbers, CONNECTIONS))

    def call_off() -> None:
        report = json.loads(store.run("cancel-item", show, "--yes", "--json"))
        expect(len(report["refunds"]), len(numbers))

    return Result(once(call_off), baseline_s, f"a repeated run takes {once(call_off):.2f} s")


_LISTING: Final = "listing as many items"
ROWS: Final = (
    Row("help", "items --help", 1.3, partial(option, "--help")),
    Row("version", "items --help", 1.3, partial(option, "--version")),
    Row("preview-resize", _LISTING, 2, resize_room),
    Row("preview-seat", _LISTING, 2, add_seat),
    Row("release-holds", "held", 10, release_holds),
)
CANCEL_ITEM: Final = Row("cancel-item", f"on {CONNECTIONS} connections", 4, cancel_item)
