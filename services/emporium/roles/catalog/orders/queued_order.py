"""An order command between its arrival at the catalog's leader and its outcome."""

from collections.abc import Callable, Sequence

from msgspec import Struct

from emporium.core.contracts.messages.catalog_requests import Take
from emporium.core.contracts.messages.shop_requests import OrderCommand
from emporium.core.node.node import Context
from emporium.core.replication.effects import Answer

type Done = Callable[[Context, Answer, object], None]
"""Receives the result of the whole log entry, and the outcome of this order within it."""


class QueuedOrder(Struct, eq=False):
    """A command that waits to be committed. `done` is called exactly once: with the result, or at
    the `deadline` with the status UNKNOWN, because the command may still be committed."""

    command: Take | OrderCommand
    lines: int
    items: Sequence[str]  # the items that it is expected to change; empty if unknown
    deadline: float
    done: Done
