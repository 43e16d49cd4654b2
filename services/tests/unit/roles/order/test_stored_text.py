"""The order group verifies and stores ledger rows as the catalog wrote them."""

import pytest

from emporium.core.contracts.messages.catalog_requests import FindOutcome, StockTaken
from emporium.core.contracts.messages.ledger_rows import (
    ROWS_LEVEL,
    LedgerRows,
    RecordRows,
    RowTaken,
)
from emporium.core.contracts.messages.order_requests import Purchase
from emporium.core.ledger.sales import first_chain, row_for_new_group
from emporium.core.replication import wire
from emporium.core.replication.feature_levels import levels
from emporium.core.replication.messages import SetLevel
from emporium.roles.order.service import RECORD_PAUSE_MS
from emporium.roles.order.state_machine import OrderState
from tests.support.in_memory.restarts import restarted
from tests.support.in_memory.wired_shop import WiredShop, cancel, cart, edit, key

OLDER_LEVEL = ROWS_LEVEL - 1


def trade(store):
    """Add a row of each kind, and let the order group record them."""
    store.ask(Purchase("a", 1, "buy", key(), forwarded=False))
    held = store.ask(cart(("a", 1), customer='Zoë "\\,"', hold_seconds=60))
    store.ask(cancel(held.order.number))
    store.operate(edit("a", title='A,"title"'))
    store.wait(RECORD_PAUSE_MS)


def texts(state):
    """The rows without their log indexes."""
    return [row_for_new_group(text) for text in state.rows.texts()]


def spaced_row(store):
    """A valid next row, in a form that no encoding of its record would restore."""
    ledger = store.state.ledger
    change = '["OrderChange",1,"confirmed","","buy","",7,0,[["a", 1, 100]]]'
    hashed = f'[{ledger.length + 1},"spaced",1,7,"",{change}'
    return f'{hashed},"{first_chain(f"{ledger.chain}{hashed}]")}",0]'


def test_the_order_service_verifies_and_stores_a_ledger_row_without_reencoding_its_text():
    """Its record decodes with a default, as it would after a field was added."""
    store = WiredShop()
    store.wait(RECORD_PAUSE_MS)
    row, length = spaced_row(store), store.state.ledger.length
    message = LedgerRows(length, (row,), length + 1, 0)
    store.orders.receive(message)
    store.wait(RECORD_PAUSE_MS)
    assert not store.orders.service.status()["ledger_mismatch"]
    assert texts(restarted(store.order_state))[-1] == row


def test_a_row_whose_text_was_altered_is_a_ledger_mismatch():
    """This holds even if the text decodes to the same record."""
    store = WiredShop()
    store.wait(RECORD_PAUSE_MS)
    row, length = spaced_row(store).replace(", 100", ",100"), store.state.ledger.length
    store.orders.receive(LedgerRows(length, (row,), length + 1, 0))
    assert store.orders.service.status()["ledger_mismatch"]
    store.order_state.apply(99, wire.encode(RecordRows((row,))))
    assert store.order_state.watermark == length


@pytest.mark.parametrize("level", [OLDER_LEVEL, ROWS_LEVEL, levels.NEWEST])
def test_ledger_rows_are_sent_and_replicated_as_raw_text_from_feature_level_5(level):
    """Release 0.2.0 must be able to read every message and entry until the upgrade is final."""
    store = WiredShop(level=level)
    trade(store)
    commands = {type(wire.decode(each)) for each in store.orders.log}
    found = store.operate(FindOutcome(store.state.ledger.record(2).request_id))
    assert (RecordRows in commands) == (level >= ROWS_LEVEL)
    assert type(found) is (RowTaken if level >= ROWS_LEVEL else StockTaken)
    assert texts(store.order_state) == texts(store.state)


def test_orders_are_recorded_while_the_order_service_is_at_a_lower_feature_level_than_the_catalog():
    """The order group follows the catalog's level with a delay."""
    store = WiredShop(level=OLDER_LEVEL)
    store.catalog.context.propose(None, wire.encode(SetLevel(levels.NEWEST)))
    trade(store)
    assert store.order_state.level == OLDER_LEVEL
    assert texts(store.order_state) == texts(store.state)
    store.set_level(levels.NEWEST)
    trade(store)
    assert texts(store.order_state) == texts(store.state)


def test_a_log_entry_with_raw_text_ledger_rows_is_unsupported_below_feature_level_5():
    """A replica of an older level would have stopped at this entry."""
    with pytest.raises(wire.Unsupported):
        OrderState().apply(1, wire.encode(RecordRows(())))
