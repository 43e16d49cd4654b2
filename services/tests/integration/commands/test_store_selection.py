"""Commands choose their store. A fake kubectl presents a local store's processes as pods."""

import base64
import json
import os
import re
import shlex
import ssl
import subprocess
import sys
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

import psutil
import pytest
import requests

from emporium.admin.backup.pods import Pods
from emporium.cli.main import build_parser, main
from emporium.cli.selection import advice
from emporium.cli.selection.release import running_pods
from emporium.cli.selection.tunnel import Tunnel
from emporium.cli.up.settings import ignored_settings
from emporium.core.ops.config import settings
from emporium.lab.cluster.local import LocalCluster
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder
from tests.support.certificates import Authority, needs_openssl
from tests.support.waiting import eventually

GROUPS = ("CATALOG", "ORDER")
VARIABLE = "EMPORIUM_STORE_DIR"
KUBECTL = """\
#!/bin/sh
cd "${0%/*}" && echo "$*" >>calls
case "$3 $4" in
"config current-context") echo staging ;;
*get) exec cat "$5" ;;
*port-forward) echo $$ >>pids; echo "Forwarding from 127.0.0.1$7 -> 1"; exec sleep 600 ;;
esac
"""


class Cluster:
    """`kubectl get KIND` prints the file KIND, and a pod's port is forwarded to itself."""

    def __init__(self, root, store):
        self.root, self.store = root, store
        (root / "kubectl").write_text(KUBECTL)
        (root / "kubectl").chmod(0o755)
        (root / "statefulsets").write_text("statefulset.apps/sale-catalog\n")
        self.tokens = {path.name: path for path in store.folder.token_files.values()}
        self.set_secret(self.tokens)
        self.set_pods({each.name: each.port for each in store.launcher.plan.endpoints})

    def set_secret(self, files):
        """The content of every Secret."""
        data = {key: base64.b64encode(Path(at).read_bytes()).decode() for key, at in files.items()}
        (self.root / "secret").write_text(json.dumps({"data": data}))

    def set_pods(self, ports, port_name="public", host="127.0.0.1", phase="Running"):
        """None of the pods is ready."""
        secret = {"name": "own", "items": [{"path": key} for key in self.tokens]}
        volumes = [
            {"name": "secrets", "projected": {"sources": [{"secret": secret}]}},
            {"name": "tls", "secret": {"secretName": "tls"}},
        ]
        env = (("FRONTEND", f"{host}:8000"), *self.store.launcher.plan.settings)
        pods = []
        for name, port in ports.items():
            container = {
                "name": name[:-2],
                "ports": [{"name": port_name, "containerPort": port}],
                "env": [{"name": f"EMPORIUM_{key}", "value": value} for key, value in env],
            }
            spec, status = {"containers": [container], "volumes": volumes}, {"phase": phase}
            pods.append({"metadata": {"name": f"sale-{name}"}, "spec": spec, "status": status})
        (self.root / "pods").write_text(json.dumps({"items": pods}))

    def forwarders(self):
        """The processes of `kubectl port-forward` that still run."""
        pids = set(map(int, (self.root / "pids").read_text().split()))
        found = psutil.process_iter(["status"])
        return [each for each in found if each.pid in pids and each.info["status"] != "zombie"]


def wait_until_healthy(store):
    """A frontend serves before it has heard from every process."""
    eventually(lambda: main(["status", "--url", store.frontends()[0]]) == 0, "a healthy store")


@pytest.fixture(scope="module")
def store():
    """A shop, which needs tokens except for reading items."""
    counts = {"frontend": 2, "cache": 0, "catalog": 1, "order": 1}
    with LocalCluster.fresh(
        counts, edition="shop", cache_mode="off", faults=False, settings=(("PRIVATE", "false"),)
    ) as made:
        assert (
            main(["add-item", "mug", "--price=1", "--stock=99", f"--data={made.folder.root}"]) == 0
        )
        wait_until_healthy(made)
        yield made


@pytest.fixture
def cluster(store, tmp_path, monkeypatch):
    """The namespace `shop`, with the store `sale`."""
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    return Cluster(tmp_path, store)


@pytest.fixture
def run(run, tmp_path, monkeypatch):
    """Runs a command line in an empty directory."""
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    monkeypatch.chdir(tmp_path)
    return lambda line, code=0: run(*shlex.split(line), code=code)


@pytest.mark.full
@pytest.mark.parametrize(
    ("line", "role"),
    [
        ("status", ""),
        ("items", ""),
        ("orders", "read"),
        ("export-items out.csv", "read"),
        ("buy mug", "sell"),
        ("import items.csv", "manage"),
        ("switchover order --to 0", "operator"),
        ("group add order 0", "operator"),
        ("reset-clock", "operator"),
        ("resume-sales", "operator"),
    ],
)
def test_a_command_sends_the_weakest_token(cluster, run, line, role):
    """It names the context before a write, forwards once, and leaves no forwarder."""
    (wrong := cluster.root / "wrong").write_text("x" * 64)
    cluster.set_secret({k: v if k == f"{role}-token" else wrong for k, v in cluster.tokens.items()})
    (cluster.root / "items.csv").write_text("id,price,stock\ncap,2,3\n")
    assert ("staging" in run(f"{line} -n shop").err) == (role not in ("", "read"))
    calls = (cluster.root / "calls").read_text()
    assert (calls.count("get secret"), calls.count("port-forward")) == (bool(role), 1)
    assert all("--context=staging" in each for each in calls.splitlines()[1:])
    assert not cluster.forwarders()


@pytest.mark.full
def test_reads_of_a_private_store_get_the_read_token(run, tmp_path, monkeypatch):
    """The pods' settings show that these commands need it."""
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    counts = {"frontend": 1, "catalog": 1, "order": 1}
    with LocalCluster.fresh(counts, faults=False, settings=(("PRIVATE", "true"),)) as private:
        Cluster(tmp_path, private).set_secret({"read-token": private.folder.read_token_file})
        run("items -n shop")
        eventually(lambda: main(["status", "-n", "shop"]) == 0, "a healthy store")


def test_an_own_secret_may_have_only_the_operator_token(cluster, run):
    """As with `secrets.existing`."""
    cluster.set_secret({"operator-token": cluster.tokens["operator-token"]})
    run("buy mug -n shop")


def test_without_the_secret_only_an_explicit_token_is_sent(cluster, run, monkeypatch):
    """The variables name a local store and its token, which this store would accept."""
    (cluster.root / "secret").unlink()
    monkeypatch.setenv(VARIABLE, str(cluster.store.folder.root))
    run(f"restock mug 1 --url {cluster.store.frontends()[0]}", 1)
    monkeypatch.setenv("EMPORIUM_OPERATOR_TOKEN_FILE", str(cluster.tokens["operator-token"]))
    assert "--token-file" in run("restock mug 1 -n shop", 1).err
    explicit = run(f"restock mug 1 -n shop --token-file {cluster.tokens['manage-token']}")
    assert "secret" not in explicit.err


def test_a_missing_or_ambiguous_store_is_an_error(cluster, run):
    """The error lists the choices, or says where it has looked."""
    (cluster.root / "statefulsets").write_text("apps/sale-catalog\napps/other-catalog\n")
    assert "sale, other" in run("status -n shop", 2).err
    assert "sale, other" in run("status -n shop --store sal", 1).err
    cluster.set_pods({"frontend-0": 0}, phase="Pending")
    assert "--context=live get" in run("status -n shop --store sale --context live", 1).err
    (cluster.root / "statefulsets").write_text("")
    assert "staging" in run("status -n shop", 1).err


@pytest.mark.full
def test_status_blames_a_stopped_group_or_an_unfinished_restore(cluster, run):
    """It advises scaling only without such a restore, and never the repair of a fault."""
    mark = cluster.store.folder.replica("order-0") / "restoring"

    def problems(replicas):
        pod = {"containers": [{"env": [{"name": f"EMPORIUM_{x}", "value": "a"} for x in GROUPS]}]}
        statefulset = {
            "metadata": {"name": "sale-order"},
            "spec": {"replicas": replicas, "template": {"spec": pod}},
        }
        (cluster.root / "statefulset").write_text(json.dumps(statefulset))
        found = json.loads(run("status -n shop --json", 1).out)[0]["store_health"]["problems"]
        return {each["kind"]: each["remedy"] for each in found if each["remedy"]}

    cluster.store.launcher.kill("order-0")
    try:
        eventually(lambda: main(["status", "-n", "shop"]) == 1, "an outage")
        assert "group_stopped" not in problems(1)
        stopped = problems(0)
        assert [*stopped] == ["group_stopped"]
        assert "scale statefulset sale-order --replicas=1" in stopped["group_stopped"]
        mark.touch()
        cluster.store.launcher.start("order-0")
        eventually(lambda: "unfinished_restore" in problems(1), "the cause")
        found = problems(1)
        assert set(found.values()) == {found["unfinished_restore"]}
    finally:
        cluster.store.launcher.kill("order-0")
        mark.unlink(missing_ok=True)
        cluster.store.launcher.start("order-0")
        wait_until_healthy(cluster.store)


@pytest.mark.parametrize(
    ("line", "is_suggested"),
    [
        *((line, True) for line in ("status", "buy mug", "backup file", "logs", "token list")),
        *((line, False) for line in ("status --data here", "export out")),
    ],
)
def test_a_missing_local_store_suggests_a_namespace(run, line, is_suggested):
    """Unless the user has named a directory, or the command has no such option."""
    assert ("--namespace" in run(line, 1).err) == is_suggested


def test_voters_change_only_in_the_named_group(store, run):
    """Both groups have the same route."""
    where = f"--url {store.launcher.plan.of('order')[0].url} --token-file {store.folder.token_file}"
    run(f"group add order 0 {where}")
    run(f"group add catalog 0 {where}", 2)


@pytest.mark.full
def test_a_feed_outlives_its_pod_and_no_forwarder_outlives_a_kill(cluster, run):
    """A new command skips the dead pod too."""
    output = cluster.root / "output"
    words = [sys.executable, "-m", "emporium", "events", "--follow", "-n", "shop"]
    with output.open("w") as file, subprocess.Popen(words, stdout=file) as command:
        try:
            eventually(lambda: "mug" in output.read_text(), "the first event")
            cluster.store.launcher.kill("frontend-0")
            run("add-item later --price 1 --stock 1 -n shop")
            eventually(lambda: "later" in output.read_text(), "an event through the other pod")
            assert len(cluster.forwarders()) == 1
        finally:
            command.kill()
    cluster.store.launcher.start("frontend-0")
    wait_until_healthy(cluster.store)
    eventually(lambda: not cluster.forwarders(), "the end of the forwarder")


@pytest.mark.full
def test_a_voter_is_removed_and_added_at_the_leader(cluster, run):
    """The leader is not the first pod."""
    counts = {"frontend": 1, "cache": 0, "catalog": 1, "order": 3}
    with LocalCluster.fresh(counts, cache_mode="off", faults=False) as store:
        Cluster(cluster.root, store)
        eventually(lambda: main(["switchover", "order", "--to=1", "-nshop"]) == 0, "a switchover")
        assert "(0, 1)" in run("group remove order 2 -n shop").out
        assert "(0, 1, 2)" in run("group add order 2 -n shop").out
    assert not cluster.forwarders()


@needs_openssl
def test_an_https_pod_is_verified(cluster, tmp_path, request):
    """By the CA in its Secret, and by its name in the cluster."""
    certificate, key, ca = Authority(tmp_path / "ca").files("store")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)
    server = HTTPServer(("127.0.0.1", 0), BaseHTTPRequestHandler)
    server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
    release = Pods("shop", "sale", context="staging")
    tunnel = Tunnel(release, "frontend", "")
    for close in (server.server_close, server.shutdown, tunnel.close):
        request.addfinalizer(close)

    def connect(trusted, host):
        cluster.set_secret({"ca.crt": trusted})
        cluster.set_pods({"frontend-0": server.server_port}, "https", host)
        tunnel.connect(running_pods(release, "frontend"))

    for wrong in ((Authority(tmp_path / "other").ca, "127.0.0.1"), (ca, "other-name")):
        with pytest.raises(LocalError, match="certificate"):
            connect(*wrong)
    connect(ca, "127.0.0.1")
    assert requests.get(tunnel.url, timeout=10).status_code == 501


@pytest.mark.parametrize(
    "line",
    [
        "status --namespace shop --data here",
        "switchover order --to=0 --url URL --namespace shop",
        "load --url URL --frontends URL",
        "items --store sale",
        "token list --context live",
        "buy mug --namespace ''",
        "items --namespace Shop!",
        "items --ca-file ca.crt",
    ],
)
def test_conflicting_options_are_named(cluster, run, line):
    """Before any call of kubectl."""
    errors = run(line.replace("URL", cluster.store.frontends()[0]), 2).err
    assert all(option in errors for option in re.findall(r"(--[a-z-]+) ", line))
    assert not (cluster.root / "calls").exists()


def test_the_variable_replaces_data(store, run, monkeypatch):
    """An option wins, a write names the directory, and a replacement of data needs the option."""
    monkeypatch.setenv(VARIABLE, root := str(store.folder.root))
    assert "mug" in run("items").out
    assert root in run("restock mug 1").err
    assert root not in run("items --data elsewhere", 1).err
    assert root not in run("token add alice --role read --file tokens").err
    assert root not in run("verify --archive absent", 1).err
    for line in ("restore file --yes", "group force-new order", "down --data=", "status --url="):
        assert VARIABLE in run(line, 2).err
    assert "--data" in StoreFolder.at("").command("down")
    monkeypatch.setenv(VARIABLE, "new")
    Path("archive").mkdir()
    Path("archive/.emporium-archive").touch()
    run("restore archive --if-exists")


def test_services_ignore_the_variable(store):
    """They inherit it from the user's shell."""
    environ = store.launcher.environment(store.launcher.plan.of("order")[0])
    assert settings.read(environ | {VARIABLE: "x"}, "order") == settings.read(environ, "order")
    assert not ignored_settings({VARIABLE: "x"})


def test_advice_repeats_the_selection(cluster, run):
    """Users' text stays as it is."""
    (cluster.root / "new.csv").write_text("id,stock\nunknown,3\n")
    errors = run("import new.csv --add-stock -n shop --context 'a b'", 1).err
    assert re.search(r"`emporium add-item [^`]* --namespace shop --context 'a b'`", errors)
    assert "`emporium status`" in run("edit-item mug --title '`emporium status`' -n shop").out
    assert "`emporium status`" in run("import '`emporium status`' -n shop", 1).err


def test_advised_commands_accept_the_selection():
    """`status` takes no token."""
    parser = build_parser()
    operands = {"restock": " a 1", "add-item": " a --price 1"}
    operands |= dict.fromkeys(("edit-item", "import", "export-items"), " a.csv")
    with advice.about(parser.parse_args(["items", "-nshop", "--ca-file=c", "--token-file=t"])):
        for name in advice.ADVISED:
            text = advice.complete(f"`emporium {name}{operands.get(name, '')}`")
            assert parser.parse_args(text.strip("`").split()[1:]).namespace == "shop"
