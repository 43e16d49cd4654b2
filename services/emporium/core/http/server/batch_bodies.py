"""The larger body limit of carts and item batches, and a bound on all buffered input."""

from typing import Final

DEFAULT_BODY_BYTES: Final = 64 * 1024
BATCH_BODY_BYTES: Final = 1024 * 1024
BUFFERED_BYTES: Final = 32 * 1024 * 1024
ROUTES: Final = frozenset(
    {
        ("POST", "/v1/orders"),
        ("POST", "/v1/items"),
        ("PATCH", "/v1/items"),
        ("POST", "/v1/item-preview"),
    }
)


def limit(max_body_bytes: int) -> int:
    """The body limit of `ROUTES`. It is at least `BATCH_BODY_BYTES`, unless the operator has
    lowered `max_body_bytes` below its default. Only a lower value shows that the operator wants a
    smaller limit, because the Helm chart passes that setting even if it is unchanged."""
    if max_body_bytes < DEFAULT_BODY_BYTES:
        return max_body_bytes
    return max(max_body_bytes, BATCH_BODY_BYTES)


class Budget:
    """The bytes that all connections together may buffer beyond the `InputBudget.ALLOWANCE` that
    each has for itself. Only the worker's event loop uses it."""

    def __init__(self, size: int = BUFFERED_BYTES) -> None:
        self.free = size


PROCESS: Final = Budget()
