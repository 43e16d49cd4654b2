"""`helm template | kubectl apply`, where the chart cannot look anything up in the cluster."""

from pathlib import Path

import pytest

from emporium.client.http_client import Recorded
from emporium.lab.scenarios.items import LOAD_ITEMS
from emporium_e2e.client import wait_until
from emporium_e2e.steps import Steps
from emporium_e2e.workload import CHART, INSTALL_S, READY_S, RELEASE, STORE, Shop
from emporium_tools.releases import checkout

PODS = {"frontend": 1, "cache": 0, "catalog": 1, "order": 1}
PRIVATE = "--set=private=true"  # so the sync Jobs need their token
OPTIONS = (
    "--skip-tests",
    f"--values={CHART / 'ci' / 'minimal-values.yaml'}",
    "--set=order.persistence.enabled=true",
)


def apply(shop: Shop, *options: str, chart: Path = CHART) -> dict[str, str]:
    """Render and apply the chart, and wait for its Jobs. Returns the Secret's data."""
    options = (*shop.chart_options(), *OPTIONS, *options)
    manifests = shop.helm.raw("template", RELEASE, str(chart), *options)
    shop.kubectl.raw("apply", "--filename=-", stdin=manifests, deadline_s=INSTALL_S)
    wait_until(
        "all Jobs have succeeded",
        READY_S,
        lambda: all(job["status"].get("succeeded") for job in shop.kubectl.items("jobs")),
    )
    return dict(shop.kubectl.get("secret", f"{STORE}-secrets")["data"])


def buy(shop: Shop, key: int) -> None:
    """Retry one purchase until it succeeds."""
    shop.wait_ready(more=PODS)
    with shop.open_store() as store:
        wait_until(
            "a purchase succeeds",
            READY_S,
            lambda: isinstance(store.buy(LOAD_ITEMS[0], request_id=f"apply-{key:016}"), Recorded),
        )


def test_the_secret_survives_repeated_applies(empty: Shop, steps: Steps) -> None:
    """A restarted pod would otherwise read a secret that its peers do not accept."""
    with steps.step("apply the rendered chart repeatedly"), empty.evidence_of_failure():
        secret = apply(empty, PRIVATE)
        buy(empty, 1)
        assert apply(empty, PRIVATE) == secret
        empty.kubectl.text("delete", "jobs", "--all")  # Argo CD reruns hooks at every sync
        assert apply(empty, PRIVATE) == secret
        empty.kubectl.text("delete", "pod", f"{STORE}-order-0")
        buy(empty, 2)
        assert len(empty.orders()) == 2


@pytest.mark.release
def test_a_released_secret_is_kept_and_rotated(empty: Shop) -> None:
    """The chart of 0.1.1 rendered the Secret itself."""
    released = checkout("b93e8d8") / "charts" / "emporium"
    persistent = "--set=catalog.persistence.enabled=true"
    with empty.evidence_of_failure():
        secret = apply(empty, "--show-only=templates/secrets.yaml", chart=released)
        assert apply(empty, persistent).items() >= secret.items()  # it gains the newer tokens
        buy(empty, 1)
        rotated = apply(empty, persistent, "--set=secrets.generation=2,secrets.acceptPrevious=true")
        assert {key for key in secret if rotated[key] != secret[key]} == {"internal"}
        empty.kubectl.text("rollout", "status", "statefulsets", deadline_s=READY_S)
        buy(empty, 2)
        assert len(empty.orders()) == 2
