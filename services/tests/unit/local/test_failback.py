"""`up` waits for the leaders that the election modes prefer."""

from unittest.mock import Mock

import pytest

from emporium.cli.commands.store import up
from emporium.local import failback
from emporium.local.layout import DEFAULT_COUNTS, Plan, default_endpoints
from emporium.local.readiness import NotReady


def store(mode):
    """The launcher of a store whose groups both have this mode."""
    settings = (("CATALOG_MODE", mode), ("ORDER_MODE", mode))
    return Mock(plan=Plan("toys", "off", default_endpoints(DEFAULT_COUNTS), settings=settings))


class Groups:
    """Both groups have the same leader. Each pause of the wait moves on to the next leader."""

    def __init__(self):
        self.leaders, self.changed, self.pauses = [], {}, 0

    def wait(self, mode, *leaders, without=(), seconds=60):
        """The reason that remains."""
        self.leaders = leaders
        return failback.wait_for_preferred_leaders(store(mode), without, lambda _: None, seconds)

    def status_of(self, endpoint):
        """What a replica reports."""
        leading = endpoint.replica == self.leaders[self.pauses]
        usual = {"voter": True, "serving": True, "leading": leading}
        return self.changed.get(endpoint.replica, usual)

    def pause(self, _seconds):
        """Replaces `sleep`."""
        self.pauses += 1


@pytest.fixture
def groups(monkeypatch):
    """The groups of a store that is otherwise ready."""
    found = Groups()
    monkeypatch.setattr(failback, "status_of", found.status_of)
    monkeypatch.setattr(failback, "first_not_ready", lambda *_: None)
    monkeypatch.setattr(failback.time, "sleep", found.pause)
    return found


@pytest.mark.parametrize(
    ("mode", "leaders"),
    [
        ("leader", (0, 0, None, 1, 2)),
        ("primary-backup", (2, None, 0)),
        ("leader", (2,)),
        ("primary-backup", (0,)),
        ("raft", (1,)),
    ],
)
def test_the_wait_ends_as_soon_as_the_preferred_replica_leads(groups, mode, leaders):
    """Nobody leads during the transfer. A start with the right leaders does not pause at all."""
    assert groups.wait(mode, *leaders) is None
    assert groups.pauses == len(leaders) - 1


@pytest.mark.parametrize(
    "status",
    [
        None,
        {"voter": False, "serving": True},
        {"voter": True, "serving": False},
        {"voter": True, "serving": True, "impaired": True},
    ],
)
def test_a_replica_that_cannot_lead_is_not_awaited(groups, status):
    """The next replica in the mode's order is."""
    groups.changed[2] = status
    assert groups.wait("leader", 0, 1) is None
    assert groups.pauses == 1


def test_a_replica_that_the_store_starts_without_is_not_awaited(groups):
    """It is not even asked, because it may not respond."""
    assert groups.wait("leader", 1, without={"catalog-2", "order-2"}) is None


def test_the_wait_is_bounded(groups):
    """The result names the replica."""
    assert groups.wait("leader", 0, seconds=0).name == "catalog-2"


def test_the_frontends_must_find_the_new_leader(groups, monkeypatch):
    """The store was ready with the old leader."""
    unready = iter([NotReady("frontend-0", "gets no response"), None])
    monkeypatch.setattr(failback, "first_not_ready", lambda *_: next(unready))
    assert groups.wait("leader", 0, 2, 2) is None
    assert groups.pauses == 2


def test_up_reports_ready_only_after_the_failback(groups, monkeypatch):
    """The store could already sell before."""
    groups.leaders = (0, None, 2)
    monkeypatch.setattr(up, "wait_until_answers", Mock(return_value={}))
    monkeypatch.setattr(up, "missing_orders", Mock(return_value=""))
    monkeypatch.setattr(up, "create_missing_table", Mock())

    def stop_when_ready(text, *_):
        if "is ready" in text:
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        up._start(store("leader"), Mock(line=stop_when_ready), Mock(), lambda: None)
    assert groups.leaders[groups.pauses] == 2
