"""Sends the same requests to an edition's purchase and order routes, and prints what a user sees.

It runs as a program, with the release to examine on PYTHONPATH, so it imports nothing of the tests.
"""

import http.client
import json
import re
import sys
from contextlib import ExitStack, closing

import emporium
from emporium.lab.cluster.local import LocalCluster  # a path that release 0.6.0 has too

COUNTS = {"frontend": 1, "catalog": 1, "order": 1}
ITEMS = "init,1,500,10,books,a book\ninit,2,0,10,books,sold out\ninit,3,1,10,books,the last\n"
SETTINGS = {
    "RESTOCK_INTERVAL_MS": "0",
    "PURCHASE_RATE": "50",
    "PURCHASE_RATE_BY": "key",
    "WAITING_REQUESTS": "4",
    "REQUEST_TIMEOUT_MS": "3000",
    "FAILURE_TIMEOUT_MS": "20000",  # a paused replica still counts as the leader
}
CROWD = 300  # more than a frontend's permits and its queue
JSON = {"Content-Type": "application/json"}
FORM = {"Content-Type": "application/x-www-form-urlencoded"}
ONE = '{"name":"1","quantity":1}'
KEY = "the-key-of-order-1"
CART = '{"lines":[{"item":"1","quantity":1}]}'
HEADERS = (
    {"Idempotency-Key": "not a key"},
    {"Idempotency-Key": KEY},
    {"Sec-Fetch-Site": "cross-site"},
    {"Sec-Fetch-Site": "same-origin"},
    {"Origin": "http://other.example"},
    {"Referer": "http://other.example/page"},
    {"Host": "other.example"},
    {"X-Forwarded-Prefix": "/shop"},
    {"Accept": "text/html"},
    {"Connection": "close"},
    {"Content-Encoding": "gzip"},
    {"Authorization": "Bearer wrong"},
)
BUY_TARGETS = """
    /buy?item_number=1 /buy/1 /buy/2 /buy/9 /buy/%ff /buy/%C3%A9 /buy/a%20b /buy/1/ /buy/ //buy/1
    /buy /buy?item_number= /buy?item_number /buy?item_number=1&item_number=1 /buy/1?other=1
    /buy?item_number=%ff /buy/1?request_id=a-key-in-the-query /buy/1?request_id=%20
    /buy/2?request_id=a-key-in-the-query
"""
POST_TARGETS = """
    /orders/ //orders /orders/1 /orders/2 /orders/%ff /orders/1/2 /orders?other=1 /orders?%ff
    /orders?request_id=a-key-in-the-query /orders?request_id=%20
"""
READ_TARGETS = f"""
    /orders/1 /orders/2 /orders/999 /orders/0 /orders/-1 /orders/x /orders/%ff /orders/{"9" * 30}
    /orders /orders/ //orders/x /orders?order_number=1 /orders/?order_no=1 /orders?order_no=x
    /orders?order_number=x /orders?order_number=1&order_no=2 /orders/1?other=1
    /orders/1?request_id={KEY} /orders/1?request_id=the-key-of-no-order /orders/1?request_id=%20
"""
BODIES = (
    *(ONE, f" {ONE}", f"\ufeff{ONE}", "", "{", "[]", "null", "{}", b"\xff", "[" * 3_000),
    *(" " * 20_000 + ONE, "name=1&quantity=1", "name=1&name=1", "stock_name=1&quantity=x", "name"),
    *(f'{{"name":"{name}","quantity":1}}' for name in ("2", "9", "", "é", "\\ud800")),
    *(f'{{"name":"1","quantity":{each}}}' for each in ('"2"', 0, 1.0, 1.5, "true", "NaN", 10**7)),
    *(f'{{"name":"1","quantity":1,{each}}}' for each in ('"type":"Sell"', '"type":null', '"x":1')),
    *('{"stock_name":"1","trade_type":"Buy","quantity":"1"}', '{"name":1,"name":1}'),
)
TYPES = (
    "application/json; charset=utf-8",
    "APPLICATION/JSON",
    "application/x-www-form-urlencoded; charset=utf-8",
    "Application/X-WWW-Form-Urlencoded",
    "multipart/form-data; boundary=x",
    "text/plain",
    "",
)


def bookstore_requests():
    """Yield the method, target, headers and body of each request."""
    yield "GET", "/buy/1", {"Idempotency-Key": KEY}, None
    yield "GET", "/buy/2", {"Idempotency-Key": KEY}, None
    yield "GET", "/buy/1?request_id=the-key-of-no-order", {"Idempotency-Key": KEY}, None
    yield "GET", "/buy/1?" + "x" * 3_500, {}, None
    for target in BUY_TARGETS.split():
        yield "GET", target, {}, None
    for target in ("/buy/1", "/buy?item_number=1"):
        yield from (("GET", target, headers, None) for headers in HEADERS)
        yield from ((method, target, {}, None) for method in ("HEAD", "POST", "OPTIONS"))
        yield from (("GET", target, JSON, body) for body in ("", "{}", [b"{}"]))


def market_requests():
    """Like `bookstore_requests`. A list as the body is sent in chunks."""
    yield "POST", "/orders", JSON | {"Idempotency-Key": KEY}, ONE
    yield "POST", "/v1/orders", JSON | {"Idempotency-Key": "the-key-of-order-2"}, CART
    yield "POST", "/orders", JSON | {"Idempotency-Key": KEY}, '{"name":"1","quantity":2}'
    yield from (("POST", target, JSON, ONE) for target in POST_TARGETS.split())
    yield from (("GET", target, {}, None) for target in READ_TARGETS.split())
    for headers in HEADERS:
        yield "POST", "/orders", JSON | headers, ONE
        yield "GET", "/orders/1", headers, None
    for headers in (JSON, FORM, {}):
        yield from (("POST", "/orders", headers, body) for body in (*BODIES, [ONE.encode()], None))
    for kind in TYPES:
        for body in (ONE, "name=1&quantity=1"):
            yield "POST", "/orders", {"Content-Type": kind}, body
    for method in ("HEAD", "PUT", "OPTIONS"):
        yield from ((method, target, {}, None) for target in ("/orders/1", "/orders"))
    yield "GET", "/orders/1", JSON, ONE


def send(stack, address, method, target, headers, body):
    """Send a request, and return its connection."""
    connection = stack.enter_context(closing(http.client.HTTPConnection(address, timeout=60)))
    body = body.encode() if isinstance(body, str) else body
    connection.request(method, target, body, {"X-Request-Id": "trace"} | headers)
    return connection


def receive(connection):
    """The response's status, headers and body, without times and generated keys."""
    response = connection.getresponse()
    headers = sorted(f"{name}: {value}" for name, value in response.getheaders() if name != "Date")
    texts = [*headers, response.read().decode()]
    texts = [
        re.sub(r"\b[0-9a-f]{32}\b", "KEY", re.sub(r";dur=[0-9.]+", "", each)) for each in texts
    ]
    return [response.status, *texts]


def ask(address, request):
    """The response to one request."""
    with ExitStack() as stack:
        return receive(send(stack, address, *request))


def shapes(address, request, count):
    """The distinct responses to concurrent requests, without the texts that depend on timing."""
    with ExitStack() as stack:
        responses = [
            receive(each) for each in [send(stack, address, *request) for _ in range(count)]
        ]
    varying = r'("(?:title|detail|message)":)"[^"]*"|((?:Content-Length|X-Request-Id): ).*'
    return sorted(
        {" | ".join(re.sub(varying, r"\1\2", str(part)) for part in each) for each in responses}
    )


class Examination:
    """Observes one store. Its methods return their findings by title."""

    def __init__(self, cluster, edition):
        self.cluster, self.is_bookstore = cluster, edition == "bookstore"
        self.address = cluster.member("frontend-0").address
        self.tokens = {
            role: {"Authorization": f"Bearer {path.read_text().strip()}"}
            for role, path in cluster.folder.token_files.items()
        }

    def purchase(self, item, headers=None):
        """A valid purchase."""
        headers = self.tokens["sell"] | (headers or {})
        if self.is_bookstore:
            return "GET", f"/buy/{item}", headers, None
        return "POST", "/orders", JSON | headers, json.dumps({"name": item, "quantity": 1})

    def responses(self, role):
        """Send every request with this role's token, if it has one."""
        found, token = {}, self.tokens.get(role, {})
        requests = bookstore_requests() if self.is_bookstore else market_requests()
        for number, (method, target, headers, body) in enumerate(requests):
            response = ask(self.address, (method, target, token | headers, body))
            title = f"{role} {number}: {method} {target[:60]} {headers} {str(body)[:60]}"
            found[title] = response[:1] if target.startswith("/v1/") else response
        return found

    def logs(self):
        """The order replica's activity log, and the frontend's audit lines about requests."""
        ask(self.address, self.purchase("3"))
        self.cluster.wait_until(
            lambda: "".join(self.cluster.logs("order-0")).endswith(" 3"), 60, "the last log line"
        )
        audit = (self.cluster.folder.output / "audit/frontend-0.log").read_text().splitlines()
        return {
            "activity": self.cluster.logs("order-0"),
            "audit": [
                re.sub(r"(time|request)=\S+", "", each) for each in audit if "route=" in each
            ],
        }

    def rate_limit(self):
        """The first rejection of a client that keeps buying, without its numbers."""
        for number in range(200):
            key = {"Idempotency-Key": f"client:{number:016}"}
            status, *texts = ask(self.address, self.purchase("1", key))
            if status != 200:
                break
        return {"rate limit": [status, *(re.sub("[0-9]+", "N", each) for each in texts)]}

    def outages(self):
        """Overload a frontend whose order replica is paused, and then kill that replica."""
        requests = {"purchase": self.purchase("1")}
        if not self.is_bookstore:
            requests["read"] = ("GET", "/orders/1", self.tokens["sell"], None)
        found = {}
        self.cluster.pause("order-0")
        for name, request in requests.items():
            found[f"paused {name}"] = shapes(self.address, request, CROWD)
        self.cluster.kill("order-0")
        ask(self.address, requests["purchase"])  # the frontend may not have noticed yet
        for name, request in requests.items():
            found[f"killed {name}"] = shapes(self.address, request, 1)
        return found


if __name__ == "__main__":
    source, edition, given = json.loads(sys.argv[1])
    assert emporium.__file__.startswith(source)
    with LocalCluster.fresh(
        COUNTS,
        items=ITEMS,
        edition=edition,
        cache_mode="off",
        faults=False,
        settings=tuple((SETTINGS | given).items()),
    ) as started:
        store, findings = Examination(started, edition), {}
        for caller in ("nobody", "operator", "manage", "sell", "read"):
            findings |= store.responses(caller)
        json.dump(findings | store.logs() | store.rate_limit() | store.outages(), sys.stdout)
