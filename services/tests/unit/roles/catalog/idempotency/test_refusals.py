"""Rejected purchases are remembered for a day, and block no other purchase."""

import base64

import pytest

from emporium.core.contracts.messages.catalog_requests import (
    REASONS,
    SELL,
    ItemChanged,
    ItemMissing,
    StockTaken,
    TakeConflict,
    TakeRefused,
)
from emporium.core.contracts.messages.failures import Overloaded
from emporium.core.replication.wire import Unsupported
from emporium.roles.catalog.idempotency import outcomes as outcomes_module
from emporium.roles.catalog.idempotency.pages import PAGE_RECORDS
from emporium.roles.catalog.idempotency.refusals import COST_BYTES, KEEP_MS, MOST_AGED, Refusals
from tests.support.in_memory.catalog_data import START, change, open_catalog, take
from tests.support.in_memory.restarts import restarted
from tests.unit.roles.catalog.test_catalog_state import check_books, check_roundtrip, stock


@pytest.mark.full
def test_many_stored_rejections_block_neither_a_restock_nor_a_sale() -> None:
    state = open_catalog()
    for number in range(50_001):
        assert state.apply(3, take(f"r{number}", "3")).fact == TakeRefused("out_of_stock")
    assert isinstance(state.apply(4, change("c1", "3", None, 1)).fact, ItemChanged)
    assert state.apply(5, take("r0", "3")).fact == TakeRefused("out_of_stock")
    assert state.apply(6, take("r1", "3", 2)).fact == TakeConflict()
    assert isinstance(state.apply(7, take("e", "3")).fact, StockTaken)
    check_roundtrip(state)


def test_an_item_change_gets_a_retry_delay_if_the_idempotency_table_is_full(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The oldest change expires after a day."""
    monkeypatch.setattr(outcomes_module.Outcomes.__init__, "__defaults__", (1,))
    state = open_catalog()
    state.apply(3, change("c1", "3", None, 1))
    full = state.apply(4, change("c2", "3", None, 1, START + 1_000)).fact
    assert full == Overloaded(KEEP_MS - 1_000)
    late = state.apply(5, change("c2", "3", None, 1, START + KEEP_MS)).fact
    assert isinstance(late, ItemChanged)


def test_rejections_expire_oldest_first_and_each_counts_as_a_fixed_number_of_bytes() -> None:
    """Each rejection expires a day after it was added, and the digest ends as it began."""
    refusals = Refusals()
    empty = refusals.digest
    for number in range(100_000):
        refusals.add(f"r{number}", START + number, ("take", "1", 1, "buy"), "out_of_stock")
    assert refusals.cost_bytes == 100_000 * COST_BYTES
    for number in range(100_000):
        assert refusals.room_at(100_000 - number) == START + number + KEEP_MS
        refusals.age(START + number + KEEP_MS)
        assert len(refusals) == 99_999 - number
    assert (refusals.digest, refusals.room_at(1)) == (empty, 0)


def test_an_overfull_rejection_table_has_space_only_once_it_drops_below_its_limit() -> None:
    """If only the oldest counted, each expiry would admit every request that arrives before the
    deletion."""
    refusals = Refusals()
    for number in range(5):
        refusals.add(f"r{number}", START + number, ("take", "1", 1, "buy"), "out_of_stock")
    found = [refusals.room_at(most) for most in (6, 5, 3, 1)]
    assert found == [0, *(START + number + KEEP_MS for number in (0, 2, 4))]


def test_a_snapshot_rewrites_only_the_changed_first_and_last_pages_of_idempotency_tables() -> None:
    """This keeps snapshots of a full table cheap, including the first one after a restart."""
    state = open_catalog()
    for number in range(3 * PAGE_RECORDS):
        state.refusals.add(f"r{number}", START + number, ("take", "1", 1, "buy"), "out_of_stock")
        state.outcomes.add(
            f"c{number}", START + number, ("change", "9", 1, None), ItemMissing("9", 3)
        )
    stored = {name for name, _ in state.sections(())[1]}
    state = restarted(state)
    state.apply(3, take("new", "3", stamp=START + KEEP_MS))
    state.apply(4, change("new change", "1", 5, None, START + KEEP_MS))
    new = {name: text for name, text in state.sections(stored)[1] if name not in stored}
    last = 3 * PAGE_RECORDS
    outer = (f"1 to {PAGE_RECORDS}", f"{last} to {last + 1}")
    assert list(new) == [f"{table} {page}" for table in ("refusals", "outcomes") for page in outer]
    assert all(new.values())
    check_roundtrip(state)


def test_rejections_that_expire_together_are_deleted_in_bounded_batches() -> None:
    """No single command has to wait for all of the deletions."""
    refusals = Refusals()
    for number in range(2 * MOST_AGED + 1):
        refusals.add(f"r{number}", START, ("take", "1", 1, "buy"), "out_of_stock")
    for left in (MOST_AGED + 1, 1, 0):
        refusals.age(START + 9 * KEEP_MS)
        assert len(refusals) == left


@pytest.mark.parametrize("text", ["?", "AAAA", "A" * 55 + "="])
def test_loading_a_corrupt_snapshot_page_of_rejections_raises(text: str) -> None:
    with pytest.raises(ValueError, match=r".+"):
        Refusals().load(text, 0)


def test_sell_backs_and_restocks_cannot_exceed_the_stock_limit() -> None:
    """Otherwise a customer could sell back enough to overflow any number type."""
    state = open_catalog()
    assert isinstance(state.apply(3, change("c1", "1", None, 999_999)).fact, ItemChanged)
    for number in range(998):
        state.apply(4, change(f"d{number}", "1", None, 1_000_000))
    assert stock(state, "1") == 999_000_002
    assert state.apply(5, take("s1", "1", 999_999, side=SELL)).fact == TakeRefused("stock_limit")
    assert isinstance(state.apply(6, take("s2", "1", 999_998, side=SELL)).fact, StockTaken)
    assert stock(state, "1") == 1_000_000_000
    assert state.apply(7, change("e", "1", None, 1)).fact == TakeRefused("stock_limit")
    assert isinstance(state.apply(8, take("b1")).fact, StockTaken)
    assert isinstance(state.apply(9, change("f", "1", None, 1)).fact, ItemChanged)
    check_books(state)
    check_roundtrip(state)


def test_loading_a_snapshot_page_with_a_duplicate_rejection_or_an_unknown_reason_raises() -> None:
    refusals = Refusals()
    refusals.add("r1", START, ("take", "1", 1, "buy"), REASONS[-1])
    ((_, text),) = refusals.pages(())
    row = base64.b64decode(text)
    Refusals().load(text, 0)
    for rows, error in ((row * 2, ValueError), (row[:-1] + bytes([len(REASONS)]), Unsupported)):
        with pytest.raises(error):
            Refusals().load(base64.b64encode(rows).decode(), 0)
