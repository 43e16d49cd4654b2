"""What a part of the core needs, for tests of that part alone."""

from typing import Any

from emporium.core.replication import messages as m
from emporium.core.replication.effects import Durable, VotedFor
from emporium.core.replication.log.log import Log
from emporium.core.replication.log.log_writer import LogWriter
from emporium.core.replication.log.tracker import Tracker
from emporium.core.replication.membership.bootstrap import bootstrap_entry
from emporium.core.replication.outbox import Outbox
from emporium.core.replication.reads.rounds import Rounds
from emporium.core.replication.settings import CoreSettings
from emporium.core.replication.state import PeerState, state_at_start
from emporium.core.replication.states import State

TIMES: dict[str, Any] = {
    "heartbeat_interval_ms": 100.0,
    "failure_timeout_ms": 400.0,
    "lease_ms": 0.0,
}
VOTERS = {0: "i0", 1: "i1", 2: "i2"}


class Parts:
    """The state of replica `own`, which follows in a formed group of 0, 1 and 2, with an outbox."""

    def __init__(self, own: int = 0, **settings: object) -> None:
        self.settings = CoreSettings("catalog", own, tuple(VOTERS), **TIMES | settings)
        self.replica = state_at_start(self.settings, Durable(VOTERS[own]), 0.0)
        self.outbox, self.rounds = Outbox(), Rounds()
        self.writer = LogWriter(self.replica, self.outbox)
        self.tracker = Tracker(self.replica, self.rounds)
        self.writer.use_bootstrap_entry(bootstrap_entry(self.settings, VOTERS))
        self.replica.state = State.FOLLOWER
        self.replica.durable = self.replica.commit = self.replica.applied = 1
        for peer in self.replica.peers.values():
            peer.incarnation, peer.received = VOTERS[peer.id], 0.0

    def peer(self, replica: int) -> PeerState:
        """What is known of a peer."""
        return self.replica.peers[replica]

    def lead(self, epoch: int = 1) -> None:
        """Lead in `epoch`; nothing of it is appended yet."""
        self.replica.voted_for = VotedFor(epoch, self.replica.id)
        self.replica.state = State.LEADER
        self.rounds.begin(self.replica.now)

    def follow(self, leader: int, epoch: int = 1) -> None:
        """Follow a leader that has just been observed."""
        replica = self.replica
        replica.voted_for = VotedFor(epoch, leader)
        replica.leader_id, replica.leader_epoch = leader, epoch
        replica.leader_observed = replica.now

    def log(self, *epochs: int) -> Log:
        """Append a word in each of these epochs; the log."""
        for epoch in epochs:
            self.replica.log.make(epoch, m.COMMAND, '"word"')
        return self.replica.log

    def take_sent(self) -> list[tuple[int, object]]:
        """What was sent since the last call."""
        effects = self.outbox.effects
        sent = [*effects.send_early, *effects.send]
        self.outbox.begin()
        return sent

    def events(self) -> list[str]:
        """The names of the events of this step."""
        return [event.name for event in self.outbox.effects.events]
