"""Null in a change, as from an encoder that writes it for each unset field, removes nothing."""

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
UNSET = dict.fromkeys(["price", "restock", "stock", "title", "on_sale", "if_revision", *RULES])
REMOVALS = {"limit_per_customer": 0, "uses": {}, "capacity": ""} | dict.fromkeys(WINDOW, "")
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
def test_null_in_place_of_a_rule_returns_400(route):
    """It may stand alone, beside a price, or among the item's other rules."""
    shop = Shop(**RULES)
    before = shop.items()
    for name in RULES:
        assert shop.change(route, "early", {name: None}).status_code == 400
        for others in ({"price": 150}, UNSET | RULES):
            response = shop.change(route, "early", others | {name: None})
            field = name if route == "single" else f"items[1].{name}"
            assert (response.status_code, response.json["field"]) == (400, field)
    assert shop.items() == before


@pytest.mark.parametrize("level", [5, 6])
def test_null_removes_no_rule_at_levels_5_and_6(level):
    """Before the upgrade is finalized, the frontend reads items in another way."""
    shop = Shop(level, **OLD_RULES)
    assert shop.change("single", "early", UNSET | {"price": 150}).status_code == 400
    assert shop.change("single", "b", UNSET | {"price": 150}).status_code == 200
    assert shop.rules() == OLD_RULES


@every_route
def test_an_edit_with_null_for_every_unset_field_is_accepted_if_it_erases_no_setting(route):
    """The item has no rules, or the edit repeats the item's rules."""
    shop = Shop(capacity=8, uses={"hall": 1})
    for item, rules in (("b", {}), ("early", shop.rules())):
        assert shop.change(route, item, UNSET | rules | {"price": 150}).status_code == 200
        assert route == "preview" or shop.items()[item]["price"] == 150


@every_route
@pytest.mark.parametrize("name", RULES)
def test_an_empty_value_removes_a_rule(route, name):
    """The other rules stay."""
    shop = Shop(**RULES)
    assert shop.change(route, "early", {name: REMOVALS[name]}).status_code == 200
    assert route == "preview" or shop.rules().keys() == RULES.keys() - {name}


@every_route
def test_an_edit_with_null_for_every_unset_field_returns_404_for_an_unknown_item(route):
    assert Shop().change(route, "none", UNSET | {"price": 1}).status_code == 404


@pytest.mark.parametrize("name", OURS)
def test_the_openapi_document_has_no_name_clashes_and_marks_edit_fields_omitempty(name):
    """The Go generator oapi-codegen needs both. Only the full suite runs it."""
    parts = document(find_edition(name))["components"]
    assert not parts["schemas"].keys() & parts["parameters"].keys()
    for schema in map(parts["schemas"].get, ("ItemChange", "BatchedItemChange")):
        omitted = {name for name, each in schema["properties"].items() if each.get("x-omitempty")}
        assert omitted == schema["properties"].keys() - {"item"}
