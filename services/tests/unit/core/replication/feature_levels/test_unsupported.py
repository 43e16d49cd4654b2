"""Replicas stop at data of a newer release, and never write such data themselves."""

import base64
import json

import pytest
from msgspec.structs import replace

from emporium.core.contracts.messages.catalog_requests import (
    ChangeItem,
    RegisterOrders,
    RequestTake,
)
from emporium.core.contracts.messages.order_requests import RecordSales
from emporium.core.ledger.sales import keys_of_rows, next_chain, row_of
from emporium.core.replication import effects as fx
from emporium.core.replication import messages as m
from emporium.core.replication import wire
from emporium.core.replication.log.log import chain_hash
from emporium.core.replication.wire import Unsupported
from emporium.roles.catalog.items.restocker import RestockPlan
from emporium.roles.catalog.service import CatalogService
from emporium.roles.catalog.state_machine import CatalogState
from emporium.roles.order.sequencer import SaleSequencer
from emporium.roles.order.state_machine import OrderState
from tests.fuzz.group import Group, Member
from tests.support.fakes.fake_context import FakeContext, Replica
from tests.support.in_memory.catalog_data import (
    DATA,
    change,
    open_catalog,
    sales_of,
    take,
    take_stock,
)
from tests.support.in_memory.sequencing import offer

FIRST, SECOND = sales_of(2)
RENTED = replace(SECOND, side="rent", chain=next_chain(FIRST.chain, replace(SECOND, side="rent")))
ITEM = json.loads(DATA)["items"][0]
CHANGE = ["change", "1", None, 1]
COMMON_SNAPSHOTS = ({"coupons": []}, {"version": 99}, {"level": 99})


def leader_of(group):
    """The member that leads the group."""
    return next(member for member in group.members if member.core.replica.leading)


def run(group):
    """Deliver messages for two simulated seconds."""
    for _ in range(100):
        group.turn()


@pytest.mark.parametrize(
    ("make", "command"),
    [
        *[
            (make, command)
            for make in (open_catalog, OrderState)
            for command in (
                '["Reserve",1]',
                '["AskCheckpoints"]',
                '["SetLevel",99]',
                json.dumps(["\n" * 999]),
            )
        ],
        (open_catalog, take("r")[:-1] + ",1]"),
        (open_catalog, take("r").replace("],", ",1],")),
        (open_catalog, take("r", side="rent")),
        (open_catalog, take("r", quantity=10**7)),
        (open_catalog, change("r", "1", 10**9, None)),
        (OrderState, wire.encode(RecordSales((FIRST, RENTED)))),
        (OrderState, wire.encode(RecordSales((FIRST,))).replace("]]]", ",1]]]")),
    ],
)
def test_a_state_machine_rejects_an_unknown_command_names_its_log_index_and_stays_unchanged(
    make, command
):
    """The error message must be one short line."""
    state = make()
    before = state.head()
    with pytest.raises(Unsupported, match=r"\A.*4711.{,250}\Z"):
        state.apply(4711, command)
    assert state.head() == before


@pytest.mark.parametrize(
    ("make", "changes"),
    [
        *[(make, each) for make in (open_catalog, OrderState) for each in COMMON_SNAPSHOTS],
        (open_catalog, {"items": [["1", "One", "a", 1, 3, 0, 0, 0, 3, 7]]}),
        (open_catalog, {"orders": ["group", 1, [], 7]}),
        (open_catalog, {"sales": [0, "", 7]}),
        (open_catalog, {"deleted": [0, 0, 7]}),
        (open_catalog, {"sells_within_stock": "sometimes"}),
        (open_catalog, {"refusals": base64.b64encode(bytes(32) + b"\x03").decode()}),
        (open_catalog, {"outcomes": [["r", 1, CHANGE, ["ItemRetired"]]]}),
        (open_catalog, {"outcomes": [["r", 1, CHANGE, ["TakeConflict"]]]}),
        (open_catalog, {"outcomes": [["r", 1, CHANGE, ["TakeRefused", "retired"]]]}),
        (open_catalog, {"outcomes": [["r", 1, CHANGE, ["ItemMissing", "1", 2], 7]]}),
        (open_catalog, {"outcomes": [["r", 1, ["retire", "1"], ["ItemMissing", "1", 2]]]}),
        (OrderState, {"orders": [0, "", 7]}),
        (OrderState, {"pieces": {"1": [0, 0, 7]}}),
    ],
)
def test_a_state_machine_rejects_a_snapshot_with_unknown_contents(make, changes):
    """This holds for a restart, a restored group and the check of a backup."""
    state = make()
    head = json.dumps(json.loads(state.head()) | changes)
    with pytest.raises(Unsupported):
        state.resume(head)
    with pytest.raises(Unsupported):
        state.start(json.dumps({"restored": head}))
    with pytest.raises(Unsupported):
        state.check_snapshot(head)


@pytest.mark.parametrize(
    ("make", "data"),
    [
        (CatalogState, {"items": [], "tax": 1}),
        (CatalogState, {"items": [ITEM | {"tax": 1}]}),
        (CatalogState, {"restored": open_catalog().head(), "tax": 1}),
        (OrderState, {"tax": 1}),
    ],
)
def test_a_state_machine_rejects_initial_data_with_an_unknown_key_and_names_the_key(make, data):
    """Dropping a key would give replicas different initial states."""
    with pytest.raises(Unsupported, match="tax"):
        make().start(json.dumps(data))


@pytest.mark.parametrize("row", [row_of(4, RENTED), row_of(4, SECOND)[:-1] + ",7]"])
def test_the_ledger_reports_a_sale_in_a_newer_releases_format_as_unsupported_not_corrupt(row):
    """A ValueError would make the receiver retry forever."""
    with pytest.raises(Unsupported, match="sale 2"):
        keys_of_rows(row_of(3, FIRST), [row])


@pytest.mark.parametrize(
    ("kind", "command"),
    [
        ("joint", "{}"),
        (m.NOOP, "{}"),
        (m.ADD, '{"replica": 3, "new": "x", "witness": true}'),
        (m.REMOVE, "[3]"),
        (m.COMMAND, '["SetLevel",99]'),
    ],
)
def test_a_follower_raises_unsupported_at_an_unknown_consensus_entry_before_the_entry_commits(
    kind, command
):
    """Such an entry might change the quorum before it commits."""
    group = Group("order", "")
    leader = leader_of(group).core.replica
    entry = leader.log.make(leader.epoch, kind, command)
    with pytest.raises(Unsupported, match=f"entry {entry.index}"):
        run(group)
    assert leader.commit < entry.index


def test_an_empty_replica_rejects_a_bootstrap_entry_with_an_unknown_key_and_names_the_key():
    leader = leader_of(Group("order", ""))
    command = leader.core.replica.bootstrap.command[:-1] + ',"quorum":1}'
    entry = m.Entry(0, 1, m.BOOTSTRAP, command, chain_hash("", 0, 1, m.BOOTSTRAP, command))
    with pytest.raises(Unsupported, match="quorum"):
        Member("order", 2, "").step([fx.Received(leader.wrap(m.ShowBootstrapEntry(entry)))], 0.0)


def test_the_applier_rejects_a_transferred_snapshot_with_an_unknown_key_and_persists_nothing():
    core = Group("order", "").members[2].core
    snapshot = core.applier.snapshot()
    core.outbox.begin()
    with pytest.raises(Unsupported, match=r"4711.*coupons"):
        core.applier.install(
            replace(snapshot, index=4711, head=snapshot.head[:-1] + ',"coupons":1}')
        )
    assert core.outbox.effects.persist is None


@pytest.mark.parametrize(
    "event",
    [
        fx.Request(1, ChangeItem("1", 1.5, 1, "r"), 1e9),
        fx.Request(1, ChangeItem("1", None, 10**7, "r"), 1e9),
        fx.Request(1, RegisterOrders("group", 2**62, 0, ""), 1e9),
        fx.Request(1, m.SetLevel(99), 1e9),
        fx.Pushed("order", 0, (RequestTake(1, take_stock("r", side="rent")),)),
    ],
)
def test_the_catalog_leader_does_not_append_a_command_that_replicas_could_not_apply(event):
    group = Group("catalog", DATA)
    leader = leader_of(group)
    last = leader.core.replica.log.last_index
    leader.step([event], group.now)
    assert leader.core.replica.log.last_index == last


def test_the_catalog_service_proposes_no_restock_when_cluster_time_is_out_of_range():
    """A peer's heartbeat can advance the cluster time arbitrarily."""
    state = open_catalog()
    service = CatalogService(state, restock=RestockPlan(1, 10, 100.0))
    replica = Replica(state, service, FakeContext(clock=2**62))
    replica.wait(100)
    replica.wait(100)
    assert not replica.context.proposed


def test_an_order_replica_rejects_a_catalog_sale_that_is_neither_buy_nor_sell_and_buffers_nothing():
    """The sale has a valid hash, so it comes from a newer catalog."""
    sequencer = SaleSequencer(1, FIRST.chain)
    with pytest.raises(Unsupported, match="rent"):
        offer(sequencer, RENTED)
    assert sequencer.find(RENTED.request_id) is None
    assert not sequencer.ready()
