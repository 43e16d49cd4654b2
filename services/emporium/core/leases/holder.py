"""The lease holder: a cache of items that serves linearizable reads under a lease (PROTOCOL 4).

It does no I/O: the time is an argument, and messages are return values. Callers must hold a lock.
The cache role has one holder; in cache mode `frontend`, each frontend has its own. Cache entries
are called `copies` in the code.

Theory of operation. The holder has a session with the catalog's leader, and renews its lease about
three times per lease period. It counts the lease from when it sent the renewal. While the lease is
valid, the leader invalidates cache entries before it makes a write visible, so a cache hit is
linearizable. Without a lease, nothing is served from the cache.

A session begins in three steps:

1. The holder sends `Renew` without a session.
2. The leader offers a session, in a `Granted` without a lease. The holder empties its cache.
3. The holder sends `Renew` with the offered session, and the next `Granted` starts the lease.

Rules
- A cache fill is accepted only under the current session, and only if it was read at or above two
  minimum indexes: the general minimum, and the key's minimum, which is the index of its last
  invalidation. The number of per-key minimums is bounded. When the least recently updated minimum
  is evicted, the general minimum is raised to its value.
- A holder that requests a new session, or accepts an offer, ends the old session. The catalog
  tracks only the new session from then on, so no older cache entry may be served.
- The holder accepts only the offer for its newest request, and a lease only for its current
  session, so a late grant cannot revive a session.
- An expired lease, a new epoch or a lost stream requires a new session, which raises the general
  minimum to the commit index in the grant. Like a group's commit index, minimums never decrease,
  except in the next two cases.
- An offer from another epoch clears the per-key minimums, because the log entry behind an
  invalidation may never have been committed. Clearing them is safe: before the new session gets a
  lease, a majority confirms the leader, so the general minimum in the grant is at least the index
  of every write that was visible before.
- A session's name includes its group. An offer from another group (a restored store, whose indexes
  restart) also resets the general minimum, and late messages of the old group set no minimum.
- An invalidation applies even if its session is still unknown, because the grant may be in transit.
  An invalidation from an older epoch drops entries, which is always safe, but sets no minimum.
- Losing the stream to the leader ends the session, because an invalidation may have been lost.

Invariants
- No cache entry is older than its key's minimum index.
- The cache is empty outside a session.
- There are at most `copies` entries, and four times as many per-key minimum indexes.
"""

import math
from collections import OrderedDict
from collections.abc import Iterable
from dataclasses import dataclass
from functools import lru_cache

from emporium.core.replication.messages import (
    Granted,
    Invalidate,
    Invalidated,
    NotGranted,
    Renew,
    ReturnLease,
)

RENEWALS_PER_LEASE = 3.25
"""How often the holder renews within one lease period.

With this value and the default timings, every second renewal arrives just before the leader's
heartbeat is due. The leader must contact its followers to confirm the renewal, and can then send
the heartbeat in the same step and network frame.
"""
MINIMUM_INDEXES_PER_COPY = 4
NOBODY = -1
NUMBERS_IN_A_NAME = 3  # a session's name ends in EPOCH-REPLICA-NUMBER

Outgoing = list[tuple[int, object]]
"""Messages to send, as (catalog replica id, message) pairs."""


@dataclass(slots=True)
class Counters:
    """Counts the holder's cache and lease events since its start."""

    hits: int = 0
    misses: int = 0
    fills: int = 0
    fills_refused: int = 0
    invalidated: int = 0  # keys named in invalidations
    grants: int = 0
    sessions: int = 0
    lapses: int = 0


def group_of(session: str) -> str:
    """The group in a session name, which has the form GROUP-EPOCH-REPLICA-NUMBER."""
    return session.rsplit("-", 3)[0] if session.count("-") >= NUMBERS_IN_A_NAME else ""


def epoch_of(session: str) -> float:
    """The epoch in a session name. A name of an unknown form counts as newer than any epoch."""
    number = session.split("-")[-NUMBERS_IN_A_NAME:][0]
    return int(number) if number.isdecimal() else math.inf


@lru_cache(maxsize=8)  # every invalidation would otherwise parse the same session name again
def _leadership_of(session: str) -> tuple[str, float]:
    return group_of(session), epoch_of(session)


@dataclass(slots=True)
class _Copy:
    value: object
    index: int


class LeaseHolder:
    """An LRU cache of up to `copies` entries, and the lease under which it may serve them.

    `name` is unique to this run of the process. `lease_ms` is the lease length that is assumed
    before the first grant.
    """

    def __init__(self, name: str, *, copies: int, lease_ms: float) -> None:
        self.name = name
        self.counters = Counters()
        self._most_copies = copies
        self._most_minimum_indexes = copies * MINIMUM_INDEXES_PER_COPY
        self._copies: OrderedDict[str, _Copy] = OrderedDict()
        self._key_minimum_indexes: OrderedDict[str, int] = OrderedDict()
        self._minimum_index = 0
        self._session = ""
        self._offered = ""  # an accepted session that has no lease yet
        self._epoch = 0
        self._group = ""  # the group to which the minimum indexes refer
        self._granter = NOBODY  # the replica that gave or offered the session
        self._primary = NOBODY  # the replica to ask next
        self._until = -math.inf  # end of the lease
        self._lease_ms = lease_ms
        self._asked = -math.inf  # sending time of the newest request
        self._next_renewal = -math.inf
        self._closed = False

    # --- reads and fills ---

    def get(self, key: str, now: float) -> object | None:
        """The cached value of `key`; None after a miss or without a lease."""
        if now >= self._until:
            self._lapse()
            self.counters.misses += 1
            return None
        copy = self._copies.get(key)
        if copy is None:
            self.counters.misses += 1
            return None
        self._copies.move_to_end(key)
        self.counters.hits += 1
        return copy.value

    def has(self, key: str, now: float) -> bool:
        """Whether `get` would hit. This does not change the counters."""
        return self._lease_runs(now) and key in self._copies

    def session(self, now: float) -> str:
        """The current session, or "" without a lease. Call this before reading a value from the
        catalog, and pass the result to `put`."""
        return self._session if self._lease_runs(now) else ""

    def put(self, key: str, value: object, index: int, session: str, now: float) -> bool:
        """Cache a value that was read at log index `index` during `session`. Return False if it is
        rejected because it may be stale."""
        if not self._lease_runs(now) or not self._accepts_fill(key, index, session):
            self.counters.fills_refused += 1
            return False
        present = self._copies.get(key)
        if present is None or present.index <= index:
            self._copies[key] = _Copy(value, index)
        self._copies.move_to_end(key)
        self.counters.fills += 1
        while len(self._copies) > self._most_copies:
            self._copies.popitem(last=False)
        return True

    def drop(self, keys: Iterable[str]) -> list[str]:
        """Drop cache entries, as an operator may request. Return the keys that were cached."""
        return [key for key in keys if self._copies.pop(key, None) is not None]

    def copies(self) -> dict[str, object]:
        """All entries, least recently used first. For inspection only: the lease is not checked."""
        return {key: copy.value for key, copy in self._copies.items()}

    def _accepts_fill(self, key: str, index: int, session: str) -> bool:
        """Whether the fill has the current session and meets both minimums (PROTOCOL 4.4)."""
        if session != self._session:
            return False
        return index >= max(self._minimum_index, self._key_minimum_indexes.get(key, 0))

    # --- time and messages ---

    def tick(self, now: float, primary: int) -> Outgoing:
        """Renew the lease when that is due. `primary` is the known leader, -1 for none. Returns the
        messages to send."""
        if now >= self._until:
            self._lapse()
        if self._closed:
            return []
        if primary != self._primary:
            self._primary = primary
            self._next_renewal = now
        if self._primary == NOBODY or now < self._next_renewal:
            return []
        return [(self._primary, self._renewal(now))]

    def wake_at(self) -> float:
        """When the next `tick` is due."""
        return self._next_renewal

    def receive(self, replica: int, message: object, now: float) -> Outgoing:
        """Handle a message from a catalog replica. Returns the messages to send."""
        match message:
            case Invalidate():
                return self._invalidate(replica, message)
            case Granted(lease_ms=lease_ms) if lease_ms <= 0:
                return self._take_up(replica, message, now)
            case Granted():
                self._granted(replica, message, now)
            case NotGranted():
                self._not_granted(message, now)
            case _:
                pass  # ignore a message that is from a later release, or is not meant for holders
        return []

    def disconnected(self, replica: int) -> None:
        """End the session if `replica` granted it, because an invalidation may have been lost with
        the connection to that replica."""
        if replica == self._granter:
            self._end_session()

    def close(self) -> Outgoing:
        """Stop serving from the cache, and give up the lease. Returns the messages to send."""
        session, granter = self._session, self._granter
        self._end_session()
        self._closed = True
        return [(granter, ReturnLease(self.name, session))] if session else []

    def status(self, now: float) -> dict[str, object]:
        """The holder's state, for operators and metrics."""
        return {
            "lease": self._lease_runs(now),
            "session": self._session,
            "granter": self._granter,
            "epoch": self._epoch,
            "minimum_index": self._minimum_index,
            "copies": len(self._copies),
            "key_minimum_indexes": len(self._key_minimum_indexes),
        }

    # --- the session ---

    def _lease_runs(self, now: float) -> bool:
        return now < self._until

    def _renewal(self, now: float) -> Renew:
        if self._primary != self._granter:
            self._end_session()
        self._next_renewal = now + self._lease_ms / RENEWALS_PER_LEASE
        self._asked = now
        return Renew(self.name, self._session or self._offered, now)

    def _take_up(self, replica: int, offer: Granted, now: float) -> Outgoing:
        """Accept an offered session: empty the cache, and then request the lease."""
        if self._closed or offer.sent != self._asked or replica != self._primary:
            return []
        if now >= self._until:
            self._lapse()
        self._end_session()
        of_another_group = self._of_another_group(offer)
        if of_another_group:
            self._group, self._minimum_index = group_of(offer.session), 0
        if of_another_group or offer.epoch != self._epoch:
            self._key_minimum_indexes.clear()
        self._offered = offer.session
        self._epoch = offer.epoch
        self._granter = replica
        self._raise_minimum_index(offer.minimum_index)
        return [(replica, self._renewal(now))]

    def _of_another_group(self, offer: Granted) -> bool:
        """Whether the offer comes from another group: it has another group name, or its (epoch,
        commit index) went backwards, which cannot happen within a group."""
        back = (offer.epoch, offer.minimum_index) < (self._epoch, self._minimum_index)
        return back or group_of(offer.session) != self._group

    def _granted(self, replica: int, grant: Granted, now: float) -> None:
        until = grant.sent + grant.lease_ms  # counted from sending the renewal (PROTOCOL 4.2)
        if now >= self._until:
            self._lapse()
        own = (self._session or self._offered, self._epoch, self._granter)
        if until <= now or not grant.session or (grant.session, grant.epoch, replica) != own:
            return
        if not self._session:
            self._session, self._offered = self._offered, ""
            self._raise_minimum_index(grant.minimum_index)
            self.counters.sessions += 1
        self._until = max(self._until, until)
        self._lease_ms = grant.lease_ms
        self.counters.grants += 1

    def _not_granted(self, refusal: NotGranted, now: float) -> None:
        if refusal.epoch > self._epoch and self._granter != NOBODY:
            self._end_session()  # the leader that granted it has been superseded
            self._next_renewal = min(self._next_renewal, now)

    def _lapse(self) -> None:
        """End the session of an expired lease, because invalidations may have been missed."""
        if self._session:
            self.counters.lapses += 1
            self._end_session()

    def _end_session(self) -> None:
        self._session = self._offered = ""
        self._granter = NOBODY
        self._until = -math.inf
        self._copies.clear()

    # --- minimum indexes ---

    def _invalidate(self, replica: int, message: Invalidate) -> Outgoing:
        group, epoch = _leadership_of(message.session)
        if group == self._group and epoch >= self._epoch:
            # Skip duplicate keys: a batch of orders lists an item once for each order.
            for key in dict.fromkeys(message.keys):
                self._invalidate_key(key, message.index)
        else:
            self.drop(message.keys)
        self.counters.invalidated += len(message.keys)
        return [(replica, Invalidated(self.name, message.session, message.index))]

    def _invalidate_key(self, key: str, index: int) -> None:
        """Drop the key's cache entry if it is older than `index`, and raise the key's minimum."""
        copy = self._copies.get(key)
        if copy is not None and copy.index < index:
            del self._copies[key]
        self._key_minimum_indexes[key] = max(index, self._key_minimum_indexes.get(key, 0))
        self._key_minimum_indexes.move_to_end(key)
        while len(self._key_minimum_indexes) > self._most_minimum_indexes:
            _, minimum_index = self._key_minimum_indexes.popitem(last=False)
            self._minimum_index = max(self._minimum_index, minimum_index)

    def _raise_minimum_index(self, minimum_index: int) -> None:
        """Reject fills below `minimum_index`, and drop the per-key minimums that the general
        minimum now makes redundant. No cache entry needs to be dropped, because this is called only
        at the start of a session, when the cache is empty."""
        self._minimum_index = max(self._minimum_index, minimum_index)
        for key in [
            key for key, low in self._key_minimum_indexes.items() if low <= self._minimum_index
        ]:
            del self._key_minimum_indexes[key]
