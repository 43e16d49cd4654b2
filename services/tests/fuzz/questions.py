"""Seeded requests: routes of every role, each part good, odd or broken."""

import json
import random

from tests.support.framings import framing

ROUTES = {
    "frontend": (
        *("/", "/v1/items", "/v1/items/1", "/v1/orders", "/v1/orders/1", "/v1/cluster", "/buy/1"),
        *("/v1/purchases/aaaaaaaaaaaaaaaa", "/v1/openapi.json", "/search/travel", "/lookup/1"),
        *("/search", "/lookup", "/buy", "/nowhere"),
    ),
    "catalog": (
        "/query_by_topic",
        "/query_by_item",
        "/update",
        "/v1/status",
        "/v1/digest",
        "/v1/faults",
    ),
    "order": ("/buy", "/v1/status", "/v1/digest", "/v1/faults"),
    "cache": (
        "/search",
        "/lookup",
        "/v1/status",
        "/put_lookup_cache",
        "/put_search_cache",
        "/invalidate_cache",
    ),
}
"""Not `shutdown` and `recover`: what they do is no fault."""
WRITES = {
    "frontend": (("POST", "/v1/orders"), ("PATCH", "/v1/items/1")),
    "catalog": (("POST", "/update"), ("POST", "/v1/faults")),
    "order": (("POST", "/v1/faults"),),
    "cache": (("POST", "/put_lookup_cache"), ("POST", "/put_search_cache")),
}
METHODS = (
    ("GET",) * 6
    + ("POST",) * 4
    + ("PATCH", "PUT", "DELETE", "HEAD", "OPTIONS", "TRACE", "CONNECT", "BREW")
)
NAMES = (
    "item",
    "quantity",
    "side",
    "topic",
    "item_number",
    "cost",
    "stock",
    "read",
    "after",
    "price",
    "restock",
    "request_id",
    "session",
    "commit_index",
    "res",
    "to",
    "loss",
    "delay_ms",
    "cut",
    "\ud800",
    "",
    "\x00",
    "é",
)
VALUES: tuple[object, ...] = (
    *(
        "1",
        "buy",
        "sell",
        "local",
        "travel",
        "na",
        "",
        "\ud800",
        "\x00",
        "x" * 3_000,
        "\U0001f600",
        "1e400",
        "-0",
    ),
    *(
        1,
        0,
        -1,
        10**30,
        10**400,
        1.0,
        1.5,
        1e308,
        True,
        None,
        [],
        {},
        [[]],
        {"\udfff": 1},
        float("inf"),
        float("nan"),
    ),
)
PIECES = (
    "%ff",
    "%00",
    "%zz",
    "%",
    "%2F",
    "..",
    "//",
    "+",
    "&",
    "=",
    "?",
    "#",
    "%F0%9F%98%80",
    "%ED%A0%80",
    ";",
    "a" * 300,
)
HEADERS = (
    *(
        "Content-Type: application/json",
        "Content-Type: text/plain",
        "Content-Type: application/json; charset=x",
    ),
    *(
        "Content-Type: multipart/form-data; boundary=x",
        "Content-Type: \xff",
        "Content-Encoding: gzip",
    ),
    *(
        "Idempotency-Key: aaaaaaaaaaaaaaaaaaaa",
        "Idempotency-Key: bbbbbbbbbbbbbbbbbbbb",
        "Idempotency-Key: \xe9",
    ),
    *(
        "X-Request-Id: ok",
        "X-Request-Id: \xff",
        "Authorization: Bearer \xff",
        "Authorization: Bearer",
        "Cookie: a=\xff",
    ),
    *(
        "Host: [",
        "Host: \xff",
        "Host: a:b:c",
        "Host:",
        "SCRIPT_NAME: /nope",
        "Script-Name: /nope",
        "PATH_INFO: /x",
    ),
    *(
        "X-Forwarded-For: x",
        "X-Forwarded-Proto: https",
        "Forwarded: for=x",
        "Last-Event-ID: x",
        "Range: bytes=0-1",
    ),
    *(
        "Expect: soon",
        "Upgrade: h2c",
        "HTTP2-Settings: x",
        "Connection: Upgrade",
        "Connection: close",
        "Accept: \xff",
    ),
    *(
        "If-None-Match: *",
        "If-Modified-Since: x",
        "Origin: null",
        "Sec-Fetch-Site: cross-site",
        "TE: trailers",
    ),
)


def question(chance: random.Random, role: str) -> bytes:
    """One request on the wire; sometimes what only looks like one."""
    if chance.random() < 0.15:
        return framing(chance)
    method, target = chance.choice(METHODS), _target(chance, role)
    if chance.random() < 0.3:
        method, target = chance.choice(WRITES[role])
    body = b"" if method in ("GET", "HEAD") and chance.random() < 0.9 else _body(chance)
    headers = [each for each in HEADERS if chance.random() < 0.06]
    if body and chance.random() < 0.8:
        headers.insert(0, HEADERS[0])
    if chance.random() < 0.6 and not any(each.startswith("Idempotency") for each in headers):
        headers.append(f"Idempotency-Key: {chance.getrandbits(64):020d}")
    if chance.random() < 0.95 and not any(each.startswith("Host") for each in headers):
        headers.append("Host: localhost")
    lines = [f"{method} {target} HTTP/1.1", *headers]
    if chance.random() < 0.3:
        lines.append("Transfer-Encoding: chunked")
        body = (
            b"".join(b"%x\r\n%b\r\n" % (len(part), part) for part in _parts(chance, body))
            + b"0\r\n\r\n"
        )
    elif body:
        lines.append(f"Content-Length: {len(body)}")
    return "\r\n".join([*lines, "", ""]).encode("latin-1", "replace") + body


def _target(chance: random.Random, role: str) -> str:
    path = chance.choice(ROUTES[role])
    if chance.random() < 0.25:
        path += chance.choice(("", "/")) + chance.choice(PIECES)
    if chance.random() < 0.05:
        path = chance.choice(
            ("*", "http://other.example" + path, "//other.example" + path, "/" + path, "a:1")
        )
    pairs = [
        f"{chance.choice(NAMES)}={chance.choice((*map(str, VALUES), *PIECES))}"
        for _ in range(chance.randrange(3))
    ]
    query = "&".join(pairs).encode("utf-8", "surrogatepass")
    escaped = "".join(chr(each) if 0x21 <= each < 0x7F else f"%{each:02x}" for each in query)
    return path + (f"?{escaped}" if escaped else "")


def _body(chance: random.Random) -> bytes:
    kind = chance.random()
    if kind < 0.15:
        odd = (
            b"{",
            b"[" * 5_000,
            b"\xff\xfe{\x00}\x00",
            b"\xef\xbb\xbf{}",
            b'{"item":1,"item":2}',
            b"\xff",
            b"\x00",
            b"NaN",
        )
        return chance.choice(odd)
    names = chance.sample(NAMES, chance.randrange(4))
    if kind < 0.6:
        names = ["item", "quantity", *names[:1]]
    document: dict[str, object] = {name: chance.choice(VALUES) for name in names}
    if kind < 0.4:
        document |= {"item": "1", "quantity": 1}
    return json.dumps(document, ensure_ascii=chance.random() < 0.7).encode("utf-8", "surrogatepass")


def _parts(chance: random.Random, body: bytes) -> list[bytes]:
    length = chance.choice((1, 7, 1_000))
    return [body[at : at + length] for at in range(0, len(body), length)]
