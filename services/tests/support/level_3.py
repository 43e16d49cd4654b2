"""Uses the features of level 3 over HTTP, for the tests of upgrades and recovery."""

import uuid

from emporium.client.addresses import direct_request
from tests.support.waiting import eventually

CUSTOMER = "=Zoë"
HOLD = {
    "lines": [{"item": "ticket", "quantity": 2}, {"item": "poster", "quantity": 1}],
    "customer": CUSTOMER,
    "hold_seconds": 3_600,
}
REFERENCED_HOLD = HOLD | {"reference": '=cart "7", Zoë'}  # needs level 8


def sender(cluster):
    """A function that sends a request to the first frontend, as the operator."""

    def send(method, path, key="", body=None):
        url = cluster.launcher.plan.of("frontend")[0].url + path
        headers = {"Authorization": f"Bearer {cluster.folder.token()}", "Idempotency-Key": key}
        return direct_request(method, url, json=body, headers=headers, timeout=30)

    return send


def call(send, request, status=200, body=None, key=""):
    """The JSON response to "METHOD PATH", which is retried while the store is unavailable."""
    needs_key = not request.startswith(("GET", "POST /v1/orders/"))
    key, responses = (key or str(uuid.uuid4())) if needs_key else None, []

    def answered():
        responses.append(send(*request.split(), key, body))
        return responses[-1].status_code != 503

    eventually(answered, request)
    allowed = (200, 201) if status == 201 else (status,)  # the frontend may have retried too
    assert responses[-1].status_code in allowed, (request, responses[-1].text)
    return responses[-1].json()


def expect_disabled(send):
    """Every new request is rejected."""
    for request, body in (
        ("POST /v1/items", {"item": "ticket", "price": 1, "stock": 1}),
        ("PATCH /v1/items/1", {"on_sale": False}),
        ("POST /v1/orders", HOLD),
        ("POST /v1/orders/1/confirm", {}),
        ("POST /v1/orders/1/cancel", {}),
        ("GET /v1/orders?customer=anyone", None),
        ("GET /v1/items?q=book", None),
        ("GET /v1/events", None),
    ):
        assert call(send, request, 409, body)["type"].endswith("feature-not-enabled")


def use_everything(send):
    """Create two items and an order in each state. Returns the number of the open hold."""
    items = [{"item": name, "price": 5, "stock": 10} for name in ("ticket", "poster")]
    call(send, "POST /v1/items", 201, {"items": items})
    call(send, "PATCH /v1/items/ticket", body={"limit_per_customer": 4, "title": "Front row"})
    assert [each["item"] for each in call(send, "GET /v1/items?q=front")["items"]] == ["ticket"]
    number = call(send, "POST /v1/orders", 201, REFERENCED_HOLD | {"hold_seconds": 1})["number"]
    eventually(lambda: call(send, f"GET /v1/orders/{number}")["state"] == "expired", "the expiry")
    for action in ("cancel", "confirm"):
        number = call(send, "POST /v1/orders", 201, REFERENCED_HOLD)["number"]
        call(send, f"POST /v1/orders/{number}/{action}", body={})
    return call(send, "POST /v1/orders", 201, REFERENCED_HOLD, "the-key-of-the-open-hold")["number"]


def expect_everything_kept(send):
    """The store has what `use_everything` left."""
    orders = call(send, f"GET /v1/orders?customer={CUSTOMER}")["orders"]
    assert [each["state"] for each in orders] == ["expired", "cancelled", "confirmed", "held"]
    assert {each.get("reference") for each in orders} == {REFERENCED_HOLD["reference"]}
    retried = call(send, "POST /v1/orders", 200, REFERENCED_HOLD, "the-key-of-the-open-hold")
    assert retried.items() >= orders[-1].items()
    assert call(send, "POST /v1/orders", 409, HOLD)["type"].endswith("customer-limit")
    ticket = call(send, "GET /v1/items/ticket?read=linearizable")
    assert (ticket["stock"], ticket["held"]) == (6, 2)
    items = call(send, "GET /v1/items?read=linearizable")["items"]
    assert stock_from_feed(send) == {each["item"]: each["stock"] for each in items}


def stock_from_feed(send):
    """The stock of every item, rebuilt from the events alone."""
    stock, page = {}, call(send, "GET /v1/events")
    while page["events"]:
        for event in page["events"]:
            if "item" in event:
                stock[event["item"]["item"]] = event["item"]["stock"]
            elif not (event["previous_state"] and event["type"] == "order.confirmed"):
                returned = event["previous_state"] or event["order"]["side"] == "sell"
                for line in event["order"]["lines"] + event["order"].get("used", []):
                    stock[line["item"]] += line["quantity"] * (1 if returned else -1)
        page = call(send, f"GET /v1/events?after={page['next']}")
    return stock
