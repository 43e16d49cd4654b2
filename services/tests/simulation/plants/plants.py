"""Known bugs, each planted by replacing one small function of the real code.

Every one is caught by the general checks under its named seed, which is clean without it. A plant
that random faults seldom meet has a profile: other weights of the faults, another load, or a
directed schedule (`scripts`).
"""

from typing import Any

from msgspec.structs import replace

from emporium.core.contracts.messages.catalog_requests import OUT_OF_STOCK
from emporium.core.contracts.messages.shop_requests import Rejection
from emporium.core.leases.holder import LeaseHolder
from emporium.core.leases.manager import LeaseManager
from emporium.core.node.node import Node
from emporium.core.replication.election.election import Election
from emporium.core.replication.events import Won
from emporium.core.replication.log.follower import Follower
from emporium.core.replication.log.leadership import Leadership
from emporium.core.replication.membership.voters import Voters
from emporium.core.replication.reads.rounds import Rounds
from emporium.core.replication.snapshots.rows import Rows
from emporium.roles.catalog.service import CatalogService
from emporium.roles.catalog.state_machine import CatalogState
from emporium.roles.order.ledger_follower import LedgerFollower
from emporium.roles.order.submissions import Submissions
from tests.simulation.plants.late_plants import LATE_PLANTS
from tests.simulation.plants.lease_plants import LEASE_PLANTS
from tests.simulation.plants.liveness_plants import LIVENESS_PLANTS
from tests.simulation.plants.mode_plants import MODE_PLANTS
from tests.simulation.plants.order_plants import ORDER_PLANTS
from tests.simulation.plants.planting import Plant, always
from tests.simulation.plants.shop_plants import SHOP_PLANTS
from tests.simulation.plants.voter_plants import VOTER_PLANTS
from tests.support.in_memory.memory_journal import MemoryJournal

YES, ZERO = True, 0


def _length_only(_original: Any) -> Any:
    def best_log(self: Any) -> int:
        own: int = self.replica.id
        length: dict[int, int] = {
            replica: last_position[1] for replica, (_, last_position) in self._votes.items()
        }
        best = max(length, key=lambda replica: length[replica])
        return own if length[own] >= length[best] else best

    return best_log


def _no_noop(_original: Any) -> Any:
    return lambda self: self.replica.applied


def _after_one(_original: Any) -> Any:
    return lambda self: self.replica.durable  # of this replica alone


def _no_sync(original: Any) -> Any:
    def write(self: Any, persist: Any) -> None:
        self.skip_sync = True
        original(self, persist)

    return write


def _any_incarnation(_original: Any) -> Any:
    return lambda self, replica, _incarnation, _commit: replica in self.ids


def _no_recount(_original: Any) -> Any:
    def recount(self: Any) -> Won:
        return Won(self._target, self._transferring_epoch)

    return recount


def _sent_and_forgotten(original: Any) -> Any:
    def proposed(self: Any, index: int, keys: tuple[str, ...]) -> None:
        original(self, index, keys)
        for session in self._sessions.values():
            session.unacknowledged.pop(index, None)

    return proposed


def _from_the_maximum(_original: Any) -> Any:
    def fetch_after(self: Any) -> int:
        sequencer = self._recorder.sequencer
        newest: int = max(sequencer._buffer, default=sequencer.reach)
        return newest

    return fetch_after


def _forget_ids(original: Any) -> Any:
    def find(self: Any, key: str) -> list[str]:
        found: list[str] = original(self, key) if key in self._numbers else []
        return found

    return find


def _new_id(_original: Any) -> Any:
    def resent(_self: Any, submission: Any) -> Any:
        attempts = len(submission.numbers)
        suffix = f"-{attempts}" if attempts > 1 else ""
        return tuple(replace(x, request_id=x.request_id + suffix) for x in submission.writes)

    return resent


def _decided_when_proposed(original: Any) -> Any:
    """Takes that were proposed in the same millisecond are decided on the same stock."""

    def rejection(self: Any, cart: Any, basket: Any, side: str) -> Rejection | None:
        stamp, stocks = getattr(self, "seen", (0, {}))
        if stamp != self.stamp:
            stocks = {book.item: book.stock for book in self.inventory.all()}
            self.seen = self.stamp, stocks
        found = original(self, cart, basket, side)
        if found and found.reason == OUT_OF_STOCK:
            line = cart.lines[found.line]
            return found if stocks.get(line.item, 0) < line.quantity else None
        return found

    return rejection


def _all_sales(_original: Any) -> Any:
    return lambda self, _port: self.state.ledger.length


def _unconfirmed(_original: Any) -> Any:
    def grant_confirmed(self: Any) -> None:
        while self._renewals:
            renewal = self._renewals.pop(next(iter(self._renewals)))
            if self._may_grant():
                self._grant(renewal.message)

    return grant_confirmed


def _before_open(_original: Any) -> Any:
    def may_grant(self: Any) -> bool:
        replica = self.replica
        return replica.lease_ms > 0 and replica.leading and not replica.transferring

    return may_grant


def _session_only(_original: Any) -> Any:
    return lambda self, _key, _index, session: session == self._session


def _round_under_way(_original: Any) -> Any:
    def want(self: Any) -> int:
        self._wanted = True
        sent: int = self.sent
        return sent

    return want


def _whole_log(_original: Any) -> Any:
    return lambda self: self.replica.log.last_index


PROTOCOL_PLANTS = (
    Plant("length-only log sync", "1.4", Election, "_best_log", _length_only, 54, "crashes"),
    Plant("no no-op", "1.2", Leadership, "_first_entry", _no_noop, 30),
    Plant(
        "older-epoch entries counted",
        "1.1",
        Leadership,
        "_countable",
        always(YES),
        3,
        "one by one",
        "figure eight",
    ),
    Plant(
        "epoch check dropped",
        "promise 2",
        Follower,
        "_current",
        always(YES),
        1,
        "three",
        "straggler",
    ),
    Plant("acknowledge after 1", "1.1", Leadership, "_majority_index", _after_one, 10),
    Plant("sync skipped", "1.3", MemoryJournal, "write", _no_sync, 1, "crashes"),
    Plant("an amnesiac votes at once", "1.6", Voters, "counts", _any_incarnation, 116, "disks"),
    Plant(
        "no recount after log sync",
        "1.6",
        Election,
        "recount",
        _no_recount,
        1,
        "five",
        "replaced while campaigning",
    ),
    Plant("no index check on catch-up", "1.4", Follower, "_fits", always(YES), 3),
    Plant(
        "ledger from the maximum",
        "3.2",
        LedgerFollower,
        "_fetch_after",
        _from_the_maximum,
        2,
        "three",
        "answer lost",
    ),
    Plant("refusal not recorded", "3.1", CatalogState, "_record_rejection", always(None), 130),
    Plant("request ids forgotten at fail-over", "3.3", Rows, "find", _forget_ids, 11, "snapshots"),
    Plant("new id per retry", "3.1", Submissions, "_resent", _new_id, 3),
    Plant(
        "decide when proposing",
        "1.10",
        CatalogState,
        "_rejection",
        _decided_when_proposed,
        49,
        "rush",
    ),
    Plant(
        "read or fill before release",
        "4.3",
        CatalogService,
        "_read_index",
        always(ZERO),
        1,
        "two holders",
        "holder cut off",
    ),
    Plant(
        "ledger before release",
        "4.3",
        CatalogService,
        "_visible_length",
        _all_sales,
        1,
        "two holders",
        "found, holder cut off",
    ),
    Plant(
        "a deposed leader grants leases",
        "4.2",
        LeaseManager,
        "_grant_confirmed",
        _unconfirmed,
        1,
        "two holders",
        "slow deposed leader",
    ),
    Plant(
        "a session granted before the no-op",
        "1.2",
        LeaseManager,
        "_may_grant",
        _before_open,
        1,
        "two holders",
        "no-op on its way",
    ),
    Plant(
        "a reply above the visible index",
        "4.3",
        Node,
        "_may_leave",
        always(YES),
        1,
        "two holders",
        "holder cut off",
    ),
    Plant(
        "a sale doesn't wait for the copies that its proposal made old",
        "4.3",
        LeaseManager,
        "proposed",
        _sent_and_forgotten,
        1,
        "two holders",
        "holder cut off",
    ),
    Plant(
        "leadership transfer without the lease table",
        "2.4",
        LeaseManager,
        "table",
        always(()),
        1,
        "two holders",
        "transfer, holder cut off",
    ),
    Plant("accept an old fill", "4.4", LeaseHolder, "_accepts_fill", _session_only, 86, "copies"),
    Plant(
        "a read joins a round already sent",
        "1.9",
        Rounds,
        "want",
        _round_under_way,
        2,
        "three",
        "old echo",
    ),
    Plant(
        "commit beyond the verified index",
        "1.9",
        Follower,
        "_limit",
        _whole_log,
        1,
        "one by one",
        "longer log",
    ),
)
"""Every bug, with the rule of docs/internals/protocols.md that it breaks."""
PLANTS = (
    *PROTOCOL_PLANTS,
    *LATE_PLANTS,
    *MODE_PLANTS,
    *ORDER_PLANTS,
    *SHOP_PLANTS,
    *LIVENESS_PLANTS,
    *(
        Plant(name, "1.5", owner, function, bug, 1, "five", script)
        for name, owner, function, bug, script in VOTER_PLANTS
    ),
    *(
        Plant(name, "1.11", owner, function, bug, 1, "leased", script)
        for name, owner, function, bug, script in LEASE_PLANTS
    ),
)
