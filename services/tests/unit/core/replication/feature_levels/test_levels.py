"""The feature level: who may raise it, which old releases it fences off, and which features it
enables."""

import json
from dataclasses import replace

import pytest

from emporium.core.contracts.messages.catalog_requests import AskLedgerLength
from emporium.core.contracts.messages.failures import LevelTooLow
from emporium.core.leases.manager import LeaseManager
from emporium.core.net.frames import Versions
from emporium.core.net.streams import credentials_of
from emporium.core.node.node import Node
from emporium.core.ops.errors import of_failure
from emporium.core.replication import effects as fx
from emporium.core.replication import messages as m
from emporium.core.replication import wire
from emporium.core.replication.core import Core
from emporium.core.replication.feature_levels.level_change import LevelChange
from emporium.core.replication.settings import CoreSettings
from emporium.core.storage.backup import Backup, decode_backup, encode_backup, read_journal
from emporium.core.storage.journal import Journal
from emporium.editions import find_edition
from emporium.roles.catalog.items.data_sets import data_set
from emporium.roles.catalog.service import CatalogService
from emporium.roles.catalog.state_machine import CatalogState
from emporium.roles.order.state_machine import OrderState
from tests.support.in_memory.memory_journal import MemoryJournal
from tests.support.in_memory.parts import Parts
from tests.support.loopback import SECRET, dialling, listening
from tests.support.waiting import eventually

ITEMS = find_edition("bookstore").items
SET_LEVEL = wire.encode(m.SetLevel(2))
UPGRADED = {"catalog-1": 2, "catalog-2": 2, "order-0": 2, "frontend-0": 2}
OLD_PEER = replace(credentials_of([SECRET]), versions=Versions(3, 3))
NEW_PEER = replace(OLD_PEER, versions=Versions(4, 3))


def ask(parts, supported, *, dry_run=False):
    """The response to a request for level 2, which is sent twice."""
    change = LevelChange(parts.replica, parts.outbox, parts.writer)
    for _ in range(2):
        change.on_request(fx.LevelRequest("id", 2, dry_run, supported))
    return parts.outbox.effects.replies[-1].payload


@pytest.fixture
def leader():
    """The leader of a group of three."""
    parts = Parts()
    parts.lead()
    return parts


def test_the_journal_format_is_upgraded_as_soon_as_a_new_feature_level_is_appended(leader):
    """An old release that restarts on either journal must not see the entry."""
    assert ask(leader, UPGRADED) == m.LevelChecked((), ())
    follower = Parts(1)
    follower.writer.take(leader.outbox.effects.persist.entries)
    for each in (leader, follower):
        persist = each.outbox.effects.persist
        assert [entry.command for entry in persist.entries] == [SET_LEVEL]
        assert (persist.fence, each.replica.fence, each.replica.level) == (2, 2, 1)


def test_the_feature_level_is_not_raised_while_a_process_is_outdated_disconnected_or_silent(leader):
    """The response names these processes, and nothing is appended."""
    assert ask(leader, UPGRADED | {"cache-0": 1}) == m.LevelChecked(("cache-0",), ())
    assert ask(leader, {"catalog-1": 2}) == m.LevelChecked((), ("catalog-2",))
    leader.peer(1).received = -1e6
    assert ask(leader, UPGRADED) == m.LevelChecked((), ("catalog-1",))
    assert leader.outbox.effects.persist is None


def test_a_level_request_writes_nothing_in_a_dry_run_or_at_a_follower(leader):
    follower = Parts(1)
    assert ask(follower, UPGRADED).reason == m.NOT_LEADING
    assert ask(leader, UPGRADED, dry_run=True) == m.LevelChecked((), ())
    assert leader.outbox.effects.persist is follower.outbox.effects.persist is None


@pytest.mark.parametrize(
    ("kind", "data"), [(CatalogState, data_set(ITEMS)), (OrderState, "")], ids=["catalog", "order"]
)
def test_the_feature_level_changes_the_state_digest_and_survives_backup_and_restore(kind, data):
    """Only level 1 has the backup version that b93e8d8 accepts."""
    state, digests = kind(), set()
    journal = MemoryJournal(lambda: "one")
    journal.open()
    state.start(data)
    for level, version in ((1, 3), (2, 4), (3, 5)):
        state.apply(level, wire.encode(m.SetLevel(level)))
        line = encode_backup(Backup("catalog", "g", 1, 1, "c", (0,), 0, "", state.head()))
        assert json.loads(line)["version"] == version
        journal.write(fx.Persist(rows=state.rows.take()))
        restored = kind(journal.table)
        restored.start(json.dumps({"restored": decode_backup(line).head}))
        assert (restored.level, restored.digest()) == (level, state.digest())
        digests.add(state.digest())
    assert len(digests) == 3
    with pytest.raises(wire.Unsupported, match="99"):
        state.apply(3, wire.encode(m.SetLevel(99)))


@pytest.mark.parametrize("bootstrap_bytes", [0, 65_536])
@pytest.mark.parametrize(("level", "version"), [(1, 7), (2, 8), (3, 9)])
def test_a_new_journal_is_written_in_the_format_version_of_the_initial_feature_level(
    tmp_path, level, version, bootstrap_bytes
):
    """This holds for a data set inside or beside the bootstrap entry."""
    data = data_set(ITEMS, level=level)
    settings = CoreSettings("catalog", 0, (0,), data=data, bootstrap_bytes=bootstrap_bytes)
    journal = Journal(tmp_path)
    core = Core(settings, CatalogState(), journal.open(), 0.0, LeaseManager)
    journal.write(core.step([], 1.0, 1).persist)
    journal.close()
    assert read_journal(tmp_path)[0].format_version == version
    durable = journal.open()
    core = Core(settings, CatalogState(journal.table), durable, 0.0, LeaseManager)
    assert core.replica.fence == level
    journal.close()


def test_a_request_for_a_new_feature_gets_409_until_the_feature_level_is_raised(monkeypatch):
    """The error names the command that enables the feature."""
    monkeypatch.setattr(AskLedgerLength, "min_level", 2)
    state, settings = CatalogState(), CoreSettings("catalog", 0, (0,), data=data_set(ITEMS))
    node = Node(Core(settings, state, fx.Durable("a"), 0.0, LeaseManager), CatalogService(state))

    def send(*events):
        replies = []
        for batch in (events, *[[fx.Persisted()]] * 10):
            replies += node.step(batch, node.now + 100.0, 1).replies
        return [reply.payload for reply in replies]

    send()
    error = of_failure(*send(fx.Request("early", AskLedgerLength(), 1e9)))
    assert (error.status, error.definite) == (409, True)
    assert "emporium upgrade finalize" in error.detail
    send(fx.LevelRequest("finalize", 2, dry_run=False, supported={}))
    assert of_failure(*send(fx.Request("late", AskLedgerLength(), 1e9))) is None


def test_a_request_that_needs_a_higher_level_is_not_sent_to_an_old_peer(monkeypatch):
    """The caller gets the same error as from an upgraded peer."""
    monkeypatch.setattr(AskLedgerLength, "min_level", 2)
    with listening(OLD_PEER) as listener, dialling(listener.server.port, NEW_PEER) as connections:
        eventually(lambda: connections.connected("catalog", 0), "a stream")
        assert connections.call("catalog", 0, AskLedgerLength(), 1e3).wait(1e3)[0] == LevelTooLow(2)
        assert listener.records == []


@pytest.mark.parametrize("direction", ["to the old peer", "from the old peer"])
def test_an_open_stream_to_an_old_peer_closes_when_the_minimum_version_rises(direction):
    """This covers a peer that connects between the leader's check and its append."""
    minimum = 3
    credentials = replace(NEW_PEER, min_version=lambda: minimum)
    with listening(credentials) as listener, dialling(listener.server.port, OLD_PEER) as old:
        eventually(lambda: old.streams() and listener.server.streams(), "a stream")
        (stream,) = listener.server.streams()
        minimum = 4
        if direction == "to the old peer":
            assert not stream.send(m.StaleEpoch(1))
        else:
            old.send("catalog", 0, m.StaleEpoch(1))
        eventually(lambda: stream.closed, "the stream is closed")
        assert listener.records == []
