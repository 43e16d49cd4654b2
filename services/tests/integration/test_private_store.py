"""A private store: every route of every role, and the commands."""

import json
from itertools import product

import pytest

from emporium.admin import smoke
from emporium.cli.main import main
from emporium.contracts._archive import ROWS_PATH
from emporium.editions import find_edition
from emporium.lab.cluster.local import LocalCluster
from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from emporium.ops.config._token_files import archive_token
from tests.integration.test_access import CART, CART_KEY, COUNTS, POLICIES, routes_of, send
from tests.support.up_process import Up, config_text

pytestmark = pytest.mark.local

OPEN = {"/", "/page/<rest:file>", "/v1/access", "/v1/openapi.json"}
READS = {"public", "one order", "ledger", "read"}


def check_route(endpoint, method, rule, read_token):
    """The read token goes first, so that the fast paths know the request."""
    policy, paths = POLICIES[method, rule]
    for path in (each.format(n=1) for each in paths):
        for token, key in product((read_token, "", "a-revoked-token"), ("", CART_KEY)):
            status, text = send(endpoint, method, path, None, token, key)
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


@pytest.mark.parametrize(
    "edition",
    [
        "shop",
        pytest.param("bookstore", marks=pytest.mark.slow),
        pytest.param("toys", marks=pytest.mark.long),
        pytest.param("stocks", marks=pytest.mark.long),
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


@pytest.mark.slow
def test_the_commands_work_and_a_restored_store_stays_private(tmp_path, capsys):
    """The second `up` has no --private."""

    def run(*words, code=0):
        assert main(list(map(str, words))) == code
        return capsys.readouterr()[bool(code)]

    config, backup = tmp_path / "config", tmp_path / "backup.json"
    config.write_text(config_text(COUNTS))
    for name, options in (("first", ["--edition=shop", "--private"]), ("restored", [])):
        folder = StoreFolder(tmp_path / name)
        data = f"--data={folder.root}"
        if not options:
            run("restore", backup, data)
            assert "--private" in run("up", "--faults", data, f"--config={config}", code=2)
        up = Up(data, f"--config={config}", *options).ready()
        launcher = Launcher.running(folder)
        keys, url = list(launcher.keys().values()), launcher.plan.of("frontend")[0].url
        try:
            run("add-item", name, "--price=1", "--stock=5", data)
            run(
                "confirm", json.loads(run("buy", name, "--hold=60", "--json", data))["number"], data
            )
            for command in ("items", "availability", "orders", "status"):
                run(command, data)
                run(command, "--url", url, "--token-file", folder.read_token_file)
                assert "--token-file" in run(command, "--url", url, code=1)
            assert "private" in run("client", "--p=0", "--frontends", url, code=1)
            if options:
                run("backup", backup, data)
        finally:
            up.close(keys)
