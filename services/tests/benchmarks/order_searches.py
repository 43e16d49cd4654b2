"""The rows of the benchmark `features` for order searches, and for their index."""

import statistics
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from itertools import batched
from threading import Event
from typing import Final

import psutil

from emporium.lab.cluster.local import LocalCluster
from emporium.local.folder import StoreFolder
from tests.benchmarks.features.sale import RARE
from tests.benchmarks.features.session import Result, Row, Session, expect, once, typical
from tests.benchmarks.features.store import PATIENCE_S
from tests.support.waiting import eventually

GUESTS, BATCH = 500, 25  # the staff page asks for 25 seats at a time
PAUSE_S: Final = 0.02  # between the purchases of a steady buyer
NOBODY: Final = "no such customer"


def searcher(session: Session, wanted: int, **filters: object) -> Callable[[], None]:
    """A search that reads all its pages, which must have `wanted` orders."""

    def search() -> None:
        with session.store.connect() as connection:
            expect(connection.count("orders", **filters), wanted)

    return search


def select(session: Session, condition: str, *values: object) -> tuple[int, float]:
    """The number of rows that SQLite finds, and its time."""
    query = partial(session.database.execute, f"SELECT * FROM orders WHERE {condition}", values)  # noqa: S608
    return len(query().fetchall()), typical(lambda: query().fetchall())


def by(column: str, value: str, session: Session) -> Result:
    """Search for an item, a state or a reference, after the index is built."""
    found, baseline_s = select(session, f"{column} = ?", value)
    search = searcher(session, found, **{column: value})
    search()
    return Result(typical(search), baseline_s)


def rare_item_command(session: Session) -> Result:
    """`emporium orders --item`, which also checks that the item exists."""
    run = partial(session.store.run, "orders")
    return Result(typical(partial(run, "--item", RARE)), typical(run))


def guest_list(session: Session) -> Result:
    """The staff page's requests for the guests of 500 seats."""
    seats = session.sale.seats[:GUESTS]
    condition = f"state = 'confirmed' AND item IN ({', '.join('?' * len(seats))})"
    guests, baseline_s = select(session, condition, *seats)

    def read() -> None:
        with session.store.connect() as connection:
            count = partial(connection.count, "orders", state="confirmed", limit=BATCH + 1)
            batches = batched(seats, BATCH, strict=False)
            expect(sum(count(item=",".join(each)) for each in batches), guests)

    read()
    return Result(typical(read), baseline_s)


def customer_part(session: Session) -> Result:
    """A search that no index serves."""
    _, baseline_s = select(session, "customer LIKE ?", f"%{NOBODY}%")
    return Result(session.shared("scan", searcher(session, 0, q=NOBODY)), baseline_s)


def scan_in_a_sale(session: Session) -> Result:
    """The same search beside a steady buyer."""
    search = searcher(session, 0, q=NOBODY)
    idle_s = session.shared("scan", search)
    _, alone = _beside_buyer(session, partial(Event().wait, 1))
    seconds, beside = _beside_buyer(session, search)
    return Result(seconds, idle_s, f"a buyer alone has {alone}, and beside the search {beside}")


def _beside_buyer(session: Session, work: Callable[[], object]) -> tuple[float, str]:
    """The time of `work`, and the latencies of a buyer who orders meanwhile."""
    done, latencies = Event(), list[float]()

    def buy() -> None:
        with session.store.connect() as connection:
            purchase = partial(connection.send, "/v1/orders", {"item": "probe", "quantity": 1})
            while not latencies or not done.wait(PAUSE_S):
                latencies.append(1_000 * once(purchase))

    with ThreadPoolExecutor(1) as pool:
        buying = pool.submit(buy)
        try:
            seconds = once(work)
        finally:
            done.set()
        buying.result()
    return seconds, f"p50 {statistics.median(latencies):.1f} ms and max {max(latencies):.0f} ms"


def first_search(session: Session) -> Result:
    """The search that builds the index. No other search may have run at this leader."""
    database, (wanted, _) = session.database, select(session, "item = ?", RARE)
    columns = "item", "state", "reference"
    create = "".join(f"CREATE INDEX by_{each} ON orders ({each});" for each in columns)
    baseline_s = once(partial(database.executescript, create))
    database.executescript("".join(f"DROP INDEX by_{each};" for each in columns))
    before = _order_memory(session)
    seconds = once(searcher(session, wanted, item=RARE))
    grown = (_order_memory(session) - before) / 2**20
    return Result(seconds, baseline_s, f"the order replicas' memory changed by {grown:+.1f} MiB")


def after_failover(session: Session) -> Result:
    """The first search at a new order leader. The old leader stays down."""
    session.store.run("kill", "order-leader")
    eventually(lambda: session.store.responds("/v1/orders?limit=1"), "a new leader", PATIENCE_S)
    return first_search(session)


def _order_memory(session: Session) -> int:
    """The bytes of anonymous memory of the order replicas' processes."""
    members = LocalCluster.running(StoreFolder(session.store.data)).members()
    roots = [psutil.Process(each.pid) for each in members if each.role == "order" and each.pid]
    used = [each.memory_info() for root in roots for each in (root, *root.children(recursive=True))]
    return sum(each.rss - each.shared for each in used)


_SCAN: Final = "SQLite without an index"
_BUILD: Final = "SQLite builds three indexes"
ROWS: Final = (
    Row("first-search", _BUILD, None, first_search),
    Row("guest-list", _SCAN, 10, guest_list),
    Row("rare-item", _SCAN, 1, partial(by, "item", RARE)),
    Row("rare-item-command", "orders without a filter", None, rare_item_command),
    Row("cancelled", _SCAN, 10, partial(by, "state", "cancelled")),
    Row("held", _SCAN, 10, partial(by, "state", "held")),
    Row("reference", _SCAN, None, partial(by, "reference", f"pi_{1:024}")),
    Row("customer-part", _SCAN, None, customer_part),
)
IN_A_SALE: Final = Row("scan-in-a-sale", "customer-part", None, scan_in_a_sale)
FAILOVER: Final = Row("search-after-failover", _BUILD, None, after_failover)
