"""The rendered chart: pods accept their settings and reach the ports that they need."""

import re
from itertools import product
from pathlib import Path
from typing import Final

import pytest

from emporium.core.ops.config import settings
from emporium.core.ops.config.setting_kinds import PREFIX
from tests.support import chart, pod_security, promql
from tests.support.chart import Network, Place
from tests.support.repository import ROOT

PORTS: Final = {"frontend": 8000, "cache": 8031, "catalog": 8001, "order": 8011}
INTERNAL: Final = 1000
HEALTH: Final = 2000
# Frontends and caches connect to every replica of both groups (PROTOCOL 4.1), order to catalog, and
# replicas to their own group. The client uses public ports, and reads health.
DIALS: Final = {
    "frontend": ("cache", "catalog", "order", "frontend"),
    "cache": ("catalog", "order"),
    "order": ("catalog", "order"),
    "catalog": ("catalog",),
}
STRANGER: Final = Place("a stranger", "elsewhere")
INGRESS: Final = Place("the ingress", "ingress")
MONITORING: Final = Place("monitoring", "monitoring")
DNS: Final = Place("dns", "kube-system")
API: Final = Place("10.96.0.1")
WORLD: Final = Place("203.0.113.7")
SCANNED: Final = (
    *(port + offset for port in PORTS.values() for offset in (0, INTERNAL, HEALTH)),
    *(22, 53, 80, 443, 4318, 6443),
)
FILES: Final = ("SECRET_FILE", "OPERATOR_TOKEN_FILE", "ITEMS_FILE")
TLS: Final = ("TLS_CERT_FILE", "TLS_KEY_FILE", "TLS_CA_FILE")

Edge = tuple[str, str, int]


def edges_of_the_design(cache: str, *, job: bool, everybody: bool) -> set[Edge]:
    """The allowed connections: source, target, port. The shop is open to `everybody`, or to the
    ingress only; then monitoring is allowed, too."""
    roles = [role for role in PORTS if role != "cache" or cache == "server"]
    found = {
        (source, target, PORTS[target] + INTERNAL)
        for source in roles
        for target in DIALS[source]
        if target in roles
    }
    found |= {("client", role, PORTS[role] + offset) for role in roles for offset in (0, HEALTH)}
    resolvers = (STRANGER, INGRESS, MONITORING, DNS, WORLD, API)
    found |= {(role, place.name, 53) for role in (*roles, "client") for place in resolvers}
    shoppers = (STRANGER, INGRESS, MONITORING, DNS, WORLD, API) if everybody else (INGRESS,)
    found |= {(place.name, "frontend", PORTS["frontend"]) for place in shoppers}
    if not everybody:
        found |= {("monitoring", role, PORTS[role] + HEALTH) for role in roles}
        found |= {(role, "monitoring", 4318) for role in roles}  # the collector of traces
    if job:
        found |= {("client", API.name, port) for port in (443, 6443)}
    return found


def edges_of(documents: list[chart.Document], cache: str) -> set[Edge]:
    """The connections that the rendered policies allow, of all pairs and ports."""
    network = Network(chart.of_kind(documents, "NetworkPolicy"))
    roles = [role for role in (*PORTS, "client") if role != "cache" or cache == "server"]
    pods = [chart.pod_of(documents, role) for role in roles]
    outside = [STRANGER, INGRESS, MONITORING, DNS, API, WORLD]
    pairs = [*product(pods, pods), *product(pods, outside), *product(outside, pods)]
    return {
        (source.name, target.name, port)
        for source, target in pairs
        for port in SCANNED
        if network.allows(source, target, port)
    }


@pytest.mark.parametrize(
    ("name", "cache", "job", "everybody"),
    [
        ("bookstore", "server", False, True),
        ("stocks", "frontend", False, True),
        ("everything", "server", True, False),
    ],
)
def test_network_policies_are_the_edges_of_the_design(
    name: str, cache: str, job: bool, everybody: bool
) -> None:
    """All connections that the roles need are allowed, and no others."""
    # test_archive.py covers the connections of a restore.
    documents = [each for each in chart.example(name) if "-restore" not in each["metadata"]["name"]]
    allowed = edges_of(documents, cache)
    wanted = edges_of_the_design(cache, job=job, everybody=everybody)
    assert (allowed - wanted, wanted - allowed) == (set(), set())


@pytest.mark.parametrize("name", chart.examples())
def test_every_pod_gets_settings_that_it_accepts(name: str, tmp_path: Path) -> None:
    """The settings are read as the process reads them, with local files for the mounted ones."""
    present = tmp_path / "present"
    present.write_text("a secret that is long enough\n", encoding="utf-8")
    for role, container in chart.containers(chart.example(name)).items():
        environ = chart.environment(container, f"bookstore-emporium-{role}-0")
        for setting in (*FILES, *TLS):
            if f"{PREFIX}{setting}" in environ:
                environ[f"{PREFIX}{setting}"] = str(present)
        ours = {key: text for key, text in environ.items() if key.startswith("EMPORIUM_")}
        found = settings.read(ours, role)
        assert found.role == role
        if name == "shop":
            assert (found.orders_private, found.ordering_needs_token) == (True, True)
        for group in ("catalog", "order"):
            hosts = [address.host for address in found.public(group)]
            assert [host.partition(".")[0][-2:] for host in hosts] == [
                f"-{number}" for number in range(len(hosts))
            ]


@pytest.mark.parametrize("name", chart.examples())
def test_ports_are_those_of_the_settings(name: str) -> None:
    """A pod opens the public, internal and health ports that its addresses have."""
    for role, container in chart.containers(chart.example(name)).items():
        opened = {port["name"]: port["containerPort"] for port in container.get("ports", [])}
        wanted = {
            "public": PORTS.get(role, 0),
            "internal": PORTS.get(role, 0) + INTERNAL,
            "health": PORTS.get(role, 0) + HEALTH,
        }
        if "EMPORIUM_TLS_CERT_FILE" in chart.environment(container, ""):
            wanted["https"] = PORTS[role] + 443
        assert opened == ({} if role == "client" else wanted)


def test_default_values_are_the_defaults_of_the_settings() -> None:
    """The chart's defaults equal those of the settings, except for the address to listen on."""
    other = {"EMPORIUM_HOST", "EMPORIUM_ID", "EMPORIUM_OUTPUT_DIR"}
    defaults = {setting.variable: setting.default for setting in settings.TABLE}
    for container in chart.containers(chart.example("bookstore")).values():
        for name, text in chart.environment(container, "").items():
            if defaults[name] and name not in other:
                assert (name, text) == (name, defaults[name])


@pytest.mark.parametrize("name", chart.examples())
def test_every_pod_is_let_into_a_restricted_namespace(name: str) -> None:
    """Services, smoke test and scenario job; all root file systems are read-only."""
    for what, pod in chart.pods(chart.example(name)).items():
        assert (what, pod_security.violations(pod)) == (what, [])
        for container in (*pod["containers"], *pod.get("initContainers", ())):
            assert container["securityContext"]["readOnlyRootFilesystem"] is True


def test_the_examples_have_pods_of_every_kind() -> None:
    """So that the test above covers them all."""
    runs = {
        what.split()[0] for name in chart.examples() for what in chart.pods(chart.example(name))
    }
    assert runs == {"StatefulSet", "Deployment", "Job", "CronJob", "Pod"}


@pytest.mark.parametrize(
    ("where", "change", "what"),
    [
        ("pod", {"hostNetwork": True}, "hostNetwork"),
        ("pod", {"volumes": [{"name": "node", "hostPath": {"path": "/"}}]}, "hostPath"),
        ("pod", {"initContainers": [{"name": "init"}]}, "init may run as root"),
        ("pod context", {"runAsNonRoot": False, "runAsUser": 0}, "user 0"),
        ("pod context", {"sysctls": [{"name": "kernel.msgmax"}]}, "kernel.msgmax"),
        ("container", {"ports": [{"hostPort": 80}]}, "port of its node"),
        ("container", {"livenessProbe": {"httpGet": {"host": "127.0.0.1"}}}, "another host"),
        ("context", {"privileged": True}, "privileged"),
        ("context", {"allowPrivilegeEscalation": True}, "escalate"),
        ("context", {"capabilities": {"drop": ["NET_RAW"]}}, "capabilities"),
        ("context", {"capabilities": {"drop": ["ALL"], "add": ["SYS_TIME"]}}, "adds"),
        ("context", {"runAsNonRoot": False}, "as root"),
        ("context", {"seccompProfile": {"type": "Unconfined"}}, "Unconfined"),
        ("context", {"appArmorProfile": {"type": "Unconfined"}}, "AppArmor"),
    ],
)
def test_what_restricted_forbids_is_seen(where: str, change: chart.Document, what: str) -> None:
    """Each kind of violation is found in an otherwise good pod."""
    good = chart.pods(chart.example("everything"))["StatefulSet shop-catalog"]
    if where == "pod context":
        change = {"securityContext": {**good["securityContext"], **change}}
    if where in ("container", "context"):
        container = good["containers"][0]
        if where == "context":
            change = {"securityContext": {**container["securityContext"], **change}}
        change = {"containers": [{**container, **change}]}
    if "initContainers" in change:
        good = {**good, "securityContext": {}}
    assert what in "; ".join(pod_security.violations({**good, **change}))


@pytest.mark.parametrize("name", chart.examples())
def test_a_client_can_write_its_report(name: str) -> None:
    """/report and /tmp are writable volumes of the pod and belong to its group."""
    for what, pod in chart.pods(chart.example(name)).items():
        if "client" not in {container["name"] for container in pod["containers"]}:
            continue
        places = {mount["mountPath"]: mount for mount in pod["containers"][0]["volumeMounts"]}
        volumes = {volume["name"]: volume for volume in pod["volumes"]}
        assert pod["securityContext"]["fsGroup"] == pod["securityContext"]["runAsGroup"]
        for path in ("/report", "/tmp"):
            mount = places[path]
            assert (what, path, mount.get("readOnly", False)) == (what, path, False)
            assert "emptyDir" in volumes[mount["name"]]


def test_every_alert_has_a_runbook_and_no_runbook_lacks_its_alert() -> None:
    """The runbooks are in docs/ALERTS.md, and each alert links to its own."""
    text = (ROOT / "docs" / "ALERTS.md").read_text("utf-8")
    runbooks = re.findall(r"(?m)^#+ (Emporium\w+)$", text)
    found = [rule for rule in chart.rules(chart.example("everything")) if "alert" in rule]
    assert set(runbooks) == {alert["alert"] for alert in found}
    for alert in found:
        link = f"https://books.example/alerts#{alert['alert'].lower()}"
        assert alert["annotations"]["runbook_url"] == link


def test_only_counters_are_rated() -> None:
    """The rate of a gauge means nothing, and neither does the value of a counter."""
    rules = [rule["expr"] for rule in chart.rules(chart.example("everything"))]
    for expression in (*promql.of_the_dashboard(), *rules):
        rated = set(re.findall(r"(?:rate|increase)\((\w+)", expression))
        counters = {
            name for name, _ in promql.selectors(expression) if name.endswith(("_total", "_bucket"))
        }
        # The ledger's length does not restart with the process.
        assert rated == counters - {"emporium_ledger_rows_total"}, expression


def test_the_panels_of_the_dashboard_look_at_one_store() -> None:
    """The one that is chosen by namespace and name."""
    own = [("namespace", "=", "$namespace"), ("pod", "=~", "$store-[a-z]+-[0-9]+")]
    for expression in promql.of_the_dashboard():
        for _, matchers in promql.selectors(expression):
            assert matchers[:2] == own
    panels = promql.dashboard()["panels"]
    places = [panel["gridPos"] for panel in panels]
    cells = [
        (x, y)
        for place in places
        for x in range(place["x"], place["x"] + place["w"])
        for y in range(place["y"], place["y"] + place["h"])
    ]
    assert len(cells) == len(set(cells))  # no panel covers another one
    assert max(x for x, _ in cells) < 24
    assert len({panel["id"] for panel in panels}) == len(panels)


def test_alerts_look_at_the_pods_of_their_own_release_alone() -> None:
    """Another store in the namespace neither hides a problem nor causes an alert."""
    own = {f"shop-{role}-0" for role in PORTS}
    others = {f"shop-two-{role}-0" for role in PORTS} | {f"a-{name}" for name in own}
    for alert in chart.rules(chart.example("everything")):
        assert alert["labels"]["store"] == "shop"
        selectors = re.findall(r"emporium_[\w:]+(\{[^}]*\}|)", alert["expr"])
        for selector in selectors:
            assert 'namespace="bookstore"' in selector
            if 'store="shop"' in selector:  # a recorded series
                continue
            pods = re.search(r'pod=~"([^"]*)"', selector)
            assert pods is not None, selector
            assert all(re.fullmatch(pods[1], name) for name in own)
            assert not any(re.fullmatch(pods[1], name) for name in others)
        if "kube_cronjob" in alert["expr"]:
            found = re.findall(r"kube_\w+(\{[^}]*\}|)", alert["expr"])
            assert set(found) == {'{namespace="bookstore",cronjob="shop-backup"}'}
            continue
        if "container_memory" in alert["expr"]:  # has a selector for each role
            roles = "|".join(re.findall(r'pod=~"([^"]*)"', alert["expr"]))
            assert {name for name in (*own, *others) if re.fullmatch(roles, name)} == set(own)
            continue
        claims = re.search(r'persistentvolumeclaim=~"([^"]*)"', alert["expr"])
        assert claims or selectors
        if claims:
            assert re.fullmatch(claims[1], "data-shop-order-0")
            assert not re.fullmatch(claims[1], "data-shop-two-order-0")


def test_the_store_is_never_open_to_faults_by_default() -> None:
    """Open fault routes are for lessons only."""
    assert chart.values()["faults"] is False


def test_the_values_in_the_readme_exist() -> None:
    """Every dotted name in its handwritten part is a value or a group of values."""
    text = (chart.CHART / "README.md.gotmpl").read_text("utf-8")
    known = chart.given_values()
    known |= {name.rpartition(".")[0] for name in known}
    assert set(re.findall(r"`(\w+(?:\.\w+)+)`", text)) - known == set()


def rights(documents: list[chart.Document]) -> dict[str, set[tuple[str, str, int]]]:
    """What each account may do by the rendered roles: verb, resource and how many objects (0: all
    of the namespace)."""
    roles = {role["metadata"]["name"]: role["rules"] for role in chart.of_kind(documents, "Role")}
    return {
        subject["name"]: {
            (verb, resource, len(rule.get("resourceNames", [])))
            for rule in roles[binding["roleRef"]["name"]]
            for resource in rule["resources"]
            for verb in rule["verbs"]
        }
        for binding in chart.of_kind(documents, "RoleBinding")
        for subject in binding["subjects"]
    }


def test_only_jobs_have_rights() -> None:
    """The matrix of `auth can-i`, as far as files say it; `make e2e` asks a real API server."""
    everything = chart.example("everything")
    setup = {("create", "secrets", 1), ("patch", "secrets", 1)}
    assert rights(everything) == {
        "shop-tester": {
            *((verb, "pods", 0) for verb in ("get", "list", "delete")),
            ("get", "pods/log", 0),
            ("patch", "statefulsets/scale", 4),
        },
        "shop-backup": {
            ("get", "statefulsets", 2),
            ("get", "persistentvolumeclaims", 8),
            ("get", "pods/exec", 8),
            ("create", "pods/exec", 8),
        },
    }
    assert rights(chart.example("bookstore")) == {"bookstore-emporium-setup": setup}
    for name in chart.examples():
        documents = chart.example(name)
        assert not chart.of_kind(documents, "ClusterRole", "ClusterRoleBinding")
        allowed = {account for account, found in rights(documents).items() if found}
        with_token = {
            pod["serviceAccountName"]
            for pod in chart.pods(documents).values()
            if pod["automountServiceAccountToken"]
        }
        assert (name, with_token) == (name, allowed)
