"""An archive whose times go back, because cluster time was a year ahead and was reset."""

import pytest

from emporium.admin.archive.survey import survey
from emporium.admin.backup.object_store import open_target
from emporium.local.errors import LocalError
from tests.support.in_memory.archived_shop import HOUR, START, Shop, contents, damage, restored

YEAR = 365 * 24 * HOUR


@pytest.fixture
def objects(tmp_path):
    """An empty archive."""
    with open_target(str(tmp_path / "archive")) as found:
        yield found


@pytest.fixture
def restore(objects, tmp_path_factory):
    """Returns the restored catalog."""
    return lambda *said, **choice: restored(objects, tmp_path_factory.mktemp("r"), *said, **choice)


def repaired_shop(sell):
    """Order N is placed after N seconds. Orders 3 and 4 are dated a year later."""
    shop = Shop()
    sell(shop)
    shop.now += YEAR
    sell(shop)
    shop.shift_clock(-YEAR)
    sell(shop)
    return shop


@pytest.mark.parametrize("one_object", [True, False])
def test_until_keeps_the_misdated_orders_before_that_time(objects, restore, one_object):
    """A time before the reset omits them."""
    shop = repaired_shop(lambda s: s.sell(2, 60) if one_object else s.sell_and_archive(objects, 2))
    assert shop.archiver(objects).sync()
    whole = restore()
    assert (contents(whole), whole.cluster_time) == (contents(shop.state), START + 6_000)
    orders = [restore(until=START + 1000 * seconds).ledger.orders for seconds in range(1, 7)]
    assert orders == [1, 2, 2, 4, 5, 6]


def test_a_lost_object_does_not_hide_the_reset(objects, restore):
    """The restore fails instead of ending where the time jumped."""
    archiver = repaired_shop(lambda s: s.sell_and_archive(objects, 2)).sell_and_archive(objects)
    damage(objects, archiver.history.ledger.key(5))
    with pytest.raises(LocalError, match="is missing"):
        restore(until=START + 5_000)
    assert restore([], until=START + 2_000).ledger.orders == 2


@pytest.mark.parametrize("shift", [-YEAR, YEAR])
def test_markers_and_retention_count_elapsed_time(objects, shift):
    """There is a base backup every day, which is kept for two days after its successor."""
    shop, counts, hours = Shop(), [], set()
    archiver = shop.sell_and_archive(objects)
    for day in range(5):
        shop.now += 24 * HOUR
        shop.shift_clock(shift * (day > 1))
        shop.sell()
        assert not shop.maintained(archiver).problem
        counts.append(list(archiver.history.bases()))
        (marker,) = archiver.history.markers()
        hours.add(marker.rpartition("/")[0])
    assert ([*map(len, counts)], len(hours)) == ([1, 2, 3, 3, 3], 5)
    (tip,) = survey(objects).tips.values()
    assert tip.complete_until == shop.now + shift


def test_histories_keep_their_order(objects, restore):
    """The store was restored once before the reset, and once after it."""
    first = Shop()
    first.sell()
    first.now += YEAR
    first.sell_and_archive(objects)
    second = Shop("b", first.now + HOUR, restore())
    second.sell_and_archive(objects)
    second.shift_clock(-YEAR)
    second.sell_and_archive(objects)
    assert restore(until=second.now - YEAR).ledger.orders == 4
    third = Shop("c", second.now + HOUR, restore())
    assert not third.maintained(third.sell_and_archive(objects)).problem
    assert contents(restore()) == contents(third.state)
