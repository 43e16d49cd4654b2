"""Grants cache leases and sends invalidations, at a group's leader (PROTOCOL 4.2 to 4.4).

A lease holder caches the group's state, and serves it while its lease is valid. A log entry
therefore becomes visible only when every holder has acknowledged its invalidation or lost its
lease. The visible index is the highest index up to which that is true.

A new leader must respect its predecessor's leases. For example, leader 0 grants a lease of 400 ms
to holder h, which caches item 7, and then dies. Leader 1 sells item 7, but has no session with h,
and cannot invalidate its cache. If 1 responded at once, a customer would know of the sale while h
still serves the old stock. So 1 makes nothing new visible until every lease that 0 may have granted
has expired. After a leadership transfer, 1 has the table of leases from 0, and waits only for
those.
"""

import math
from dataclasses import dataclass, field

from emporium.core.leases.slow_holders import SlowHolders
from emporium.core.replication import messages as m
from emporium.core.replication.outbox import Outbox
from emporium.core.replication.reads.rounds import Rounds
from emporium.core.replication.settings import DRIFT
from emporium.core.replication.state import ReplicaState
from emporium.core.replication.states import InvariantError, State

MOST_HOLDERS = 1024
GROUP_NAME = 12
"""The length of the group id prefix in a session name. A holder may outlive a group, so the
sessions of two groups must have different names."""
RIVAL_LEADERSHIP = 1.02
"""A new leader waits this multiple of the lease length for its predecessor's leases to expire. The
extra 2% allows both the holder's clock and the leader's clock to drift by 1%."""
UNKNOWN_HOLDERS = ""
"""A placeholder holder name in the lease table of a leadership transfer. Its entry tells the new
leader how long to wait for leases that earlier leaders may have granted to unknown holders."""


@dataclass(frozen=True, slots=True)
class Invalidation:
    """The cache keys that a log entry invalidates, and when the invalidation was first sent."""

    keys: tuple[str, ...]
    sent: float


@dataclass(slots=True)
class Session:
    """One holder's session with this leader."""

    name: str
    holder: str
    until: float  # when its lease expires, on the leader's clock
    minimum_index: int
    # The unacknowledged invalidations by log index, oldest first.
    unacknowledged: dict[int, Invalidation] = field(default_factory=dict)
    # When each of those entries was applied. From then on, the write waits for this holder.
    awaited: dict[int, float] = field(default_factory=dict)


@dataclass(slots=True)
class Renewal:
    """A renewal that waits until a majority has echoed the round number `round`, which confirms
    that this replica still leads."""

    message: m.Renew
    round: int


@dataclass(frozen=True, slots=True)
class Offer:
    """A session that was offered at `made` (ms), and that its holder has not accepted yet."""

    session: str
    made: float


class LeaseManager:
    """Tracks the holders' leases and advances the visible index while this replica leads.

    It implements `replication.reads.visibility.Visibility`.
    """

    def __init__(self, replica: ReplicaState, outbox: Outbox, rounds: Rounds) -> None:
        self.replica, self.outbox, self.rounds = replica, outbox, rounds
        self._sessions: dict[str, Session] = {}  # by holder
        # The waiting renewals by (holder, session), oldest first. Further renewals of a session are
        # ignored while it has a renewal here.
        self._renewals: dict[tuple[str, str], Renewal] = {}
        self._blanket_until = -math.inf  # when all unknown leases of earlier leaders have expired
        # When each holder's lease from the previous leader expires, after a leadership transfer.
        self._inherited: dict[str, float] = {}
        self._base = 0  # caps the visible index while earlier leaders' leases may be valid
        self._count = 0
        self._proposed: dict[int, tuple[str, ...]] = {}  # keys of entries that aren't applied yet
        self._offered: dict[str, Offer] = {}  # by holder, oldest first; not accepted yet
        self._slow = SlowHolders(replica.settings.failure_timeout_ms)

    # --- start and end of a leadership ---

    def begin(self, request: m.TimeoutNow | None) -> None:
        """Start a leadership. After a transfer, `request` has the previous leader's lease table."""
        replica = self.replica
        self.end()
        if request is None:
            self._blanket_until = replica.now + RIVAL_LEADERSHIP * replica.lease_ms
            self._base = 0
        else:
            rests = dict(request.leases)
            self._inherited = {h: replica.now + r * RIVAL_LEADERSHIP for h, r in rests.items()}
            self._base = min(request.visible_index, replica.applied)
        replica.visible_index = self._base

    def end(self) -> None:
        """Forget all sessions when the leadership ends. The next leader waits out their leases."""
        self._sessions.clear()
        self._proposed.clear()
        self._renewals.clear()
        self._offered.clear()
        self._inherited.clear()
        self._blanket_until = -math.inf

    def table(self) -> tuple[tuple[str, float], ...]:
        """Each holder's remaining lease in ms, for the leadership transfer."""
        now = self.replica.now
        rests = {h: until - now for h, until in self._inherited.items()}
        rests.update({s.holder: s.until - now for s in self._sessions.values()})
        rests[UNKNOWN_HOLDERS] = max(self._blanket_until - now, rests.get(UNKNOWN_HOLDERS, 0.0))
        return tuple((holder, rest) for holder, rest in sorted(rests.items()) if rest > 0)

    # --- the visible index ---

    def advance(self) -> None:
        """Grant confirmed renewals, expire leases, and advance the visible index."""
        replica = self.replica
        if not replica.leading:
            return
        if self._renewals:
            self._grant_confirmed()
        if self._offered:
            self._forget_offers()
        if self._sessions:
            for holder in [h for h, s in self._sessions.items() if replica.now > s.until]:
                if awaited := self._sessions.pop(holder).awaited:
                    self._waited(holder, min(awaited.values()))
                self.outbox.report("lease_lapsed", holder)
        if self._inherited:
            for holder in [h for h, until in self._inherited.items() if replica.now > until]:
                del self._inherited[holder]
        if replica.visible_index < replica.applied:
            replica.visible_index = max(replica.visible_index, min(self._limits()))

    def _limits(self) -> list[int]:
        """Return the upper bounds of the visible index."""
        limits = [self.replica.applied]
        if self.replica.now < self._blanket_until or self._inherited:
            limits.append(self._base)
        limits += [min(s.unacknowledged) - 1 for s in self._sessions.values() if s.unacknowledged]
        return limits

    def wake_at(self) -> float:
        """When the first lease that holds back the visible index expires."""
        replica = self.replica
        if not replica.leading or replica.visible_index >= replica.applied:
            return math.inf
        times = [s.until for s in self._sessions.values() if s.unacknowledged]
        times += list(self._inherited.values())
        if replica.now < self._blanket_until:
            times.append(self._blanket_until)
        return min(times, default=math.inf) + 1.0

    def proposed(self, index: int, keys: tuple[str, ...]) -> None:
        """Invalidate `keys` in parallel with the replication of the entry at `index`. The holders
        then refuse to cache values of these keys that were read at a lower log index."""
        if index and keys:
            self._proposed[index] = keys
            self._invalidate_everywhere(index, keys)

    def applied(self, index: int, keys: tuple[str, ...]) -> None:
        """Invalidate the keys of an applied entry, unless that was done when it was proposed.

        Raises InvariantError for keys that the proposal did not include. They cannot be invalidated
        now: acknowledgements carry only the log index, so the leader could not tell which of the
        entry's two invalidations a holder had acknowledged.
        """
        early = self._proposed.pop(index, None)
        if not keys or not self.replica.leading:
            return
        if early is None:
            self._invalidate_everywhere(index, keys)
        elif early != keys and not set(early).issuperset(keys):
            raise InvariantError(f"entry {index} changes {keys}, and was to change {early}")
        for session in self._sessions.values():
            if index in session.unacknowledged:
                session.awaited[index] = self.replica.now

    def _invalidate_everywhere(self, index: int, keys: tuple[str, ...]) -> None:
        for session in self._sessions.values():
            self._invalidate(session, index, keys)

    def _invalidate(self, session: Session, index: int, keys: tuple[str, ...]) -> None:
        session.unacknowledged[index] = Invalidation(keys, self.replica.now)
        self._ask_to_drop(session, index, keys)

    def _ask_to_drop(self, session: Session, index: int, keys: tuple[str, ...]) -> None:
        self._send(session.holder, m.Invalidate(session.name, index, keys))

    def _send(self, holder: str, message: object) -> None:
        self.outbox.effects.to_holders.append((holder, message))

    # --- messages of holders ---

    def on_message(self, message: object) -> None:
        """Handle a `Renew`, `Invalidated` or `ReturnLease`."""
        if isinstance(message, m.Renew):
            self._on_renew(message)
        elif isinstance(message, m.Invalidated):
            self._on_invalidated(message)
        elif isinstance(message, m.ReturnLease):
            session = self._sessions.get(message.holder)
            if session is not None and session.name == message.session:
                del self._sessions[message.holder]

    def _on_renew(self, renew: m.Renew) -> None:
        """Offer a session, or queue the renewal until a majority has confirmed that this replica
        still leads. Without that check, a partitioned leader could keep a stale cache alive."""
        replica = self.replica
        if not self._may_grant():
            leader = replica.leader_id if replica.leader_id != replica.id else -1
            self._send(renew.holder, m.NotGranted(leader, replica.epoch))
            return
        if self._slow.suspended(renew.holder, replica.now):
            return
        session, place = self._sessions.get(renew.holder), (renew.holder, renew.session)
        known = {self._offered_to(renew.holder), session.name if session else ""}
        if not renew.session or renew.session not in known:
            self._offer(renew)
        elif place not in self._renewals and len(self._renewals) < 2 * MOST_HOLDERS:
            self._renewals[place] = Renewal(renew, self.rounds.want())

    def _offered_to(self, holder: str) -> str:
        offer = self._offered.get(holder)
        return "" if offer is None else offer.session

    def _forget_offers(self) -> None:
        """Drop offers that were not accepted within a timeout, and the oldest beyond the limit.

        Offers would otherwise accumulate, because a holder gets a new name at each restart.
        Dropping an offer is harmless, because a holder that still wants a session asks again.
        """
        while self._offered:
            holder, offer = next(iter(self._offered.items()))
            late = self.replica.now - offer.made > self.replica.timeout
            if not late and len(self._offered) <= MOST_HOLDERS:
                return
            del self._offered[holder]

    def _offer(self, renew: m.Renew) -> None:
        """Offer a session without a lease. The holder empties its cache, and then requests a lease
        for the new session. Until then no write waits for the new session, but any earlier lease
        still applies."""
        replica = self.replica
        self._count += 1
        name = f"{replica.group[:GROUP_NAME]}-{replica.epoch}-{replica.id}-{self._count}"
        self._offered.pop(renew.holder, None)
        self._offered[renew.holder] = Offer(name, replica.now)
        self._send(renew.holder, m.Granted(name, replica.epoch, replica.commit, 0.0, renew.sent))

    def _may_grant(self) -> bool:
        replica = self.replica
        return replica.lease_ms > 0 and replica.state is State.LEADER and replica.open

    def _grant_confirmed(self) -> None:
        while self._renewals:
            place, renewal = next(iter(self._renewals.items()))
            if renewal.round > self.rounds.confirmed:
                return
            del self._renewals[place]
            if self._may_grant():
                self._grant(renewal.message)

    def _grant(self, renew: m.Renew) -> None:
        replica = self.replica
        if renew.session and self._offered_to(renew.holder) == renew.session:
            self._begin_session(renew)
        session = self._sessions.get(renew.holder)
        if session is None or session.name != renew.session:
            return
        if self._overdue(session):
            for index, invalidation in session.unacknowledged.items():
                self._ask_to_drop(session, index, invalidation.keys)
            return
        session.until = replica.now + replica.lease_ms * DRIFT
        lease = (session.minimum_index, replica.lease_ms, renew.sent)
        self._send(renew.holder, m.Granted(session.name, replica.epoch, *lease))

    def _begin_session(self, renew: m.Renew) -> None:
        """Open an accepted session, whose holder has emptied its cache. It receives invalidations
        from now on. It has missed earlier invalidations, so it may cache only values that were read
        at the current commit index (`minimum_index`) or later."""
        replica = self.replica
        if len(self._sessions) >= MOST_HOLDERS and renew.holder not in self._sessions:
            return
        del self._offered[renew.holder]
        self._inherited.pop(renew.holder, None)
        session = Session(renew.session, renew.holder, replica.now, replica.commit)
        self._sessions[renew.holder] = session
        for index, keys in self._proposed.items():
            self._invalidate(session, index, keys)
        self.outbox.report("session_opened", f"{renew.holder} {renew.session}")

    def _overdue(self, session: Session) -> bool:
        """Whether an invalidation is unacknowledged for half a lease. The session isn't renewed
        then, so that a write waits at most about one lease for a holder that is gone."""
        oldest = next(iter(session.unacknowledged.values()), None)
        return oldest is not None and self.replica.now - oldest.sent > self.replica.lease_ms / 2

    def _on_invalidated(self, message: m.Invalidated) -> None:
        session = self._sessions.get(message.holder)
        if session is None or session.name != message.session:
            return
        # Acknowledgements are not cumulative: an earlier invalidation may have been lost.
        if session.unacknowledged.pop(message.index, None) is not None:
            self._waited(session.holder, session.awaited.pop(message.index, self.replica.now))

    def _waited(self, holder: str, since: float) -> None:
        if self._slow.waited(holder, self.replica.now - since, self.replica.now):
            self.outbox.report("lease_suspended", holder)
