"""More known bugs: rules about what comes late, what outlives, and what counts."""

import math
from typing import Any

from msgspec import structs

from emporium.core.leases.holder import LeaseHolder
from emporium.core.leases.manager import LeaseManager
from emporium.core.replication.election.election import Election
from emporium.core.replication.election.transfer import LeadershipTransfer
from emporium.core.replication.events import TimeoutNowReceived
from emporium.core.replication.log.applier import Applier
from emporium.core.replication.log.replicator import Replicator
from emporium.core.replication.messages import ReturnLease
from emporium.core.replication.reads.reads import Reads
from emporium.core.replication.snapshots.pieces import Batch
from emporium.roles.catalog import state_machine
from emporium.roles.catalog.orders.attempts import Attempts
from emporium.roles.frontend.routing.tries import Tries
from tests.simulation.plants.planting import Plant, always
from tests.support.in_memory.memory_journal import MemoryJournal


def _no_blanket(original: Any) -> Any:
    def begin(self: Any, table: Any) -> None:
        original(self, table)
        if table is None:
            self._blanket_until = -math.inf

    return begin


def _any_table(_original: Any) -> Any:
    def table_for(self: Any, _won: Any) -> Any:
        request, self._request = self._request, None
        return request

    return table_for


def _any_epoch_vote(original: Any) -> Any:
    def on_vote(self: Any, peer: Any, vote: Any) -> Any:
        return original(self, peer, structs.replace(vote, epoch=self._target))

    return on_vote


def _any_epoch_appended(original: Any) -> Any:
    def on_appended(self: Any, peer: Any, answer: Any) -> Any:
        return original(self, peer, structs.replace(answer, epoch=self.replica.epoch))

    return on_appended


def _any_epoch_campaign(original: Any) -> Any:
    def on_timeout_now(self: Any, peer: Any, request: Any) -> Any:
        if request.epoch < self.replica.epoch and self.replica.voter:
            return TimeoutNowReceived(request.epoch)
        return original(self, peer, request)

    return on_timeout_now


def _index_for_all(original: Any) -> Any:
    def on_read_index(self: Any, peer: Any, answer: Any) -> Any:
        return original(self, peer, structs.replace(answer, read=1 << 62))

    return on_read_index


def _answers_on(_original: Any) -> Any:
    def close(self: Any) -> Any:
        session, granter = self._session, self._granter
        return [(granter, ReturnLease(self.name, session))] if session else []

    return close


def _trusts_the_page_cache(original: Any) -> Any:
    def open_(self: Any) -> Any:
        self._poisoned, self._marked = "", None
        return original(self)

    return open_


def _surely_nothing(original: Any) -> Any:
    def failed(self: Any, target: int, error: Any) -> None:
        original(self, target, error)
        self.perhaps_done = False

    return failed


def _no_keys(_original: Any) -> Any:
    return lambda _item: ()


def _minimum_indexes_forgotten(original: Any) -> Any:
    def make_old(self: Any, key: str, index: int) -> None:
        minimum_index = self._minimum_index
        original(self, key, index)
        self._minimum_index = minimum_index

    return make_old


def _head_before_rows(original: Any) -> Any:
    def take_snapshot(self: Any) -> None:
        queue = self._queue
        queue.collect(self.machine.rows)
        kept = queue._next, queue._next_row
        queue._next, queue._next_row = Batch(), queue._current_row
        original(self)
        queue._next, queue._next_row = kept  # they wait for a later batch

    return take_snapshot


LATE_PLANTS = (
    Plant(
        "a refusal before release",
        "4.3",
        Attempts,
        "_revealed",
        always(0),
        1,
        "two holders",
        "refused, holder cut off",
    ),
    Plant(
        "a new leader doesn't wait out old leases",
        "4.3",
        LeaseManager,
        "begin",
        _no_blanket,
        1,
        "two holders",
        "crash, holder cut off",
    ),
    Plant(
        "a leadership transfer's table for any epoch",
        "2.4",
        LeadershipTransfer,
        "table_for",
        _any_table,
        1,
        "two holders",
        "table of before",
    ),
    Plant(
        "a vote of another epoch counts",
        "1.3",
        Election,
        "on_vote",
        _any_epoch_vote,
        1,
        "three",
        "late vote",
    ),
    Plant(
        "an acknowledgement of another epoch counts",
        "1.1",
        Replicator,
        "on_appended",
        _any_epoch_appended,
        3,
        "three",
        "late acknowledgement",
    ),
    Plant(
        "a leadership transfer of another epoch is obeyed",
        "2.4",
        LeadershipTransfer,
        "on_timeout_now",
        _any_epoch_campaign,
        1,
        "three",
        "late transfer",
    ),
    Plant(
        "an index for reads that came after it was asked",
        "1.9",
        Reads,
        "on_read_index",
        _index_for_all,
        1,
        "three",
        "index of before",
    ),
    Plant(
        "a holder answers on after it returned its lease",
        "4.2",
        LeaseHolder,
        "close",
        _answers_on,
        2,
        "leaving holders",
    ),
    Plant(
        "a journal is trusted after a sync failed",
        "1.7",
        MemoryJournal,
        "open",
        _trusts_the_page_cache,
        25,
        "failing disks",
    ),
    Plant(
        "an unknown outcome is reported as not done",
        "3.5",
        Tries,
        "failed",
        _surely_nothing,
        100,
    ),
    Plant(
        "a change makes no copy old",
        "4.4",
        state_machine,
        "cache_keys",
        _no_keys,
        1,
        "prices",
    ),
    Plant(
        "the minimum index of an evicted key is forgotten",
        "4.4",
        LeaseHolder,
        "_invalidate_key",
        _minimum_indexes_forgotten,
        38,
        "few minimum indexes",
    ),
    Plant(
        "a head is written before its rows",
        "1.14",
        Applier,
        "_take_snapshot",
        _head_before_rows,
        1,
        "snapshots",
    ),
)
