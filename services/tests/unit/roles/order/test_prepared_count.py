"""The count of earlier orders that precedes feature levels 6 and 7."""

import random
from itertools import count

import pytest

from emporium.core.contracts.messages.level_preparation import COMPLETE, PrepareCount
from emporium.core.ledger import live_orders
from tests.support.in_memory import wired_shop
from tests.support.in_memory.wired_shop import cancel, cart, confirm
from tests.unit.roles.order.test_capacity import seats, venue
from tests.unit.roles.order.test_conference import HALL, change, replacing


@pytest.fixture(autouse=True)
def short_counts(monkeypatch):
    """A request counts three rows."""
    monkeypatch.setattr(live_orders, "STEP_ROWS", 3)


def finalized_sale(level, seed, prepare_every):
    """A catalog whose orders kept changing while it counted them."""
    shop, draw = venue(level=level), random.Random(seed)
    for number in range(1, 31):
        item, earlier = draw.choice(["vip", "regular"]), draw.randint(1, number)
        shop.ask(cart((item, draw.randint(1, 2)), hold_seconds=draw.choice([0, 1, 900])))
        shop.ask(draw.choice([cancel(earlier), confirm(earlier), replacing(earlier, (item, 1))]))
        if number % prepare_every == 0:
            shop.operate(PrepareCount())
            shop.operate(PrepareCount())
        change(shop, **{item: {"uses": draw.choice([(), HALL, (("hall", 2),)])}})
        shop.wait(300)
    shop.set_level(7)
    return shop.state


@pytest.mark.parametrize("seed", range(2))
@pytest.mark.parametrize("level", [5, 6])
def test_the_state_after_an_upgrade_is_the_same_however_many_orders_were_scanned_in_advance(
    level, seed, monkeypatch
):
    """The digest covers the ledger's rows."""
    digests = set()
    for prepare_every in 1, 3, 99:
        monkeypatch.setattr(wired_shop, "_keys", count())
        digests.add(finalized_sale(level, seed, prepare_every).digest())
    assert len(digests) == 1


def test_a_catalog_replica_that_scanned_the_ledger_as_a_follower_reads_only_newer_rows_to_upgrade(
    monkeypatch,
):
    shop, read = venue(level=5), []
    shop.race(*[cart(("regular", 1), ("vip", 1)) for _ in range(9)])
    change(shop, vip={"uses": HALL})
    shop.catalog.context.leading = False
    assert [shop.operate(PrepareCount()).percent for _ in range(4)] == [25, 50, 75, COMPLETE]
    shop.catalog.context.leading = True
    shop.operate(wired_shop.edit("vip", price=1))
    after = shop.state.rows.after
    monkeypatch.setattr(shop.state.rows, "after", lambda *at: read.append(at[0]) or after(*at))
    shop.set_level(7)
    assert (min(read), seats(shop)) == (12, (31, 9, 0))
    assert shop.operate(PrepareCount()).percent == COMPLETE
