"""Carts and item batches have a larger body limit and a shared memory budget."""

import pytest

from emporium.http import batch_bodies
from emporium.http.request_buffer import BufferState, RequestBuffer
from tests.unit.http.test_request_buffer import buffered, refused

DEFAULT = 65_536


def headers(route, length):
    """The start of a request with a body of this length."""
    return f"{route} HTTP/1.1\r\nHost: a\r\nContent-Length: {length}\r\n\r\n".encode()


@pytest.mark.parametrize(
    ("route", "setting", "limit"),
    [
        ("POST /v1/orders", DEFAULT, 2**20),
        ("PATCH /v1/items", DEFAULT, 2**20),
        ("PATCH /v1/items/1", DEFAULT, DEFAULT),
        ("POST /v1/items", 1_000, 1_000),
        ("POST /v1/items", 2**22, 2**22),
    ],
)
def test_the_limit_depends_on_the_route_and_the_setting(route, setting, limit):
    """A changed setting applies to batches too."""
    assert refused(headers(route, limit), setting) == 0
    assert refused(headers(route, limit + 1), setting) == 413


@pytest.mark.parametrize("end", [RequestBuffer.next, RequestBuffer.discard])
def test_an_exhausted_budget_rejects_only_large_bodies_until_a_request_ends(end, monkeypatch):
    """Both a response and a closed connection return the budget."""
    monkeypatch.setattr(batch_bodies, "PROCESS", batch_bodies.Budget(DEFAULT))
    large = headers("POST /v1/orders", 2 * DEFAULT) + b" " * 2 * DEFAULT
    first = buffered(large, DEFAULT)
    assert first.look() is BufferState.WHOLE
    assert refused(large[:-1], DEFAULT) == 503
    assert refused(headers("POST /v1/orders", 2) + b"{}", DEFAULT) == 0
    end(first)
    assert refused(large, DEFAULT) == 0
