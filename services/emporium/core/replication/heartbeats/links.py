"""Measures the links of one process from the vitals that it exchanges (PROTOCOL 2.6).

Vitals are the periodic reports of a process about its links and disk. For example, replica 0 sends
vitals at 1,000 ms on its clock. Replica 1 echoes that time in its own next vitals, 300 ms after
they arrived. If those reach replica 0 at 1,310 ms, the round trip took 10 ms.
"""

import math
from collections import deque
from dataclasses import dataclass, field
from typing import Final

from emporium.core.replication.heartbeats.vital_signs import UNREACHABLE, Link, Name, Vitals

SILENT_TIMEOUTS: Final = 2
SILENT_SYNCS: Final = 2
"""A peer counts as silent after `SILENT_TIMEOUTS` failure timeouts plus the duration of this many
of its disk syncs, because it sends no vitals during a sync."""
FORGOTTEN_TIMEOUTS: Final = 20
MAX_UNANSWERED: Final = 4
"""If a peer keeps sending vitals, but leaves more than this many of ours without an echo, the link
to that peer counts as down."""
SAMPLES: Final = 4
"""The round-trip time is the minimum of this many samples, so that a briefly busy process does not
look like a slow link."""
ECHOED_VITALS: Final = 256
MAX_PEERS: Final = 256


@dataclass(slots=True)
class _Peer:
    vitals: Vitals
    received: float
    echoed: float = -math.inf  # the send time of our newest vitals that the peer has echoed
    unanswered: int = 0
    # It stays silent until it is heard, even if the timeout grows. Otherwise the last vitals of a
    # dead, fast replica would count again, and undo the growth that its death has caused.
    silent: bool = False
    samples: deque[float] = field(default_factory=lambda: deque(maxlen=SAMPLES))


class Links:
    """The newest vitals of each peer, and the round-trip time to it. Times are in ms."""

    def __init__(self, own: Name, timeout_ms: float) -> None:
        """`timeout_ms` is the failure timeout, and may be changed later."""
        self.own, self.timeout_ms = own, timeout_ms
        self._peers: dict[Name, _Peer] = {}
        self._sent: deque[float] = deque(maxlen=ECHOED_VITALS)

    def observe(self, vitals: Vitals, received: float) -> None:
        """Record a peer's vitals."""
        peer = self._peers.get(vitals.name)
        if peer is None:
            if len(self._peers) >= MAX_PEERS:
                return
            peer = self._peers[vitals.name] = _Peer(vitals, received)
        elif self._silent(peer, received):
            peer.unanswered = 0
        peer.vitals, peer.received, peer.silent = vitals, received, False
        for link in vitals.links:
            if (link.role, link.replica) == self.own:
                self._on_echo(peer, link)
                break

    def _on_echo(self, peer: _Peer, link: Link) -> None:
        if link.echo not in self._sent:
            # The echo is for another process with our role and id: our predecessor before a
            # restart, or another frontend with the default id. The peer echoes only one process per
            # name. If it has heard that other process recently (`held_ms` ago), it may be receiving
            # our vitals without echoing them, so do not count the link as broken.
            if link.held_ms <= self.timeout_ms:
                peer.unanswered = 0
        elif link.echo > peer.echoed:
            peer.echoed, peer.unanswered = link.echo, 0
            peer.samples.append(round(max(0.0, peer.received - link.echo - link.held_ms), 1))

    def report(self, now: float) -> tuple[Link, ...]:
        """Build a `Link` record for each peer, for the vitals that this process sends at `now`.
        Also record the send time, and forget peers that have long been silent."""
        previous = self._sent[0] if self._sent else math.inf
        self._sent.appendleft(now)
        for name, peer in list(self._peers.items()):
            peer.unanswered += peer.received >= previous
            peer.silent = self._silent(peer, now)
            if now - peer.received > FORGOTTEN_TIMEOUTS * self.timeout_ms:
                del self._peers[name]
        return tuple(
            Link(*name, peer.vitals.sent, now - peer.received, self.round_trip_ms(name, now))
            for name, peer in self._peers.items()
        )

    def round_trip_ms(self, name: Name, now: float) -> float:
        """Return the round-trip time to peer `name`: UNREACHABLE if either direction is down, and 0
        if it has not been measured yet."""
        peer = self._peers.get(name)
        if peer is None or self._silent(peer, now) or peer.unanswered > MAX_UNANSWERED:
            return UNREACHABLE
        return min(peer.samples) if peer.samples else 0.0

    def one_way(self, name: Name, now: float) -> bool:
        """Whether the peer's messages arrive here, but ours do not arrive there."""
        peer = self._peers.get(name)
        return peer is not None and peer.unanswered > MAX_UNANSWERED and not self._silent(peer, now)

    def current(self, now: float) -> dict[Name, Vitals]:
        """The vitals of the peers that are not silent."""
        peers = self._peers.items()
        return {name: peer.vitals for name, peer in peers if not self._silent(peer, now)}

    def answered(self) -> set[Name]:
        """The peers that have echoed this process's vitals, which proves both directions."""
        return {name for name, peer in self._peers.items() if peer.samples}

    def received(self, name: Name) -> float:
        """When the newest vitals of a peer in `current` arrived."""
        return self._peers[name].received

    def _silent(self, peer: _Peer, now: float) -> bool:
        allowed_ms = SILENT_TIMEOUTS * self.timeout_ms + SILENT_SYNCS * peer.vitals.sync_ms
        return peer.silent or now - peer.received > allowed_ms
