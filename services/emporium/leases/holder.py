"""A lease holder: a process that keeps copies of items and answers from them (PROTOCOL 4).

Pure: time comes in as an argument, messages go out as return values. The cache role has one
holder; in cache mode `frontend` each frontend has its own. Callers need a lock around it.

Theory of operation. The holder has a session with the leader of the catalog, and a lease that it
renews about three times per lease, counted from its own sending. While it runs, the leader
invalidates copies before it shows the effect of a write, so a copy that is still here is as good as
a linearizable read. Without a lease nothing is answered from copies.

A session begins in three steps: `Renew` without a session; the offer, a `Granted` without a lease,
on which every copy is dropped; `Renew` under the offered name, whose `Granted` starts the lease.

House rules
- A holder that asks for a new session, or takes up an offer, gives up the old one: the catalog
  counts on the new session from then on, so no older copy may answer any more.
- Only the newest request's offer is taken up, and a lease only for the present session: a late
  grant revives nothing.
- A new session (the only way on after a lapse, a new epoch or a lost stream) raises the general
  minimum index to the commit index in the grant. Minimum indexes never go down, as the indexes of
  a group don't.
- With the offer of another leadership the minimum indexes of all keys are dropped: the entry of an
  invalidation may never have been committed. That is safe before a session: a majority confirms the
  leader after the renewal, so the minimum index that it grants is not below anything that its group
  has shown before.
- A session names its group. With an offer of another group (a restored store: its indexes begin
  anew) the general minimum index is dropped, too, and late messages of the old one set none.
- A fill is kept if its session is the present one and its index reaches the general minimum index
  and the key's minimum index, which is the index of the last invalidation of that key. The minimum
  indexes of keys are few; the one that was untouched longest goes first and raises the general one.
- An invalidation counts also under a session that isn't known yet: the grant may still be on its
  way. One of an older leadership drops copies, which is always safe, and sets no minimum index.
- A lost stream to the leadership ends the session: an invalidation may have been lost with it.

Invariants
- No copy is older than its key's minimum index.
- Copies are there only within a session.
- At most `copies` copies and 4 times as many key minimum indexes.
"""

from __future__ import annotations

import math
from collections import OrderedDict
from collections.abc import Iterable
from dataclasses import dataclass
from functools import lru_cache

from emporium.replication.messages import (
    Granted,
    Invalidate,
    Invalidated,
    NotGranted,
    Renew,
    ReturnLease,
)

RENEWALS_PER_LEASE = 3.25
"""With the default times, every second renewal then comes just before the leader's heartbeat, which
shares the steps and frames of its round."""
MINIMUM_INDEXES_PER_COPY = 4
NOBODY = -1
NUMBERS_IN_A_NAME = 3  # at the end of a session's name

Outgoing = list[tuple[int, object]]
"""Messages with the catalog replica that each is for."""


@dataclass(slots=True)
class Counters:
    """What the holder has done since its start."""

    hits: int = 0
    misses: int = 0
    fills: int = 0
    fills_refused: int = 0
    invalidated: int = 0  # keys named in invalidations
    grants: int = 0
    sessions: int = 0
    lapses: int = 0


def group_of(session: str) -> str:
    """The group that a session names: GROUP-EPOCH-REPLICA-NUMBER."""
    return session.rsplit("-", 3)[0] if session.count("-") >= NUMBERS_IN_A_NAME else ""


def epoch_of(session: str) -> float:
    """The epoch that a session names. A name of another form is taken for a newer one."""
    number = session.split("-")[-NUMBERS_IN_A_NAME:][0]
    return int(number) if number.isdecimal() else math.inf


@lru_cache(maxsize=8)  # every invalidation names its session
def _leadership_of(session: str) -> tuple[str, float]:
    return group_of(session), epoch_of(session)


@dataclass(slots=True)
class _Copy:
    value: object
    index: int


class LeaseHolder:
    """Copies by key, and the right to answer from them. `name` is unique to this run of the
    process; `lease_ms` is the length of a lease that is assumed before the first grant."""

    def __init__(self, name: str, *, copies: int, lease_ms: float) -> None:
        """No session, no copy."""
        self.name = name
        self.counters = Counters()
        self._most_copies = copies
        self._most_minimum_indexes = copies * MINIMUM_INDEXES_PER_COPY
        self._copies: OrderedDict[str, _Copy] = OrderedDict()
        self._key_minimum_indexes: OrderedDict[str, int] = OrderedDict()
        self._minimum_index = 0
        self._session = ""
        self._offered = ""  # a session that is taken up and has no lease yet
        self._epoch = 0
        self._group = ""  # whose minimum indexes these are
        self._granter = NOBODY  # the replica that gave or offered the session
        self._primary = NOBODY  # the replica to ask next
        self._until = -math.inf  # end of the lease
        self._lease_ms = lease_ms
        self._asked = -math.inf  # sending time of the newest request
        self._next_renewal = -math.inf
        self._closed = False

    # --- reads and fills ---

    def get(self, key: str, now: float) -> object | None:
        """The copy of `key`; None when there is none, or no lease."""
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
        """Whether `get` would answer; counts nothing."""
        return self._lease_runs(now) and key in self._copies

    def session(self, now: float) -> str:
        """The session that a fill must name; take it before the read. Empty without a lease."""
        return self._session if self._lease_runs(now) else ""

    def put(self, key: str, value: object, index: int, session: str, now: float) -> bool:
        """Keep `value`, read at `index` under `session`. False when it isn't kept."""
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
        """The operator's invalidation: forget these copies; those that were there."""
        return [key for key in keys if self._copies.pop(key, None) is not None]

    def copies(self) -> dict[str, object]:
        """All copies, also without a lease, the longest unused first: for display alone."""
        return {key: copy.value for key, copy in self._copies.items()}

    def _accepts_fill(self, key: str, index: int, session: str) -> bool:
        """Whether the session is the same, and nothing newer is known of the key (PROTOCOL 4.4)."""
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
        """Take a message of a catalog replica. Returns the messages to send."""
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
                pass  # of a later version, or not for holders
        return []

    def disconnected(self, replica: int) -> None:
        """The stream to a catalog replica was lost, perhaps with an invalidation."""
        if replica == self._granter:
            self._end_session()

    def close(self) -> Outgoing:
        """Stop answering from copies, and return the lease. Returns the messages to send."""
        session, granter = self._session, self._granter
        self._end_session()
        self._closed = True
        return [(granter, ReturnLease(self.name, session))] if session else []

    def status(self, now: float) -> dict[str, object]:
        """For people and metrics."""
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
        """A session without a lease: drop all copies, then ask for the lease."""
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
        """By its name; or because neither epoch nor commit index go back within a group."""
        back = (offer.epoch, offer.minimum_index) < (self._epoch, self._minimum_index)
        return back or group_of(offer.session) != self._group

    def _granted(self, replica: int, grant: Granted, now: float) -> None:
        until = grant.sent + grant.lease_ms  # counted from the own sending (PROTOCOL 4.2)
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
            self._end_session()  # the leader that granted it is over
            self._next_renewal = min(self._next_renewal, now)

    def _lapse(self) -> None:
        """The lease has run out: invalidations may have been missed since."""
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
            for key in dict.fromkeys(message.keys):  # a batch names an item once per order
                self._make_old(key, message.index)
        else:
            self.drop(message.keys)
        self.counters.invalidated += len(message.keys)
        return [(replica, Invalidated(self.name, message.session, message.index))]

    def _make_old(self, key: str, index: int) -> None:
        copy = self._copies.get(key)
        if copy is not None and copy.index < index:
            del self._copies[key]
        self._key_minimum_indexes[key] = max(index, self._key_minimum_indexes.get(key, 0))
        self._key_minimum_indexes.move_to_end(key)
        while len(self._key_minimum_indexes) > self._most_minimum_indexes:
            _, minimum_index = self._key_minimum_indexes.popitem(last=False)
            self._minimum_index = max(self._minimum_index, minimum_index)

    def _raise_minimum_index(self, minimum_index: int) -> None:
        """Refuse fills below `minimum_index`. A session begins, so there is no copy yet, and the
        minimum indexes of keys up to it are no longer needed."""
        self._minimum_index = max(self._minimum_index, minimum_index)
        for key in [
            key for key, low in self._key_minimum_indexes.items() if low <= self._minimum_index
        ]:
            del self._key_minimum_indexes[key]
