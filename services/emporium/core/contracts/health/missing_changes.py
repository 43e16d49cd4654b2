"""The advice for a store that lacks changes which its archive has.

The store cannot know why. Its disks may have returned to a snapshot, and the orders are then real.
Or a clone may have written a rehearsal's orders to the archive. Only the operator can tell.
"""

from typing import Final

OTHER_OWNER: Final = (
    "leave this store stopped, because both would sell the same seats; to replace that store, stop"
    " it first. Only a store with other stock needs an archive of its own"
)


def two_ways(restore: str, resume: str) -> str:
    """Both causes, and the remedy for each. `restore` has the steps that bring the archived changes
    back, and `resume` those that make the store sell without them."""
    return (
        "Either this store was replaced or is out of date, or a clone or a rehearsal wrote to its"
        " archive. Stop any other store, and compare the times of those changes with your payment"
        f" records. If they are real, and this store has sold nothing since, {restore}. If they are"
        f" tests, or this store has sold since, {resume}. Resuming sells their seats again, so keep"
        " buyers away until you have reconciled the real ones."
    )
