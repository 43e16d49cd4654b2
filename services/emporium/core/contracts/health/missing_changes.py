"""The advice for a store that lacks changes which its archive has.

The store cannot know why. Its disks may have returned to a snapshot, and the orders are then real.
Or a clone may have written a rehearsal's orders to the archive. Only the operator can tell.
"""

from typing import Final

from emporium.core.contracts.messages.missing_orders import ARCHIVE

TWO_CAUSES: Final = (
    "Either the store's disks returned to an older state, or a clone or a rehearsal wrote to its"
    " archive. To tell which, compare the times of those changes with your payment records."
)
_SOLD_AGAIN: Final = (
    "Resuming sells the seats of the missing orders again, so if they are real, keep buyers away"
    " until you have reconciled them."
)


def restore_note(source: str) -> str:
    """What `emporium restore` does before it changes anything."""
    return "which asks for a --history" if source == ARCHIVE else "which first lists the changes"


def two_ways(source: str, restore: str, resume: str) -> str:
    """Both causes, and the remedy for each. `restore` has the steps that bring the changes of
    `source` back, and `resume` those that make the store sell without them."""
    ways = [
        f"If they are real, and the store has sold nothing since, {restore}.",
        f"If they are tests, or the store has sold since, stop any clone, and {resume}.",
    ]
    # No single history has every change. Usually the store has sold on in a history of its own,
    # whose orders a restore would discard.
    if source == ARCHIVE:
        ways.reverse()
    return " ".join([TWO_CAUSES, *ways, _SOLD_AGAIN])
