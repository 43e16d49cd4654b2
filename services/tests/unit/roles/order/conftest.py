"""Runs a test of the order service with plain purchases, with carts, and with an older catalog."""

import pytest

from emporium.core.replication.wire import OLDEST_MESSAGE_VERSION
from tests.support.fakes.fake_context import Replica
from tests.support.in_memory.orders_bench import Orders


@pytest.fixture(params=["purchase", "cart", "0.8.0"])
def kind(request, monkeypatch):
    """With `cart`, the bench sends each purchase as a cart of one line."""
    monkeypatch.setattr(Orders, "carts", request.param == "cart")
    if request.param == "0.8.0":
        monkeypatch.setattr(Replica, "catalog_version", OLDEST_MESSAGE_VERSION)
    return request.param
