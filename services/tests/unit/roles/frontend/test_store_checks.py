"""The checks of the promises find each planted fault, and a sound store has none."""

import itertools
from collections.abc import Callable
from typing import Any

import pytest
from msgspec.structs import replace

from emporium.core.contracts.messages.audit_requests import StateSummary
from emporium.core.contracts.messages.order_requests import OrderPage, Purchase
from emporium.core.ops.coroutines import run_blocking
from emporium.core.ops.errors import NotServing
from emporium.roles.frontend.monitor.audit import FRESH_MS
from emporium.roles.frontend.monitor.checks import LATE_MS
from tests.support.fakes.fake_store import INDEX
from tests.support.in_memory.frontend import Frontend, make_frontend


def sold(orders: int) -> Frontend:
    """A shop that has sold something and told its customers."""
    shop = make_frontend()
    shop.store.items["1"] = replace(shop.store.items["1"], stock=1_000)
    for number in range(orders):
        purchase = Purchase("1", 1, "buy", f"customer-{number:08}", forwarded=False)
        run_blocking(shop.writer.order_async(purchase))
    shop.checks.check()
    return shop


def verdict(shop: Frontend) -> tuple[int | None, int | None, int | None, bool | None]:
    """After the next checks, which audit."""
    for _ in range(3):
        shop.clock.advance(LATE_MS + 1)
        shop.checks.check()
    found = shop.checks.verdict
    assert found.at == shop.clock.stamp_ms()
    return found.lost, found.double, found.oversold, found.replicas_equal


def test_a_correct_store_with_300_orders_passes_all_checks() -> None:
    """The orders span several pages."""
    shop = sold(300)
    assert verdict(shop) == (0, 0, 0, True)
    assert shop.checks.auditor.last.good


def lose_last(shop: Frontend) -> None:
    """The newest order is forgotten."""
    shop.store.sales.pop()


def swap(shop: Frontend) -> None:
    """Another customer has the number of an acknowledged order."""
    sales = shop.store.sales
    sales[-1] = replace(sales[-1], request_id="somebody-else-0001", chain="other")


@pytest.mark.parametrize("plant", [lose_last, swap])
def test_an_acknowledged_order_that_is_missing_or_replaced_is_counted_as_lost(
    plant: Callable[[Frontend], None],
) -> None:
    shop = sold(5)
    plant(shop)
    assert verdict(shop)[0] == 1


def test_a_late_acknowledgement_with_the_number_of_another_order_is_counted_as_lost() -> None:
    """The checks have already read that order number when the acknowledgement arrives."""
    shop = sold(5)
    shop.checks.acknowledged([replace(shop.store.sales[-1], request_id="late-customer-0001")])
    assert verdict(shop)[0] == 1


def test_a_lost_order_check_that_cannot_read_the_whole_ledger_keeps_the_previous_result(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Orders that have not been read again yet must not count as lost."""
    shop = sold(50)
    shop.clock.advance(LATE_MS + 1)
    before = shop.checks.verdict
    monkeypatch.setattr("emporium.roles.frontend.monitor.checks.MOST_PAGES", 2)
    monkeypatch.setattr("tests.support.fakes.fake_store.PAGE_ORDERS", 20)
    shop.store.sales[:] = [replace(sale, chain="other") for sale in shop.store.sales]
    with pytest.raises(NotServing):
        shop.checks.check()
    assert shop.checks.verdict == before
    monkeypatch.undo()
    assert verdict(shop)[0] == 0


def test_two_orders_with_the_same_idempotency_key_are_counted_as_a_double_order() -> None:
    shop = sold(5)
    last = shop.store.sales[-1]
    shop.store.sales.append(replace(last, number=last.number + 1))
    assert verdict(shop)[1] == 1


def test_no_order_is_counted_as_lost_when_each_ledger_page_holds_only_one_order(monkeypatch):
    """A large cart can fill a page."""
    monkeypatch.setattr("tests.support.fakes.fake_store.PAGE_ORDERS", 1)
    assert verdict(sold(5)) == (0, 0, 0, True)


def test_an_item_with_negative_stock_is_counted_as_oversold() -> None:
    shop = sold(5)
    shop.store.items["2"] = replace(shop.store.items["2"], stock=-1)
    assert verdict(shop)[2] == 1
    assert audited(shop)["good"] is False


def test_replicas_with_different_digests_at_the_same_index_are_reported_as_unequal() -> None:
    shop = sold(5)
    rule = shop.connections.rule

    def other(role: str, replica: int, payload: object) -> object:
        answer = rule(role, replica, payload)
        differs = isinstance(answer, StateSummary) and role == "order" and replica
        return replace(answer, digests=((INDEX, "x"),)) if differs else answer

    shop.connections.rule = other
    assert verdict(shop)[3] is False


def without(shop: Frontend, *silent: tuple[str, int]) -> Frontend:
    """These replicas say nothing any more."""
    rule = shop.connections.rule

    def other(role: str, replica: int, payload: object) -> object:
        if (role, replica) in silent:
            raise NotServing("silent")
        return rule(role, replica, payload)

    shop.connections.rule = other
    return shop


def audited(shop: Frontend) -> Any:
    """The answer of `/v1/audit`, by a new audit."""
    shop.clock.advance(FRESH_MS)
    return shop.client.get("/v1/audit").json


def test_the_audit_is_inconclusive_if_only_one_order_replica_responds() -> None:
    audit = audited(without(sold(5), ("order", 1), ("order", 2)))
    assert (audit["good"], audit["replicas_equal"]) == (None, None)
    equal = {f"{each['role']}-{each['id']}": each["equal"] for each in audit["replicas"]}
    assert equal == dict.fromkeys(("catalog-0", "catalog-1", "catalog-2"), True) | dict.fromkeys(
        ("order-0", "order-1", "order-2")
    )


def test_the_audit_is_inconclusive_if_no_order_replica_responds() -> None:
    audit = audited(without(sold(5), *(("order", replica) for replica in range(3))))
    assert (audit["good"], audit["replicas_equal"]) == (None, None)


def test_the_audit_finds_replicas_equal_by_matching_log_indexes_across_several_rounds() -> None:
    """Under load, each replica responds at a later index than the previous replica."""
    shop, asked = sold(5), itertools.count()
    rule = shop.connections.rule

    def moving(role: str, replica: int, payload: object) -> object:
        answer = rule(role, replica, payload)
        if not isinstance(answer, StateSummary):
            return answer
        index = next(asked) // 6 + replica  # six are asked in each round
        return replace(answer, digests=((index, f"{role} at {index}"),))

    shop.connections.rule = moving
    audit = audited(shop)
    assert (audit["good"], audit["replicas_equal"]) == (True, True)


def test_all_check_results_are_null_before_the_first_check() -> None:
    """Zeros would claim that nothing was lost."""
    shop = make_frontend()
    unknown = dict.fromkeys(("lost", "double", "oversold", "replicas_equal", "at"))
    cluster: Any = shop.client.get("/v1/cluster").json
    assert cluster["checks"] == unknown


def test_without_a_catalog_the_check_keeps_its_last_verdict_and_the_audit_gets_503() -> None:
    shop = sold(5)
    before = shop.checks.verdict
    without(shop, *(("catalog", replica) for replica in range(3)))
    shop.clock.advance(LATE_MS)
    with pytest.raises(NotServing):
        shop.checks.check()
    assert shop.checks.verdict == before
    assert shop.client.get("/v1/audit").status_code == 503


def test_the_first_check_of_a_long_ledger_skips_the_old_orders() -> None:
    shop = make_frontend()
    asked: list[int] = []

    def rule(_role: str, _replica: int, payload: object) -> object:
        asked.append(getattr(payload, "after", -1))
        return OrderPage((), 10_000_000)

    shop.connections.rule = rule
    with pytest.raises(NotServing, match="catalog"):
        shop.checks.check()
    assert min(each for each in asked if each >= 0) > 9_000_000
