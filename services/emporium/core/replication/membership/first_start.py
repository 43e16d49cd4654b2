"""Forms a new group, or joins an existing group, when a replica starts empty (PROTOCOL 1.8).

Each empty replica sends an offer to every configured peer, with the digest of the bootstrap entry
(log entry 1) it would write and the incarnations of the empty replicas it knows. An incarnation is
a random identity that a replica keeps until it loses its journal. The group forms when all
configured replicas are empty and their offers agree. Each then writes the same bootstrap entry
independently.

A member of an existing group responds to an offer with its bootstrap entry. If the entry lists the
empty replica's incarnation, that replica is a voter, which is safe because it has never voted.
Otherwise it is a learner. The joining replica writes the entry only once it also has the state
(`state_transfer`), so no member of a group is ever without a state.

Only a replica that reaches a majority sends the entry. Otherwise a leftover replica of a replaced
group could draw an empty replica into a group that will never have a leader again.
"""

import math

from emporium.core.replication import events as ev
from emporium.core.replication import messages as m
from emporium.core.replication.log.log import chain_hash
from emporium.core.replication.membership.bootstrap import (
    bootstrap_entry,
    digest_of,
    is_large,
    named_digest,
    other_group,
)
from emporium.core.replication.outbox import Outbox
from emporium.core.replication.state import PeerState, ReplicaState
from emporium.core.replication.states import State


class FirstStart:
    """Exchanges bootstrap offers until the replica has a bootstrap entry."""

    def __init__(self, replica: ReplicaState, outbox: Outbox) -> None:
        self.replica, self.outbox = replica, outbox
        self._large = is_large(replica.settings)
        # The digest covers the whole bootstrap entry except the voters, so that replicas which
        # would write different entries never agree.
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
        """The known empty replicas, including this replica. With `join_only` the result is empty,
        so that the offers never agree and this replica never forms a new group."""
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
        """Record an empty peer's offer, or send it the bootstrap entry if the group exists."""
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
        # Send a last offer before leaving the empty state: the peers may still need it to agree.
        self._send_offers()
        settings = self.replica.settings
        bootstrap = bootstrap_entry(settings, dict(self._seen()))
        return ev.GroupFormed(bootstrap, settings.data if self._large else "")

    def on_bootstrap_entry(self, peer: PeerState, shown: m.ShowBootstrapEntry) -> ev.Happened:
        """Join the group that sent its bootstrap entry, unless its mode or edition differs."""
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
