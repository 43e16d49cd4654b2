"""What is checked at every step, over all replicas at once.

- Promise 2: two different entries are never committed at one index. Every replica's chain hash at
  each index that it takes for committed is compared with the first one that was seen.
- An epoch has one leader, with persisted votes of a majority of the voters in its own log.
- The state is the same at the same applied index everywhere (and `apply` raises where the inventory
  doesn't balance: promise 4).
- The time of the catalog is never ahead of the real one, whatever the clock of a leader shows
  (where there are others to compare it with), so that no refusal is forgotten before its day is
  over.
- An order has the chain hash of the sale with its number: orders are the catalog's sales. So no
  leader of the catalog, deposed or not, reports to an order group that its past is missing.
- A replica campaigns only after a pre-vote, or when the leader has asked it to.
- A stale nomination is refused; in mode raft no candidate ever lacks entries of its voters.
- A replica that was removed from the voters doesn't campaign.
- What a leader commits is on the disks of a majority, by the voters in its own log; and no disk has
  voted for two candidates in one epoch.
"""

import math
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from emporium.core.contracts.messages.batches import Decided, SendAlone
from emporium.core.contracts.messages.catalog_requests import (
    LedgerMismatch,
    RequestTake,
    TakeDecided,
    TakeFenced,
)
from emporium.core.contracts.messages.failures import Overloaded
from emporium.core.replication import effects as fx
from emporium.core.replication import messages as m
from emporium.core.replication.settings import DRIFT
from emporium.core.replication.state import ReplicaState
from tests.simulation.clock import WALL_START_MS
from tests.simulation.world import SimulationFailure, World

if TYPE_CHECKING:
    from collections.abc import Callable

    from tests.simulation.replica import Replica

COUNTED_EVENTS = frozenset(
    "group_formed group_joined leadership_began leadership_open log_synced log_truncated"
    " snapshot_taken snapshot_installed state_fetched voter_replaced voter_added voter_removed"
    " stepped_down"
    " stale_epoch_refused lease_lapsed session_opened death_proved transfer_started"
    " transfer_received record_failed foreign_group_refused"
    " campaign_started pre_vote_started nomination_refused items_restocked clock_reset"
    " replica_impaired".split()
)


@dataclass(slots=True)
class Disk:
    """What one journal has: chains by index, and the index of its snapshot."""

    chains: dict[int, str] = field(default_factory=dict)
    snapshot: int = 0


class Watch:
    """Everything that was ever committed, voted or applied."""

    def __init__(self, world: World, modes: dict[str, str]) -> None:
        self.world, self.modes = world, modes
        self._chains: dict[str, dict[int, str]] = {"catalog": {}, "order": {}}
        self._digests: dict[tuple[str, int], tuple[str, str]] = {}
        self._votes: dict[tuple[str, int, int], set[tuple[int, str]]] = {}
        self._leaders: dict[tuple[str, int], tuple[str, int]] = {}
        self._sales: dict[int, str] = {}
        self._shown: dict[int, int] = {}  # by epoch of the catalog: the visible index
        self._sessions: set[str] = set()
        self._candidates: dict[tuple[str, int, str, int], int] = {}
        self._disks: dict[tuple[str, int, str], Disk] = {}
        self._may_campaign: set[tuple[str, int]] = set()
        self.voters_changed: set[str] = set()  # the roles
        self._newest: dict[str, int] = {}  # by role: the greatest index known to be committed
        self._removed: dict[str, dict[int, float]] = {"catalog": {}, "order": {}}
        self.newest_epochs = {"catalog": 0, "order": 0}  # with a vote on any disk
        self.events_since = math.inf  # when a catalog replica first reached feature level 3
        self.on_replaced: Callable[[Replica], None] = lambda _: None

    def voted_for(self, replica: Replica, voted_for: fx.VotedFor) -> None:
        """A vote has reached a disk."""
        self.newest_epochs[replica.role] = max(self.newest_epochs[replica.role], voted_for.epoch)
        key = (replica.role, voted_for.epoch, voted_for.candidate)
        self._votes.setdefault(key, set()).add((replica.replica, replica.incarnation))
        once = (replica.role, replica.replica, replica.incarnation, voted_for.epoch)
        other = self._candidates.setdefault(once, voted_for.candidate)
        if other != voted_for.candidate:
            raise SimulationFailure(f"{replica.name} has {voted_for}, and before it {other}")

    def written(self, replica: Replica, persist: fx.Persist) -> None:
        """A transaction has reached a disk. A disk that is lost later keeps its entries here."""
        key = (replica.role, replica.replica, replica.incarnation)
        disk = self._disks.setdefault(key, Disk())
        if persist.truncate_from is not None:
            for index in [index for index in disk.chains if index >= persist.truncate_from]:
                del disk.chains[index]
        disk.chains |= {entry.index: entry.chain for entry in persist.entries}
        batches = sum(entry.command.startswith('["OrderBatch",') for entry in persist.entries)
        self.world.counts["order_batches"] += batches
        if persist.snapshot is not None:
            disk.snapshot = max(disk.snapshot, persist.snapshot.index)

    def reported(self, replica: Replica, report: fx.Event) -> None:
        """Count the events of the summary; look at a leader when it begins."""
        mode = self.modes[replica.role]
        if report.name in COUNTED_EVENTS:
            self.world.counts[report.name] += 1
            self.world.counts[f"{report.name} in {mode}"] += 1
        if report.name in ("add_proposed", "remove_proposed", "replace_proposed"):
            self.voters_changed.add(replica.role)
        if (
            report.name == "log_sync_started"
            and mode == "raft"
            and replica.role not in self.voters_changed  # a learner votes for any log
        ):
            raise SimulationFailure(f"{replica.name} got the vote of a more up-to-date log")
        if self.world.tracing:
            self.world.log(replica.name, "event", f"{report.name} {report.detail}")
        if report.name == "ledger_mismatch":
            raise SimulationFailure(f"{replica.name} reports a ledger mismatch: {report.detail}")
        self._check_campaign(replica, report.name)
        if report.name == "voter_replaced":
            self.on_replaced(replica)
        if report.name == "campaign_started":
            self._check_removed(replica)
        if report.name == "transfer_started" and replica.state.removed:
            self.world.count("removed_leaders")
        if report.name == "leadership_began":
            self.world.counts["chosen_leaders"] += replica.state.chosen
            self._leadership_began(replica, int(report.detail.split()[1]))

    def _check_campaign(self, replica: Replica, name: str) -> None:
        """A campaign ends the leadership before it, so a replica has to ask first."""
        life = (replica.name, replica.life)
        if name in ("pre_vote_started", "transfer_received"):
            self._may_campaign.add(life)
        elif name == "campaign_started":
            if life not in self._may_campaign:
                raise SimulationFailure(f"{replica.name} campaigns without a pre-vote")
            self._may_campaign.remove(life)

    def stale_nominations(self, replica: Replica, events: list[object]) -> int:
        """How many of these events are nominations from before the newest leadership that the
        replica knows."""
        epoch = replica.state.leader_epoch
        return sum(isinstance(each, fx.Nominated) and each.epoch < epoch for each in events)

    def nominated(self, replica: Replica, stale: int, effects: fx.Effects) -> None:
        """A replica has taken nominations in: it refuses the stale ones."""
        refused = sum(report.name == "nomination_refused" for report in effects.events)
        self.world.counts["stale_nominations"] += stale
        if refused < stale:
            raise SimulationFailure(f"{replica.name} obeys a stale nomination")

    def _check_removed(self, replica: Replica) -> None:
        """A removed replica campaigns no more, whether it knows of its removal or not. An answer to
        a pre-vote may still have been on its way. One that has been added again is a voter from the
        append on."""
        state, number = replica.state, replica.replica
        since = self._removed[replica.role].get(number, math.inf)
        was_voter = number in dict(state.voters.at(self._newest.get(replica.role, 0)))
        if not was_voter and number in state.voters.ids:
            return
        if self.world.now - since > 2 * state.timeout:
            raise SimulationFailure(f"{replica.name} campaigns, and was removed at {since:.0f} ms")

    def _leadership_began(self, replica: Replica, epoch: int) -> None:
        state = replica.state
        key, who = (replica.role, epoch), (replica.name, replica.life)
        if self._leaders.setdefault(key, who) != who:
            raise SimulationFailure(
                f"two leaderships of epoch {key}: {self._leaders[key]} and {who}"
            )
        if state.epoch != epoch:
            return  # over within the same step; the voters may be others now
        given = self._votes.get((replica.role, state.epoch, replica.replica), set())
        count = sum(state.voters.counts(r, name, state.commit) for r, name in given)
        if count <= len(state.voters.ids) // 2:
            raise SimulationFailure(f"{who} leads in epoch {state.epoch} on {count} votes")

    def granted(self, grant: m.Granted) -> None:
        """A holder gets a lease. The minimum index of a new session isn't below anything that
        earlier leaderships have shown (PROTOCOL 4.4)."""
        if grant.session in self._sessions or grant.lease_ms <= 0:
            return
        self._sessions.add(grant.session)
        shown = max((i for e, i in self._shown.items() if e < grant.epoch), default=0)
        if grant.minimum_index < shown:
            raise SimulationFailure(f"{grant} begins below {shown}, which was shown before")

    def pushed(self, message: object) -> None:
        """A replica sends a message to the other group."""
        if isinstance(message, TakeDecided):
            self.replied(message.outcome)
        elif isinstance(message, RequestTake):
            self.world.count("single_attempts")

    def replied(self, payload: object) -> None:
        """A replica answers."""
        if isinstance(payload, TakeFenced):
            self.world.count(f"fenced_takes_{payload.reason}")
        elif isinstance(payload, Overloaded):
            self.world.count("overloaded")
        elif isinstance(payload, Decided):
            self.world.count("batches" if payload.outcomes[1:] else "lone_writes")
            for outcome in payload.outcomes:
                self.replied(outcome)
        elif isinstance(payload, SendAlone):
            self.world.count("sent_alone")
        elif isinstance(payload, LedgerMismatch):
            raise SimulationFailure(f"a false alarm: {payload}")

    def stepped(self, replica: Replica) -> None:
        """Compare what is newly committed and applied."""
        state = replica.state
        if replica.role == "catalog" and replica.members > 1:
            self._check_time(replica, replica.machine.stamp)
        if replica.role == "catalog" and replica.machine.has_events:
            self.events_since = min(self.events_since, self.world.now)
        if state.leading and replica.role == "catalog":
            self._shown[state.epoch] = state.visible_index
        if state.commit > replica.checked:
            if state.leading:
                self._count_disks(replica, state)
            self._observe_voters(replica, state)
            self._compare_chains(replica, state)
            replica.checked = state.commit
            self._compare_states(replica, state)

    def _check_time(self, replica: Replica, stamp: int) -> None:
        ahead = stamp - WALL_START_MS - self.world.now * DRIFT
        if ahead > 0:
            raise SimulationFailure(f"{replica.name} has a stamp {ahead:.0f} ms ahead of real time")

    def _observe_voters(self, replica: Replica, state: ReplicaState) -> None:
        """Remember when each replica that is no voter ceased to be one."""
        if state.commit <= self._newest.get(replica.role, 0):
            return
        self._newest[replica.role] = state.commit
        voters, removed = dict(state.voters.at(state.commit)), self._removed[replica.role]
        for number in range(replica.members):
            if number in voters:
                removed.pop(number, None)
            else:
                removed.setdefault(number, self.world.now)

    def _count_disks(self, replica: Replica, state: ReplicaState) -> None:
        index, chain = state.commit, state.log.chain_at(state.commit)
        having = sum(
            state.voters.counts(number, incarnation, state.commit)
            and (disk.snapshot >= index or disk.chains.get(index) == chain)
            for (role, number, incarnation), disk in self._disks.items()
            if role == replica.role
        )
        if having <= len(state.voters.ids) // 2:
            raise SimulationFailure(f"{replica.name} commits {index}, which is on {having} disks")

    def _compare_chains(self, replica: Replica, state: ReplicaState) -> None:
        chains, log = self._chains[replica.role], state.log
        for index in range(max(replica.checked + 1, log.base_index), state.commit + 1):
            chain = log.chain_at(index)
            if chains.setdefault(index, chain) != chain:
                raise SimulationFailure(f"{replica.name} commits another entry at index {index}")

    def _compare_states(self, replica: Replica, state: ReplicaState) -> None:
        key = (replica.role, state.applied)
        digest = replica.machine.digest()
        first = self._digests.setdefault(key, (digest, replica.name))
        if first[0] != digest:
            raise SimulationFailure(f"{replica.name} and {first[1]} differ at {key}")
        ledger = replica.machine.ledger if replica.role == "catalog" else replica.machine.orders
        chain = self._sales.setdefault(ledger.length, ledger.chain)
        if ledger.length and chain != ledger.chain:
            raise SimulationFailure(f"{replica.name} has another sale {ledger.length}")
