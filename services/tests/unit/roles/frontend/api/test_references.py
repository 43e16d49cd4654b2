"""An order carries the caller's `reference`."""

import pytest

from emporium.core.contracts.messages.failures import LevelTooLow
from emporium.core.ops.random_ids import new_request_id
from emporium.core.ops.telemetry.audit_log import AuditLog
from emporium.core.replication.feature_levels.levels import required_by
from tests.support.in_memory.frontend import OPERATOR
from tests.support.in_memory.wired_frontend import WiredFrontend
from tests.support.in_memory.wired_shop import edit
from tests.unit.roles.frontend.api.test_order_filters import download


class Store(WiredFrontend):
    """Sells the item `a`."""

    def __init__(self, **options):
        super().__init__(**options)
        self.shop.operate(edit("a", stock=99))

    def __call__(self, role, replica, payload):
        if (required := required_by(payload)) > self.shop.state.level:
            return LevelTooLow(required)  # as the replica's node does
        return super().__call__(role, replica, payload)

    def place(self, request_id="", **fields):
        headers = OPERATOR | {"Idempotency-Key": request_id or new_request_id()}
        body = {"item": "a", "quantity": 1} | fields
        return self.client.post("/v1/orders", json=body, headers=headers)

    def get(self, path):
        return self.client.get(path, headers=OPERATOR).json

    def events(self):
        orders = [each["order"] for each in self.get("/v1/events")["events"] if "order" in each]
        return [(each["number"], each["state"], each.get("reference")) for each in orders]


def test_an_orders_reference_field_is_shown_to_exactly_the_callers_who_see_its_customer():
    """A token or the order's key shows both, and anyone else sees neither."""
    store, own = Store(), new_request_id()
    assert store.place(own, customer="ann", reference="r-1").json["reference"] == "r-1"
    shown = set()
    for headers in ({}, OPERATOR):
        for path in ("orders/1", f"orders/1?request_id={own}", "orders", "ledger", "events"):
            text = store.client.get(f"/v1/{path}", headers=headers).text
            assert ('"r-1"' in text) == ('"ann"' in text), path
            shown.add('"r-1"' in text)
    assert shown == {True, False}


def test_an_orders_confirmation_cancellation_and_expiry_events_carry_its_reference():
    """This includes holds that expire together. An order without a reference has no such field."""
    store = Store()
    for reference in ("paid", "late", "later"):
        store.place(reference=reference, hold_seconds=1)
    assert "reference" not in store.place(hold_seconds=1).json
    for action in ("confirm", "cancel"):
        response = store.client.post(f"/v1/orders/1/{action}", headers=OPERATOR)
        assert response.json["reference"] == "paid"
    store.wait(2_000)
    assert store.events()[4:] == [
        *((1, "confirmed", "paid"), (1, "cancelled", "paid")),
        *((2, "expired", "late"), (3, "expired", "later"), (4, "expired", None)),
    ]


@pytest.mark.parametrize("wait_ms", [0, 2_000])
def test_a_replacement_order_inherits_the_reference_unless_it_sets_its_own(wait_ms):
    """The replaced order keeps its reference, whether it is cancelled or has expired."""
    store, own = Store(), new_request_id()
    store.place(reference="first", hold_seconds=1)
    store.wait(wait_ms)
    for status in (201, 200):
        response = store.place(own, replaces=1)
        assert (response.status_code, response.json["reference"]) == (status, "first")
    store.place(replaces=2, reference="second")
    store.place(replaces=3, reference=None, customer="bob")
    references = {1: "first", 2: "first", 3: "second", 4: "second"}
    assert {(number, each) for number, _, each in store.events()} == references.items()
    assert [each["reference"] for each in store.get("/v1/orders")["orders"]] == [
        *references.values()
    ]


@pytest.mark.parametrize(("first", "second"), [("x", "y"), ("x", None), (None, "x")])
def test_a_retry_with_another_reference_returns_422_and_leaves_the_order_unchanged(first, second):
    store, own = Store(), new_request_id()
    store.place(own, customer="ann", reference=first)
    assert store.place(own, customer="ann", reference=second).status_code == 422
    assert store.place(own, customer="ann", reference=first).status_code == 200
    assert store.events() == [(1, "confirmed", first)]


def test_an_order_with_a_reference_returns_409_until_feature_level_8():
    """The rejected request succeeds with the same key once the upgrade is finalized."""
    store, own = Store(level=7), new_request_id()
    response = store.place(own, reference="x")
    assert response.status_code == 409
    assert response.json["type"].endswith("feature-not-enabled")
    assert "level 8" in response.json["detail"]
    assert store.place(customer="ann", reference=None).status_code == 201
    store.shop.set_level(8)
    assert store.place(own, reference="x").status_code == 201
    assert store.place(replaces=1, reference="y").json["reference"] == "y"


@pytest.mark.parametrize("reference", ["", "x" * 129, "two\nlines", "\ud800", 7, ["x"]])
def test_a_reference_that_is_not_one_short_line_of_text_returns_400(reference):
    response = Store().place(reference=reference)
    assert (response.status_code, response.json["field"]) == (400, "reference")


def test_the_csv_export_escapes_references_that_look_like_formulas_or_numbers():
    """A spreadsheet must read every reference as text."""
    store = Store()
    for reference in ("=1+1", "007", 'Zoë, "x"', None):
        store.place(customer="ann", reference=reference)
    assert [row["reference"] for row in download(store)] == ["'=1+1", "'007", 'Zoë, "x"', ""]


@pytest.mark.parametrize("path", ["orders/1", "orders", "ledger", "events"])
def test_reading_a_reference_writes_an_audit_log_line_even_if_the_order_has_no_customer(
    tmp_path, path
):
    log = AuditLog("frontend", 0, str(tmp_path))
    store = Store(audit=log)
    store.place(reference="r-1")
    store.get(f"/v1/{path}")
    assert log.path.read_text().count("message=exported") == 1
