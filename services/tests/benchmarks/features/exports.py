"""Rows that read all orders: exports, whole lists, the feed and its consumer."""

import csv
import io
import json
from functools import partial
from typing import Final

from tests.benchmarks.features.session import COLUMNS, Result, Row, Session, expect, once, typical
from tests.benchmarks.order_searches import searcher

_ALL: Final = "SELECT * FROM orders"
_CLIENT: Final = """
import os, sys, time
from emporium import Client
with Client(sys.argv[1], token=os.environ["TOKEN"]) as store:
    began = time.perf_counter()
    print(sum(1 for _ in getattr(store, sys.argv[2])()), time.perf_counter() - began)
"""


def _total(session: Session) -> int:
    return int(session.database.execute("SELECT count(*) FROM orders").fetchone()[0])


def _csv_s(session: Session) -> float:
    database = session.database
    return session.shared(
        "csv", lambda: csv.writer(io.StringIO()).writerows(database.execute(_ALL))
    )


def _json_s(session: Session) -> float:
    rows = partial(session.database.execute, _ALL)
    return session.shared(
        "json", lambda: json.dumps([dict(zip(COLUMNS, each, strict=True)) for each in rows()])
    )


def export(session: Session) -> Result:
    """`emporium export`."""
    return Result(typical(partial(session.store.run, "export", "exported")), _csv_s(session))


def orders_csv(session: Session) -> Result:
    """A download of `/v1/orders.csv`, which has one row per order. Some commits send pages."""
    total = _total(session)

    def download() -> None:
        with session.store.connect() as connection:
            read = connection.send("/v1/orders.csv").count(b"\n") - 1
            while read < total:
                expect(rows := connection.send(f"/v1/orders.csv?after={read}").count(b"\n"), 1)
                read += rows

    return Result(typical(download), _csv_s(session))


def orders_http(session: Session) -> Result:
    """All pages of `/v1/orders`."""
    return Result(typical(searcher(session, _total(session))), _json_s(session))


def with_client(method: str, session: Session) -> Result:
    """A method of the checkout's `Client`, without the start of its process."""
    store = session.store
    found, seconds = store.python("-c", _CLIENT, store.address, method, TOKEN=store.token).split()
    expect(int(found), _total(session))
    return Result(float(seconds), _json_s(session))


def _events_s(session: Session) -> float:
    total = _total(session)
    return session.shared("events", lambda: expect(session.store.run("events").count("\n"), total))


def events(session: Session) -> Result:
    """`emporium events`."""
    return Result(_events_s(session), _json_s(session))


def consumer(session: Session) -> Result:
    """The example shop's consumer, from the start of the feed."""
    store = session.store
    program = store.checkout / "docs" / "ticket_sale" / "consumer.py"
    variables = {"FRONTENDS": store.address, "READ_TOKEN": store.token}
    return Result(
        once(partial(store.python, program, "guests.db", **variables)), _events_s(session)
    )


_CSV, _JSON = "CSV from SQLite", "JSON from SQLite"
ROWS: Final = (
    Row("export", _CSV, 9, export),
    Row("orders-csv", _CSV, 5, orders_csv),
    Row("orders-http", _JSON, 5, orders_http),
    Row("orders-client", _JSON, 5, partial(with_client, "orders")),
    Row("feed-client", _JSON, 5, partial(with_client, "events")),
    Row("events", _JSON, 5, events),
    Row("consumer", "events", 1.3, consumer),
)
