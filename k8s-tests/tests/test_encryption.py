"""With TLS on, nothing secret crosses the store's ports, and a running store gets there rolling."""

import base64
import gzip
import ssl
import uuid
from collections.abc import Callable
from pathlib import Path

import pytest

from emporium import Client, Order
from emporium.client.addresses import direct_request
from emporium.core.contracts.roles import ROLES
from emporium.core.ops.config.token_files import archive_token
from emporium_e2e._capture import capturing
from emporium_e2e._manifests import RenderedShop
from emporium_e2e._s3 import Bucket
from emporium_e2e.checked_load import HELD_ITEM
from emporium_e2e.checker import LONGEST_GAP_S
from emporium_e2e.client import ASK_S, wait_until
from emporium_e2e.customers import checked_load
from emporium_e2e.fault_agent import ROLL_S
from emporium_e2e.steps import Steps, report
from emporium_e2e.workload import READY_S, RELEASE, STORE, Shop
from emporium_tools.errors import ToolError
from emporium_tools.programs import run
from tests.support.certificates import KEY, Authority
from tests.support.waiting import never

TLS, CLOSED = "tls.existingSecret=tls", "tls.mode=require,tls.plainHttp=false"
HTTPS_PORT = "frontend.service.httpsPort=8443"
ORDER_HEALTH_PORT = 10011
REPLICAS = "--selector=statefulset.kubernetes.io/pod-name"


class Site:
    """A store with an archive, backups and a certificate. Its clients use a node port, because a
    port-forward would bypass the Service and the capture."""

    def __init__(self, shop: Shop, bucket: Bucket, steps: Steps, directory: Path) -> None:
        """Nothing is installed yet."""
        self.shop, self.kubectl, self.bucket, self.steps = shop, shop.kubectl, bucket, steps
        self.authority = Authority(directory / "authority")
        self.node = self.kubectl.items("nodes")[0]["status"]["addresses"][0]["address"]

    def issue(self) -> str:
        """Store and return a new certificate. Its DNS names are only those of the pods."""
        domain = f"{self.shop.namespace}.svc.cluster.local"
        hosts = [f"IP:{self.node}", *(f"DNS:*.{STORE}-{role}-headless.{domain}" for role in ROLES)]
        names = ",".join([*hosts, *(f"URI:emporium:{role}" for role in ROLES)])
        ca = self.authority.ca
        certificate, key = ca.with_name("tls.crt"), ca.with_name("tls.key")
        request = f"openssl req -x509 {KEY} -subj /CN=store -addext subjectAltName={names}".split()
        signer = ("-CA", ca, "-CAkey", ca.with_suffix(".key"))
        run([*request, *signer, "-keyout", key, "-out", certificate], ASK_S)
        files = {"tls.crt": certificate, "tls.key": key, "ca.crt": ca}
        data = {name: path.read_text("ascii") for name, path in files.items()}
        self.kubectl.apply(
            {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "tls"}, "stringData": data}
        )
        return data["tls.crt"]

    def install(self, values: str) -> None:
        """Install the chart, and create the item that the tests sell."""
        name = self.bucket.server.bucket
        self.issue()
        with self.steps.step(f"install with {values}"):
            self.shop.install(
                f"--set=frontend.service.type=NodePort,archive.url=s3://{name}/archive",
                f"--set=archive.replicas=1,backup.enabled=true,backup.s3.bucket={name}",
                f"--set=backup.s3.prefix=backups/,{values}",
                *self.bucket.grant(self.kubectl),
            )
        self.call(self.token("manage"), lambda c: c.create_item(HELD_ITEM, price=100, stock=100))

    def upgrade(self, values: str) -> None:
        """One complete rollout."""
        with self.steps.step(f"upgrade to {values}"):
            self.shop.helm.upgrade(f"--set={values}", wait_s=ROLL_S)

    def token(self, role: str) -> str:
        """A token of the chart's Secret."""
        secret = self.kubectl.get("secret", f"{STORE}-secrets")
        return base64.b64decode(secret["data"][f"{role}-token"]).decode()

    def port(self) -> tuple[str, int]:
        """The scheme and number of the node port; HTTPS if the Service has it."""
        ports = self.kubectl.get("service", f"{STORE}-frontend")["spec"]["ports"]
        return max((each["appProtocol"], each["nodePort"]) for each in ports)

    def call[T](self, token: str, use: Callable[[Client], T]) -> T:
        """Use a new client, in the thread that can reach the nodes."""
        scheme, port = self.port()
        trust = {"ca_file": str(self.authority.ca)} if scheme == "https" else {}
        url = f"{scheme}://{self.node}:{port}"
        with Client(url, token=token, deadline_s=READY_S, direct=True, **trust) as client:
            return self.bucket.thread.submit(use, client).result()

    def wait_for_secrets(self, what: str, condition: Callable[[], bool]) -> None:
        """A changed annotation makes the kubelet update a pod's Secrets without its usual delay.
        The condition must hold repeatedly, since the Service chooses a frontend at random."""
        self.kubectl.text("annotate", "pods", REPLICAS, "--overwrite", f"sync={uuid.uuid4()}")
        frontends = self.kubectl.get("statefulset", f"{STORE}-frontend")["spec"]["replicas"]
        attempts = range(1 if frontends == 1 else 20)
        wait_until(what, READY_S, lambda: all(condition() for _ in attempts))


@pytest.fixture
def site(empty: Shop, bucket: Bucket, steps: Steps, tmp_path: Path) -> Site:
    """In an empty namespace."""
    return Site(empty, bucket, steps, tmp_path)


def exposed_secrets(site: Site) -> dict[str, set[str]]:
    """The ports that carry each secret during a sale, its archiving, a backup and `helm test`."""
    key, customer = uuid.uuid4().hex, uuid.uuid4().hex
    secrets = {role: site.token(role) for role in ("operator", "manage", "sell", "read")}
    secrets |= {"archive": archive_token(secrets["operator"]), "key": key, "customer": customer}

    def archived() -> bool:
        objects = site.bucket.objects("archive/").items()
        return any(customer.encode() in gzip.decompress(v) for k, v in objects if k.endswith(".gz"))

    with site.steps.step("capture the store's ports"), capturing(site.shop) as capture:
        cart = {HELD_ITEM: 1}
        order = site.call(secrets["sell"], lambda c: c.place_order(cart, customer, request_id=key))
        assert isinstance(order, Order), order
        for role in ("operator", "manage", "read"):
            assert site.call(secrets[role], lambda c: c.order(order.number))
        job = f"backup-{order.number}"
        site.kubectl.text("create", "job", job, f"--from=cronjob/{STORE}-backup")
        wait_until("the order is archived", READY_S, archived)
        site.shop.smoke()
        wait_until(
            "a backup succeeds",
            READY_S,
            lambda: "succeeded" in site.kubectl.get("job", job)["status"],
        )
    found = {name: ports for name, text in secrets.items() if (ports := capture.ports_with(text))}
    report(f"captured bytes: {capture.sizes()}; exposed: {found}")
    public = "https" if site.port()[0] == "https" else "public"
    used = {f"frontend/{public}", f"catalog/{public}", "catalog/internal", "order/internal"}
    assert used <= capture.sizes().keys()
    assert "catalog/health" in capture.ports_with("GET /readyz")
    return found


def expect_closed_plain_ports(site: Site) -> None:
    """The processes do not listen, whatever the policies allow."""
    for role, port in {"frontend": 8000, "catalog": 8001, "order": 8011}.items():
        connect = f"import socket; socket.create_connection(('127.0.0.1', {port}))"
        with pytest.raises(ToolError, match="ConnectionRefusedError"):
            site.kubectl.execute(f"{STORE}-{role}-0", "python3", "-c", connect)


def expect_changes_without_a_restart(site: Site) -> None:
    """A certificate is renewed, and of two named tokens one cancels an order and is revoked."""

    def containers() -> list[str]:
        pods = site.kubectl.items("pods", REPLICAS)
        return [pod["status"]["containerStatuses"][0]["containerID"] for pod in pods]

    emporium = site.shop.operate

    def status(token: str) -> int:
        return site.call(token, lambda c: c.attempt("GET", "/v1/events")[0].status)

    def served() -> str:
        return site.bucket.thread.submit(
            ssl.get_server_certificate, address, timeout=ASK_S
        ).result()

    with site.steps.step("renew the certificate, and add and revoke a token"):
        before, address, renewed = containers(), (site.node, site.port()[1]), site.issue()
        ada, bob = (emporium("token", "add", n, "--role=manage").strip() for n in ("ada", "bob"))
        site.wait_for_secrets("both apply", lambda: served() == renewed and status(bob) == 200)
        order = site.call(site.token("sell"), lambda c: c.place_order({HELD_ITEM: 1}))
        assert site.call(ada, lambda c: c.cancel(order.number)).state == "cancelled"
        emporium("token", "revoke", "ada")
        site.wait_for_secrets("the token is rejected", lambda: status(ada) == 401)
        assert status(bob) == status(site.token("manage")) == 200
        audit = emporium("logs", "--audit")
        wanted = {"name=ada", f"order={order.number}", "status=200"}
        assert any(wanted <= set(n.split()) for n in audit.splitlines() if "/cancel" in n), audit
        assert ada not in audit
        assert containers() == before


def expect_stalled_skip(site: Site, revision: int) -> None:
    """The chart cannot reject a rollback from no TLS to `require`. It stops at one replica."""
    first = f"{STORE}-catalog-2"
    old = site.kubectl.get("pod", first)["metadata"]["uid"]

    def replaced() -> bool:
        pod = site.kubectl.get("pod", first)
        states = pod["status"].get("containerStatuses", ())
        return pod["metadata"]["uid"] != old and any(each.get("started") for each in states)

    with site.steps.step(f"skip all steps with a rollback to revision {revision}"):
        site.shop.helm.raw("rollback", RELEASE, str(revision))
        wait_until(f"{first} is replaced", READY_S, replaced)
        never(lambda: first in site.shop.ready_pods(), f"{first} is ready", LONGEST_GAP_S, 1)
        site.shop.helm.rollback(wait_s=ROLL_S)


def test_a_store_with_tls_exposes_no_secret(site: Site) -> None:
    """It is installed with the plain ports closed, and with no more pods than the test needs."""
    site.install(f"{TLS},{CLOSED},{HTTPS_PORT},frontend.replicas=1,cache.mode=frontend")
    with site.shop.evidence_of_failure():
        assert exposed_secrets(site) == {}
        expect_closed_plain_ports(site)
        assert HELD_ITEM in site.shop.operate("items")
        expect_changes_without_a_restart(site)


@pytest.mark.release
def test_a_store_moves_to_tls_under_load(site: Site) -> None:
    """The capture that finds every secret before the move finds none after it."""
    site.install(HTTPS_PORT)
    with site.shop.evidence_of_failure():
        found = exposed_secrets(site)
        assert found.pop("archive") == {"catalog/public"}
        for name in ("key", "customer"):
            assert found.pop(name) >= {"frontend/public", "catalog/internal", "catalog/public"}
        assert found == {n: {"frontend/public"} for n in ("operator", "manage", "sell", "read")}
        with pytest.raises(ToolError, match=r"tls\.mode=accept"):
            site.upgrade(TLS)
        with checked_load(site.shop):
            site.upgrade(f"{TLS},tls.mode=accept")
            site.upgrade("tls.mode=prefer")
        with checked_load(site.shop):  # this one uses HTTPS
            site.upgrade(CLOSED)
        assert exposed_secrets(site) == {}
        expect_closed_plain_ports(site)
        expect_changes_without_a_restart(site)


@pytest.mark.release
def test_sync_jobs_resize_a_group_with_closed_plain_ports(site: Site) -> None:
    """Only HTTPS can carry their changes of the voters."""
    shop = RenderedShop(site.shop.cluster, site.shop.namespace, site.shop.output.name)
    values = f"--set={TLS},{CLOSED},frontend.replicas=1,cache.mode=frontend"
    site.issue()
    with shop.evidence_of_failure():
        for size in (3, 5, 3):
            with site.steps.step(f"sync with {size} order replicas"):
                shop.apply(values, f"--set=order.replicas={size}")
            with shop.kubectl.forward(f"pod/{STORE}-order-0", ORDER_HEALTH_PORT) as url:
                status = direct_request("GET", f"{url}/status", timeout=ASK_S).json()
            assert [replica for replica, _ in status["voters"]] == list(range(size))
        expect_closed_plain_ports(site)


@pytest.mark.release
def test_a_store_can_go_back_from_tls(site: Site) -> None:
    """It also sells during rollbacks that skip steps."""
    shop = site.shop
    site.install(TLS)
    with shop.evidence_of_failure():
        with_tls = shop.helm.revision()
        with checked_load(shop, "--set=tls.existingSecret="):
            site.upgrade("tls.mode=prefer")
            site.upgrade("tls.mode=accept")
            with site.steps.step("skip from accept to require and back"):
                shop.helm.raw("rollback", RELEASE, str(with_tls), "--wait", deadline_s=ROLL_S)
                shop.helm.rollback(wait_s=ROLL_S)
            site.upgrade("tls.existingSecret=")
            expect_stalled_skip(site, with_tls)
