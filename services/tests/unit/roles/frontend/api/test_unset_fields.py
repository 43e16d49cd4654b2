"""Changes from an encoder that writes null for each unset field, as older Go clients do."""

import pytest

from emporium.core.replication.feature_levels import levels
from emporium.editions import OURS, find_edition
from emporium.roles.frontend.api.openapi.document import document
from tests.support.in_memory.frontend import OPERATOR
from tests.support.in_memory.wired_frontend import WiredFrontend

RULES = {
    "limit_per_customer": 2,
    "uses": {"hall": 1},
    "sale_starts_at": "2040-03-01T10:00:00.000Z",
    "sale_ends_at": "2040-04-01T10:00:00.000Z",
    "capacity": 8,
}
WINDOW = {name: RULES[name] for name in ("sale_starts_at", "sale_ends_at")}
OLD_RULES = {name: value for name, value in RULES.items() if name != "capacity"}
UNSET_0_3 = dict.fromkeys(["price", "restock", "stock", "title", "topic", "on_sale", *OLD_RULES])
UNSET_0_4 = UNSET_0_3 | dict.fromkeys(["deduct_earlier_sales", "if_revision"])
UNSET = UNSET_0_4 | {"capacity": None}
ROUTES = {
    "single": lambda item, body: ("PATCH", f"/v1/items/{item}", body),
    "batch": lambda item, body: ("PATCH", "/v1/items", {"items": _batch(item, body)}),
    "preview": lambda item, body: ("POST", "/v1/item-preview", {"change": _batch(item, body)}),
}
every_route = pytest.mark.parametrize("route", ROUTES)


def _batch(item, body):
    return [{"item": "a", "price": 7}, {"item": item, **body}]


class Shop:
    """Has the ticket `early` with these rules, and the goods `a` and `b` without any."""

    def __init__(self, level=levels.NEWEST, **rules):
        self._client = WiredFrontend(level=level).client
        size = "capacity" if "capacity" in rules else "stock"
        items = [{"item": "hall", "price": 0, size: 10}, {"item": "early", "price": 1, size: 8}]
        items[1] |= rules
        assert self._send("POST", "/v1/items", {"items": items}).status_code == 201

    def _send(self, method, path, body=None):
        return self._client.open(path, method=method, json=body, headers=OPERATOR)

    def change(self, route, item, body):
        """The response to a change."""
        return self._send(*ROUTES[route](item, body))

    def items(self):
        """All items by id."""
        return {each["item"]: each for each in self._send("GET", "/v1/items").json["items"]}

    def rules(self):
        """The rules that the ticket has."""
        return {name: value for name in RULES if (value := self.items()["early"].get(name))}


@every_route
@pytest.mark.parametrize("unset", [UNSET_0_3, UNSET_0_4, UNSET], ids=["0.3", "0.4", "0.5"])
def test_an_edit_with_null_for_every_unset_field_returns_400_if_it_would_erase_item_settings(
    route, unset
):
    """This also holds for an edit that sets one of the rules."""
    shop = Shop(**RULES)
    before = shop.items()
    for given in ({}, {"price": 150}, {"limit_per_customer": 3}, {"capacity": 5}, WINDOW):
        response = shop.change(route, "early", unset | given)
        assert response.status_code == 400, given
        prefix, _, name = response.json["field"].rpartition(".")
        assert (prefix, name in RULES) == ("" if route == "single" else "items[1]", True)
    assert shop.items() == before


@every_route
def test_an_edit_with_null_for_every_unset_field_returns_400_even_if_it_erases_only_one_setting(
    route,
):
    """The hall would lose its capacity, and the ticket its `uses`. The ticket's own capacity is
    set to its current value."""
    shop = Shop(capacity=8, uses={"hall": 1})
    assert shop.change(route, "hall", UNSET | {"title": "Hall"}).status_code == 400
    assert shop.change(route, "early", UNSET | {"capacity": 8}).status_code == 400


def test_resending_a_sale_window_with_other_fields_null_gets_400_if_it_erases_shared_capacity():
    """A script may set both times on every run and know nothing of the hall."""
    shop = Shop(uses={"hall": 1}, **WINDOW)
    assert shop.change("single", "early", UNSET | WINDOW).status_code == 400


@pytest.mark.parametrize("level", [5, 6])
def test_at_levels_5_and_6_an_edit_with_null_unset_fields_gets_400_only_if_it_erases_settings(
    level,
):
    """Before the upgrade is finalized, the frontend reads items in another way."""
    shop = Shop(level, **OLD_RULES)
    assert shop.change("single", "early", UNSET | {"price": 150}).status_code == 400
    assert shop.change("single", "b", UNSET_0_3 | {"price": 150}).status_code == 200
    assert shop.rules() == OLD_RULES


@every_route
def test_an_edit_with_null_for_every_unset_field_is_accepted_if_it_erases_no_setting(route):
    """The item has no rules, or the edit repeats the item's rules."""
    shop = Shop(capacity=8, uses={"hall": 1})
    for item, rules in (("b", {}), ("early", shop.rules())):
        assert shop.change(route, item, UNSET | rules | {"price": 150}).status_code == 200
        assert route == "preview" or shop.items()[item]["price"] == 150


@every_route
@pytest.mark.parametrize(
    ("body", "removed"),
    [
        (dict.fromkeys(RULES), RULES),
        (dict.fromkeys(RULES) | {"price": 5, "stock": 3, "if_revision": None}, RULES),
        ({"uses": None, "title": None, "price": 5}, ["uses"]),
        (UNSET | RULES | {"uses": {}}, ["uses"]),
        (UNSET | RULES | dict.fromkeys(WINDOW), WINDOW),
        *((UNSET | RULES | {name: None}, [name]) for name in RULES),
    ],
)
def test_an_edit_that_deliberately_clears_item_settings_is_accepted(route, body, removed):
    """The last cases are from a client that sends every field, and has copied the other rules."""
    shop = Shop(**RULES)
    assert shop.change(route, "early", body).status_code == 200
    assert route == "preview" or shop.rules().keys() == RULES.keys() - removed


@every_route
def test_an_edit_with_null_for_every_unset_field_returns_404_for_an_unknown_item(route):
    assert Shop().change(route, "none", UNSET | {"price": 1}).status_code == 404


@pytest.mark.parametrize("name", OURS)
def test_the_openapi_document_has_no_name_clashes_and_marks_edit_fields_omitempty(name):
    """The Go generator oapi-codegen needs both. `make test-go` runs it, but CI does not."""
    parts = document(find_edition(name))["components"]
    assert not parts["schemas"].keys() & parts["parameters"].keys()
    for schema in map(parts["schemas"].get, ("ItemChange", "BatchedItemChange")):
        omitted = {name for name, each in schema["properties"].items() if each.get("x-omitempty")}
        assert omitted == schema["properties"].keys() - {"item"}
