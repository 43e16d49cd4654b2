"""`helm uninstall` leaves the claims and the Secret, and a new installation has every order."""

import re

import pytest

from emporium_e2e.client import wait_until
from emporium_e2e.session import RunResult
from emporium_e2e.workload import GONE_S, STORE, Shop

KEPT = re.compile(rf"persistentvolumeclaim/data-{STORE}-(catalog|order)-\d|secret/{STORE}-secrets")
DEFAULT_OBJECTS = {"configmap/kube-root-ca.crt", "serviceaccount/default"}
"""The objects of every namespace."""
SMOKE_POD = f"pod/{STORE}-smoke"
"""Helm does not uninstall hooks, and Helm 3 needs the finished pod for `helm test --logs`."""


@pytest.fixture(scope="module")
def orders(shop: Shop, found: RunResult) -> list[tuple[object, ...]]:
    """All orders, after all scenarios."""
    assert found.verdicts
    return shop.orders()


def left(shop: Shop) -> list[str]:
    """All objects in the namespace, without the default ones and the smoke pod."""
    listed = shop.kubectl.text(
        "api-resources", "--namespaced", "--verbs=list,delete", "--output=name"
    )
    kinds = ",".join(kind for kind in listed.split() if not kind.startswith("events"))
    names = shop.kubectl.text("get", kinds, "--ignore-not-found", "--output=name")
    return sorted(set(names.split()) - DEFAULT_OBJECTS - {SMOKE_POD})


def test_uninstall_leaves_only_the_state(shop: Shop, orders: list[tuple[object, ...]]) -> None:
    """The Secret and the claims of catalog and order stay, and no other object."""
    assert orders
    kept = [name for name in left(shop) if KEPT.fullmatch(name)]
    assert len(kept) >= 7
    shop.helm.uninstall(GONE_S)
    wait_until(
        "only the claims and the Secret are left",
        GONE_S,
        lambda: left(shop) == kept,
        lambda: ", ".join(left(shop)),
    )


def test_a_new_installation_has_every_order(shop: Shop, orders: list[tuple[object, ...]]) -> None:
    """The chart on the old claims gives a healthy store with the same orders."""
    shop.install()
    assert "Phase:          Succeeded" in shop.smoke()
    assert shop.orders() == orders
