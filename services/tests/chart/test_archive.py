"""The chart's archiver and restore: their commands, credentials and connections."""

import re
import subprocess
import sys

import pytest

from emporium.admin.archive import claims
from emporium.core.ops.config.token_files import archive_token
from emporium_tools.releases import checkout
from tests.support import chart
from tests.support.chart import NAMESPACE, PREVIOUS_RELEASE, Network, Place, of_kind, render
from tests.support.repository import ROOT
from tests.support.waiting import eventually

URL = "s3://books/shop"
STORE = "bookstore-emporium"
ARCHIVER, CATALOG = f"Deployment {STORE}-archive", f"StatefulSet {STORE}-catalog"
BOTH = (f"--set=archive.url={URL},restore.from={URL},private=false",)
PLACE = {claims.PLACE: f"{NAMESPACE}/bookstore"}
WORLD, POD_IDENTITY = Place("203.0.113.7"), Place("169.254.170.23")


def program(container):
    """The command from `python3` on."""
    return container["command"][container["command"].index("python3") :]


def options(container):
    """The flags after `python3 -m MODULE URL`."""
    words = program(container)[4:]
    return dict(zip(words[::2], words[1::2], strict=True))


def addresses(port, count):
    """The catalog's pods."""
    domain = f"{STORE}-catalog-headless.{NAMESPACE}.svc.cluster.local"
    return ",".join(f"{STORE}-catalog-{n}.{domain}:{port}" for n in range(count))


def connections(documents, role):
    """The destinations and TCP ports that a role can reach, apart from DNS."""
    network = Network(of_kind(documents, "NetworkPolicy"))
    (archiver,) = of_kind(documents, "Deployment")
    pods = {each: chart.pod_of(documents, each) for each in ("frontend", "catalog", "order")}
    pods["archive"] = Place(
        "archive", NAMESPACE, archiver["spec"]["template"]["metadata"]["labels"]
    )
    return {
        (target.name, port)
        for target in (*pods.values(), WORLD, POD_IDENTITY)
        for port in (22, 80, 443, 3128, 8333, 8000, 8001, 8011, 9001, 9011, 10001, 10011)
        if network.allows(pods[role], target, port)
    }


@pytest.mark.parametrize(
    ("value", "changed"),
    [
        ("archive.existingSecret=keys", set()),
        (f"archive.url={URL}", {ARCHIVER, CATALOG, f"Pod {STORE}-smoke"}),
        (f"restore.from={URL}", {CATALOG}),
    ],
)
def test_no_other_pod_is_replaced(value, changed):
    """Of the services, only the catalog knows about the archive."""
    before, after = chart.pods(render()), chart.pods(render(f"--set={value}"))
    assert {n for n in after if after[n] != before.get(n) and "-sync-" not in n} == changed


def test_the_archiver_follows_every_replica_without_the_stores_secrets():
    """Only its sidecar mounts the operator token."""
    given = "--set=catalog.replicas=5,archive.retentionDays=30,archive.baseIntervalHours=6"
    pods = chart.pods(render(*BOTH, given))
    pod = pods[ARCHIVER]
    assert options(pod["containers"][0]) == {
        "--catalog": addresses(8001, 5),
        "--retention-days": "30",
        "--base-interval-hours": "6",
        "--archive-token-file": f"{pod['initContainers'][0]['args'][1]}/archive-token",
        "--state-file": pod["containers"][0]["readinessProbe"]["exec"]["command"][-1],
    }
    (volume,) = [each for each in pod["volumes"] if "emptyDir" not in each]
    (source,) = volume["projected"]["sources"]
    assert [each["key"] for each in source["secret"]["items"]] == ["operator-token"]
    assert volume["name"] not in [each["name"] for each in pod["containers"][0]["volumeMounts"]]
    assert pod["serviceAccountName"] == f"{STORE}-archive"
    assert not pod["automountServiceAccountToken"]
    assert chart.environment(pods[CATALOG]["containers"][0], "")["EMPORIUM_ARCHIVE"] == URL


@pytest.mark.parametrize("release", ["", PREVIOUS_RELEASE])
def test_the_archivers_token_follows_a_rotation(release, tmp_path):
    """The archiver waits for the token. The sidecar also runs in a pinned image."""
    pod = chart.pods(render(*BOTH))[ARCHIVER]
    (sidecar,), (container,) = pod["initContainers"], pod["containers"]
    source, shared = tmp_path / "secret", tmp_path / "shared"
    shared.mkdir()
    old, new = "o" * 32, "n" * 32
    source.write_text(old + "\r\n")
    token = shared / container["command"][3].removeprefix(f"{sidecar['args'][1]}/")
    command = [sys.executable, *sidecar["command"][1:], source, shared]
    with subprocess.Popen(
        command, cwd=(checkout(release) if release else ROOT) / "services"
    ) as run:
        try:
            archiver = [*container["command"][:3], token, "cat", token]
            assert subprocess.check_output(archiver, text=True, timeout=30) == archive_token(old)
            source.write_text(f"{new}\n{old}\n")
            both = [archive_token(new), archive_token(old)]
            eventually(lambda: token.read_text().split() == both, "both")
        finally:
            run.terminate()
    assert (run.returncode, list(shared.glob("*-token"))) == (0, [token])


@pytest.mark.parametrize("spread", ["soft", "nodes"])
def test_archivers_avoid_each_other_but_need_no_nodes_of_their_own(spread):
    """Enabling the archive leaves no pod pending in a cluster with one node per pod."""
    rules = chart.pods(render(*BOTH, f"--set=spread={spread}"))[ARCHIVER]["affinity"]
    ((kind, terms),) = rules["podAntiAffinity"].items()
    assert kind.startswith("preferred")
    assert terms[0]["podAffinityTerm"]["labelSelector"]["matchLabels"][chart.COMPONENT] == "archive"


def test_the_restore_writes_into_the_volume_of_its_replica():
    """It asks the peers' health ports whether the store exists."""
    restore = {"from": URL, "until": "2026-03-01T12:00:00.5+01:00", "history": "0" * 16 + "-1"}
    values = {"restore": restore, "edition": "shop", "priceDecimals": 0}
    pod = chart.pods(render("--set=archive.url=s3://next", values=values))[CATALOG]
    (init,), (replica,) = pod["initContainers"], pod["containers"]
    data = chart.environment(replica, "")["EMPORIUM_DATA_DIR"]
    assert options(init) == {
        "--data": data,
        "--catalog": addresses(10001, 3),
        "--edition": "shop",
        "--price-decimals": "0",
        "--archive": "s3://next",
        "--until": restore["until"],
        "--history": restore["history"],
    }
    assert {"name": "data", "mountPath": data} in init["volumeMounts"]
    assert init["resources"] == replica["resources"]


@pytest.mark.parametrize(
    ("given", "optional"),
    [
        ("restore.from=", True),
        ("restore.ifExists=false", True),  # the reused values of 0.7.0 have it
        (f"restore.ifExists=true,restore.from={URL}/", True),
        ("restore.ifExists=true,restore.from=s3://other", False),
    ],
)
def test_an_archive_restores_its_store(given, optional):
    """Only the store's own archive may be absent. Nothing else differs from a plain restore."""
    usual = f"--set=archive.url={URL},upgrade.finalize=true,private=false"
    documents = render(usual, f"--set={given}")
    plain = render(usual, f"--set=restore.from={given.partition('from=')[2] or URL}")
    pods = chart.pods(documents)
    (init,) = pods[CATALOG]["initContainers"]
    orders = addresses(10011, 3).replace("catalog", "order")
    variables = {"RESTORE_IF_EXISTS": "true", "RESTORE_ORDER": orders}
    assert chart.environment(init, "") == (variables if optional else {}) | PLACE
    init["env"] = [each for each in init["env"] if each["name"] in PLACE]
    assert pods == chart.pods(plain)
    more = {("order", 10011)} if optional else set()
    assert connections(documents, "catalog") == connections(plain, "catalog") | more


@pytest.mark.parametrize(
    ("given", "omitted"),
    [
        ("private=null", True),
        ("private=true", False),
        ("private=false", False),
        ("private=null,edition=shop", False),
    ],
)
def test_the_restore_knows_whether_the_store_is_public_by_omission(given, omitted):
    """It then rejects the archive of a private store."""
    (init,) = chart.pods(render(*BOTH, f"--set={given}"))[CATALOG]["initContainers"]
    assert ("RESTORE_PRIVATE_UNSET" in chart.environment(init, "")) == omitted


def test_the_bucket_settings_reach_the_archiver_and_the_restore():
    """The replica's own container gets no keys."""
    values = {
        "archive": {"region": "north", "endpoint": "https://s3.example", "existingSecret": "keys"},
        "extraEnv": [{"name": "AWS_CA_BUNDLE", "value": "/ca/ca.crt"}],
        "extraVolumes": [{"name": "ca", "configMap": {"name": "ca"}}],
        "extraVolumeMounts": [{"name": "ca", "mountPath": "/ca"}],
    }
    pods = chart.pods(render(*BOTH, values=values))
    for container in (*pods[ARCHIVER]["containers"], *pods[CATALOG]["initContainers"]):
        environment = chart.environment(container, "")
        if container["name"] == "archive":  # it outlives its keys
            mounts = {each["mountPath"]: each["name"] for each in container["volumeMounts"]}
            secrets = {each["name"]: each.get("secret") for each in pods[ARCHIVER]["volumes"]}
            assert secrets[mounts[environment.pop("S3_KEYS_DIRECTORY")]]["secretName"] == "keys"
        assert environment == {
            "AWS_DEFAULT_REGION": "north",
            "AWS_ENDPOINT_URL_S3": "https://s3.example",
            "AWS_CA_BUNDLE": "/ca/ca.crt",
            **PLACE,
        }
        assert container["envFrom"] == [{"secretRef": {"name": "keys"}}]
        assert values["extraVolumeMounts"][0] in container["volumeMounts"]
    assert "envFrom" not in pods[CATALOG]["containers"][0]


def test_kubernetes_expands_no_variable_in_a_prefix():
    """It would replace $(NAME) in commands and variables, and reads $$ as one dollar sign."""
    url, escaped = "s3://books/é: $(HOME)", "s3://books/é: $$(HOME)"
    pods = chart.pods(render(values={"archive": {"url": url}, "restore": {"from": url}}))
    assert program(pods[ARCHIVER]["containers"][0])[3] == escaped
    assert pods[CATALOG]["initContainers"][0]["command"][3] == escaped
    assert chart.environment(pods[CATALOG]["containers"][0], "")["EMPORIUM_ARCHIVE"] == escaped


@pytest.mark.parametrize(
    ("given", "ports"),
    [
        ("archive.region=north", {443}),
        ("archive.endpoint=http://s3.example:8333", {443, 8333}),
        ("archive.existingSecret=keys", {443}),
        ("archive.existingSecret=keys,archive.endpoint=http://[2001:db8::1]", {80}),
        ("archive.existingSecret=keys,archive.endpoint=https://s3.example:8333/", {8333}),
        ("archive.existingSecret=keys,networkPolicy.bucketPorts={3128}", {3128}),
    ],
)
def test_only_the_needed_connections_are_allowed(given, ports):
    """The endpoints for cloud credentials are open only without a Secret."""
    documents = render(*BOTH, f"--set={given}")
    outside = {(place.name, port) for place in (WORLD, POD_IDENTITY) for port in ports}
    if "existingSecret" not in given:
        outside.add((POD_IDENTITY.name, 80))
    assert connections(documents, "archive") == {("catalog", 8001), *outside}
    assert connections(documents, "catalog") == {("catalog", 9001), ("catalog", 10001), *outside}


def test_finalizing_waits_for_a_restore():
    """The values of a lost store may still have upgrade.finalize. Upgrades keep their limit."""

    def wait_s(*more):
        pods = chart.pods(render(*BOTH, "--set=upgrade.finalize=true", *more))
        return int(pods[f"Job {STORE}-finalize"]["containers"][0]["command"][-1])

    assert wait_s() >= 3600
    assert wait_s("--is-upgrade") == chart.values()["upgrade"]["waitSeconds"]


@pytest.mark.parametrize(
    "given",
    [
        *("archive.url=/archive", "archive.url=s3://Books", "archive.url=s3://books//shop"),
        *("restore.from=s3://books/../shop", "restore.from=s3://books/" + "a" * 900),
        *("archive.endpoint=s3.example", "archive.endpoint=http://s3.example:99999"),
        *("archive.endpoint=http://s3.example:port", "archive.existingSecret=Keys"),
        *("restore.until=2026-03-01T12:00:00", "restore.until=2026-02-30T12:00:00Z"),
        *(
            "restore.history=--help",
            "restore.until=2026-03-01T12:00:00Z,restore.from=,archive.url=",
        ),
        "extraContainers[0].name=restore",
        "restore.ifExists=true,archive.url=,restore.from=",
    ],
    ids=lambda given: given[:50],
)
def test_a_bad_value_is_named(given):
    """Otherwise a pod would fail later, or the store would start empty."""
    with pytest.raises(ValueError, match=re.split(r"[=\[]", given)[0] + " (is|has) "):
        render(*BOTH, f"--set={given}")
