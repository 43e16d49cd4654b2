"""Runs every check of conservation on an idle store."""

from collections.abc import Container, Sequence

from emporium.admin.inspect.digests import Digest
from emporium.admin.inspect.findings import Finding
from emporium.client.orders import Order
from emporium.lab.checkers import conservation
from emporium.lab.checkers.history import Operation


def check_all(
    digests: Sequence[Digest],
    orders: Sequence[Order],
    history: Sequence[Operation],
    reduced: Container[str] = (),
) -> list[Finding]:
    """The replicas must have converged. For `reduced`, see `nothing_oversold`."""
    length = max((digest.length for digest in digests), default=0)
    return [
        conservation.replicas_equal(digests),
        conservation.conserved(digests, lambda _: orders),
        conservation.nothing_oversold(digests, orders, reduced),
        conservation.numbers_without_gap(orders, length),
        conservation.one_order_per_request(orders),
        conservation.acknowledged_are_there(orders, history),
    ]
