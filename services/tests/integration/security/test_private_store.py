"""A private store: every route of every role, and the commands."""

import json
from concurrent.futures import ThreadPoolExecutor
from itertools import product

import pytest

from emporium import Client
from emporium.admin import smoke
from emporium.cli.main import main
from emporium.cli.up.settings import record_settings
from emporium.client.addresses import direct_request
from emporium.core.contracts.messages.archive import ROWS_PATH
from emporium.core.http.web.feeds import LOOKING_MS
from emporium.core.ops.config.token_files import archive_token
from emporium.editions import find_edition
from emporium.lab.cluster.local import LocalCluster
from emporium.local.folder import StoreFolder, read_json
from emporium.local.launcher import Launcher
from emporium.local.private_format import PRIVATE_FORMAT
from tests.integration.security.test_access import CART, CART_KEY, COUNTS, POLICIES, routes_of, send
from tests.support.processes.up_process import Up, config_text
from tests.support.store_journals import logs_with, write_store
from tests.support.waiting import eventually

pytestmark = pytest.mark.local

OPEN = {"/", "/page/<rest:file>", "/v1/access", "/v1/openapi.json"}
READS = {"public", "one order", "ledger", "read"}


def check_route(endpoint, method, rule, read_token):
    """The read token goes first, so that the fast paths know the request."""
    policy, paths = POLICIES[method, rule]
    body = {"change": []} if rule == "/v1/item-preview" else None
    for path in (each.format(n=1) for each in paths):
        for token, key in product((read_token, "", "a-revoked-token"), ("", CART_KEY)):
            status, text = send(endpoint, method, path, body, token, key)
            case = (endpoint.name, method, path, token, key)
            if rule in OPEN:
                assert status == 200, case
                continue
            assert text.lower().count("cache-control: no-store") == 1, case
            if token != read_token:
                assert status == 401, case
            elif policy in READS:
                assert status == 200 or (status, rule) == (404, "/v1/scenarios"), case
            else:
                assert status in (401, 404), case


@pytest.mark.full
@pytest.mark.parametrize(
    "edition",
    [
        "shop",
        pytest.param("bookstore", marks=pytest.mark.full),
        pytest.param("toys", marks=pytest.mark.release),
        pytest.param("stocks", marks=pytest.mark.release),
    ],
)
def test_every_route_needs_a_token(edition, tmp_path):
    """Neither an order's key nor the read token confirms the hold."""
    settings = (("PRIVATE", "true"), ("ARCHIVE", str(tmp_path)))
    with LocalCluster.fresh(COUNTS, edition=edition, faults=False, settings=settings) as store:
        plan, operator = store.launcher.plan, store.operator_token()
        (frontend,), (catalog,) = plan.of("frontend"), plan.of("catalog")
        assert plan.of("cache")
        read, sell = (store.folder.token_files[x].read_text().strip() for x in ("read", "sell"))
        items = [{"item": each, "price": 1, "stock": 9, "topic": "t"} for each in "ab"]
        assert send(frontend, "POST", "/v1/items", {"items": items}, operator)[0] == 201
        assert '"reason":"private_store"' in send(frontend, "GET", "/v1/items", None, "")[1]
        hold = CART | {"hold_seconds": 600}
        assert send(frontend, "POST", "/v1/orders", hold, sell, CART_KEY)[0] == 201
        for endpoint in plan.endpoints:
            for method, rule in routes_of(endpoint.role, find_edition(edition)):
                check_route(endpoint, method, rule, read)
        assert '"held"' in send(frontend, "GET", "/v1/orders/1", None, read)[1]
        assert send(frontend, "POST", "/v1/orders/1/confirm", None, sell, CART_KEY)[0] == 200

        archiver = archive_token(operator)
        for token, status in (("", 401), (read, 401), (archiver, 200)):
            assert send(catalog, "GET", f"{ROWS_PATH}?last=1", None, token)[0] == status
        assert send(catalog, "GET", "/v1/status", None, archiver)[0] == 401
        assert smoke.wait_until_healthy(smoke.getter(frontend.url, operator), 30) == []
        assert smoke.find_problems(smoke.getter(frontend.url))

        paths = smoke.getter(frontend.url)("/v1/openapi.json")["paths"]
        for operation in (paths["/v1/items"]["get"], paths["/v1/orders"]["post"]):
            assert "401" in operation["responses"]
            assert operation["security"] and {} not in operation["security"]


@pytest.fixture(scope="module")
def shop():
    """A private shop."""
    with LocalCluster.fresh(COUNTS, edition="shop", faults=False) as store:
        yield store


@pytest.mark.full
def test_health_ports_show_no_item_or_order(shop):
    """They need no token, so they have only totals."""
    with Client(shop.frontends(), token=shop.operator_token()) as staff:
        staff.create_item("surprise", price=1, stock=987_654_321)
        staff.place_order({"surprise": 1}, "surprise-guest", request_id="surprise" * 2).unwrap()
        staff.place_order({"another-surprise": 1})
        staff.lookup("surprise")
    paths = ("healthz", "readyz", "status", "metrics")
    for endpoint, path in product(shop.launcher.plan.endpoints, paths):
        text = direct_request("GET", f"http://{endpoint.health_address}/{path}", timeout=10).text
        assert "surprise" not in text
        assert "8765432" not in text


@pytest.mark.full
def test_a_revocation_ends_a_cluster_stream(shop, run):
    """It ends long before its usual lifetime."""
    data, (frontend,) = f"--data={shop.folder.root}", shop.launcher.plan.of("frontend")
    token = run("token", "add", "alice", "--role=read", data).out.strip()
    eventually(lambda: send(frontend, "GET", "/v1/cluster", None, token)[0] == 200, "a valid token")
    url, headers = f"{frontend.url}/v1/cluster/events", {"Authorization": f"Bearer {token}"}
    with ThreadPoolExecutor() as pool:
        stream = pool.submit(direct_request, "GET", url, headers=headers, timeout=10)
        status = smoke.getter(f"http://{frontend.health_address}")
        eventually(lambda: status("/status")["viewers"], "an open stream")
        main(["token", "revoke", "alice", data])
        assert stream.result(LOOKING_MS / 2_000).status_code == 200


def test_a_private_store_has_a_format_that_old_releases_reject(tmp_path):
    """They do not know the setting, so they would serve the data to anyone."""

    def is_fenced(name):
        return read_json(StoreFolder(tmp_path / name).settings_file)["format"] == PRIVATE_FORMAT

    folder, backup = StoreFolder(tmp_path / "store"), tmp_path / "backup"
    write_store(folder, logs_with(3))
    record_settings(folder, {"PRIVATE": "true"})
    assert main(["backup", str(backup), f"--data={folder.root}"]) == 0
    assert main(["restore", str(backup), f"--data={tmp_path / 'new'}"]) == 0
    assert is_fenced("store") and is_fenced("new")
    assert json.dumps(PRIVATE_FORMAT).encode() in backup.read_bytes()
    record_settings(folder, {"PRIVATE": "false"})
    assert not is_fenced("store")


@pytest.mark.full
def test_the_commands_work_and_a_restored_store_stays_private(tmp_path, run):
    """No `up` has --private."""
    config, backup = tmp_path / "config", tmp_path / "backup.json"
    config.write_text(config_text(COUNTS))
    for name, options in (("first", ["--edition=shop"]), ("restored", [])):
        folder = StoreFolder(tmp_path / name)
        data = f"--data={folder.root}"
        if not options:
            run("restore", backup, data)
            assert "--private" in run("up", "--faults", data, f"--config={config}", code=2).err
        up = Up(data, f"--config={config}", *options).ready()
        launcher = Launcher.running(folder)
        keys, url = list(launcher.keys().values()), launcher.plan.of("frontend")[0].url
        try:
            run("add-item", name, "--price=1", "--stock=5", data)
            run(
                "confirm",
                json.loads(run("buy", name, "--hold=60", "--json", data).out)["number"],
                data,
            )
            for command in ("items", "availability", "orders", "status"):
                run(command, data)
                run(command, "--url", url, "--token-file", folder.read_token_file)
                assert "--token-file" in run(command, "--url", url, code=1).err
            assert "private" in run("client", "--p=0", "--frontends", url, code=1).err
            if options:
                run("backup", backup, data)
        finally:
            up.close(keys)
