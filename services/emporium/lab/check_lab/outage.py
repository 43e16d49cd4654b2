"""Tells a store that has stopped serving from a store that is working off a queue."""

from collections.abc import Sequence
from typing import Final

from emporium.client.orders import BUY, READ
from emporium.lab.check_lab.client import Call
from emporium.lab.check_lab.lab_file import Lab
from emporium.lab.check_lab.problems import STOPPED, Failure
from emporium.lab.check_lab.responses import ORDER

_SERVICES: Final = {BUY: "selling", READ: "answering lookups", ORDER: "returning orders"}


def deadline(lab: Lab, calls: Sequence[Call], failed: Call) -> float:
    """The monotonic time until which a store without faults may fail requests such as `failed`.

    Each other failed call may still be queued in the store. Whichever timeout ended it, the
    checker's or the frontend's, suffices for a lone request. So a queue is gone once each of its
    requests has had that time again, one after another.
    """
    drained = 0.0
    for each in calls:
        if not each.ok and each is not failed:
            drained = max(drained, each.received / 1e9) + each.seconds
    return max(drained, failed.sent / 1e9 + max(lab.failover_seconds, lab.timeout_seconds))


def failure(worked: Call, burst: Sequence[Call], failed: Call) -> Failure:
    """Build the Failure for a request that `failed` after its deadline. `burst` holds the latest
    concurrent purchases, if there were any."""
    cause = " after concurrent purchases" if burst else ""
    response = f"status {failed.reply.status}" if failed.reply.status else failed.reply.text
    message = (
        f"The store stopped {_SERVICES[failed.kind]}{cause}. A lone request had succeeded, but"
        f" {(failed.sent - worked.received) / 1e9:.0f} s later such requests were still failing"
        f" ({response})."
    )
    return Failure(STOPPED, message, worked, *burst, failed)
