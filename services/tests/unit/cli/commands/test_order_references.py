"""The commands find an order by its reference, and never guess."""

import pytest

from tests.unit.cli.commands.test_cancel_item import run, shop

__all__ = ["run", "shop"]
KEY = "k" * 16
WRITES = ["confirm --reference", "cancel --reference", "buy cap --replaces-reference"]


def test_orders_are_listed_by_reference_or_by_a_part_of_the_customer(shop, run):
    shop.place_order({"show": 2}, "Ada-Byron", reference="pay-1")
    shop.place_order({"show": 1}, "bob", reference="pay-11")
    shop.place_order({"show": 1}, replaces=1)
    for words, numbers in {
        "--reference pay-1": [3, 1],
        "--reference pay-1 --state confirmed": [3],
        "--reference pay": [],
        "--search pay-11": [2],
        "--search BYR": [3, 1],
    }.items():
        assert [each["number"] for each in run(f"orders --json {words}")] == numbers


@pytest.mark.parametrize("latest", [None, "pay-2"])
def test_a_reference_means_the_current_order_of_its_chain(shop, run, latest):
    """The chain may have another reference by now, or have had one in between."""
    shop.place_order({"show": 3}, "ada", 60, reference="pay-1")
    shop.place_order({"show": 3}, "ada", 60, replaces=1, reference="retry")
    shop.place_order({"show": 3}, "ada", 60, replaces=2, reference="pay-1")
    shop.place_order({"show": 2}, "ada", 60, replaces=3, reference=latest)
    assert run("confirm --reference pay-1 --json")["number"] == 4
    assert run("buy show --replaces-reference pay-1 --json")["replaces"] == 4
    assert shop.live() == [("confirmed", {"show": 1})]
    assert run("cancel --reference pay-1 --json")["number"] == 5
    assert shop.live() == []


def test_a_reference_is_never_taken_for_a_number(shop, run):
    shop.place_order({"show": 1}, reference="2")
    shop.place_order({"cap": 1}, reference="1")
    assert run("cancel --reference 2 --json")["number"] == 1
    assert run("orders 2 --json")["state"] == "confirmed"


@pytest.mark.parametrize("command", WRITES)
def test_an_unknown_shared_or_transferred_reference_changes_nothing(shop, run, command):
    """The candidates are listed, even a cancelled one."""
    shop.cancel(shop.place_order({"show": 1}, "ada", 60, reference="shared").number)
    shop.place_order({"show": 1}, "bob", 60, reference="shared")
    shop.place_order({"show": 1}, "cyd", 60, reference="sold")
    shop.place_order({"show": 1}, "dee", 60, replaces=3)
    before = shop.wired.shop.feed()
    for reference, names in {"lost": "lost", "shared": "ada bob", "sold": "cyd dee"}.items():
        output = run(f"{command} {reference} --json", 1, parse=False)
        assert all(name in output.err for name in names.split())
        assert not output.out
    assert shop.wired.shop.feed() == before


def test_the_new_holders_own_reference_finds_a_transferred_order(shop, run):
    shop.place_order({"show": 1}, "ada", reference="pay-1")
    shop.place_order({"show": 1}, "eve", replaces=1, reference="gift-1")
    run("cancel --reference pay-1", 1)
    assert run("cancel --reference gift-1 --json")["number"] == 2


@pytest.mark.parametrize("options", ["", "--customer eve", "--reference pay-2"])
def test_a_replacement_by_reference_is_safe_to_repeat_with_its_key(shop, run, options):
    shop.place_order({"show": 2}, "ada", reference="pay-1")
    for _ in range(2):
        order = run(f"buy show --replaces-reference pay-1 --key {KEY} {options} --json")
        assert (order["number"], order["replaces"]) == (2, 1)


@pytest.mark.parametrize(
    "words",
    [
        "cancel",
        "cancel 1 --reference a",
        "orders 1 --reference a",
        "buy cap --replaces 1 --replaces-reference a",
    ],
)
def test_an_order_is_named_in_exactly_one_way(shop, run, words):
    shop.place_order({"show": 1}, reference="a")
    try:
        run(words, 2)
    except SystemExit:  # the parser itself has rejected the command line
        assert words.startswith("cancel")
    assert shop.live() == [("confirmed", {"show": 1})]


@pytest.mark.parametrize("old", ["--replaces 1", "--replaces-reference pay-1"])
def test_the_replacement_of_a_hold_keeps_its_deadline_and_is_safe_to_repeat(shop, run, old):
    deadline = shop.place_order({"show": 2}, "ada", 60, reference="pay-1").expires_at
    shop.wired.wait(10_000)
    for _ in range(2):
        order = run(f"buy show {old} --customer eve --key {KEY} --json")
        assert (order["number"], order["state"], order["expires_at"]) == (2, "held", deadline)


def test_only_a_new_hold_replaces_an_expired_hold(shop, run):
    """Otherwise a transfer that comes a moment late would confirm the unpaid order."""
    shop.place_order({"show": 2}, "ada", 60)
    shop.wired.wait(61_000)
    assert "--hold" in run("buy show:2 --replaces 1 --customer eve", 1)
    assert shop.live() == []
    assert run("buy show:2 --replaces 1 --hold 60 --json")["state"] == "held"
