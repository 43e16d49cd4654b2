"""`verify` checks the item counts that running replicas report."""

from emporium.admin.inspect.digests import Digest
from emporium.admin.inspect.verify import wrong_counts


def state(name, sales, **changes):
    """A replica that has applied this many sales of the only item."""
    role = name.partition("-")[0]
    counts = {"bought": sales, "sold_back": 0}
    if role == "catalog":
        counts |= {"initial": 100, "restocked": 0, "stock": 100 - sales}
    return Digest(name, role, sales, "digest", sales, "chain", {"1": counts | changes})


def named(*digests):
    return sorted(error.partition(",")[0] for error in wrong_counts(digests))


def test_stock_is_conserved_at_each_catalog_replica():
    assert named(state("catalog-0", 5), state("catalog-1", 4, stock=97)) == ["catalog-1"]


def test_the_groups_are_compared_only_at_the_same_ledger_length():
    """An error is listed once, however many order replicas show it."""
    catalogs = state("catalog-0", 5), state("catalog-1", 6)
    assert named(*catalogs, state("order-0", 5), state("order-1", 3)) == []
    orders = (state(name, 5, bought=4) for name in ("order-0", "order-1"))
    assert named(*catalogs, *orders) == ["catalog-0"]
