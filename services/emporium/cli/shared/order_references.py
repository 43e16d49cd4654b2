"""Finds the one order that a command's reference means."""

import sys

from emporium.admin.items.order_chains import chains_with
from emporium.cli.shared.console import Console
from emporium.cli.shared.shop_output import print_orders
from emporium.client.http_client import Client
from emporium.local.errors import LocalError

_MAX_LISTED = 20


def order_number(store: Client, reference: str, decimals: int, new_key: str | None = None) -> int:
    """The number of the current order of the chain with this reference. Raises StoreError, and
    LocalError unless exactly one chain has the reference and its customer is still the same.

    `new_key` is the idempotency key of a replacement. If an earlier attempt has placed it, the
    result is the order that it replaced, so that the store gets the same request again.
    """
    chains = chains_with(store, reference)
    for order in (each for chain in chains for each in chain):
        if order.request_id == new_key and order.replaces:
            return order.replaces
    if not chains:
        hint = "it must match exactly; `emporium orders --search TEXT` also finds a customer"
        raise LocalError(f"no order has the reference {reference!r}", hint)
    first, current = chains[0][0], chains[0][-1]
    if len(chains) > 1:
        listed = [chain[-1] for chain in reversed(chains[-_MAX_LISTED:])]
        cause = f"{len(chains):,} unrelated orders have the reference {reference!r}"
    elif current.customer != first.customer:
        listed = [current, first]
        cause = f"order {first.number} went to another customer, and is now order {current.number}"
    else:
        return current.number
    print_orders(Console(sys.stderr), listed, decimals)
    raise LocalError(cause, "nothing was changed; name the order by its number")
