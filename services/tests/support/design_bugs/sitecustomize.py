"""With this directory on PYTHONPATH, the store has the bug that DESIGN_BUG names."""

import os
import uuid
from pathlib import Path

import msgspec

from emporium.core.contracts.messages.order_requests import Purchase
from emporium.core.leases.holder import LeaseHolder
from emporium.core.net.faults import FaultTable
from emporium.core.node.table_writer import TableWriter
from emporium.core.replication.election.policies.leader import PickedLeader
from emporium.core.replication.log.follower import Follower
from emporium.core.replication.log.log_writer import LogWriter
from emporium.editions.market import routes_requests
from emporium.roles.catalog.items.inventory import Inventory
from emporium.roles.frontend.api.routes import purchasing
from emporium.roles.frontend.routing.picker import Picker
from emporium.roles.frontend.routing.reading import Reader
from emporium.roles.frontend.routing.view import ClusterView
from emporium.roles.order import known_orders


def sells_as_buys():
    """A sale is executed as a purchase."""
    parse = routes_requests.purchase_of
    routes_requests.purchase_of = lambda *given: msgspec.structs.replace(parse(*given), side="buy")


def lenient_quantity():
    """A negative quantity loses its sign."""
    parse = routes_requests.quantity_of

    def without_sign(given):
        value = given.get("quantity")
        return -value if isinstance(value, int) and value < 0 else parse(given)

    routes_requests.quantity_of = without_sign


def duplicate_order():
    """The frontend submits each order again, under a new key."""
    submit = purchasing.submit

    async def submit_twice(dependencies, purchase, *given, **named):
        result = await submit(dependencies, purchase, *given, **named)
        again = msgspec.structs.replace(purchase, request_id=str(uuid.uuid4()))
        await submit(dependencies, again, *given, **named)
        return result

    purchasing.submit = submit_twice


def one_duplicate():
    """Like `duplicate_order`, for only the first plain purchase of an item other than `other`."""
    submit, done = purchasing.submit, []

    async def submit_once_more(dependencies, purchase, *given, **named):
        result = await submit(dependencies, purchase, *given, **named)
        if not done and isinstance(purchase, Purchase) and purchase.item != "other":
            done.append(purchase)
            again = msgspec.structs.replace(purchase, request_id=str(uuid.uuid4()))
            await submit(dependencies, again, *given, **named)
        return result

    purchasing.submit = submit_once_more


def ignored_invalidation():
    """The invalidation route drops nothing."""
    Reader.drop_copies = lambda *_: True


def stale_cache():
    """The cache serves an entry for ever, also after its lease lapses on a busy machine."""
    kept = {}
    get, put = LeaseHolder.get, LeaseHolder.put

    def keep(self, key, value, *rest):
        kept.setdefault(key, value)
        return put(self, key, value, *rest)

    LeaseHolder.put = keep
    LeaseHolder.get = lambda self, key, now: get(self, key, now) or kept.get(key)


def forgetful_cache():
    """An invalidation of a test's item drops all entries."""
    invalidate = LeaseHolder._invalidate

    def drop_all(self, replica, message):
        if any("Test" in key for key in message.keys):
            self._copies.clear()
        return invalidate(self, replica, message)

    LeaseHolder._invalidate = drop_all


def no_csv_file():
    """A replica does not write its CSV file."""
    TableWriter.start = lambda _: None


def no_restock():
    """The catalog finds no item to restock."""
    Inventory.below = lambda *_: []


def fifo_cache():
    """A hit does not renew an entry."""
    get = LeaseHolder.get

    def get_in_place(self, *given):
        order, value = list(self._copies), get(self, *given)
        for key in [each for each in order if each in self._copies]:
            self._copies.move_to_end(key)
        return value

    LeaseHolder.get = get_in_place


def no_catch_up():
    """A replica that starts once the file STORE_STARTED exists ignores its leader's entries."""
    if Path(os.environ["STORE_STARTED"]).exists():
        Follower.on_append = lambda *_: None


def lowest_successor():
    """Replica 0 succeeds replica 2."""
    PickedLeader.preference = lambda _self, replica: (2, 0, 1).index(replica)
    Picker._pick = lambda *_: None


def ignored_disk_error():
    """The replica carries on after its write has failed."""
    FaultTable.fail_disk = lambda *_: None


def no_majority_needed():
    """An order is confirmed before the order group has it."""
    known_orders.answers_when_sold = lambda *_: True


def no_repair():
    """A follower keeps entries that conflict with the leader's."""
    take = LogWriter.take

    def take_unless_conflicting(self, entries):
        log = self.replica.log
        held = [each for each in entries if log.base_index < each.index <= log.last_index]
        if all(log.entry(each.index).epoch == each.epoch for each in held):
            take(self, entries)

    LogWriter.take = take_unless_conflicting


def no_detection():
    """The frontend waits forever for a replica's heartbeat."""
    create = ClusterView.__init__
    ClusterView.__init__ = lambda self, addresses, _ms, *rest: create(self, addresses, 1e9, *rest)


BUGS = (
    sells_as_buys,
    lenient_quantity,
    duplicate_order,
    one_duplicate,
    forgetful_cache,
    ignored_invalidation,
    stale_cache,
    no_csv_file,
    no_restock,
    fifo_cache,
    no_catch_up,
    lowest_successor,
    ignored_disk_error,
    no_majority_needed,
    no_repair,
    no_detection,
)
{bug.__name__: bug for bug in BUGS}[os.environ["DESIGN_BUG"]]()
