"""The audit after a scenario compares the orders with its previous reading."""

from dataclasses import replace
from unittest.mock import Mock

import pytest

from emporium import Line, Order
from emporium.lab.scenarios import store_audit

HELD = Order(1, "key", "ticket", 1, "buy", "held", "ada", (Line("ticket", 1, 45),))


@pytest.mark.parametrize(
    "change", [{"state": "confirmed"}, {"customer": "bo"}, {"lines": (Line("ticket", 1, 9),)}]
)
def test_only_the_state_of_an_order_may_change(change, monkeypatch):
    """`==` ignores all three fields."""
    audit, context, store = store_audit.StoreAudit(), Mock(), Mock()
    monkeypatch.setattr(store_audit, "read_digests", Mock(return_value=[]))
    for order in (HELD, replace(HELD, **change)):
        store.orders.return_value, store.order.return_value = [order], order
        audit.read(context, store, has_feed=False)
    findings = [call.args[0] for call in context.check_cases.call_args_list]
    assert findings and all(each.passed for each in findings) == ("state" in change)
