"""Every route of every role, with every kind of credential, on real stores."""

import hashlib
import json
import subprocess
import uuid
from contextlib import closing
from http.client import HTTPConnection
from itertools import product
from types import SimpleNamespace
from unittest.mock import MagicMock

import pytest

from emporium.admin import smoke
from emporium.cli.commands.store.up import first_steps
from emporium.core.http.web.limits import Limits
from emporium.core.node import app as replica_app
from emporium.editions import find_edition
from emporium.lab.cluster.local import LocalCluster
from emporium.local.readiness import wait_until_answers
from emporium.roles.cache import app as cache_app
from emporium.roles.frontend import app as frontend_app
from tests.support.processes.up_process import run_apart
from tests.support.waiting import eventually

pytestmark = pytest.mark.local

COUNTS = {"frontend": 1, "catalog": 1, "order": 1}
CUSTOMER = "customer-with-a-private-id"
CART_KEY, PLAIN_KEY = "the-key-of-the-cart", "the-key-of-a-plain-order"
CART = {"lines": [{"item": item, "quantity": 1} for item in "ab"], "customer": CUSTOMER}
PLAIN = {"item": "a", "quantity": 1}
TRADE = {"name": "a", "quantity": 1}
RANKS = {"read": 1, "sell": 2, "manage": 3, "operator": 4}

ROUTES = {
    "public": """
        GET /
        GET /page/<rest:file>               /page/main.js
        GET /v1/openapi.json
        GET /v1/items                       /v1/items /v1/items?q=a /v1/items?topic=t
        GET /v1/availability                /v1/availability?items=a
        GET /v1/items/<item>                /v1/items/a
        GET /v1/purchases/<request_id>      /v1/purchases/a-key-that-is-unused
        GET /v1/access
        GET /v1/cluster
        GET /v1/cluster/history
        GET /v1/cluster/events
        GET /v1/scenarios
        GET /v1/status
        GET /search                         /search?topic=t
        GET /search/<rest:topic>            /search/t
        GET /lookup                         /lookup?item_number=a
        GET /lookup/<number>                /lookup/a
        GET /query_by_topic                 /query_by_topic?topic=t
        GET /query_by_item                  /query_by_item?item_number=a
        GET /products                       /products?name=a
        GET /products/<name>                /products/a
        GET /stocks                         /stocks?name=a
        GET /stocks/<name>                  /stocks/a
        GET /query                          /query?name=a
        GET /query/<name>                   /query/a
        GET /leader
        GET /health_check
        GET /ping
        GET /latest_order_no
    """,
    "one order": """
        GET /v1/orders/<number>             /v1/orders/{n} /v1/orders/{n}?read=local
        GET /orders                         /orders?order_number={n}
        GET /orders/                        /orders/?order_number={n}
        GET /orders/<number_or_name>        /orders/{n}
        GET /query/<number>                 /query/{n}
    """,
    "ledger": """
        GET /v1/ledger                      /v1/ledger?before=3
        GET /v1/audit
        GET /orders_since                   /orders_since?order_number=0
        GET /orders_since/<number>          /orders_since/0
    """,
    "read": f"""
        GET /v1/orders                      /v1/orders /v1/orders?customer={CUSTOMER}
        GET /v1/orders.csv
        GET /v1/orders/<number>/history     /v1/orders/1/history
        GET /v1/sales
        GET /v1/item-export
        GET /v1/item-writes/<request_id>    /v1/item-writes/a-key-that-is-unused
        POST /v1/item-preview
        GET /v1/events                      /v1/events /v1/events?wait=1
    """,
    "purchase": """
        POST /v1/orders
        POST /orders
        POST /orders/
        POST /orders/<number_or_name>       /orders/a
        POST /order
        GET /buy                            /buy?item_number=a
        GET /buy/<number>                   /buy/a
    """,
    "settle": """
        POST /v1/orders/<number>/confirm    /v1/orders/{n}/confirm
        POST /v1/orders/<number>/cancel     /v1/orders/{n}/cancel
    """,
    "manage": """
        POST,PATCH /v1/items
        PATCH /v1/items/<item>              /v1/items/a
    """,
    "operator": """
        POST /v1/cluster/faults
        POST /v1/cluster/load
        PUT /v1/cluster/leaders/<role>      /v1/cluster/leaders/order
        GET /v1/cluster/upgrade
        POST /v1/cluster/finalize
        GET,POST /v1/cluster/clock
        GET,POST /v1/cluster/resume-sales
        POST /v1/scenarios/<number>         /v1/scenarios/1
        GET /v1/digest
        GET,POST,DELETE /v1/faults
        PUT,DELETE /v1/voters/<number>      /v1/voters/1
        GET,POST /update
        GET,POST /shutdown
        GET,POST /recover
        GET,POST /invalidate_cache
        POST /put_lookup_cache
        POST /put_search_cache
        GET,POST /rm
        POST /invalidate
        POST /invalidate/<name>             /invalidate/a
        POST /restock
        POST /buy_qty
        POST /set_leader
    """,
    "absent": "GET,POST /<any /sync",
}
"""By access policy: methods, Flask rule, and example paths unless the rule is a path itself."""
POLICIES = {
    (method, rule): (policy, paths or [rule])
    for policy, table in ROUTES.items()
    for methods, rule, *paths in map(str.split, table.strip().splitlines())
    for method in methods.split(",")
}
CONTROLS = ("/v1/cluster/faults", "/v1/cluster/load", "/v1/scenarios", "/v1/faults")
RESTRICTED = {"ORDERS_PRIVATE": "true", "ORDERING_NEEDS_TOKEN": "true"}


def routes_of(role, edition):
    """The methods and rules of a role's application, with its controls enabled."""
    dependencies = MagicMock(role=role, edition=edition, limits=Limits())
    if role == "frontend":
        app = frontend_app.create_app(dependencies)
    elif role == "cache":
        app = cache_app.create_app(dependencies, edition)
    else:
        app = replica_app.create_app(dependencies, edition)
    return {
        (method, rule.rule.partition("(")[0])
        for rule in app.url_map.iter_rules()
        for method in rule.methods - {"HEAD"}
    }


def send(endpoint, method, path, body=None, token="", key="", *, slow=False):
    """The status, and the headers and body as text. `slow` bypasses the purchase fast path."""
    headers = {
        "Authorization": token and f"Bearer {token}",
        "Idempotency-Key": key,
        "Content-Type": body and "application/json" + "; charset=utf-8" * slow,
    }
    with closing(HTTPConnection(endpoint.host, endpoint.port, timeout=20)) as connection:
        present = {name: value for name, value in headers.items() if value}
        connection.request(method, path, body and json.dumps(body), present)
        with connection.getresponse() as response:
            text = (response.read1() if path == "/v1/cluster/events" else response.read()).decode()
    status = response.status
    if text.startswith('{"error":'):  # some dialects report errors with status 200
        status = json.loads(text)["error"]["code"]
    return status, f"{response.headers}{text}"


def rotate_tokens(store):
    """Replace all tokens and restart the processes. Returns the old and new tokens."""
    files = store.folder.token_files
    old = {f"rotated {rank}": path.read_text().strip() for rank, path in files.items()}
    store.launcher.stop(grace_s=0)
    for path in files.values():
        path.unlink()
    store.launcher.prepare()
    store.launcher.start_all(fork=True)
    wait_until_answers(store.launcher, 60)
    return {rank: path.read_text().strip() for rank, path in files.items()} | old


def expected_status(rules, policy, rank, key, order_key):
    """The specification. 400 means that the route let it in, but the sell token named no key or
    a manage or operator route got an unknown parameter; see `check_route`."""
    owner = key == order_key == CART_KEY and not rules.shop
    may_read = rank >= RANKS["read"] or not rules.restricted
    settled = 400 if rank == RANKS["sell"] else 404 if key not in ("", order_key) else 200
    allowed, status = {
        "public": (True, 200),
        "absent": (True, 404),
        "one order": (
            may_read or not rules.shop,
            200 if (key == order_key if key else may_read) else 404,
        ),
        "ledger": (may_read, 200),
        "read": (rank >= RANKS["read"], 200),
        "purchase": (rank >= RANKS["sell"] or not rules.restricted, 200),
        "settle": (rank >= RANKS["sell"] or owner, settled),
        "manage": (rank >= RANKS["manage"], 400),
        "operator": (rank >= RANKS["operator"], 400),
    }[policy]
    return status if allowed else 401


def check_route(rules, endpoint, method, template, policy):
    """The operator goes first and fills the caches. Manage and operator routes get an unknown
    parameter, which is rejected after authorization, so that they do not disturb the store."""
    callers = [(name, token, "") for name, token in rules.tokens.items()]
    callers += [("key", "", CART_KEY), ("key", "", PLAIN_KEY)]
    orders = [(1, CART_KEY), (2, PLAIN_KEY)] if "{n}" in template else [(0, None)]
    bodies = [({"change": []} if template == "/v1/item-preview" else None, False)]
    if policy == "purchase" and method == "POST":
        v1 = template == "/v1/orders"
        bodies = product((CART, PLAIN), (False, True)) if v1 else [(TRADE, False)]
    for (name, token, key), (number, order_key), (body, slow) in product(callers, orders, bodies):
        rank = RANKS["operator"] if rules.faults else RANKS.get(name, 0)
        expected = expected_status(rules, policy, rank, key, order_key)
        if token and not rank and (body is CART or template.startswith("/v1/purchases/")):
            expected = 401  # an invalid token with a secret key
        if rules.shop and not rank and template.startswith("/v1/purchases/"):
            expected = 401
        path = template.format(n=number) + "?unknown=1" * (policy in ("manage", "operator"))
        sent = uuid.uuid4().hex if policy == "purchase" and (expected == 200 or not key) else key
        status, text = send(endpoint, method, path, body, token, sent, slow=slow)
        case = f"{endpoint.name}: {method} {path} with {name} {key}\n{text[:1000]}"
        assert (200 if status == 201 else status) == expected, case
        if method == "GET" and expected == 401:
            assert send(endpoint, "HEAD", path, None, token, sent)[0] in (401, 405), case
        has_orders = path.startswith(("/v1/orders", "/v1/ledger", "/v1/events"))
        if not (has_orders and (rank or key == order_key == CART_KEY or body is CART)):
            assert CUSTOMER not in text, case
        if not has_orders or rank < RANKS["sell"]:
            assert not [each for each in rules.secret_keys - {key} if each in text], case


def check_course_purchases(routes, token):
    """An item that is withdrawn or limited is rejected exactly like a sold-out item."""
    for endpoint, (method, rule) in routes:
        policy, (path, *_) = POLICIES[method, rule]
        if policy == "purchase" and rule != "/v1/orders":
            responses = set()
            for item in ("gone", "withdrawn", "limited"):
                body = TRADE | {"name": item} if method == "POST" else None
                target = path[:-1] + item if path.endswith("a") else path
                status, text = send(endpoint, method, target, body, token)
                responses.add((status, text.partition("\n\n")[2]))
            assert len(responses) == 1, rule
        if rule in ("/query/<number>", "/orders_since/<number>"):
            assert '"name":"b"' in send(endpoint, method, path.format(n=1), token=token)[1]


def check_logs_and_metrics(store, secrets):
    """The request log identifies the cart by the digest of its key."""
    digest = hashlib.sha256(CART_KEY.encode()).hexdigest()[:16]
    eventually(lambda: digest in store.folder.log("frontend-0").read_text(), "the cart is logged")
    logs = [*store.folder.root.glob("logs/*"), *store.folder.output.glob("*_log")]
    texts = {path.name: path.read_text() for path in logs}
    for endpoint, path in product(store.launcher.plan.endpoints, ("/metrics", "/status")):
        health = SimpleNamespace(host=endpoint.host, port=endpoint.health_port)
        texts[endpoint.name + path] = send(health, "GET", path)[1]
    assert not [(name, secret) for name in texts for secret in secrets if secret in texts[name]]
    assert PLAIN_KEY in secrets or PLAIN_KEY in texts["frontend-0.log"]


def fill(frontend, token):
    """Add the items, a held cart as order 1, and a single-item purchase as order 2."""
    special = {
        "gone": {"stock": 0},
        "withdrawn": {"on_sale": False},
        "limited": {"limit_per_customer": 1},
    }
    items = [
        {"item": item, "topic": "t", "price": 100, "stock": 1000} | special.get(item, {})
        for item in ("a", "b", *special)
    ]
    for path, body, key in (
        ("/v1/items", {"items": items}, ""),
        ("/v1/orders", CART | {"hold_seconds": 3600}, CART_KEY),
        ("/v1/orders", PLAIN, PLAIN_KEY),
    ):
        status, text = send(frontend, "POST", path, body, token, key)
        assert status in (200, 201), text  # 200: the frontend retried after a stall


@pytest.mark.parametrize(
    ("name", "faults", "settings"),
    [
        ("shop", False, {"PRIVATE": "false"}),
        pytest.param("shop", True, {}, marks=pytest.mark.full),
        pytest.param("bookstore", False, {}, marks=pytest.mark.full),
        pytest.param("toys", False, RESTRICTED | {"DIALECT": "003"}, marks=pytest.mark.full),
        pytest.param("bookstore", False, RESTRICTED, marks=pytest.mark.full),
        pytest.param("stocks", False, {}, marks=pytest.mark.full),
    ],
)
def test_every_route_with_every_credential(name, faults, settings):
    """Each caller gets the specified status, and sees no key or customer of anyone else."""
    edition = find_edition(name, dialect=settings.get("DIALECT", "course"))
    cache_mode = "server" if name == "bookstore" else "frontend"
    options = (*settings.items(), ("RESTOCK_INTERVAL_MS", "0"))  # a sold-out item must stay so
    with LocalCluster.fresh(
        COUNTS, edition=name, cache_mode=cache_mode, faults=faults, settings=options
    ) as store:
        plan = store.launcher.plan
        routes = [(at, route) for at in plan.endpoints for route in routes_of(at.role, edition)]
        assert not {route for _, route in routes} - POLICIES.keys(), "add these to ROUTES"
        tokens = rotate_tokens(store)
        rules = SimpleNamespace(
            tokens=tokens | {"none": "", "wrong": "w" * 43},
            faults=faults,
            shop=name == "shop",
            restricted=name == "shop" or bool(settings),
            secret_keys={CART_KEY, PLAIN_KEY} if name == "shop" else {CART_KEY},
        )
        fill(plan.endpoint("frontend-0"), tokens["manage"])
        for endpoint, route in sorted(routes, key=lambda each: list(POLICIES).index(each[1])):
            (method, rule), (policy, paths) = route, POLICIES[route]
            assert name != "shop" or rule == "/" or rule.startswith(("/v1/", "/page/"))
            if name == "shop" and not faults and rule.startswith(CONTROLS):
                policy = "absent"
            for path in paths:
                check_route(rules, endpoint, method, path, policy)
        check_course_purchases(routes, tokens["sell"])
        check_logs_and_metrics(store, {CUSTOMER, *rules.secret_keys, *tokens.values()})


@pytest.mark.full
def test_an_empty_shop_is_healthy_and_its_hints_work():
    """The health checks place no order, so the hint's order is the first."""
    with LocalCluster.fresh(COUNTS, edition="shop", cache_mode="frontend", faults=False) as store:
        get = smoke.getter(store.launcher.plan.endpoint("frontend-0").url, store.operator_token())
        assert smoke.wait_until_healthy(get, 20) == []
        run_apart("status", "--data", str(store.folder.root))
        hints = first_steps(store.launcher)
        assert store.frontends()[0] in hints[0]
        script = "\n".join(line for line in hints if line.startswith(" "))
        assert "operator-token" not in script
        output = subprocess.check_output(["env", "no_proxy=*", "sh", "-c", script], timeout=30)
        order = json.loads(output.splitlines()[-1])
        assert (order["number"], order["total"]) == (1, 5000)
        assert smoke.wait_until_healthy(get, 20) == []
        assert first_steps(store.launcher) == []
