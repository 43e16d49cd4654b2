"""Snapshots at feature level 3 write only the pages that changed, in bounded steps."""

import itertools
import json

import pytest

from emporium.core.contracts.messages.events import ItemState
from emporium.core.contracts.messages.shop_requests import CreateItems, ItemCommand
from emporium.core.leases.manager import LeaseManager
from emporium.core.ledger import columns
from emporium.core.replication import effects as fx
from emporium.core.replication import wire
from emporium.core.replication.core import Core
from emporium.core.replication.log import applier
from emporium.core.replication.messages import SetLevel
from emporium.core.replication.settings import CoreSettings
from emporium.core.replication.snapshots import snapshot_text
from emporium.roles.catalog.items.data_sets import data_set
from emporium.roles.catalog.state_machine import CatalogState
from tests.support.in_memory.catalog_data import START, change, take
from tests.support.in_memory.paired_states import PairedStates
from tests.support.in_memory.restarts import restarted


@pytest.fixture(autouse=True)
def small_pages(monkeypatch):
    """Two records per page."""
    monkeypatch.setattr(columns, "PAGE_RECORDS", 2)


def creation(count):
    """The command that creates so many items."""
    items = tuple(ItemState(f"new-{n}", f'"É" {n}', "", n, n) for n in range(count))
    return wire.encode(ItemCommand(CreateItems("creation", items), START))


def test_a_restart_from_an_incremental_snapshot_restores_each_kind_of_change():
    """A stale cached page would lose the change at the next restart."""
    pair, stored = PairedStates(), {}
    for act in (
        lambda: None,
        lambda: pair.place("4", "0", "2", hold_seconds=1),
        lambda: pair.settle(1, "confirmed"),
        lambda: pair.settle(1, "cancelled"),
        lambda: pair.place("1", hold_seconds=1),
        pair.expire,
        lambda: pair.apply(take("sale back", "2", side="sell")),
        lambda: pair.apply(change("change", "3", 7, 7)),
        lambda: pair.edit("1", title="New", topic="new", on_sale=False, limit_per_customer=2),
        lambda: pair.apply(creation(2)),
    ):
        act()
        pair.record()
        for state in (pair.catalog, pair.order):
            head, sections = state.sections(stored)
            text = head + "".join(stored.setdefault(*section) for section in sections)
            copy = restarted(state, text)
            assert (copy.digest(), copy.head()) == (state.digest(), text)
            assert copy.totals_digest == pair.catalog.totals_digest
        inventory = pair.catalog.inventory
        stock = [units for [page] in inventory.columns.copy(["stock"]).decoded() for units in page]
        assert stock == [item.stock for item in inventory.all()]


def test_the_snapshot_after_a_one_item_order_rewrites_only_one_page_of_item_data():
    """Item descriptions are not written again."""
    pair = PairedStates(50)
    stored = dict(pair.catalog.sections(())[1])
    pair.place("31")
    head, sections = pair.catalog.sections(stored)
    assert "Title" not in head
    assert [text for name, text in sections if name not in stored] == [",0,2"]


def test_restarted_and_running_order_replicas_have_equal_snapshots_after_a_format_upgrade():
    """Snapshots below level 3 do not keep the order of the items' first sales."""
    pair = PairedStates(level=2)
    for item in "302":
        pair.apply(take(item, item))
    pair.record()
    states = (pair.order, restarted(pair.order))
    for state in states:
        state.apply(9, wire.encode(SetLevel(3)))
    assert states[0].head() == states[1].head()


@pytest.mark.parametrize(("role", "key"), [("catalog", "items"), ("order", "pieces")])
def test_a_snapshot_with_an_unknown_column_is_rejected(role, key):
    """Such a snapshot was written by a newer release."""
    state = getattr(PairedStates(), role)
    plain = json.loads(state.head())
    plain[key]["color"] = []
    with pytest.raises(wire.Unsupported, match="color"):
        state.check_snapshot(json.dumps(plain))


def test_a_large_snapshot_is_written_to_disk_in_several_small_parts(monkeypatch):
    """A single large entry triggers the snapshot."""
    monkeypatch.setattr(applier, "SNAPSHOT_CHARACTERS", 1_000)
    state = CatalogState()
    settings = CoreSettings(
        "catalog", 0, (0,), lease_ms=0, data=data_set([], level=3), write_units=32
    )
    core, now = (
        Core(settings, state, fx.Durable("first"), 0.0, LeaseManager),
        itertools.count(0, 100),
    )
    stored, sizes, snapshot = {}, [], None
    for step in range(100):
        events = [fx.Persisted(), *([fx.Propose(1, creation(200))] if step == 50 else [])]
        if persist := core.step(events, next(now), START).persist:
            stored |= persist.sections
            sizes.append(len(persist.sections))
            snapshot = persist.snapshot or snapshot
    assert len(state.inventory) == 200
    assert snapshot.head + "".join(stored[name] for name in snapshot.sections) == state.head()
    assert max(sizes) < len(stored) / 4


@pytest.mark.parametrize(
    ("title", "escaped"), [('\\🎫 "€é" \\u20ac\\€', True), ("書" * 500, False)], ids=["few", "many"]
)
@pytest.mark.parametrize("level", [5, 6])
def test_a_large_snapshot_escapes_non_latin_1_characters_only_if_rare_and_in_the_new_format(
    monkeypatch, title, escaped, level
):
    """The JSON document stays the same."""
    state = CatalogState()
    state.start(data_set([ItemState("a", title, "", 1, 1)], level=level))
    small = state.head()
    monkeypatch.setattr(snapshot_text, "LARGE_CHARACTERS", 100)
    assert json.loads(state.head()) == json.loads(small)
    assert (max(state.head()) <= "\xff") is (escaped and level > 5)
