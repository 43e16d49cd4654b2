"""A holder in the hands of a test, which plays the catalog's leader."""

from typing import Any

from emporium.core.leases.holder import LeaseHolder
from emporium.core.replication.messages import Granted, Renew

LEASE = 300.0
SESSION = "1-0-1"


def new_holder(copies: int = 8) -> LeaseHolder:
    """A holder without a session."""
    return LeaseHolder("cache-0-x", copies=copies, lease_ms=LEASE)


def offer(
    holder: LeaseHolder, now: float, session: str = SESSION, minimum_index: int = 10, epoch: int = 1
) -> Any:
    """Ask for a session and hand over the offer: the renewal that takes it up."""
    [(replica, asked)] = holder.tick(now, 0)
    assert asked == Renew("cache-0-x", "", now)
    [(replica, renewal)] = holder.receive(
        replica, Granted(session, epoch, minimum_index, 0.0, now), now
    )
    assert (replica, renewal) == (0, Renew("cache-0-x", session, now))
    return renewal


def with_lease(
    holder: LeaseHolder,
    now: float = 0.0,
    session: str = SESSION,
    minimum_index: int = 10,
    epoch: int = 1,
) -> LeaseHolder:
    """Bring the holder to a running lease that was asked for at `now`."""
    offer(holder, now, session, minimum_index, epoch)
    holder.receive(0, Granted(session, epoch, minimum_index, LEASE, now), now)
    return holder
