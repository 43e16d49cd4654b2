"""The larger body limit of carts and item batches, and a bound on all buffered input."""

from __future__ import annotations

from typing import Final

DEFAULT_BODY_BYTES: Final = 64 * 1024
BATCH_BODY_BYTES: Final = 1024 * 1024
BUFFERED_BYTES: Final = 32 * 1024 * 1024
ROUTES: Final = frozenset({("POST", "/v1/orders"), ("POST", "/v1/items"), ("PATCH", "/v1/items")})


def limit(max_body_bytes: int) -> int:
    """The body limit of `ROUTES`. A `max_body_bytes` below the default applies to them too. This
    tests the value, and not whether it was set, because the Helm chart always sets it."""
    if max_body_bytes < DEFAULT_BODY_BYTES:
        return max_body_bytes
    return max(max_body_bytes, BATCH_BODY_BYTES)


class Budget:
    """The bytes that all connections together may buffer beyond their own allowances. Only the
    worker's event loop uses it."""

    def __init__(self, size: int = BUFFERED_BYTES) -> None:
        self.free = size


PROCESS: Final = Budget()
