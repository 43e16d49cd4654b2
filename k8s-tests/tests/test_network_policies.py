"""The chart's NetworkPolicies isolate the store from an unrelated pod in its own namespace.

Each test first allows all traffic, which shows that only the policies keep the ports closed.
"""

import contextlib
import json
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

import pytest

from emporium_e2e.client import wait_until
from emporium_e2e.cluster import OWN
from emporium_e2e.workload import FRONTEND_PORT, PODS, START_S, STORE, STORE_SELECTOR, Shop

UNRELATED, UNRELATED_PORT = "unrelated", 8080
ENFORCED_S = 30.0
LISTEN = f"""
import socket
server = socket.create_server(("", {UNRELATED_PORT}))
while True:
    server.accept()[0].close()
"""
CONNECT = """
import contextlib, json, socket, sys
from concurrent.futures import ThreadPoolExecutor

def connect(name):
    with contextlib.suppress(OSError), socket.create_connection(tuple(targets[name]), 0.9):
        return name

targets = json.loads(sys.argv[1])
print(*filter(None, ThreadPoolExecutor(len(targets)).map(connect, targets)))
"""

Targets = Mapping[str, tuple[str, int]]


@contextlib.contextmanager
def created(shop: Shop, version: str, kind: str, name: str, spec: dict[str, Any]) -> Iterator[None]:
    """An object that exists during the block."""
    metadata = {"name": name}
    shop.kubectl.apply({"apiVersion": version, "kind": kind, "metadata": metadata, "spec": spec})
    try:
        yield
    finally:
        shop.kubectl.text("delete", kind, name)


def all_allowed(shop: Shop, direction: str) -> contextlib.AbstractContextManager[None]:
    """Allow all `Ingress` or `Egress` traffic of the namespace during the block."""
    spec = {"podSelector": {}, "policyTypes": [direction], direction.lower(): [{}]}
    return created(shop, "networking.k8s.io/v1", "NetworkPolicy", "allow-all", spec)


def expect_reachable(shop: Shop, pod: str, targets: Targets, names: Iterable[str]) -> None:
    """Wait until the pod can connect to exactly the named targets."""
    expected = set(names)

    def reachable() -> set[str]:
        printed = shop.kubectl.execute(pod, "python3", "-c", CONNECT, json.dumps(targets))
        return set(printed.decode().split())

    wait_until(
        f"{pod} reaches exactly {sorted(expected)}",
        ENFORCED_S,
        lambda: reachable() == expected,
        lambda: f"difference: {sorted(reachable() ^ expected)}",
    )


@pytest.fixture(scope="module")
def unrelated_address(shop: Shop) -> Iterator[str]:
    """The address of a running pod without labels."""
    if shop.cluster.kind != OWN:
        pytest.skip("only the local cluster is known to enforce NetworkPolicies")
    frontend = shop.kubectl.get("pod", f"{STORE}-frontend-0")["spec"]
    borrowed = {key: frontend["containers"][0][key] for key in ("image", "securityContext")}
    spec = {
        "containers": [{"name": UNRELATED, "command": ["python3", "-c", LISTEN], **borrowed}],
        "securityContext": frontend["securityContext"],
        "terminationGracePeriodSeconds": 0,
    }

    def status() -> dict[str, Any]:
        return dict(shop.kubectl.get("pod", UNRELATED)["status"])

    with created(shop, "v1", "Pod", UNRELATED, spec):
        wait_until("the unrelated pod is running", START_S, lambda: status()["phase"] == "Running")
        yield status()["podIP"]


@pytest.mark.usefixtures("unrelated_address")
@pytest.mark.ci
def test_an_unrelated_pod_reaches_only_the_public_port(shop: Shop) -> None:
    """The frontends' other ports are closed, as is every port of the cache and the replicas."""
    targets = {"service": (f"{STORE}-frontend", FRONTEND_PORT)}
    for pod in shop.kubectl.items("pods", f"--selector={STORE_SELECTOR}"):
        for port in (each["containerPort"] for each in pod["spec"]["containers"][0]["ports"]):
            targets[f"{pod['metadata']['name']}:{port}"] = (pod["status"]["podIP"], port)
    assert len(targets) == 1 + 3 * sum(PODS.values())  # public, internal and health
    with all_allowed(shop, "Ingress"):
        expect_reachable(shop, UNRELATED, targets, targets)
    public = [f"{STORE}-frontend-{n}:{FRONTEND_PORT}" for n in range(PODS["frontend"])]
    expect_reachable(shop, UNRELATED, targets, ["service", *public])


def test_the_store_cannot_reach_an_unrelated_pod(shop: Shop, unrelated_address: str) -> None:
    """The frontend, which is the exposed role, cannot connect to the API server either."""
    pod = f"{STORE}-frontend-0"
    targets = {UNRELATED: (unrelated_address, UNRELATED_PORT), "api": ("kubernetes.default", 443)}
    with all_allowed(shop, "Egress"):
        expect_reachable(shop, pod, targets, targets)
    expect_reachable(shop, pod, targets, [])
