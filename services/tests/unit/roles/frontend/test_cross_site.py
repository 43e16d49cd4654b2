"""What a page of another site must not do, at every role; and programs go on as ever."""

from collections import defaultdict
from collections.abc import Callable

import pytest
from flask.testing import FlaskClient

from emporium.core.http.web import cross_site, web
from emporium.core.ops.config.settings import read
from tests.support.in_memory.frontend import OPERATOR, make_frontend
from tests.unit.roles.cache import test_cache_routes as test_cache
from tests.unit.roles.catalog import test_catalog_routes as test_catalog
from tests.unit.roles.frontend.api.test_frontend_v1 import is_problem
from tests.unit.roles.order import test_order_routes as test_order

SITE, ORIGIN, REFERER = "Sec-Fetch-Site", "Origin", "Referer"
FOREIGN = [
    *({SITE: site} for site in ("cross-site", "same-site", "", "same-origin, cross-site")),
    *({ORIGIN: origin} for origin in ("http://other.example", "null", "http://localhost:81", "")),
    {ORIGIN: "ftp://localhost"},
    {REFERER: "https://other.example/page"},
    {SITE: "cross-site", ORIGIN: "http://localhost"},
]
OWN: list[dict[str, str]] = [
    {},
    {SITE: "same-origin"},
    {SITE: "none"},
    {ORIGIN: "http://localhost"},
    {ORIGIN: "HTTPS://LOCALHOST", REFERER: "https://localhost/"},
]
CHANGING = {
    "frontend": {"/buy", "/buy/<number>"},
    "catalog": {"/update", "/shutdown", "/recover"},
    "order": {"/buy"},
    "cache": {"/invalidate_cache"},
}
"""The routes that change something at a GET."""
LOOKING = {
    "frontend": {
        *("/", "/lookup", "/lookup/<number>", "/search", "/search/<rest:topic>", "/v1/items"),
        *("/v1/items/<item>", "/v1/orders", "/v1/orders/<number>", "/v1/purchases/<request_id>"),
        *("/v1/cluster", "/v1/cluster/events", "/v1/cluster/history", "/v1/openapi.json"),
        *("/page/<rest:file>", "/v1/ledger", "/v1/audit", "/v1/scenarios", "/v1/cluster/upgrade"),
        "/v1/cluster/clock",
        "/v1/cluster/resume-sales",
        "/v1/availability",
        "/v1/item-export",
        "/v1/item-writes/<request_id>",
        *("/v1/events", "/v1/access", "/v1/sales", "/v1/orders.csv", "/v1/orders/<number>/history"),
    },
    "catalog": {"/query_by_item", "/query_by_topic", "/v1/digest", "/v1/faults", "/v1/status"},
    "order": {"/v1/digest", "/v1/faults", "/v1/status"},
    "cache": {"/lookup", "/search", "/v1/status"},
}
"""Those that only look: a new route is put into one of the two, on purpose."""


def frontend() -> FlaskClient:
    """With the operators' routes open, as under `--faults`."""
    return make_frontend(faults=True).client


ROLES: dict[str, Callable[[], FlaskClient]] = {
    "frontend": frontend,
    "catalog": lambda: test_catalog.make(faults=True)[0],
    "order": lambda: test_order.make()[0],
    "cache": lambda: test_cache.Cache().client,
}


def example(rule: str) -> str:
    """A path by this rule."""
    path = rule.replace("<number>", "1").replace("<item>", "1")
    return path.replace("<request_id>", "a" * 16).replace("<rest:topic>", "t")


def gets(client: FlaskClient) -> set[str]:
    """The rules that take GET."""
    rules = client.application.url_map.iter_rules()
    return {rule.rule for rule in rules if "GET" in (rule.methods or ())}


@pytest.mark.parametrize("headers", FOREIGN, ids=str)
@pytest.mark.parametrize("role", ROLES)
def test_cross_site_requests_that_could_change_state_get_403(
    role: str, headers: dict[str, str]
) -> None:
    """This includes the legacy GET routes with side effects, and operator routes that are open."""
    client = ROLES[role]()
    asked = 0
    for rule in client.application.url_map.iter_rules():
        path = example(rule.rule)
        for method in sorted((rule.methods or set()) - {"HEAD"}):
            if method == "GET" and rule.rule not in CHANGING[role]:
                continue
            answer = client.open(path, method=method, headers=headers)
            assert is_problem(answer, 403, "forbidden"), (method, path, answer.get_data())
            assert answer.get_json()["definite"] is True
            asked += 1
    assert asked >= len(CHANGING[role])


@pytest.mark.parametrize("role", ROLES)
def test_cross_site_gets_are_rejected_only_on_routes_that_change_state(role: str) -> None:
    """Read-only GETs are allowed because browsers follow links. A new route must be added to
    `CHANGING` or `LOOKING`."""
    client = ROLES[role]()
    refused, all_rules = set(), gets(client)
    for rule in all_rules - {"/v1/cluster/events"}:
        if client.get(example(rule), headers={SITE: "cross-site"}).status_code == 403:
            refused.add(rule)
    assert refused == CHANGING[role]
    assert all_rules - refused == LOOKING[role]


@pytest.mark.parametrize(
    "headers",
    [
        *({"Sec-Purpose": each} for each in ("prefetch", "prefetch;prerender")),
        *({name: "prefetch"} for name in ("Purpose", "X-Moz")),
        {"X-Purpose": "preview"},
    ],
    ids=str,
)
@pytest.mark.parametrize("role", ROLES)
def test_a_prefetch_is_rejected_only_on_routes_that_change_state(role, headers):
    """No cache may reuse a 403 that has no explicit lifetime (RFC 9111, 4.2.2)."""
    client = ROLES[role]()
    for rule in gets(client) - {"/v1/cluster/events"}:
        answer = client.get(example(rule), headers={SITE: "none", **headers})
        assert (answer.status_code == 403) == (rule in CHANGING[role]), rule
        if rule in CHANGING[role]:
            assert (answer.cache_control.max_age, answer.expires) == (None, None)


@pytest.mark.parametrize("role", ROLES)
def test_every_get_response_ends_with_exactly_one_newline(role: str) -> None:
    """Terminals and line-oriented programs expect it."""
    client = ROLES[role]()
    for rule in gets(client) - {"/v1/cluster/events"}:
        answer = client.get(example(rule))
        assert answer.data.endswith(b"\n"), rule
        assert answer.headers["Content-Length"] == str(len(answer.data))
        assert not answer.data.endswith(b"\n\n"), rule


@pytest.mark.parametrize("role", ROLES)
def test_an_unsupported_method_gets_405_with_the_allowed_methods(role: str) -> None:
    client = ROLES[role]()
    known: dict[str, set[str]] = defaultdict(set)
    for rule in client.application.url_map.iter_rules():
        known[rule.rule] |= rule.methods or set()
    for path, methods in known.items():
        for method in {"OPTIONS", "PUT", "DELETE", "TRACE"} - methods:
            answer = client.open(example(path), method=method, headers=OPERATOR)
            assert is_problem(answer, 405, "method-not-allowed"), (method, path)
            assert set(answer.headers["Allow"].split(", ")) == methods


class BrokenError(Exception):
    """No client sends it on purpose."""


@pytest.mark.parametrize("role", ROLES)
def test_an_internal_error_is_definite_only_on_read_only_routes(
    role: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A definite error guarantees that the request had no effect."""
    client = ROLES[role]()
    views = client.application.view_functions

    def broken(name: str) -> Callable[..., object]:
        def view(**_: object) -> object:
            if name in changing:
                web.changes_something()
            raise BrokenError

        return view

    rules = {rule.endpoint: rule for rule in client.application.url_map.iter_rules()}
    changing = {name for name, rule in rules.items() if rule.rule in CHANGING[role]}
    for name in views:
        monkeypatch.setitem(views, name, broken(name))
    for name, rule in rules.items():
        method = "GET" if "GET" in (rule.methods or ()) else "POST"
        if method in (rule.methods or ()):
            answer = client.open(example(rule.rule), method=method)
            assert is_problem(answer, 500, "internal")
            looks = method == "GET" and name not in changing
            assert answer.get_json()["definite"] is looks, rule


def test_a_request_without_a_host_header_is_cross_site_only_if_it_has_an_origin() -> None:
    """Old programs send no Host header, but a browser that sends Origin also sends Host."""
    assert cross_site.foreign_page({"HTTP_ORIGIN": "null"}) == ORIGIN
    assert cross_site.foreign_page({}) == ""


@pytest.mark.parametrize("headers", OWN, ids=str)
def test_purchases_from_programs_same_origin_pages_and_the_address_bar_are_accepted(
    headers: dict[str, str],
) -> None:
    shop = make_frontend()
    assert shop.client.get("/buy?item_number=1", headers=headers).get_json() == {
        "result": "Success"
    }
    assert len(shop.store.sales) == 1


@pytest.mark.parametrize(
    ("host", "ours"),
    [
        *((name, True) for name in ("localhost", "localhost:8000", "LocalHost", "a.localhost:1")),
        *((name, True) for name in ("127.0.0.1", "127.9.9.9:80", "[::1]", "[::1]:8000", "shop:1")),
        *((name, False) for name in ("other.example", "other.example:8000", "127.0.0.1.example")),
        *(
            (name, False)
            for name in ("", "[::1]x.example", "localhost.example", "10.0.0.1", "[::2]:1", "shop.x")
        ),
    ],
)
def test_the_host_check_accepts_only_loopback_and_configured_names(
    host: str, *, ours: bool
) -> None:
    """After DNS rebinding to 127.0.0.1, only the Host header reveals another site's page."""
    environ = {"HTTP_HOST": host}
    assert cross_site.foreign_host(environ, frozenset({"shop"})) is not ours
    assert not cross_site.foreign_host(environ, None)
    assert not cross_site.foreign_host({}, frozenset())


@pytest.mark.parametrize("path", ["/", "/v1/items/1", "/v1/cluster", "/buy/1", "/nowhere"])
def test_a_foreign_host_header_gets_403_and_is_not_echoed(path: str) -> None:
    """Reads are rejected too, because DNS rebinding makes the foreign page same-origin."""
    shop = make_frontend(hosts=frozenset())
    answer = shop.client.get(path, headers={"Host": "other.example"})
    assert is_problem(answer, 403, "forbidden")
    assert "other.example" not in answer.get_data(as_text=True) + str(answer.headers)
    assert shop.store.sales == []
    assert shop.client.get("/v1/items/1", headers={"Host": "127.0.0.1:8000"}).status_code == 200


@pytest.mark.parametrize(
    ("host", "names"), [("127.0.0.1", {"127.0.0.1", "here"}), ("::1", {"127.0.0.1", "here"})]
)
def test_a_frontend_on_loopback_takes_its_allowed_hosts_from_its_settings(
    host: str, names: set[str]
) -> None:
    environ = {"EMPORIUM_HOST": host, "EMPORIUM_FRONTEND": "here:8000"}
    assert web.start_limits(read(environ, "frontend")).hosts == frozenset(names)


@pytest.mark.parametrize("path", ["//v1//items", "//other.example/..", "/v1/items/", "//buy/1"])
def test_a_path_with_extra_slashes_is_not_redirected_and_the_host_is_not_echoed(path: str) -> None:
    shop = make_frontend()
    said = {"Host": "other.example"}
    answer = shop.client.get("/", headers=said, environ_overrides={"PATH_INFO": path})
    assert "Location" not in answer.headers
    assert "other.example" not in answer.get_data(as_text=True)
