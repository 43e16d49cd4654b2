"""The store behind a real Ingress controller."""

import pytest

from emporium_e2e._controllers.traefik import traefik
from emporium_e2e._visitors import OK, UNAVAILABLE, order_group_scaled, visiting
from emporium_e2e.client import wait_until
from emporium_e2e.workload import READY_S, STORE
from tests.support.waiting import never

ORDER_PODS = "--selector=app.kubernetes.io/component=order"
FRONTENDS = [f"{STORE}-frontend-{each}" for each in (0, 1)]
STALL_S = 15


def replace(shop, *selection):
    """Delete pods, and wait until their replacements are ready."""

    def pods():
        return {each["metadata"]["uid"]: each for each in shop.kubectl.items("pods", *selection)}

    before = pods()
    shop.kubectl.text("delete", "pod", "--wait=false", *selection)
    wait_until("the pods are gone", READY_S, lambda: before.keys().isdisjoint(pods()))
    names = {each["metadata"]["name"] for each in before.values()}
    wait_until(f"{names} are ready", READY_S, lambda: names <= shop.ready_pods())


@pytest.mark.release
def test_site_survives_outages_and_a_bad_rollout(fabric, empty, steps):
    """No read fails, and an order fails only with the store's own 503."""
    shop = empty
    with traefik(fabric, shop.namespace) as url, shop.evidence_of_failure():
        shop.install("--set=ingress.enabled=true")
        wait_until("Traefik has the route", READY_S, lambda: fabric.request("GET", url).ok)
        with visiting(shop, url) as visitors:
            assert not visitors.orders[UNAVAILABLE], "--wait ended before the store could sell"
            with steps.step("delete all order pods"):
                replace(shop, ORDER_PODS)
                visitors.wait_for_orders(OK)
            with steps.step("replace the frontends in an outage"), order_group_scaled(shop, 1):
                visitors.wait_for_orders(UNAVAILABLE, 2)
                for name in FRONTENDS:
                    replace(shop, f"--field-selector=metadata.name={name}")
        shop.wait_ready()
        with steps.step("roll out frontends with wrong addresses"), visiting(shop, url) as visitors:
            wrong = "EMPORIUM_ORDER=127.0.0.1:1,127.0.0.1:2,127.0.0.1:3"
            shop.kubectl.text("set", "env", f"statefulset/{STORE}-frontend", wrong)

            def has_started():
                pod = shop.kubectl.get("pod", FRONTENDS[1])
                states = pod["status"].get("containerStatuses") or [{}]
                return "127.0.0.1:1" in str(pod["spec"]) and states[0].get("started")

            wait_until("the first new frontend runs", READY_S, has_started)
            never(lambda: FRONTENDS[1] in shop.ready_pods(), "it is ready", STALL_S, 1)
        assert not visitors.orders[UNAVAILABLE]
