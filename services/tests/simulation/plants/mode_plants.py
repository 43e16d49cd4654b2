"""Known bugs of the modes, and what the course designs 002 and 003 do, put into the real code."""

from typing import Any

from emporium.core.replication import effects as fx
from emporium.core.replication.election.election import Election
from emporium.core.replication.election.policies.raft import Raft
from emporium.core.replication.events import TimeoutNowReceived
from emporium.core.replication.log.follower import Follower
from emporium.core.replication.log.leadership import Leadership
from emporium.core.replication.states import State
from tests.simulation.plants.planting import Plant, always

YES, EQUAL, NO_REASON = True, 0.0, ""


def _no_log_sync(_original: Any) -> Any:
    return lambda self: self.replica.id


def _campaign_at_once(original: Any) -> Any:
    def on_nominated(self: Any, event: Any) -> Any:
        replica = self.replica
        obeyed = event.replica == replica.id and replica.state is State.FOLLOWER
        return (
            TimeoutNowReceived(0) if obeyed and not self._refuses(event) else original(self, event)
        )

    return on_nominated


def _nominated_leads(original: Any) -> Any:
    return lambda self, votes: self.timer.view().nominated or original(self, votes)


def _greatest_responsive_leads(original: Any) -> Any:
    def is_majority(self: Any, votes: Any) -> bool:
        replica = self.replica
        greater = [peer for peer in replica.peers.values() if peer.id > replica.id]
        return not any(map(replica.alive, greater)) or original(self, votes)

    return is_majority


def _truncated_and_failed(original: Any) -> Any:
    """Seed 003. The message that tells a follower to truncate as well may be lost, so none is sent
    here."""

    def commit_majority(self: Any) -> Any:
        replica = self.replica
        since = getattr(self, "_waits_since", (-1, 0.0))
        if since[0] != replica.commit or replica.log.last_index == replica.commit:
            self._waits_since = (replica.commit, replica.now)
        elif replica.open and replica.now - since[1] > replica.settings.heartbeat_interval_ms:
            for index, correlation_id in replica.proposals.items():
                self.outbox.answer(correlation_id, fx.NOT_LEADER, index)
            replica.proposals.clear()
            self.writer._truncate_from(replica.commit + 1)
            self.tracker.clear()
        return original(self)

    return commit_majority


def _without_terms(_original: Any) -> Any:
    return lambda self, append: append.previous_index <= self.replica.log.last_index


def _written_last(_original: Any) -> Any:
    """A vote is a write, so the newest file is that of the last voter. One like the own isn't
    copied."""

    def best_log(self: Any) -> int:
        last, vote = list(self._votes.items())[-1]
        own: int = self.replica.id
        return own if vote[1] == self._votes[own][1] else int(last)

    return best_log


MODE_PLANTS = (
    Plant("no vote gate", "1.4", Election, "_log_may_lead", always(YES), 1, "raft"),
    Plant(
        "no log sync among ungated voters", "1.4", Election, "_best_log", _no_log_sync, 1, "picked"
    ),
    Plant(
        "the greatest id leads with its own log",
        "1.4",
        Election,
        "_best_log",
        _no_log_sync,
        1,
        "three machines",
        "picked without the sale",
        shows="acknowledged",
        unwatched=True,
    ),
    Plant("equal timeouts", "2.2", Raft, "fraction", always(EQUAL), 132, "split votes"),
    Plant(
        "a nomination is obeyed without a pre-vote",
        "2.5",
        Election,
        "on_nominated",
        _campaign_at_once,
        1,
        "nominated",
    ),
    Plant(
        "a stale nomination is obeyed",
        "2.5",
        Election,
        "_refuses",
        always(NO_REASON),
        1,
        "nominated",
    ),
    Plant(
        "a nominated replica leads without votes",
        "2.5",
        Election,
        "_is_majority",
        _nominated_leads,
        1,
        "nominated",
    ),
    Plant(
        "the greatest responsive id leads without votes",
        "2.5",
        Election,
        "_is_majority",
        _greatest_responsive_leads,
        1,
        "picked",
        shows="leads in epoch",
    ),
    Plant(
        "what no majority acknowledges is truncated and called failed",
        "1.1",
        Leadership,
        "commit_majority",
        _truncated_and_failed,
        2,
        "lossy raft",
        shows="differs from the leader's",
    ),
    Plant(
        "logs are repaired without terms",
        "1.4",
        Follower,
        "_fits",
        _without_terms,
        6,
        "raft",
        shows="doesn't fit the log",
    ),
    Plant(
        "the file that was written last wins",
        "1.4",
        Election,
        "_best_log",
        _written_last,
        7,
        "picked",
        shows="commits another entry",
    ),
)
