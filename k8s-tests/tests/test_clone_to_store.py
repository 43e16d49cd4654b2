"""`make install` turns a fresh clone of HEAD into a store, and upgrades it after a code change."""

from __future__ import annotations

import os
import sys
from pathlib import Path

import pytest

from emporium.client.http_client import Recorded
from emporium.lab.scenarios.items import LOAD_ITEMS, scenario_items
from emporium_e2e.cluster import ASK_S, BUILD_S, CONTEXT, ROOT
from emporium_e2e.workload import OURS, STORE, Shop
from emporium_tools.errors import ProgramError
from emporium_tools.programs import run


@pytest.mark.usefixtures("full")
def test_make_install(empty: Shop, tmp_path: Path) -> None:
    """It repairs a failed installation, rolls the pods only for new code, and keeps the orders and
    values."""
    if empty.cluster.kind == CONTEXT:
        pytest.skip("requires a cluster that can load images")
    clone = tmp_path / "clone"
    run(["git", "clone", "--quiet", ROOT, clone], ASK_S)
    (clone / "items.txt").write_text(scenario_items(), "utf-8")
    (tmp_path / "helm").symlink_to(empty.helm.program)
    path = f"{tmp_path}:{empty.kubectl.program.parent}:{os.environ['PATH']}"
    env = {**empty.kubectl.env, "PATH": path, "PYTHON": os.path.realpath(sys.executable)}

    def install(options: str = "") -> None:
        variables = (f"NAMESPACE={empty.namespace}", f"ARGS={options}", "REGISTRY=", "CONTEXT=")
        run(["make", "install", *variables], BUILD_S, cwd=clone, env=env, show_all=True)

    with empty.evidence_of_failure():
        empty.remove_namespace()
        with pytest.raises(ProgramError):
            install("--set-file items=items.txt --set nodeSelector.absent=label --timeout 10s")
        empty.kubectl.text("label", "namespace", empty.namespace, f"{OURS}=")
        assert empty.pod_uids()
        install("--set nodeSelector.absent=null,frontend.replicas=1")
        assert not (clone / ".venv").exists()
        with empty.open_store() as store:
            assert isinstance(store.buy(LOAD_ITEMS[0]), Recorded)
        orders, before = empty.orders(), empty.pod_uids()

        install("--set upgrade.finalize=true")
        assert empty.pod_uids() == before

        (clone / "services/emporium/order/changed.py").write_text("print('new')\n", "utf-8")
        install()
        assert empty.pod_uids().isdisjoint(before)
        changed = ("python3", "-m", "emporium.order.changed")
        assert empty.kubectl.execute(f"{STORE}-order-0", *changed) == b"new\n"
        assert empty.orders() == orders
        values = empty.helm.values(empty.helm.revision())
        assert (values["frontend"]["replicas"], values["upgrade"]["finalize"]) == (1, False)
