"""`emporium status --url`."""

import json

import pytest

from emporium.cli import main as cli
from emporium.client.http_client import Client
from tests.support.in_memory.frontend import make_frontend

URL = "http://127.0.0.1:8000"


@pytest.mark.parametrize(
    ("fields", "code"),
    [({}, 0), ({"healthy": False}, 1), ({"diverged": True}, 1), ({"ledger_mismatch": True}, 1)],
)
def test_an_unhealthy_replica_fails_the_status(monkeypatch, fields, code):
    """It is silent, or has diverged from its group or from the ledger."""
    cluster = make_frontend().client.get("/v1/cluster").json
    cluster["replicas"][3].update(fields)
    monkeypatch.setattr(Client, "get", lambda *_: cluster)
    assert cli.main(["status", "--url", URL]) == code


@pytest.mark.parametrize(
    ("words", "code"), [([URL], 1), (["ftp://127.0.0.1"], 2), ([URL, "--data", "store"], 2)]
)
def test_bad_input_is_an_error(monkeypatch, capsys, words, code):
    """The server is not a frontend, the URL is invalid, or two stores are named."""
    monkeypatch.setattr(Client, "get", lambda *_: {})
    assert cli.main(["status", "--url", *words]) == code
    assert capsys.readouterr().err.startswith("emporium: ")


@pytest.fixture
def cluster(shop):
    """The document of a healthy store, which a test may change."""
    return shop.client.get("/v1/cluster").json


@pytest.fixture
def run(cluster, monkeypatch, capsys):
    """Returns the exit code, the store's health and the rows by name."""
    monkeypatch.setattr(Client, "get", lambda *_: cluster)

    def status():
        code = cli.main(["status", "--json", "--url", URL])
        rows = {f"{row['role']}-{row['id']}": row for row in json.loads(capsys.readouterr().out)}
        return code, rows["frontend-0"]["store_health"], rows

    return status


def test_the_table_of_pods_fits_a_terminal(cluster, run, capsys):
    """JSON keeps the addresses, and a replica in trouble brings more columns."""
    pods, cluster["modes"] = [], {"catalog": "primary-backup", "order": "raft"}
    for row in (*cluster["frontends"], *cluster["replicas"]):
        group = f"shop-emporium-{row.get('role', 'frontend')}"
        pods.append(f"{group}-{row['id']}")
        row["address"] = f"{pods[-1]}.{group}-headless.shop.svc.cluster.local:8000"
        row |= {"disk_free_bytes": 500 << 30, "disk_size_bytes": 900 << 30, "caught_up": True}

    def lines():
        cli.main(["status", "--url", URL])
        return capsys.readouterr().out.splitlines()

    assert max(map(len, lines())) <= 80
    assert [line.split()[0] for line in lines()[1 : len(pods) + 1]] == pods
    assert "raft" in "".join(lines())
    assert run()[2]["frontend-0"]["address"] == cluster["frontends"][0]["address"]
    cluster["replicas"][1] |= {"caught_up": False, "diverged": True}
    assert {"no", "diverged"} <= {*lines()[len(cluster["frontends"]) + 2].split()}


def test_the_status_fails_if_the_frontend_cannot_sell(cluster, run):
    """The other frontends were not asked, so the reason names this frontend."""
    cluster["frontends"].append(cluster["frontends"][0] | {"id": 1, "self": False})
    cluster["health"] |= {"selling": False, "reason": "cut off"}
    code, health, _ = run()
    assert (code, health["selling"]) == (1, False)
    assert "cut off" in health["reason"]
    assert "frontend-0" in health["reason"]


@pytest.mark.parametrize("diagnosed", [False, True])
def test_a_leader_behind_a_broken_link_is_up(cluster, run, diagnosed):
    """The frontend relays through a follower even before it has diagnosed the link."""
    link = {"kind": "link_down", "processes": ["frontend-0", "order-0"], "ms": None, "text": "down"}
    cluster["replicas"][3]["healthy"] = False
    cluster["health"] |= {"problems": [link] * diagnosed, "via": {"order": 1, "catalog": None}}
    code, health, rows = run()
    assert (code, health["selling"], len(health["problems"])) == (0, True, diagnosed)
    assert (rows["order-0"]["state"], rows["order-0"]["leading"]) == ("up", True)
    assert "order-1" in rows["order-0"]["note"]


def test_a_follower_behind_a_broken_link_is_up(cluster, run):
    """A link is reported as down only while both of its ends run."""
    link = {"kind": "link_down", "processes": ["frontend-0", "order-1"], "ms": None, "text": "down"}
    cluster["replicas"][4]["healthy"] = False
    cluster["health"]["problems"] = [link]
    code, _, rows = run()
    assert (code, rows["order-1"]["state"]) == (0, "up")
