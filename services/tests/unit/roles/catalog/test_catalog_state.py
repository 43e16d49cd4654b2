"""The catalog's state machine: the effect of each committed command."""

import json
import random
from typing import Any

import pytest

from emporium.core.contracts.messages.catalog_requests import (
    SELL,
    ItemChanged,
    ItemMissing,
    LedgerMismatch,
    OrdersBehind,
    OrdersRegistered,
    StockTaken,
    TakeConflict,
    TakeFenced,
    TakenBefore,
    TakeRefused,
)
from emporium.core.contracts.messages.failures import Malformed
from emporium.core.ledger.json_text import BadState
from emporium.core.ledger.sales import BrokenLedger, Ledger, next_chain
from emporium.core.replication import wire
from emporium.core.replication.state_machine import Outcome
from emporium.core.replication.wire import Unsupported
from emporium.editions.activity import line_of
from emporium.roles.catalog.idempotency.refusals import KEEP_MS
from emporium.roles.catalog.items.inventory import BrokenInventory
from emporium.roles.catalog.state_machine import CatalogState
from tests.support.in_memory.catalog_data import (
    DATA,
    FAR,
    ORDERS,
    START,
    change,
    open_catalog,
    register,
    sales_of,
    take,
)
from tests.support.in_memory.restarts import old_snapshot, restarted, whole
from tests.support.sampling import sampled


def lines(outcome: Outcome) -> tuple[str, ...]:
    """What the bookstore's activity log gets."""
    return tuple(line_of(fact) for fact in outcome.activity)


def stock(state: CatalogState, item: str) -> int:
    """The stock of an item that is there."""
    book = state.inventory.get(item)
    assert book is not None
    return book.stock


def check_books(state: CatalogState) -> None:
    """Conservation, by hand, and against the ledger."""
    for book in state.inventory.all():
        assert book.stock == book.initial + book.restocked + book.sold_back - book.bought >= 0
    sales = state.ledger.after(0, state.ledger.length, 10**6)
    for book in state.inventory.all():
        mine = [sale for sale in sales if sale.item == book.item]
        assert book.bought == sum(sale.quantity for sale in mine if sale.side != SELL)
        assert book.sold_back == sum(sale.quantity for sale in mine if sale.side == SELL)


def check_roundtrip(state: CatalogState) -> None:
    """A restart gives an equal state and an equal digest."""
    other = restarted(state)
    assert whole(other) == whole(state)
    assert other.digest() == state.digest()


def test_a_stock_deduction_records_a_sale_with_number_price_and_chain_hash() -> None:
    state = open_catalog()
    outcome = state.apply(3, take("r1", "2", 2, START + 7))
    assert isinstance(outcome.fact, StockTaken)
    sale = outcome.fact.sale
    assert (sale.number, sale.price, sale.stamp, sale.quantity) == (1, 2050, START + 7, 2)
    assert sale.chain == next_chain(state.ledger.base, sale)
    assert outcome.keys == ("item:2", "topic:a", "lists")
    assert lines(outcome) == ("update,2,na,-2",)
    assert stock(state, "2") == 3


def test_a_retry_returns_the_same_sale_and_another_purchase_with_its_key_is_a_conflict() -> None:
    """A purchase's fingerprint is its item, quantity and side."""
    state = open_catalog()
    first = state.apply(3, take("r1"))
    before = whole(state)
    assert state.apply(4, take("r1")).fact == TakenBefore(first.fact.sale)
    assert lines(state.apply(5, take("r1"))) == ()
    for other in (take("r1", "2"), take("r1", "1", 2), take("r1", side=SELL)):
        assert state.apply(6, other).fact == TakeConflict()
    assert whole(state) == before


def test_a_retry_of_a_rejected_purchase_is_rejected_even_after_a_restock() -> None:
    state = open_catalog()
    assert state.apply(3, take("r1", "3")).fact == TakeRefused("out_of_stock")
    assert state.apply(4, take("r2", "9")).fact == TakeRefused("unknown_item")
    state.apply(5, change("c1", "3", None, 10))
    assert state.apply(6, take("r1", "3")).fact == TakeRefused("out_of_stock")
    assert isinstance(state.apply(7, take("r3", "3")).fact, StockTaken)
    assert state.apply(8, take("r1", "3", 2)).fact == TakeConflict()


def test_competing_purchases_never_sell_more_than_the_stock() -> None:
    """The order in the log decides which purchases succeed."""
    state = open_catalog()
    facts = [state.apply(3 + n, take(f"r{n}")).fact for n in range(5)]
    assert [type(fact) for fact in facts] == [StockTaken] * 3 + [TakeRefused] * 2
    assert state.ledger.length == 3


def test_a_deduction_that_is_late_or_from_a_stale_leader_is_rejected_with_its_key_unused() -> None:
    """A stale leader has another group or an older epoch. Cluster time still advances."""
    state = open_catalog()
    state.apply(3, register(epoch=4))
    late = take("r1", stamp=START + 50, order_epoch=4, deadline_stamp=START + 49)
    assert state.apply(4, late).fact == TakeFenced("deadline", START + 50)
    assert state.apply(5, take("r1", order_epoch=3)).fact == TakeFenced("epoch", START + 50)
    other = take("r1", order_group="other", order_epoch=9)
    assert state.apply(6, other).fact == TakeFenced("group", START + 50)
    assert state.outcome("r1") is None
    assert state.ledger.length == 0
    assert isinstance(state.apply(7, take("r1", order_epoch=4)).fact, StockTaken)


def test_all_deductions_are_rejected_until_an_order_cluster_registers_with_the_catalog() -> None:
    state = CatalogState()
    state.start(DATA)
    assert state.apply(2, take("r1")).fact == TakeFenced("group", START)
    assert state.apply(3, take("r1", order_group="")).fact == TakeFenced("group", START)


def test_a_deduction_exactly_at_its_deadline_succeeds() -> None:
    state = open_catalog()
    assert isinstance(state.apply(3, take("r1", deadline_stamp=START)).fact, StockTaken)


def test_cluster_time_never_goes_back() -> None:
    state = open_catalog()
    state.apply(3, take("r1", stamp=START + 100))
    outcome = state.apply(4, take("r2", stamp=START + 1))
    assert isinstance(outcome.fact, StockTaken)
    assert outcome.fact.sale.stamp == START + 100
    assert state.stamp == START + 100


def test_rejections_expire_after_a_day_of_cluster_time_and_sales_never_expire() -> None:
    state = open_catalog()
    deadline: dict[str, Any] = {"deadline_stamp": START + 10 * KEEP_MS}
    state.apply(3, take("r1", "3"))
    state.apply(4, take("sold"))
    state.apply(5, take("x", "9", stamp=START + KEEP_MS - 1, **deadline))
    assert state.outcome("r1") == TakeRefused("out_of_stock")
    sold = state.apply(6, take("sold", stamp=START + KEEP_MS, **deadline)).fact
    assert state.outcome("r1") is None
    assert state.outcome("x") is not None
    assert isinstance(sold, StockTaken)
    assert sold.sale.number == 1
    check_roundtrip(state)


def test_a_sell_back_adds_stock_and_is_recorded_as_a_sale() -> None:
    state = open_catalog()
    outcome = state.apply(3, take("s1", "3", 4, side=SELL))
    assert isinstance(outcome.fact, StockTaken)
    assert (outcome.fact.sale.number, outcome.fact.sale.side) == (1, SELL)
    assert lines(outcome) == ("update,3,na,4",)
    assert stock(state, "3") == 4
    assert state.apply(4, take("s2", "9", side=SELL)).fact == TakeRefused("unknown_item")
    check_books(state)


def test_a_store_can_be_configured_to_reject_a_sell_back_of_more_units_than_are_in_stock() -> None:
    """Course design 002 requires this. The rule comes from the data set and survives a restart."""
    state = CatalogState()
    state.start(DATA[:-1] + ', "sells_within_stock": true}')
    for each in (state, restarted(state)):
        each.apply(2, register())
        assert each.apply(3, take("s1", "1", 4, side=SELL)).fact == TakeRefused("stock_limit")
        assert isinstance(each.apply(4, take("s2", "1", 3, side=SELL)).fact, StockTaken)


def test_an_item_change_is_applied_once_per_idempotency_key() -> None:
    """A retry gets the first response, and a different change with the same key is a conflict."""
    state = open_catalog()
    outcome = state.apply(3, change("c1", "1", 1234, 5))
    assert isinstance(outcome.fact, ItemChanged)
    assert (outcome.fact.view.price, outcome.fact.view.stock) == (1234, 8)
    assert lines(outcome) == ("update,1,12.34,5",)
    assert outcome.keys == ("item:1", "topic:a", "lists")
    assert state.apply(4, change("c1", "1", 1234, 5)).fact == outcome.fact
    assert stock(state, "1") == 8
    assert state.apply(5, change("c1", "1", 1234, 6)).fact == TakeConflict()
    assert state.apply(6, take("c1")).fact == TakeConflict()
    assert state.outcome("c1") is None
    assert lines(state.apply(7, change("c2", "1", 2000, None))) == ("update,1,20,na",)
    assert state.apply(8, change("c3", "9", 1, None)).fact == ItemMissing("9", 8)
    assert state.apply(9, change("c4", "1", None, -9)).fact == TakeRefused("out_of_stock")
    assert lines(state.apply(10, change("c5", "1", None, -8))) == ("update,1,na,-8",)
    check_books(state)


def test_a_retry_after_a_price_change_returns_the_original_price() -> None:
    state = open_catalog()
    state.apply(3, take("r1"))
    state.apply(4, change("c1", "1", 9, None))
    repeated, fresh = state.apply(5, take("r1")).fact, state.apply(6, take("r2")).fact
    assert isinstance(repeated, StockTaken)
    assert isinstance(fresh, StockTaken)
    assert (repeated.sale.price, fresh.sale.price) == (1000, 9)


def test_a_new_order_cluster_needs_the_full_ledger_to_register_and_locks_out_the_old_one() -> None:
    """A new group can register only with the complete ledger, and the old group cannot return."""
    state = open_catalog()
    state.apply(3, take("r1"))
    chain = state.ledger.chain
    assert state.apply(4, register("new", 1)).fact == OrdersBehind(1)
    assert state.apply(5, register("new", 1, 1, "wrong")).fact == LedgerMismatch(1, chain)
    assert state.apply(6, register("new", 1, 2, chain)).fact == LedgerMismatch(1, chain)
    assert state.apply(7, register("new", 1, 1, chain)).fact == OrdersRegistered(START)
    assert state.apply(8, take("r2", order_epoch=9)).fact == TakeFenced("group", START)
    assert state.apply(9, register(ORDERS, 9, 1, chain)).fact == TakeFenced("group", START)
    assert isinstance(state.apply(10, take("r2", order_group="new")).fact, StockTaken)
    assert state.apply(11, register("new", 0, 1, chain)).fact == TakeFenced("epoch", START)
    assert state.apply(12, register("new", 5)).fact == OrdersRegistered(
        START
    )  # behind, but its own
    check_roundtrip(state)


def test_an_invalid_command_raises_and_leaves_the_state_unchanged() -> None:
    """The exception stops the replica."""
    state = open_catalog()
    before = whole(state)
    deep = "[" * 100_000
    nonsense = ["", "{}", "[]", '["Nope"]', '["Take",1,2]', "\x00", deep, '["Take"]', "9" * 9_999]
    foreign = [wire.encode(TakeConflict()), wire.encode(Malformed("a", "b"))]
    bad = [
        take("r", quantity=0),
        take("r", quantity=-1),
        take("r", quantity=10**9),
        take("r", side="steal"),
        take(""),
        take("x" * 200),
        take("a\nb"),
        take("r").replace('"r"', r'"\ud800"'),
        change("c", "1", None, None),
        change("c", "1", -1, None),
        change("c", "1", None, 10**9),
    ]
    for command in nonsense + foreign + bad:
        with pytest.raises(Unsupported):
            state.apply(3, command)
    assert whole(state) == before


def test_initial_items_are_formatted_as_comma_separated_init_log_lines() -> None:
    """The fields are item number, stock, cost, topic and title."""
    lines = [line_of(item) for item in CatalogState().start(DATA)]
    assert lines == ["init,1,3,10,a,One", "init,2,5,20.50,a,Two", "init,3,0,0.05,b,Three"]


def test_starting_with_invalid_initial_data_raises() -> None:
    items = json.loads(DATA)["items"]
    for data in (
        "",
        "[]",
        "{}",
        json.dumps({"items": items + items[:1]}),
        json.dumps({"items": [{**items[0], "stock": "3"}]}),
        json.dumps({"items": [{**items[0], "price": 1.5}]}),
        json.dumps({"items": [{**items[0], "stock": -1}]}),
        json.dumps({"restored": "{}"}),
    ):
        with pytest.raises(BadState):
            CatalogState().start(data)


def test_restoring_from_an_inconsistent_or_malformed_snapshot_raises() -> None:
    state = open_catalog()
    state.apply(3, take("r1"))
    state.apply(4, take("r2"))
    plain = old_snapshot(state)

    def refused(**changes: Any) -> None:
        with pytest.raises(BadState):
            CatalogState().start(json.dumps({"restored": json.dumps({**plain, **changes})}))

    refused(sales=[2, "another"])
    refused(sales=[3, state.ledger.chain])
    refused(refusals="AAAA")
    refused(sales=plain["sales"][::-1])
    refused(sales=[plain["sales"][0], [*plain["sales"][1][:3], 2, *plain["sales"][1][4:]]])
    refused(items=[[*plain["items"][0][:-1], 99]])
    with pytest.raises(BadState):
        CatalogState().resume("no json")


def test_negative_stock_or_a_ledger_gap_raises_an_error() -> None:
    """A replica must not continue from an impossible state."""
    state = open_catalog()
    book = state.inventory.get("1")
    assert book is not None
    with pytest.raises(BrokenInventory):
        state.inventory.buy(book, 4)
    empty = CatalogState().ledger
    with pytest.raises(BrokenLedger):
        empty.load([[2, "r", "1", 1, "buy", 1, 1, "c", 3]])


def test_a_catalog_restored_from_a_backup_keeps_its_ledger_and_idempotency_keys() -> None:
    """The hash chain is kept, while log indexes start again."""
    state = open_catalog()
    sold = state.apply(300, take("r1")).fact
    state.apply(301, take("r2", "3"))
    restored = CatalogState()
    data = json.dumps({"restored": json.dumps(old_snapshot(state))})
    lines = [line_of(item) for item in restored.start(data)]
    assert lines[0] == "init,1,2,10,a,One"
    assert restored.ledger.visible(0) == 1
    assert restored.ledger.chain == state.ledger.chain
    assert restored.apply(2, take("r1")).fact == TakenBefore(sold.sale)
    assert restored.apply(3, take("r2", "3")).fact == TakeRefused("out_of_stock")


def test_the_ledgers_first_hash_is_derived_from_the_initial_data_unless_one_is_given() -> None:
    states = [CatalogState(), CatalogState(), CatalogState()]
    given = json.dumps({"items": [], "ledger_chain": "given"})
    for state, data in zip(states, (DATA, json.dumps({"items": []}), given), strict=True):
        state.start(data)
    assert states[0].ledger.base != states[1].ledger.base
    assert states[2].ledger.base == "given"


def test_the_ledger_confirms_a_prefix_only_if_both_its_length_and_chain_hash_match() -> None:
    """An empty history without a hash matches every ledger."""
    ledger = Ledger(CatalogState().rows, "base")
    sales = sales_of(5)
    for index, sale in enumerate(sales):
        assert ledger.fits(sale)
        ledger.append(10 * index, sale)
        assert not ledger.fits(sale)
    assert ledger.holds(0, "")
    assert ledger.holds(0, "base")
    assert not ledger.holds(0, "other")
    assert ledger.holds(3, sales[2].chain)
    assert not ledger.holds(3, sales[1].chain)
    assert not ledger.holds(6, "")
    assert not ledger.holds(-1, "")
    assert [ledger.visible(index) for index in (-1, 0, 9, 10, 99)] == [0, 1, 1, 2, 5]
    assert ledger.after(1, 4, 2) == tuple(sales[1:3])
    assert ledger.after(3, 4, 9) == tuple(sales[3:4])
    assert ledger.after(4, 4, 9) == ()


class Model:
    """The rule once more, as dumb as possible: lists and a dict, no aging of sales."""

    def __init__(self) -> None:
        self.stock = {"1": 3, "2": 5, "3": 0}
        self.sales: list[tuple[str, str, int, str]] = []
        self.done: dict[str, tuple[tuple[object, ...], str]] = {}

    def take(self, request_id: str, item: str, quantity: int, side: str, fence: str) -> str:
        """The outcome as a word."""
        mark = ("take", item, quantity, side)
        if request_id in self.done:
            known, word = self.done[request_id]
            return word if known == mark else "conflict"
        if fence:
            return fence
        if item not in self.stock:
            word = "unknown_item"
        elif side == "buy" and self.stock[item] < quantity:
            word = "out_of_stock"
        else:
            self.stock[item] += quantity if side == SELL else -quantity
            self.sales.append((request_id, item, quantity, side))
            word = f"sale {len(self.sales)}"
        self.done[request_id] = (mark, word)
        return word

    def restock(self, request_id: str, item: str, pieces: int) -> str:
        """The outcome as a word."""
        mark = ("change", item, pieces)
        if request_id in self.done:
            known, word = self.done[request_id]
            return word if known == mark else "conflict"
        word = "missing"
        if item in self.stock:
            word = "out_of_stock" if self.stock[item] + pieces < 0 else "changed"
        if word == "changed":
            self.stock[item] += pieces
        self.done[request_id] = (mark, word)
        return word


def word_of(fact: object) -> str:
    """A fact as the model's word."""
    if isinstance(fact, StockTaken):
        return f"sale {fact.sale.number}"
    if isinstance(fact, TakeRefused | TakeFenced):
        return fact.reason
    words: dict[type, str] = {
        TakeConflict: "conflict",
        ItemChanged: "changed",
        ItemMissing: "missing",
    }
    return words[type(fact)]


@pytest.mark.parametrize("seed", sampled(range(20), 4))
def test_random_commands_give_the_same_results_as_a_reference_model(seed: int) -> None:
    """A replica that restarts at random points keeps the digest of one that never restarts."""
    chance = random.Random(seed)
    state, twin, model = open_catalog(), open_catalog(), Model()
    for index in range(3, 303):
        request_id = f"r{chance.randrange(60)}"
        item = chance.choice("11223349")
        quantity = chance.choice((1, 1, 2, 3))
        if chance.random() < 0.2:
            pieces = chance.choice((-2, 1, 3))
            command = change(request_id, item, None, pieces)
            expected = model.restock(request_id, item, pieces)
        else:
            side = chance.choice(("buy", "buy", "sell"))
            fence = chance.choice(("", "", "", "group", "epoch", "deadline"))
            fenced: dict[str, dict[str, Any]] = {
                "": {},
                "group": {"order_group": "other"},
                "epoch": {"order_epoch": 0},
                "deadline": {"deadline_stamp": START - 1},
            }
            command = take(request_id, item, quantity, side=side, **fenced[fence])
            expected = model.take(request_id, item, quantity, side, fence)
        assert word_of(state.apply(index, command).fact) == expected
        twin.apply(index, command)
        assert twin.digest() == state.digest()
        assert {book.item: book.stock for book in state.inventory.all()} == model.stock
        if chance.random() < 0.1:
            check_roundtrip(state)
            state = restarted(state)
    check_books(state)
    assert whole(state) == whole(twin)
    assert [sale.request_id for sale in state.ledger.after(0, 10**6, 10**6)] == [
        sale[0] for sale in model.sales
    ]


def test_a_restart_from_a_snapshot_at_any_point_gives_the_same_final_state() -> None:
    chance = random.Random(7)
    commands = [register()]
    for number in range(40):
        stamp = START + number * KEEP_MS // 20
        request_id = f"r{chance.randrange(25)}"
        item = chance.choice("1239")
        commands.append(take(request_id, item, stamp=stamp, deadline_stamp=FAR * 2))
        if number % 5 == 0:
            commands.append(change(f"c{number}", item, None, 2, stamp))
    straight = CatalogState()
    straight.start(DATA)
    digests, restarts = [straight.digest()], [restarted(straight)]
    for index, command in enumerate(commands, start=2):
        straight.apply(index, command)
        digests.append(straight.digest())
        restarts.append(restarted(straight))
    assert len(set(digests)) > 20
    for point, state in enumerate(restarts):
        for index, command in enumerate(commands[point:], start=2 + point):
            state.apply(index, command)
            assert state.digest() == digests[index - 1]
        assert whole(state) == whole(straight)
