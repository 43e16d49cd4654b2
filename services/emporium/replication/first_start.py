"""First start: how a group forms, once (PROTOCOL 1.8).

Each empty replica sends an offer to every configured peer: the digest of what it would write, and
the empty incarnations that it knows. The group forms when all configured replicas are empty and
their offers agree. Each writes the same bootstrap entry then, without another message.

A replica that meets a formed group is shown the bootstrap entry. If the entry names its incarnation
it is a voter, for it never voted before; otherwise it is a learner. It writes no entry until it has
the state as well (`state_transfer`), so no replica is ever in a group without a state of it.

Only a replica that reaches a majority shows the entry. Otherwise a leftover replica of a replaced
group could draw an empty one into a group that will never have a leader again.
"""

from __future__ import annotations

import math

from emporium.replication import events as ev
from emporium.replication import messages as m
from emporium.replication.bootstrap import (
    bootstrap_entry,
    digest_of,
    is_large,
    named_digest,
    other_group,
)
from emporium.replication.log import chain_hash
from emporium.replication.outbox import Outbox
from emporium.replication.state import PeerState, ReplicaState
from emporium.replication.states import State


class FirstStart:
    """The part of a core that is busy until the replica has a bootstrap entry."""

    def __init__(self, replica: ReplicaState, outbox: Outbox) -> None:
        """No offer was sent yet."""
        self.replica, self.outbox = replica, outbox
        self._large = is_large(replica.settings)
        # All that a group is formed with, but for its voters: a replica that would write another
        # entry must not agree with this one.
        self._digest = bootstrap_entry(replica.settings, {}).chain
        self._offers: dict[int, m.BootstrapOffer] = {}
        self._next_offer = replica.now

    def tick(self) -> ev.Happened:
        """Repeat the offer while the replica is empty; form the group when all agree."""
        replica = self.replica
        if replica.state is not State.EMPTY:
            return None
        if replica.now >= self._next_offer:
            self._next_offer = replica.now + replica.settings.heartbeat_interval_ms
            self._send_offers()
        return self._form() if self._agreed() else None

    def wake_at(self) -> float:
        """When the next offer is due."""
        return self._next_offer if self.replica.state is State.EMPTY else math.inf

    def _seen(self) -> tuple[tuple[int, str], ...]:
        """The empty replicas that are known here, this one among them. A replica that may
        only join names none, so that no offer agrees with its own."""
        if self.replica.settings.join_only:
            return ()
        seen = {replica: o.incarnation for replica, o in self._offers.items() if o.empty}
        seen[self.replica.id] = self.replica.incarnation
        return tuple(sorted(seen.items()))

    def _send_offers(self) -> None:
        offer = m.BootstrapOffer(
            empty=True, incarnation=self.replica.incarnation, digest=self._digest, seen=self._seen()
        )
        for peer in self.replica.peers:
            self.outbox.send(peer, offer)

    def on_offer(self, peer: PeerState, offer: m.BootstrapOffer) -> ev.Happened:
        """An empty replica offers to form a group, or is shown the one that there is."""
        replica = self.replica
        if replica.state is not State.EMPTY:
            if offer.empty and replica.bootstrap is not None and replica.reaches_majority:
                self.outbox.send(peer.id, m.ShowBootstrapEntry(replica.bootstrap))
            return None
        if offer.digest != self._digest:
            detail = f"replica {peer.id} was given another mode, edition, data set or lease"
            self.outbox.report("bootstrap_differs", detail)
        before = self._seen()
        self._offers[peer.id] = offer
        if self._seen() != before:
            self._send_offers()
        return None

    def _agreed(self) -> bool:
        seen = self._seen()
        complete = len(seen) == len(self.replica.settings.members)
        return complete and all(
            offer.empty and offer.digest == self._digest and offer.seen == seen
            for offer in self._offers.values()
        )

    def _form(self) -> ev.Happened:
        # The others may wait for just this agreement, and this replica is about to be in a group.
        self._send_offers()
        settings = self.replica.settings
        bootstrap = bootstrap_entry(settings, dict(self._seen()))
        return ev.GroupFormed(bootstrap, settings.data if self._large else "")

    def on_bootstrap_entry(self, peer: PeerState, shown: m.ShowBootstrapEntry) -> ev.Happened:
        """A formed group shows its first entry; with another mode or edition, stay outside."""
        entry, data = shown.entry, self.replica.settings.data
        if self.replica.state is not State.EMPTY:
            return None
        if entry.chain != chain_hash("", 0, 1, m.BOOTSTRAP, entry.command):
            return None
        if differs := other_group(entry, self.replica.settings):
            self.outbox.report("bootstrap_differs", f"replica {peer.id} has shown it: {differs}")
            return None
        digest = named_digest(entry)
        if not digest:
            return ev.GroupFound(entry, "")
        if digest == digest_of(data):
            return ev.GroupFound(entry, data)
        return ev.StateMissing(peer.id, entry)
