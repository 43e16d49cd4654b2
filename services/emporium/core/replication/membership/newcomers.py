"""Admits replicas that are missing from this process's configured members.

This happens when an operator has added addresses to the group, and this process has not been
restarted with them yet. An existing group admits such a replica as a learner. That does not affect
majorities, because the log defines the voters. A group that has not formed yet admits nobody.
"""

from emporium.core.replication import messages as m
from emporium.core.replication.outbox import Outbox
from emporium.core.replication.settings import GROUP_SIZES
from emporium.core.replication.state import PeerState, ReplicaState

LARGEST_GROUP = max(GROUP_SIZES)
REFUSALS_REPORTED = 64


class Newcomers:
    """Decides which unknown senders become peers."""

    def __init__(self, replica: ReplicaState, outbox: Outbox) -> None:
        self.replica, self.outbox = replica, outbox
        self._refused: set[int] = set()

    def admit(self, envelope: m.Envelope) -> PeerState | None:
        """Add the sender as a peer, or return None if it does not belong to this group.

        A rejection is reported once per id, because a replica sends several messages a second.
        """
        replica, sender = self.replica, envelope.sender
        own = isinstance(envelope.message, m.BootstrapOffer) or envelope.group == replica.group
        if replica.bootstrap is None or not own or not 0 <= sender < LARGEST_GROUP:
            if sender not in self._refused and len(self._refused) < REFUSALS_REPORTED:
                self._refused.add(sender)
                self.outbox.report("stranger_refused", f"id {sender}")
            return None
        self.outbox.report("learner_admitted", f"id {sender} is not in the settings")
        replica.peers[sender] = PeerState(sender)
        return replica.peers[sender]
