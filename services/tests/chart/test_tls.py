"""The chart's TLS at each step. charts/emporium/tests/tls_test.yaml covers the order of steps."""

import pytest

from tests.support import chart
from tests.support.chart import NAMESPACE, Network, Place, of_kind, render

STORE = "bookstore-emporium"
FRONTEND = f"{STORE}-frontend"
FIRST_FRONTEND = f"{FRONTEND}-0.{FRONTEND}-headless.{NAMESPACE}.svc.cluster.local"
JOBS = "--set=archive.url=s3://books,upgrade.finalize=true,client.job.enabled=true"
OWN, ISSUED = "--set=tls.existingSecret=mine", "--set=tls.certManager.enabled=true"
PROXIES = "--set=ingress.enabled=true,httpRoute.enabled=true,httpRoute.parentRefs[0].name=a"


def mounted(pod):
    """The Secret or ConfigMap and the key of each file of the first container; `*` is all keys."""
    volumes, found = {each["name"]: each for each in pod["volumes"]}, {}
    for mount in pod["containers"][0].get("volumeMounts", ()):
        volume = volumes.get(mount["name"], {})
        for each in volume.get("projected", {"sources": [volume]})["sources"]:
            if source := each.get("secret") or each.get("configMap"):
                for item in source.get("items", [{"key": "*", "path": "*"}]):
                    found[item["path"]] = source.get("name") or source["secretName"], item["key"]
    return found


def clients(documents):
    """The pods that call the store."""
    pods = chart.pods(documents).values()
    found = [pod for pod in pods if pod["containers"][0]["name"] in ("client", "archive")]
    assert len(found) >= 4
    return found


def service_ports(documents, name=FRONTEND):
    """The target of each port of a Service."""
    (service,) = [s for s in of_kind(documents, "Service") if s["metadata"]["name"] == name]
    return {each["port"]: each["targetPort"] for each in service["spec"]["ports"]}


@pytest.mark.parametrize(("source", "secret"), [(OWN, "mine"), (ISSUED, f"{FRONTEND}-tls")])
@pytest.mark.parametrize("mode", ["accept", "prefer", "require"])
def test_clients_get_only_the_ca_and_only_once_every_pod_serves_https(source, secret, mode):
    """During `accept`, some pods still lack the port."""
    documents = render(JOBS, source, f"--set=tls.mode={mode}")
    for pod in chart.pods(of_kind(documents, "StatefulSet")).values():
        assert {"https.crt", "https.key"} <= mounted(pod).keys()
        environment = chart.environment(pod["containers"][0], "")
        assert environment.get("EMPORIUM_TLS_MODE", "require") == mode
    for pod in clients(documents):
        keys = {path: key for path, (name, key) in mounted(pod).items() if name == secret}
        assert keys == ({} if mode == "accept" else {"https-ca.crt": "ca.crt"})


def test_a_trust_bundle_replaces_the_ca_everywhere():
    """It holds both CAs while one replaces the other."""
    documents = render(JOBS, ISSUED, "--set=tls.caConfigMap=trust")
    for pod in (*clients(documents), *chart.pods(of_kind(documents, "StatefulSet")).values()):
        assert [name for name, key in mounted(pod).values() if key in ("ca.crt", "*")] == ["trust"]


@pytest.mark.parametrize(
    ("given", "offsets"),
    [
        ("tls.existingSecret=", {0: "public"}),
        ("tls.mode=accept", {0: "public", 443: "https"}),
        ("tls.plainHttp=false,ports.httpsOffset=500", {500: "https"}),
    ],
)
def test_pods_services_and_policies_have_the_same_ports(given, offsets):
    """Services name their targets, so during a rollout they skip the pods without that port."""
    documents = render(JOBS, OWN, f"--set={given}")
    network = Network(of_kind(documents, "NetworkPolicy"))
    labels = chart.pod_templates(documents)[f"Deployment {STORE}-archive"]["metadata"]["labels"]
    callers = {"frontend": [Place("203.0.113.7")], "catalog": [Place("archive", NAMESPACE, labels)]}
    for role, base in {"frontend": 8000, "cache": 8031, "catalog": 8001, "order": 8011}.items():
        wanted = {base + offset: name for offset, name in offsets.items()}
        opened = {p["containerPort"]: p["name"] for p in chart.containers(documents)[role]["ports"]}
        assert opened == wanted | {base + 1000: "internal", base + 2000: "health"}
        assert service_ports(documents, f"{STORE}-{role}-headless") == opened
        assert service_ports(documents, f"{STORE}-{role}") == wanted
        target = chart.pod_of(documents, role)
        for source in (chart.pod_of(documents, "client"), *callers.get(role, ())):
            for port in (base, base + 443, base + 500):
                assert network.allows(source, target, port) == (port in wanted)


@pytest.mark.parametrize(
    ("service", "ports"),
    [
        ({"type": "LoadBalancer"}, {8000: "public"}),
        ({"port": 8443}, {8443: "public"}),
        ({"type": "LoadBalancer", "httpsPort": 443}, {8000: "public", 443: "https"}),
    ],
)
def test_existing_values_publish_no_new_port_outside_the_cluster(service, ports):
    """A port that is already in use also keeps its meaning."""
    assert service_ports(render(OWN, values={"frontend": {"service": service}})) == ports


def test_finalizing_uses_https():
    """An existing certificate names the pods, but not necessarily the Service."""
    command = chart.pods(render(JOBS, OWN))[f"Job {STORE}-finalize"]["containers"][0]["command"]
    assert [word for word in command if "://" in word] == [f"https://{FIRST_FRONTEND}:8443"]


@pytest.mark.parametrize(("https", "port"), [(False, 8000), (True, 8443)])
def test_proxies_use_https_only_on_request(https, port):
    """Their controller may not support it."""
    documents = render(OWN, PROXIES, values={"tls": {"httpsBackend": https}})
    (ingress,), (route,) = of_kind(documents, "Ingress"), of_kind(documents, "HTTPRoute")
    backend = ingress["spec"]["rules"][0]["http"]["paths"][0]["backend"]["service"]
    assert backend["port"]["number"] == route["spec"]["rules"][0]["backendRefs"][0]["port"] == port
    names = [p["spec"]["validation"]["hostname"] for p in of_kind(documents, "BackendTLSPolicy")]
    assert names == [FIRST_FRONTEND] * https
    assert (FIRST_FRONTEND in ingress["metadata"]["annotations"].values()) == https


def test_the_frontends_certificate_names_its_service_and_the_extra_names():
    """No other role can impersonate the shop."""
    certificates = of_kind(render(ISSUED, "--set=tls.dnsNames={shop.example}"), "Certificate")
    names = {each["metadata"]["name"]: each["spec"].get("dnsNames") for each in certificates}
    assert {FRONTEND, f"{FRONTEND}.{NAMESPACE}.svc", "shop.example"} <= set(names[FRONTEND])
    assert "shop.example" not in names[f"{STORE}-cache"]


def test_the_extra_spec_is_merged_into_each_role_but_not_the_ca():
    """A new key or subject would replace the CA."""
    extra = {
        "commonName": "1e3",
        "duration": None,
        "privateKey": {"algorithm": "RSA", "size": 4096},
    }
    ca, *roles = of_kind(render(ISSUED), "Certificate")
    for each in roles:
        each["spec"]["commonName"] = "1e3"
        each["spec"]["privateKey"] |= extra["privateKey"]
    documents = render(ISSUED, values={"tls": {"certManager": {"extraSpec": extra}}})
    assert of_kind(documents, "Certificate") == [ca, *roles]


@pytest.mark.parametrize(
    "given",
    [
        *("uris={emporium:catalog}", "dnsNames={a}", "usages={any}", "isCA=true", "secretName=a"),
        *("durration=24h", "privateKey=RSA", f"commonName={STORE}-authority"),
    ],
)
def test_the_extra_spec_cannot_change_an_identity(given):
    """Misspelled fields are rejected too."""
    with pytest.raises(ValueError, match=rf"extraSpec\.{given.partition('=')[0]} is "):
        render(ISSUED, f"--set=tls.certManager.extraSpec.{given}")


@pytest.mark.parametrize(
    ("given", "ca", "used"),
    [
        ("tls.mode=accept", {"secret": "mine"}, False),
        ("tls.httpsBackend=true", {"secret": "mine"}, True),
        ("tls.httpsBackend=true,tls.caConfigMap=trust", {"configMap": "trust"}, True),
    ],
)
def test_traefik_gets_the_ca_before_it_uses_https(given, ca, used):
    """A reference to a missing ServersTransport would fail requests."""
    documents = render(OWN, PROXIES, f"--set=ingress.serversTransport=true,{given}")
    (transport,) = of_kind(documents, "ServersTransport")
    assert transport["spec"] == {"serverName": FIRST_FRONTEND, "rootCAs": [ca]}
    reference = f"{NAMESPACE}-{transport['metadata']['name']}@kubernetescrd"
    services = [each["metadata"] for each in of_kind(documents, "Service")]
    users = [each["name"] for each in services if reference in each.get("annotations", {}).values()]
    assert users == [FRONTEND] * used


@pytest.mark.parametrize(
    "given",
    [
        "tls.plainHttp=false,tls.existingSecret=",
        "tls.plainHttp=false,tls.mode=prefer",
        "tls.plainHttp=false,ingress.enabled=true",
        "tls.httpsBackend=true,tls.mode=accept",
        "tls.dnsNames={shop.example}",
        "tls.dnsNames={Shop},tls.existingSecret=,tls.certManager.enabled=true",
        "ports.httpsOffset=1000",
        "frontend.service.httpsPort=8000",
        "frontend.service.httpsPort=null,frontend.service.type=NodePort,tls.plainHttp=false",
    ],
)
def test_a_value_that_cannot_work_is_named(given):
    """Most of these would leave the store unreachable."""
    with pytest.raises(ValueError, match=given.partition("=")[0] + " is "):
        render(OWN, f"--set={given}")
