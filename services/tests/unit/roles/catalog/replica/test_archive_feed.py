"""The archive lag and the archiver problems that the catalog's leader reports."""

from types import SimpleNamespace
from urllib.parse import parse_qsl, urlsplit

import msgspec
import pytest

from emporium.admin.archive import source
from emporium.core.contracts.messages.archive import ReadRows, archiver_id
from emporium.core.contracts.messages.failures import NotLeader, Unavailable
from emporium.core.replication import effects as fx
from emporium.roles.catalog.replica.archive_feed import GONE_MS, ArchiveFeed
from tests.support.in_memory.archived_shop import STORE, Shop


class Leader(SimpleNamespace):
    """The context of a feed whose ledger has three rows."""

    def __init__(self):
        super().__init__(shop=Shop(), leading=True, group="a", applied=9, leader=1, epoch=1)
        self.shop.sell(2)
        self.feed = ArchiveFeed(self.shop.state, STORE)
        self.feed.tick(self)

    now = clock = property(lambda self: self.shop.now)

    def report(self, rows, problem="", read=fx.READY, **more):
        return self.serve(ReadRows(rows, 9, report=True, problem=problem, **more), read)

    def serve(self, query, read=fx.READY):
        steps = self.feed.serve(self, fx.Request(None, query, 0))
        with pytest.raises(StopIteration) as end:
            list(steps.send(None) and steps.send(fx.Answer(None, read)))
        return end.value.value.payload

    def lag(self, after_ms=0):
        self.shop.now += after_ms
        self.feed.tick(self)
        return tuple(map(self.shown, ("lag_seconds", "lag_rows", "problem")))

    def shown(self, name):
        return self.feed.status().get(f"archive_{name}")


def test_the_archive_lag_is_the_age_of_the_oldest_unarchived_row():
    """One working archiver is enough."""
    leader = Leader()
    leader.report(1)
    assert leader.lag(500) == (1.5, 2, "")
    leader.report(3)
    leader.report(1, "denied")
    assert leader.lag(500) == (0, 0, "denied")


def test_the_archive_lag_grows_without_a_working_archiver():
    """This also holds in an idle store, and at a new leader that no archiver has contacted."""
    leader = Leader()
    assert leader.lag(60_000)[:2] == (60, 3)
    leader.report(3)
    seconds, rows, problem = leader.lag(40_000)
    assert (seconds, rows) == (40, 0) and problem
    leader.report(3, "denied")
    assert leader.lag(1_000) == (41, 0, "denied")


def test_a_new_feature_level_needs_the_oldest_archiver_that_reports():
    """An id without a level counts as the oldest. A failing archiver counts, a silent one not."""
    leader = Leader()

    request = fx.LevelRequest(None, 9, dry_run=True, supported={})

    def check():
        found = leader.feed.with_archivers(leader, request)
        return found.supported, found.absent

    assert check() == ({}, ("archiver",))
    leader.report(3, archiver="0123456789012345")
    leader.report(3, archiver=archiver_id("new", 9))
    assert check() == ({"archiver": 0}, ())
    leader.lag(GONE_MS)
    assert check() == ({}, ("archiver",))
    leader.report(3, "denied", archiver=archiver_id("new", 9))
    assert check() == ({"archiver": 9}, ())


def test_only_a_leader_confirmed_by_a_majority_serves_ledger_rows_to_an_archiver():
    """A stale ledger would look like another history."""
    leader = Leader()
    assert isinstance(leader.report(0, read=fx.UNAVAILABLE), Unavailable)
    leader.leading = False
    assert isinstance(leader.report(0), NotLeader)
    assert leader.lag() == (None, None, None)


def test_the_leader_reports_an_archivers_problem_until_it_recovers_or_stops_reporting():
    """Another archiver that works does not hide the problem."""
    leader = Leader()
    leader.report(3, "denied", archiver="a")
    leader.report(3, "corrupt", archiver="b", uploading=True)
    leader.report(3, archiver="c")
    assert leader.lag() == (0, 0, "corrupt; denied") and leader.shown("failing")
    leader.report(3, archiver="b")
    assert leader.lag(60_000)[2] not in ("", "denied")
    leader.report(3, archiver="c")
    assert leader.lag() == (0, 0, "") and not leader.shown("failing")
    for number in range(500):
        leader.report(3, f"problem {number}", archiver=str(number))
    assert "499" in leader.shown("problem") and len(leader.shown("problem")) < 500


def test_the_leader_tells_an_archiver_how_long_ago_an_upload_last_succeeded():
    """A failed base backup does not stop the uploads."""
    leader = Leader()
    leader.lag(7_000)
    assert leader.report(3, "denied").silent_ms == 7_000
    assert leader.report(3, "denied", uploading=True).silent_ms == 0


def test_a_reelected_leader_forgets_the_archiver_reports_from_its_earlier_leadership():
    """The unverified time starts again at zero."""
    leader = Leader()
    leader.report(3, archiver="a", verified=leader.clock - 9_000)
    leader.report(3, archiver="b")
    assert leader.shown("verified_at") == leader.clock - 9_000
    assert leader.shown("unverified_seconds") == 9
    for leader.leading in (False, True):
        leader.lag()
    assert leader.lag(1_000)[2] and leader.shown("verified_at") is None
    assert leader.shown("unverified_seconds") == 1


def test_a_leader_counts_an_archiver_failure_once_even_if_it_is_reported_again(monkeypatch):
    """This includes failures that end before their report, and a change of leader."""
    first, second = Leader(), Leader()

    def ask_json(_address, _method, path, *_):
        given = dict(parse_qsl(urlsplit(path).query))
        page = leader.serve(msgspec.convert(given, ReadRows, strict=False))
        return 200, msgspec.to_builtins(page)

    monkeypatch.setattr(source, "ask_json", ask_json)
    catalog = source.CatalogLeader(lambda: ["catalog"], str)
    for leader, failures in ((first, 2), (first, 2), (second, 3)):
        catalog(ReadRows(3, report=True, archiver="a", failures=failures))
        assert leader.lag() == (0, 0, "")
    assert (first.shown("failures"), second.shown("failures")) == (2, 1)
    second.leading = False
    second.lag()
    assert second.shown("failures") == 1


@pytest.mark.parametrize("shift", [-9_000_000, 9_000_000])
def test_resetting_the_cluster_clock_does_not_change_the_archive_lag(shift):
    """The time of the last verification moves with the clock."""
    leader = Leader()
    leader.report(2, verified=(checked := leader.clock))
    leader.shop.shift_clock(shift)
    assert leader.lag(2_000) == (2, 2, "")
    leader.report(3, verified=checked)
    assert leader.lag(1_000) == (3, 1, "")
    assert (leader.shown("verified_at"), leader.shown("unverified_seconds")) == (checked + shift, 3)
