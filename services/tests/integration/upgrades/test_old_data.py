"""The commands open the directories and backups that earlier releases wrote."""

import contextlib
import itertools
import json
import re
import shutil
import subprocess
from functools import partial
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
import requests

from emporium.admin.archive.layout import History
from emporium.admin.archive.markers import find_end
from emporium.admin.backup.object_store import open_target
from emporium.admin.backup.pods import place
from emporium.cli import main as cli
from emporium.client.addresses import direct_request
from emporium.core.http.web.named_tokens import NamedTokens
from emporium.core.ops.config.named_tokens import digest_of
from emporium.core.replication.snapshots.proofs import ABANDONED, MISSING
from emporium.core.storage.backup import decode_backup
from emporium.core.storage.private_file import is_marked_private
from emporium.core.storage.proofs_file import read_proofs
from emporium.local import ports, processes, readiness
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from emporium.local.layout import HOST, Plan, default_endpoints, port_offsets
from tests.support import level_3
from tests.support.old_data import contents, unpack
from tests.support.processes.up_process import Up, config_text
from tests.support.sampling import sampled
from tests.support.store_journals import state_at_start
from tests.support.waiting import eventually

pytestmark = pytest.mark.local


@pytest.fixture
def run(run):
    """Runs a command on a data directory."""
    return lambda root, *words, code=0: run(*words, data=root, code=code)


@contextlib.contextmanager
def running(root, *options):
    """Yields a function that sends a request to the store."""
    store = json.loads((root / "store.json").read_text())
    config = root.with_name("config")
    config.write_text(config_text({"frontend": 1} | {r: store[r] for r in ("catalog", "order")}))
    url = "http://" + config.read_text().split()[0].split(",")[1]
    up = Up("--data", str(root), "--config", str(config), *options)
    try:
        up.ready()
        with requests.Session() as http:
            http.trust_env = False
            http.headers["Authorization"] = f"Bearer {StoreFolder(root).token()}"
            yield lambda method, path, key="", body=None: http.request(
                method, url + path, json=body, headers={"Idempotency-Key": key or None}, timeout=30
            )
    finally:
        up.close([])


def sales_in(calls):
    """The responses of the acknowledged sales."""
    return [response for method, *_, status, response in calls if (method, status) == ("POST", 201)]


def released_part(document, original):
    """The document without the fields that later releases added. Log indexes may differ."""
    if isinstance(original, list):
        return [released_part(*pair) for pair in zip(document, original, strict=True)]
    if not isinstance(original, dict):
        return document
    if any("used" in each for each in original.get("lines", ())):  # an event of 0.7.0 or earlier
        used = [each | {"price": 0, "used": True} for each in document["used"]]
        document = document | {"lines": document["lines"] + used}
    if (original.get("type"), document.get("type")) == ("order.cancelled", "order.replaced"):
        document = document | {"type": original["type"]}
    return {
        name: value if name == "commit_index" else released_part(document[name], value)
        for name, value in original.items()
    }


def check_retries(send, calls):
    """Every request gets its original outcome again and changes nothing."""

    def items():
        return [(i["stock"], i["price"]) for i in send("GET", "/v1/items").json()["items"]]

    before = items()
    for *request, status, original in calls:
        method, path, key, body = request
        # Releases up to 0.7.0 were recorded with unrelated keys on confirmations and cancellations.
        response = send(method, path, "" if path.startswith("/v1/orders/") else key, body)
        if status < 300:
            assert released_part(response.json(), original) == original, request
        else:
            assert (response.status_code, response.json()["type"]) == (status, original["type"])
    assert items() == before


def buy(send, key="after-the-migration"):
    """The number of the order with this key."""
    body = {"item": "1", "quantity": 1}
    return send("POST", "/v1/orders", key, body).json()["number"]


@pytest.mark.parametrize(
    ("fixture", "kind"),
    [
        pytest.param("c35b047-restored", "store", marks=pytest.mark.ci),
        pytest.param("c35b047-plain", "placed", marks=pytest.mark.full),
        pytest.param("b93e8d8-plain", "store", marks=pytest.mark.full),
        pytest.param("b93e8d8-plain", "placed", marks=pytest.mark.full),
        pytest.param("ea3d2c9-plain", "placed", marks=pytest.mark.full),
        pytest.param("c35b047-plain", "store", marks=pytest.mark.full),
        pytest.param("c35b047-uneven", "placed", marks=pytest.mark.full),
        pytest.param("b93e8d8-uneven", "placed", marks=pytest.mark.full),
        pytest.param("92a41824-migrated", "store", marks=pytest.mark.full),
    ],
)
def test_up_serves_old_data(fixture, kind, tmp_path, run):
    """Retries get their original outcomes, order numbers continue, and the store finalizes."""
    calls = unpack(fixture, tmp_path)["calls"]
    preset = ("--like", "001") if fixture.startswith("c35b047") else ()
    with running(tmp_path / kind, *preset) as send:
        check_retries(send, calls)
        number = buy(send)
        unacknowledged = 1 if fixture.endswith("uneven") else 0
        assert number == sales_in(calls)[-1]["number"] + unacknowledged + 1
        run(tmp_path / kind, "upgrade", "finalize", "--wait", "30")
        assert (buy(send), buy(send, "after-the-finalization")) == (number, number + 1)
        run(tmp_path / kind, "verify", "--all")


@pytest.mark.ci
@pytest.mark.parametrize(
    ("fixture", "kind"),
    [
        ("dc1c415c-histories", "store"),
        pytest.param("dc1c415c-histories", "archive", marks=pytest.mark.full),
        pytest.param("dc1c415c-histories", "backup", marks=pytest.mark.full),
        pytest.param("dc1c415c-histories", "placed", marks=pytest.mark.full),
        pytest.param("7f5e88bf-references", "store", marks=pytest.mark.full),
        pytest.param("7f5e88bf-references", "archive", marks=pytest.mark.full),
        pytest.param("7f5e88bf-references", "backup", marks=pytest.mark.full),
        pytest.param("7f5e88bf-references", "placed", marks=pytest.mark.full),
        pytest.param("583c7883-proofs", "store", marks=pytest.mark.full),
        pytest.param("583c7883-proofs", "archive", marks=pytest.mark.full),
        pytest.param("583c7883-proofs", "placed", marks=pytest.mark.full),
        pytest.param("a25a3e3a-rooms", "store", marks=pytest.mark.full),
        pytest.param("a25a3e3a-rooms", "archive", marks=pytest.mark.full),
        pytest.param("a25a3e3a-rooms", "placed", marks=pytest.mark.full),
        pytest.param("5ca4d97d-deducted", "store", marks=pytest.mark.ci),
        pytest.param("5ca4d97d-deducted", "archive", marks=pytest.mark.full),
        pytest.param("5ca4d97d-deducted", "placed", marks=pytest.mark.full),
        pytest.param("5968580d-hall", "store", marks=pytest.mark.full),
        pytest.param("5968580d-hall", "archive", marks=pytest.mark.full),
        pytest.param("5968580d-hall", "placed", marks=pytest.mark.full),
        pytest.param("92a41824-shop", "store", marks=pytest.mark.full),
        pytest.param("92a41824-finalized", "backup", marks=pytest.mark.full),
        pytest.param("92a41824-finalized", "store", marks=pytest.mark.full),
        pytest.param("92a41824-shop", "placed", marks=pytest.mark.full),
    ],
)
def test_a_released_shop_continues_its_sale(fixture, kind, tmp_path, run):
    """Orders, rejections, items and a feed cursor are unchanged, and holds and limits work."""
    calls, root = unpack(fixture, tmp_path)["calls"], tmp_path / kind
    if kind in ("backup", "archive"):
        root = tmp_path / "restored"
        run(root, "restore", tmp_path / kind)
    if kind == "archive":  # it lacks the keys of rejections and of single item changes
        calls = [
            call for call in calls if call[-2] < 300 and (call[0] == "GET" or "orders" in call[1])
        ]
    reads = {path: response for method, path, *_, response in calls if method == "GET"}
    held = reads["/v1/orders?customer=Zoë"]["orders"][-1]
    cart = {"lines": held["lines"], "customer": held["customer"]}
    with running(root, "--archive", "") as send:
        check_retries(send, calls)
        assert level_3.call(send, "POST /v1/orders", 409, cart)["reason"] == "customer_limit"
        for action in ("confirm", "cancel"):
            level_3.call(send, f"POST /v1/orders/{held['number']}/{action}", body={})
        placed = level_3.call(send, "POST /v1/orders", 201, cart)
        assert placed["number"] == reads["/v1/orders"]["watermark"] + 1
        events = level_3.call(send, f"GET /v1/events?after={reads['/v1/events']['next']}")["events"]
        assert [(each["previous_state"], each["order"]["state"]) for each in events] == [
            ("held", "confirmed"),
            ("confirmed", "cancelled"),
            (None, "confirmed"),
        ]
        run(root, "upgrade", "finalize", "--wait", "30")
        run(root, "verify", "--all")


@pytest.mark.parametrize(
    "fixture",
    [
        "92a41824-migrated",
        "92a41824-shop",
        "92a41824-finalized",
        "5968580d-hall",
        "5ca4d97d-deducted",
        "a25a3e3a-rooms",
        "583c7883-proofs",
        "7f5e88bf-references",
        "dc1c415c-histories",
    ],
)
def test_a_released_backup_restores_the_state_of_its_store(fixture, tmp_path, run):
    """The restored catalog has the digest that the release computed."""
    expected = unpack(fixture, tmp_path)["replicas"]["catalog-0"]
    run(tmp_path / "store", "verify", "--all")
    run(tmp_path / "new", "restore", tmp_path / "backup")
    state = state_at_start(tmp_path / "new/replicas/catalog-0", "catalog")
    assert state.digest() == expected["digest"]


@pytest.mark.ci
def test_a_released_shop_converts_its_halls(tmp_path, run):
    """`hall` has deducted units, and `annex` has uncounted ones."""
    unpack("5ca4d97d-deducted", tmp_path)
    with running(root := tmp_path / "store") as send:
        call = partial(level_3.call, send)
        call("PATCH /v1/items/hall", 409, {"capacity": 70})
        call("PATCH /v1/items/hall", body={"capacity": "", "title": "Hall"})
        assert "--capacity" in run(root, "upgrade", "finalize", "--wait", "30")
        uses = {each["item"]: each.get("uses", {}) for each in call("GET /v1/items")["items"]}
        live = [n for n in call("GET /v1/orders")["orders"] if n["state"] in ("held", "confirmed")]
        lines = [line for order in live for line in order["lines"]]
        for name in ("hall", "annex", "hall"):
            guests = sum(uses[line["item"]].get(name, 0) * line["quantity"] for line in lines)
            room = call(f"PATCH /v1/items/{name}", body={"capacity": 70})
            audited = {each["item"]: each for each in call("GET /v1/audit?limit=99")["items"]}
            assert (room["occupied"], room["stock"]) == (guests, 70 - guests)
            assert (audited[name]["good"], audited[name]["occupied"]) == (True, guests)
        run(root, "verify", "--all")
        for order in live:
            call(f"POST /v1/orders/{order['number']}/cancel", body={})
        assert [call(f"GET /v1/items/{name}")["stock"] for name in ("hall", "annex")] == [70, 70]


@pytest.mark.ci
@pytest.mark.parametrize(
    "fixture",
    sampled(["dc1c415c-histories", "7f5e88bf-references", "583c7883-proofs", "a25a3e3a-rooms"]),
)
@pytest.mark.parametrize("kind", sampled(["store", "placed"], 1))
def test_a_released_shop_stays_private_and_imports_its_export(fixture, kind, tmp_path, run):
    """Only the edited cell is applied."""
    unpack(fixture, tmp_path)
    export = tmp_path / "items.csv"
    export.write_bytes(export.read_bytes().replace(b"Studio", b"Attic", 1))
    with running(root := tmp_path / kind) as send:
        changed = send("PATCH", "/v1/items/studio", body={"capacity": 33})
        assert direct_request("GET", changed.url, timeout=30).status_code == 401
        run(root, "import", export)
        room = level_3.call(send, "GET /v1/items/studio")
        assert (room["title"], room["capacity"]) == ("Attic", 33)


@pytest.mark.parametrize("source", ["backup", "archive", "new-backup"])
def test_a_restore_of_released_data_is_private(source, tmp_path, run):
    """A new backup of the bare replicas learns that from their file `private`."""
    unpack("583c7883-proofs", tmp_path)
    if source == "new-backup":
        run((tmp_path / "store/replicas").rename(tmp_path / "bare"), "backup", tmp_path / source)
    run(tmp_path / "new", "restore", tmp_path / source)
    assert is_marked_private(tmp_path / "new/replicas/catalog-0")


@pytest.mark.parametrize(("kind", "state"), [("stopped", MISSING), ("resumed", ABANDONED)])
def test_a_released_proof_names_the_last_row_of_its_archive(kind, state, tmp_path):
    """The file `missing-rows` also keeps the operator's decision."""
    unpack("583c7883-proofs", tmp_path)
    (proof,) = read_proofs(tmp_path / kind / "replicas/catalog-0")
    with open_target(str(tmp_path / "archive")) as objects:
        (history,) = History.all(objects)
        tip = find_end(history).tip
    assert (proof.state, proof.source) == (state, history.name)
    assert (proof.row, proof.chain) == (tip.last, tip.chain)


@pytest.mark.ci
@pytest.mark.parametrize("kind", ["stopped", "resumed"])
def test_a_released_store_that_lacks_orders_sells_only_once_resumed(kind, tmp_path, run):
    """It runs without its archive, so the file `missing-rows` is the only evidence."""
    unpack("583c7883-proofs", tmp_path)
    order = {"item": "flyer", "quantity": 1}
    with running(root := tmp_path / kind) as send:
        if kind == "stopped":
            attempt = partial(send, "POST", "/v1/orders", "while-orders-are-missing", order)
            eventually(
                lambda: "missing" in attempt().json()["detail"], "the leader rejects the order"
            )
            run(root, "resume-sales", "--yes")
        level_3.call(send, "POST /v1/orders", 201, order)


def test_each_history_of_a_released_archive_restores(tmp_path, run):
    """The second began with `restore --until`, and both have the order before that time."""
    unpack("dc1c415c-histories", tmp_path)
    run(tmp_path / "undone", "verify")
    with open_target(archive := str(tmp_path / "undone-archive")) as objects:
        names = [each.name for each in History.all(objects)]
    endings = set()
    for name in names:
        run(tmp_path / name, "restore", archive, "--history", name)
        rows = "".join(
            state_at_start(tmp_path / name / "replicas/catalog-0", "catalog").rows.texts()
        )
        endings.add(tuple(re.findall(r'"fixture-order-(\w+)"', rows)))
    assert endings == {("kept", "mistake"), ("kept", "later")}


@pytest.mark.ci
def test_a_released_store_continues_the_second_history_of_its_archive(tmp_path, run):
    """Its disk has moved. After its claim, a restore no longer asks for the history."""
    calls = unpack("dc1c415c-histories", tmp_path)["calls"]
    before = next(response for _, path, *_, response in calls[::-1] if path == "/v1/orders")
    archive = str(tmp_path / "undone-archive")
    assert cli.main(["verify", "--archive", archive]) == 1
    with running(tmp_path / "undone", "--archive", archive) as send:
        placed = level_3.call(send, "POST /v1/orders", 201, {"item": "flyer", "quantity": 1})
        assert placed["number"] == before["watermark"] + 3
    run(tmp_path / "new", "restore", archive)
    state = state_at_start(tmp_path / "new/replicas/catalog-0", "catalog")
    assert state.ledger.orders == placed["number"]


@pytest.mark.parametrize(
    "fixture", ["5ca4d97d-deducted", "a25a3e3a-rooms", "583c7883-proofs", "dc1c415c-histories"]
)
def test_the_markers_of_a_released_archive_reveal_a_lost_end(fixture, tmp_path):
    """The intact archive verifies."""
    unpack(fixture, tmp_path)
    verify = ["verify", "--archive", str(tmp_path / "archive")]
    assert cli.main(verify) == 0
    max(tmp_path.glob("archive/*/ledger/0*.gz")).unlink()
    assert cli.main(verify) == 1


def test_released_named_tokens_keep_their_access(tmp_path):
    """A revoked token stays revoked."""
    unpack("5ca4d97d-deducted", tmp_path)
    digest = digest_of((tmp_path / "alice-token").read_text().strip())
    holders = NamedTokens(str(tmp_path / "store/tokens")).holders
    assert holders == {digest: ("alice", "manage", digest)}


@pytest.mark.ci
def test_a_migrated_store_finalizes(tmp_path, run):
    """`status` says that it must, and the keys of the first release still work afterwards."""
    calls, root = unpack("c35b047-restored", tmp_path)["calls"], tmp_path / "store"
    with running(root, "--like", "001") as send:
        level_3.expect_disabled(send)
        assert "upgrade finalize" in run(root, "status", code=1)  # the fixture's clock is ahead
        run(root, "upgrade", "finalize", "--wait", "30")
        run(root, "reset-clock", "--yes")
        assert "upgrade finalize" not in run(root, "status")
        assert level_3.use_everything(send) == len(sales_in(calls)) + 4
        check_retries(send, calls)
        level_3.expect_everything_kept(send)
        run(root, "verify", "--all")


@pytest.mark.ci
def test_an_election_settles_uneven_logs(tmp_path, run):
    """The old leader returns late, so its last entry is overwritten. An order disk is lost."""
    expected, root = unpack("c35b047-uneven", tmp_path), tmp_path / "store"
    ends = [expected["replicas"][f"catalog-{number}"]["index"] for number in range(3)]
    assert ends[0] > ends[1] > ends[2]
    shutil.rmtree(root / "replicas/order-0")
    counts = {"frontend": 1, "catalog": 3, "order": 3}
    endpoints = default_endpoints(counts, HOST, ports.free_base(HOST, port_offsets(counts)))
    launcher = Launcher(StoreFolder(root), Plan("bookstore", "off", endpoints))
    launcher.prepare()
    try:
        for name in ("catalog-1", "catalog-2"):
            launcher.start(name)
        for name in ("catalog-1", "catalog-2"):
            readiness.wait_until_serves(launcher, name, 60)
    finally:
        launcher.stop(0)
    with running(root) as send:
        check_retries(send, expected["calls"])
        assert buy(send) == len(sales_in(expected["calls"])) + 1
        run(root, "verify", "--all")
    run(root, "verify", "--all")


@pytest.mark.parametrize("release", ["c35b047", "ea3d2c9", "b93e8d8"])
def test_restore_keeps_every_idempotency_key(release, tmp_path, run):
    """Backups 1, 2 and 3 restore over their own store."""
    calls = unpack(f"{release}-plain", tmp_path)["calls"]
    run(tmp_path / "store", "restore", tmp_path / "backup", "--yes")
    state = state_at_start(tmp_path / "store/replicas/catalog-0", "catalog")
    assert state.ledger.length == len(sales_in(calls))
    assert all(state.outcome(key) or state.outcomes.find(key) for _, _, key, *_ in calls)


def test_backup_1_may_have_windows_line_ends(tmp_path, run):
    """Its release accepted them."""
    unpack("c35b047-plain", tmp_path)
    backup = tmp_path / "backup"
    backup.write_text(backup.read_text(), newline="\r\n")
    run(tmp_path / "new", "restore", backup)


def test_offline_commands_read_format_1_without_changing_it(tmp_path, run):
    """Both an `up` store and hand-started replicas can be read."""
    calls, root = unpack("c35b047-restored", tmp_path)["calls"], tmp_path / "store"
    before = contents(root)
    run(root, "verify", "--all")
    run(root / "replicas", "verify")
    run(root, "export", tmp_path / "tables")
    run(root, "backup", tmp_path / "new")
    for command in ("status", "down"):
        assert "no store is running" in run(root, command, code=1)
    after = contents(root)
    assert after.pop(Path("output/audit/cli-0.log")).count(b" message=exported ") == 1
    assert after == before
    assert f"{len(sales_in(calls))} sales" in run(root, "restore", tmp_path / "new")


def test_unreadable_formats_are_named(tmp_path, run):
    """This holds for journals, backups and store.json."""
    unpack("ea3d2c9-plain", tmp_path)
    root, backup = tmp_path / "store", tmp_path / "backup"
    before = contents(root)
    for words in (["verify"], ["backup", tmp_path / "new"], ["export", tmp_path / "tables"]):
        assert "journal format 2" in run(root, *words, code=1)
    backup.write_text(backup.read_text().replace('"version": 2', '"version": 99'))
    assert "version 99" in run(root, "restore", backup, code=1)
    assert contents(root) == before
    (root / "store.json").write_text('{"format": 99}')
    assert "format 99" in run(root, "up", code=1)


def test_a_running_old_store_can_only_be_stopped(tmp_path, run):
    """Other commands point to `down` and change nothing."""
    unpack("c35b047-plain", tmp_path)
    root = tmp_path / "store"
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE, cwd=root, start_new_session=True) as old:
        content = json.loads((root / "run.json").read_text())
        started = processes.key_of(old.pid).started
        content["processes"]["catalog-0"] = {"pid": old.pid, "started": started}
        (root / "run.json").write_text(json.dumps(content))
        before = contents(root)
        for words in (["up"], ["status"], ["start", "order-0"], ["restore", tmp_path / "backup"]):
            assert "emporium down" in run(root, *words, code=1)
        assert contents(root) == before
        run(root, "down")
        assert old.poll() is not None


def test_pods_place_converts_an_old_placed_backup(tmp_path):
    """The pods receive the current format."""

    def receive(_pod, _command, source):
        received.append(decode_backup(source.readline().decode()).ledger_length)
        return ""

    calls, received = unpack("c35b047-plain", tmp_path)["calls"], []
    env = [{"name": f"EMPORIUM_{role}", "value": "one"} for role in ("CATALOG", "ORDER")]
    env.append({"name": "EMPORIUM_EDITION", "value": "bookstore"})
    pods = Mock(run_in=receive, waiting=lambda *_: contextlib.nullcontext([]))
    spec = {"template": {"spec": {"containers": [{"env": env}]}}}
    pods.statefulset.return_value = {"metadata": {"name": "shop"}, "spec": spec}
    list(place(pods, StoreFolder(tmp_path / "placed")))
    assert received == [len(sales_in(calls))] * 2


def test_up_waits_as_long_as_a_migration_advances(monkeypatch):
    """It shows each step, and times out only after a stall."""
    steps = [f"migrating {done}" for done in range(10)]
    texts = itertools.chain(steps, itertools.repeat(steps[-1]))
    waiting = readiness.NotReady("frontend-0", "is not ready")
    monkeypatch.setattr(
        readiness, "_poll", lambda *_, **__: (waiting, {"order-0": next(texts)}, {})
    )
    clock = SimpleNamespace(monotonic=itertools.count(step=40).__next__, sleep=lambda _: None)
    monkeypatch.setattr(readiness, "time", clock)
    shown = []
    with pytest.raises(LocalError):
        readiness.wait_until_answers(Mock(plan=Plan("bookstore", "off", ())), 60, shown.append)
    assert shown == [f"order-0 is {step}" for step in steps]
