"""The steps of docs/operating/tls.md, with real cert-manager and Traefik."""

import base64
import re
import shlex
import socket
import ssl
import uuid
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from emporium_e2e._controllers.cert_manager import cert_manager
from emporium_e2e._controllers.process import Fabric
from emporium_e2e._controllers.traefik import traefik
from emporium_e2e._visitors import OK, visiting
from emporium_e2e.client import ASK_S, wait_until
from emporium_e2e.cluster import ROOT
from emporium_e2e.customers import buying
from emporium_e2e.fault_agent import ROLL_S
from emporium_e2e.steps import Steps
from emporium_e2e.workload import GONE_S, PODS, READY_S, RELEASE, STORE, Shop
from emporium_tools.errors import ToolError
from tests.support.certificates import Authority

HTTPS_PORTS = {"frontend": 8443, "cache": 8474, "catalog": 8444, "order": 8454}
ROLE_OF = {f"{STORE}-{role}-{n}": role for role, count in PODS.items() for n in range(count)}
LIGHT = ("--clients=1", "--pause-ms=500")
ACME = {"server": "https://acme.invalid", "privateKeySecretRef": {"name": "account"}}
"""Never contacted: the controllers are built without ACME."""


def documented(pattern: str, page: str = "tls.md") -> str:
    """The only match in a page of the manual."""
    text = (ROOT / "docs" / "operating" / page).read_text("utf-8")
    (found,) = re.findall(pattern, text.replace("\\\n", ""))
    return found


class Site:
    """A store behind Traefik."""

    def __init__(self, shop: Shop, fabric: Fabric, url: str, steps: Steps) -> None:
        """Nothing is installed yet."""
        self.shop, self.kubectl = shop, shop.kubectl
        self.fabric, self.url, self.steps = fabric, url, steps
        self.steps_with_failed_orders: list[str] = []

    def example(self, key: str) -> str:
        """Helm's option for the manual's example of a value."""
        path = self.fabric.directory / f"{key}.yaml"
        path.write_text(documented(rf"```yaml\n([^`]*{key}[^`]*)```"), encoding="utf-8")
        return f"--values={path}"

    def upgrade(self, option: str) -> None:
        """Change values, and wait for any rollout."""
        self.shop.helm.upgrade(option, wait_s=ROLL_S)

    def apply(self, api_version: str, kind: str, name: str, **content: object) -> None:
        """Create or change an object."""
        head = {"apiVersion": api_version, "kind": kind, "metadata": {"name": name}}
        self.kubectl.apply(head | content)

    def secret(self, name: str, key: str) -> str:
        """A value of one of the store's Secrets."""
        return base64.b64decode(self.kubectl.get("secret", f"{STORE}-{name}")["data"][key]).decode()

    def containers(self) -> list[str]:
        """IDs that change with a restart."""
        pods = self.kubectl.items("pods", *ROLE_OF)
        return [pod["status"]["containerStatuses"][0]["containerID"] for pod in pods]

    def served(self, pod: str, ca: str, name: str = "localhost") -> dict[str, object]:
        """A pod's certificate. Raises ToolError unless it is valid for this CA and name."""
        context = ssl.create_default_context(cadata=ca)
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT
        try:
            with (
                self.kubectl.forward(f"pod/{pod}", HTTPS_PORTS[ROLE_OF[pod]]) as url,
                socket.create_connection(("127.0.0.1", urlsplit(url).port), ASK_S) as plain,
                context.wrap_socket(plain, server_hostname=name) as connection,
            ):
                return connection.getpeercert()
        except OSError as error:
            raise ToolError(f"{pod} as {name}: {error}") from error

    def wait_for_pods(self, what: str, condition: Callable[[str], object]) -> None:
        """A changed annotation makes the kubelet update a pod's files without its usual delay."""
        self.kubectl.text("annotate", "pods", *ROLE_OF, "--overwrite", f"sync={uuid.uuid4()}")
        for pod in ROLE_OF:
            wait_until(f"{pod} {what}", READY_S, partial(condition, pod))

    @contextmanager
    def selling(self, step: str) -> Iterator[None]:
        """A step in which every request through Traefik must succeed at its first attempt."""
        with self.steps.step(step), visiting(self.shop, self.url) as visitors:
            yield
        if visitors.orders.keys() != {OK}:
            self.steps_with_failed_orders.append(step)


def install(site: Site) -> None:
    """The page's first command, with its values for Traefik."""
    options = shlex.split(documented(r'make install ARGS="(.*)"'))
    with site.steps.step("install with cert-manager"):
        site.shop.install(*options, site.example("serversTransport"))
        request = partial(site.fabric.request, "GET", f"{site.url}/v1/items")
        wait_until("Traefik gets 200", READY_S, lambda: request().ok, lambda: request().text)


def renew(site: Site, ca: str) -> None:
    """cert-manager's own schedule renews a certificate of 90 days after a minute."""

    def renewed() -> bool:
        certificates = site.kubectl.items("certificates", *(f"{STORE}-{role}" for role in PODS))
        return all(each["status"]["revision"] > 1 for each in certificates)

    before, first = site.containers(), {pod: site.served(pod, ca) for pod in ROLE_OF}
    renew_before = "--set=tls.certManager.extraSpec.renewBefore"
    with site.selling("renew the certificates"):
        site.upgrade(f"{renew_before}=2159h59m")
        wait_until("cert-manager has renewed", READY_S, renewed)
        site.upgrade(f"{renew_before}=null")
        site.wait_for_pods("has a new certificate", lambda pod: site.served(pod, ca) != first[pod])
    assert site.containers() == before


def change_issuer(site: Site, authority: Authority) -> None:
    """The names stay, the example's subject applies, and no pod restarts."""
    site.apply("cert-manager.io/v1", "Issuer", "public", spec={"acme": ACME})
    with pytest.raises(ToolError, match=r"ingress\.tls"):
        site.upgrade("--set=tls.certManager.issuer.name=public")
    before, ca = site.containers(), authority.ca.read_text("ascii")
    key = authority.ca.with_suffix(".key").read_text("ascii")
    site.apply("v1", "Secret", "company", stringData={"tls.crt": ca, "tls.key": key})
    site.apply("cert-manager.io/v1", "Issuer", "company", spec={"ca": {"secretName": "company"}})
    with site.selling("issue from the new CA"):
        site.upgrade(site.example("extraSpec"))
        wait = documented(r"`kubectl --namespace shop (wait .*)`").split()
        site.kubectl.text(*wait, f"--timeout={READY_S:g}s", deadline_s=READY_S + ASK_S)
        assert {site.secret(f"{role}-tls", "ca.crt") for role in PODS} == {ca}
        site.wait_for_pods("has a certificate from the new CA", lambda pod: site.served(pod, ca))
    served = site.served(f"{STORE}-frontend-0", ca, f"{STORE}-frontend.{site.shop.namespace}.svc")
    assert served["subject"] == ((("commonName", documented(r"commonName: ([\w.]+)")),),)
    assert site.containers() == before


def trust_only(site: Site, ca: str) -> None:
    """Open connections are not verified again, so a restart proves that new ones work."""
    read = ("python3", "-c", "print(open('/etc/emporium/tls/ca.crt').read(), end='')")
    with site.selling("remove the old CA"):
        site.apply("v1", "ConfigMap", "trust", data={"ca.crt": ca})
        site.wait_for_pods(
            "has one CA", lambda pod: site.kubectl.execute(pod, *read).decode() == ca
        )
    with site.selling("restart a pod of each role"):
        last = [f"{STORE}-{role}-{count - 1}" for role, count in PODS.items()]
        for pod in last:
            site.kubectl.text("delete", "pod", pod, deadline_s=GONE_S)
        site.shop.wait_ready()
    site.shop.smoke()


def uninstall(site: Site) -> None:
    """The manual's command deletes the six Secrets that stay, and not the user's own."""

    def secrets() -> set[str]:
        return {each["metadata"]["name"] for each in site.kubectl.items("secrets")}

    site.shop.helm.uninstall(GONE_S)
    kept = ("secrets", "authority", *(f"{role}-tls" for role in PODS))
    assert secrets() == {"company", *(f"{STORE}-{name}" for name in kept)}
    command = documented(r"NAMESPACE (delete secret .*)", "kubernetes.md")
    site.kubectl.text(*command.replace("NAME", RELEASE).split())
    assert secrets() == {"company"}


@pytest.mark.release
def test_a_store_sells_while_its_certificates_and_ca_are_replaced(
    fabric: Fabric, empty: Shop, steps: Steps, tmp_path: Path
) -> None:
    """It starts with its own CA, and moves to a company's issuer."""
    with (
        cert_manager(fabric, empty.namespace),
        traefik(fabric, empty.namespace) as url,
        empty.evidence_of_failure(),
    ):
        site, company = Site(empty, fabric, url, steps), Authority(tmp_path / "ca", days=365)
        install(site)
        old, new = site.secret("frontend-tls", "ca.crt"), company.ca.read_text("ascii")
        with buying(empty, *LIGHT):
            renew(site, old)
            with site.selling("trust both CAs"):
                site.apply("v1", "ConfigMap", "trust", data={"ca.crt": old + new})
                site.upgrade("--set=tls.caConfigMap=trust")
        with buying(empty, *LIGHT):  # like every client, it now needs both CAs
            change_issuer(site, company)
            trust_only(site, new)
        assert not site.steps_with_failed_orders
        uninstall(site)
