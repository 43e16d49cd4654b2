"""The lag that the catalog's leader reports."""

from types import SimpleNamespace

import pytest

from emporium.catalog._archive_feed import ArchiveFeed
from emporium.contracts._archive import ReadRows
from emporium.contracts.failures import NotLeader, Unavailable
from emporium.replication import effects as fx
from tests.support.archived_shop import STORE, Shop


class Leader(SimpleNamespace):
    """The context of a feed whose ledger has three rows."""

    def __init__(self):
        super().__init__(shop=Shop(), leading=True, group="a", applied=9, leader=1, epoch=1)
        self.shop.sell(2)
        self.feed = ArchiveFeed(self.shop.state, STORE)
        self.feed.tick(self)

    now = clock = property(lambda self: self.shop.now)

    def report(self, rows, problem="", read=fx.READY):
        steps = self.feed.serve(self, fx.Request(None, ReadRows(rows, 9, True, problem), 0))  # noqa: FBT003
        with pytest.raises(StopIteration) as end:
            list(steps.send(None) and steps.send(fx.Answer(None, read)))
        return end.value.value.payload

    def lag(self, after_ms=0):
        self.shop.now += after_ms
        self.feed.tick(self)
        return tuple(self.feed.status().values())


def test_the_lag_is_the_age_of_the_oldest_missing_row():
    """One working archiver is enough."""
    leader = Leader()
    leader.report(1)
    assert leader.lag(500) == (1.5, 2, "")
    leader.report(3)
    leader.report(1, "denied")
    assert leader.lag(500) == (0, 0, "")


def test_the_lag_grows_without_a_working_archiver():
    """Also in an idle store, and at a new leader that has never heard of one."""
    leader = Leader()
    assert leader.lag(60_000)[:2] == (60, 3)
    leader.report(3)
    seconds, rows, problem = leader.lag(40_000)
    assert (seconds, rows) == (40, 0) and problem
    leader.report(3, "denied")
    assert leader.lag(1_000) == (41, 0, "denied")


def test_only_a_confirmed_leader_serves_rows():
    """A stale ledger would look like another history."""
    leader = Leader()
    assert isinstance(leader.report(0, read=fx.UNAVAILABLE), Unavailable)
    leader.leading = False
    assert isinstance(leader.report(0), NotLeader)
    assert leader.lag() == ()
