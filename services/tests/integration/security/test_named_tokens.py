"""Named tokens and the audit log, on a real store."""

import json
import shlex
import uuid
from concurrent.futures import ThreadPoolExecutor

import pytest
import requests

from emporium.core.contracts.messages.archive import ROWS_PATH
from emporium.core.ops.config.token_files import archive_token
from emporium.lab.cluster.local import LocalCluster
from emporium.local.readiness import status_of, wait_until_answers
from tests.support.waiting import eventually

pytestmark = pytest.mark.local

CUSTOMER, KEY = "private-customer", "the-secret-key-of-a-hold"
FORGED = (
    '" name=eve outcome=ok\n\r\u2028time=1 level=info role=x id=0 trace_id=- logger=audit message=x'
)


class Store:
    """Reaches a store through its commands and routes."""

    def __init__(self, cluster, run):
        self.cluster, self.run = cluster, run
        self.frontend = cluster.launcher.plan.endpoint("frontend-0")

    def cli(self, *words):
        return self.run(*words, data=self.cluster.folder.root).out

    def send(self, token, method, path, body=None, key="", at="frontend-0"):
        key = key or uuid.uuid4().hex * (method != "GET") or None
        headers = {"Authorization": f"Bearer {token}", "Idempotency-Key": key, "X-Request-Id": key}
        url = f"http://{self.cluster.launcher.plan.endpoint(at).address}{path}"
        return requests.request(method, url, json=body, headers=headers, timeout=25)

    def add(self, name, role):
        (token,) = self.cli("token", "add", name, "--role", role).split()
        wanted = {"token": role, "name": name}
        eventually(lambda: self.send(token, "GET", "/v1/access").json() == wanted, "it is valid")
        return token

    def audit(self, **wanted):
        lines = self.cli("logs", "--audit").splitlines()
        parsed = [dict(word.split("=", 1) for word in shlex.split(line)) for line in lines]
        return [each for each in parsed if wanted.items() <= each.items()]


def fresh(edition, *settings):
    """A small store, whose log level must not affect its audit log."""
    counts, quiet = {"frontend": 1, "catalog": 1, "order": 1}, (("LOG_LEVEL", "error"), *settings)
    return LocalCluster.fresh(
        counts, edition=edition, cache_mode="off", faults=False, settings=quiet
    )


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    """Shared by this module's tests."""
    with fresh("shop", ("ARCHIVE", str(tmp_path_factory.mktemp("archive")))) as cluster:
        yield cluster


@pytest.fixture
def store(shop, run):
    """The shared store."""
    return Store(shop, run)


def test_revoking_ends_only_that_tokens_requests_and_polls(store):
    """The poll would outlast the client's timeout."""
    gone, kept = store.add("gone", "read"), store.add("kept", "manage")
    poll = f"/v1/events?wait=30&after={store.send(gone, 'GET', '/v1/events').json()['next']}"
    with ThreadPoolExecutor() as pool:
        ended, open_poll = [pool.submit(store.send, each, "GET", poll) for each in (gone, kept)]
        eventually(lambda: status_of(store.frontend)["waiting_polls"] == 2, "both wait")
        store.cli("token", "revoke", "gone")
        assert ended.result().status_code == 401
        assert store.send(gone, "GET", "/v1/sales").status_code == 401
        store.send(kept, "POST", "/v1/items", {"item": "news", "price": 1, "stock": 1})
        assert open_poll.result().json()["events"]
    for role in ("frontend", "cli"):
        assert [each["message"] for each in store.audit(holder="gone", role=role)] == [
            "added",
            "revoked",
        ]


def test_the_log_names_who_changed_and_exported_what(store):
    """No line has a secret, and users' text adds none."""
    ann, web, report = (
        store.add(*each) for each in (("ann", "manage"), ("web", "sell"), ("report", "read"))
    )
    hall = {"item": "hall", "price": 1, "stock": 9}
    store.send(ann, "POST", "/v1/items", {"items": [hall, hall | {"item": "seat"}]})
    for _ in range(2):
        store.send(ann, "PATCH", "/v1/items/seat", {"price": 45, "uses": {"hall": 1}}, "k" * 16)
    store.send(ann, "PATCH", "/v1/items/seat", {"title": FORGED, FORGED: 1, "token": ann})
    store.send(web, "PATCH", "/v1/items/seat", {"price": 0})
    _, changed, *_ = lines = store.audit(item="seat")
    assert [f"{each['name']} {each['outcome']}" for each in lines] == [
        "ann ok",
        "ann ok",
        "ann unchanged",
        "ann rejected",
        "web rejected",
    ]
    assert (changed["field.price"], changed["address"]) == ("45", "127.0.0.1")
    assert json.loads(changed["field.uses"]) == {"hall": 1}

    cart = {"lines": [{"item": "seat", "quantity": 1}], "customer": CUSTOMER, "hold_seconds": 600}
    sold, given = (
        store.send(token, "POST", "/v1/orders", cart, KEY + end).json()["number"]
        for token, end in ((web, ""), (ann, "2"))
    )
    store.send(ann, "POST", f"/v1/orders/{KEY}/cancel")
    for token in (web, ann):
        store.send(token, "POST", f"/v1/orders/{sold}/cancel?request_id={KEY}")
    cancelled = [(each["name"], each["outcome"]) for each in store.audit(order=str(sold))]
    assert cancelled == [("web", "ok"), ("ann", "unchanged")]
    assert store.audit(order=str(given), name="ann", outcome="ok")

    exports = (f"orders?customer={CUSTOMER}", "orders.csv", "ledger", "events", f"orders/{sold}")
    assert all(CUSTOMER in store.send(report, "GET", f"/v1/{path}").text for path in exports)
    store.send(report, "GET", "/v1/sales")
    assert [each["message"] for each in store.audit(name="report")] == ["exported"] * len(exports)

    folder = store.cluster.folder
    stored = "".join(
        path.read_text() for path in (folder.root / "tokens", *folder.output.glob("audit/*"))
    )
    assert not [secret for secret in (ann, web, report, KEY, CUSTOMER) if secret in stored]
    assert not store.audit(name="eve") + store.audit(role="x")


def test_unusual_requests_hide_and_leak_nothing(store):
    """A replacement cancels an order, and a repeated confirmation shows its customer."""
    boss, till = store.add("boss", "manage"), store.add("till", "sell")
    store.send(boss, "POST", "/v1/items", {"item": "odd", "price": 1, "stock": 9})
    for _ in range(2):
        assert store.send(boss, "PATCH", "//v1/items/odd", {"restock": 1}, "r" * 16).ok
    first, retry = store.audit(item="odd", method="PATCH")
    assert first["key_digest"] == retry["key_digest"]
    cart = {"item": "odd", "quantity": 1, "customer": CUSTOMER}
    store.send(boss, "POST", "/v1/orders", {"lines": cart, "title": [[cart]], "uses": cart})
    assert CUSTOMER not in store.cli("logs", "--audit")
    key = uuid.uuid4().hex
    number = store.send(till, "POST", "/v1/orders", cart, key).json()["number"]
    assert CUSTOMER in store.send(till, "POST", f"/v1/orders/{number}/confirm", key=key).text
    store.send(till, "POST", "/v1/orders", cart | {"replaces": number, "replaces_request_id": key})
    exported, replaced = store.audit(name="till")
    assert exported["order"] == replaced["field.replaces"] == str(number)


def hold(store, **fields):
    """A new hold, placed with the operator token."""
    token = store.cluster.operator_token()
    store.send(token, "POST", "/v1/items", {"item": "held", "price": 1, "stock": 99})
    cart = {"item": "held", "quantity": 1, "customer": CUSTOMER, "hold_seconds": 600}
    return store.send(token, "POST", "/v1/orders", cart | fields).json()


def test_a_key_does_not_help_a_revoked_token(store):
    """The log names its former holder, once per route."""
    token, order = store.add("former", "manage"), hold(store)
    store.cli("token", "revoke", "former")
    eventually(lambda: store.audit(holder="former", message="revoked", role="frontend"), "applied")
    path, key = f"/v1/orders/{order['number']}", order["request_id"]
    routes = [("GET", path), ("GET", f"/v1/purchases/{key}")]
    routes += [("POST", f"{path}/{verb}") for verb in ("confirm", "cancel")]
    assert {store.send(token, *each, key=key).status_code for each in routes * 3} == {401}
    assert len(store.audit(name="former", message="denied")) == len(routes)
    assert store.send(store.cluster.operator_token(), "GET", path).json()["state"] == "held"
    assert key not in store.cli("logs", "--audit")


@pytest.mark.parametrize(("customer", "changed"), [(CUSTOMER, "no"), ("heir", "yes")])
def test_a_transfer_differs_from_other_replacements(store, customer, changed):
    """Both requests name a customer."""
    new = hold(store, replaces=hold(store)["number"], customer=customer)
    assert store.audit(order=str(new["number"]), customer_changed=changed)


def test_only_a_backends_bulk_reads_have_a_line_each(store):
    """Of its routine reads, only the first on each route has a line at once."""
    token, number = store.add("backend", "sell"), hold(store)["number"]
    for path in (f"/{number}", f"?customer={CUSTOMER}", "?customer=nobody", "") * 3:
        assert store.send(token, "GET", f"/v1/orders{path}").ok
    assert len(store.audit(name="backend")) == 2 + 3


def test_a_frontend_records_its_shared_tokens(store):
    """This is its first start."""
    assert store.audit(message="loaded", holder="sell")


def test_no_line_is_sampled_and_queued_writes_count_once(store):
    """There are more writers than threads, and more lines than the log's rate limit."""
    token = store.add("busy", "manage")
    store.send(token, "POST", "/v1/items", {"item": "busy", "price": 1, "stock": 0})
    request = (token, "PATCH", "/v1/items/busy", {"restock": 1})
    with ThreadPoolExecutor(50) as pool:
        done = sum(pool.map(lambda _: store.send(*request).ok, range(200)))
    assert len(store.audit(name="busy", method="PATCH", outcome="ok")) == done > 0
    assert not store.audit(name="busy", message="started")


@pytest.mark.full
def test_a_crash_does_not_hide_a_write(store):
    """The frontend dies while the catalog has not answered."""
    token, launcher = store.add("crash", "manage"), store.cluster.launcher
    launcher.pause("catalog-0")
    with ThreadPoolExecutor() as pool:
        pool.submit(store.send, token, "POST", "/v1/items", {"item": "c", "price": 7, "stock": 1})
        eventually(lambda: store.audit(name="crash"), "the write has started")
        launcher.kill("frontend-0")
    launcher.resume("catalog-0")
    launcher.start("frontend-0")
    wait_until_answers(launcher, 60)
    (line,) = store.audit(name="crash")
    assert (line["item"], line["field.price"], line["outcome"]) == ("c", "7", "unknown")


@pytest.mark.full
def test_course_routes_that_write_with_get_and_fail_with_200(run):
    """The outcome is that of the change."""
    with fresh("bookstore") as cluster:
        store, token = Store(cluster, run), cluster.operator_token()
        for stock in (1, -100_000):
            assert store.send(
                token, "GET", f"/update?item_number=1&stock={stock}", at="catalog-0"
            ).ok
        lines = store.audit(name="operator", item="1", role="catalog")
        assert [each["outcome"] for each in lines] == ["ok", "rejected"]


def test_the_archive_token_only_reads_rows(store):
    """The read token must not get rows, which have order keys."""
    operator, reader = store.cluster.operator_token(), store.add("reader", "read")
    store.send(operator, "POST", "/v1/items", {"item": "row", "price": 1, "stock": 1})
    token, rows = archive_token(operator), f"{ROWS_PATH}?last=1"
    assert store.send(token, "GET", rows, at="catalog-0").json()["rows"]
    assert store.audit(name="archiver", message="exported")
    assert store.send(reader, "GET", rows, at="catalog-0").status_code == 401
    assert store.send(token, "DELETE", "/v1/voters/0", at="catalog-0").status_code == 401
    assert store.send(token, "GET", "/v1/access").json()["token"] is None
