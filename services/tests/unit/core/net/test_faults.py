"""Fault injection at the sender: each rule affects only its own direction."""

import pytest

from emporium.core.net.faults import FaultRule, FaultTable
from tests.support.waiting import eventually


def test_an_empty_fault_table_is_inactive_and_neither_drops_nor_delays_frames() -> None:
    table = FaultTable("catalog-0")
    assert not table.active
    assert table.plan("catalog-1") == (0.0,)
    assert not table.cuts("catalog-1")


def test_a_partition_rule_affects_one_receiver() -> None:
    table = FaultTable("catalog-0")
    table.set("catalog-1", FaultRule(cut=True))
    assert table.cuts("catalog-1")
    assert table.plan("catalog-1") == ()
    assert table.plan("catalog-2") == (0.0,)


def test_a_rule_for_one_receiver_overrides_the_wildcard_rule() -> None:
    table = FaultTable("catalog-0")
    table.set("*", FaultRule(cut=True))
    table.set("catalog-2", FaultRule(delay_ms=1))
    assert table.cuts("order-1")
    assert not table.cuts("catalog-2")


def test_loss_and_duplication_match_their_rates_and_repeat_for_a_seed() -> None:
    plans = []
    for _ in range(2):
        table = FaultTable("catalog-0", seed=7)
        table.set("catalog-1", FaultRule(loss=0.3, duplicate=0.5))
        plans.append([len(table.plan("catalog-1")) for _ in range(2000)])
    assert plans[0] == plans[1]
    assert 500 < plans[0].count(0) < 700
    assert 600 < plans[0].count(2) < 800


def test_delayed_frames_arrive_in_the_order_of_their_due_times() -> None:
    table = FaultTable("catalog-0")
    table.set("catalog-1", FaultRule(delay_ms=30))
    seen: list[int] = []
    assert table.send("catalog-1", lambda: seen.append(1))
    table.set("catalog-1", FaultRule(delay_ms=5))
    assert table.send("catalog-1", lambda: seen.append(2))
    assert seen == []
    eventually(lambda: seen == [2, 1], "both frames")


def test_a_rule_without_any_effect_removes_the_fault() -> None:
    table = FaultTable("catalog-0")
    table.set_from_json({"to": "catalog-1", "cut": True})
    assert table.describe() == [
        {
            "from": "catalog-0",
            "to": "catalog-1",
            "loss": 0.0,
            "delay_ms": 0.0,
            "duplicate": 0.0,
            "cut": True,
        }
    ]
    table.set_from_json({"to": "catalog-1", "cut": False})
    assert not table.active
    table.set_from_json({"to": "catalog-1", "loss": 1})
    table.clear()
    assert not table.active


@pytest.mark.parametrize(
    ("document", "field"),
    [
        ([], "to"),
        ({}, "to"),
        ({"to": 3}, "to"),
        ({"to": "catalog-1", "loss": "much"}, "loss"),
        ({"to": "catalog-1", "loss": True}, "loss"),
        ({"to": "catalog-1", "loss": 1.5}, "loss"),
        ({"to": "catalog-1", "delay_ms": -1}, "delay_ms"),
        ({"to": "catalog-1", "duplicate": float("nan")}, "duplicate"),
        ({"to": "catalog-1", "cut": 1}, "cut"),
        ({"to": "catalog-1", "colour": 1}, "colour"),
    ],
)
def test_an_invalid_rule_is_rejected_with_the_name_of_the_field(
    document: object, field: str
) -> None:
    table = FaultTable("catalog-0")
    with pytest.raises(ValueError, match=f"^{field}:") as raised:
        table.set_from_json(document)
    assert raised.value.field == field
    assert not table.active
