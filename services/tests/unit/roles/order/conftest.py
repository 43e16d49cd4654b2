"""Runs a test of the order service twice: with plain purchases and with carts."""

import pytest

from tests.support.in_memory.orders_bench import Orders


@pytest.fixture(params=["purchase", "cart"])
def kind(request, monkeypatch):
    """With `cart`, the bench sends each purchase as a cart of one line."""
    monkeypatch.setattr(Orders, "carts", request.param == "cart")
    return request.param
