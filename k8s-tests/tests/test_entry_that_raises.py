"""The procedure of docs/operating/recovery.md for a log entry that crashes every replica."""

from pathlib import Path

import pytest

from emporium import Client, Order
from emporium.lab.scenarios.items import LOAD_ITEMS
from emporium_e2e.client import wait_until
from emporium_e2e.cluster import CONTEXT, ROOT
from emporium_e2e.steps import report
from emporium_e2e.workload import FRONTEND_PORT, READY_S, STORE, Shop
from emporium_tools.errors import ProgramError

BUG = ROOT / "services/tests/support/apply_bug/sitecustomize.py"
CART = {LOAD_ITEMS[0]: 1}


def names_the_entry(shop: Shop, *words: str) -> bool:
    """Whether a command fails because of the entry."""
    try:
        shop.emporium(*words)
    except ProgramError as error:
        report(error.output)
        return "log entry" in error.output and "Traceback" not in error.output
    return False


def test_every_acknowledged_order_is_recovered(
    empty: Shop, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The journals come from the volumes of the stopped group."""
    if empty.cluster.kind == CONTEXT:
        pytest.skip("`emporium pods` would use the current context")
    empty.install("--set=frontend.replicas=1,cache.mode=frontend", *empty.bug_options(BUG))
    monkeypatch.setenv("PYTHONPATH", str(BUG.parent))
    data = f"--data={tmp_path / 'left'}"
    where = (f"--namespace={empty.namespace}", data)
    frontend = (f"pod/{STORE}-frontend-0", FRONTEND_PORT)
    with empty.evidence_of_failure():
        with empty.kubectl.forward(*frontend) as url, Client(url, deadline_s=READY_S) as client:
            sold = [client.place_order(CART, f"customer-{n}") for n in range(10)]
            orders = empty.orders()
            assert not isinstance(client.place_order(CART, "breaks-catalog", deadline_s=5), Order)
            status = ("status", f"--url={url}")
            wait_until("status names the entry", READY_S, lambda: names_the_entry(empty, *status))
        empty.kubectl.text("scale", "statefulset", f"{STORE}-catalog", "--replicas=0")
        report(empty.emporium("pods", "pull", *where))
        assert names_the_entry(empty, "verify", data)
        accept = "--i-accept-losing-acknowledged-purchases"
        report(empty.emporium("group", "force-new", "catalog", data, accept))
        report(empty.emporium("pods", "place", *where, "--i-accept-that-the-store-stops"))
        empty.smoke()
        assert empty.orders() == orders
        with empty.kubectl.forward(*frontend) as url, Client(url, deadline_s=READY_S) as client:
            assert client.place_order(CART, "next").number == sold[-1].number + 1
