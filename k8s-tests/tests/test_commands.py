"""The README's commands on Kubernetes do what it says, as they are written.

They run in a terminal with a network of its own, where the README's port is free. A tunnel leads
from there to the API server.
"""

from __future__ import annotations

import contextlib
import re
import subprocess
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import Final

import pytest

from emporium_e2e.cluster import CONTEXT, LOAD_IMAGES, ROOT, Cluster
from emporium_e2e.settings import Settings
from emporium_e2e.steps import Steps
from emporium_e2e.workload import INSTALL_S, Shop
from emporium_tools.programs import end_group, started
from tests.support.terminal import Terminal, blocks, skip_without_namespaces
from tests.support.waiting import eventually

NAMESPACE: Final = "shop"
SERVER: Final = "--output=jsonpath={.clusters[0].cluster.server}"
SELLS_S: Final = 60.0


@pytest.fixture
def store(cluster: Cluster, settings: Settings) -> Iterator[Shop]:
    """The release that the commands install. Its namespace is removed at the end."""
    if settings.names:
        pytest.skip("NAMES selects scenarios only")
    if cluster.kind == CONTEXT:
        pytest.skip("the README's commands do not select a kubeconfig context")
    made = Shop(cluster, NAMESPACE, "readme")
    if made.kubectl.find("namespace", NAMESPACE):
        pytest.fail(f"the README's commands need a cluster without a namespace {NAMESPACE}")
    yield made
    # Its pods take 20 s to end, and the next store needn't wait for them.
    made.kubectl.text("delete", "namespace", NAMESPACE, "--ignore-not-found", "--wait=false")


@pytest.fixture
def terminal(store: Shop, tmp_path: Path) -> Iterator[Terminal]:
    """In the folder of the sources, with kubectl and helm for the cluster."""
    skip_without_namespaces()
    kubectl = store.kubectl
    port = kubectl.text("config", "view", "--minify", SERVER).rpartition(":")[2]
    tunnel = ("socat", "UNIX-LISTEN:api,fork", f"TCP:127.0.0.1:{port}")
    (tmp_path / "helm").symlink_to(store.helm.program)  # the pinned Helm 4 is named helm4
    quiet = subprocess.DEVNULL
    with (
        started(tunnel, cwd=tmp_path, stdout=quiet, stderr=quiet) as outer,
        contextlib.closing(Terminal(tmp_path, kubectl.program.parent)) as made,
    ):
        made.run(f"socat TCP-LISTEN:{port},bind=127.0.0.1,fork UNIX-CONNECT:api &")
        made.run(f"export KUBECONFIG={kubectl.kubeconfig} PATH={tmp_path}:$PATH")
        made.run("until kubectl version >/dev/null 2>&1; do :; done")
        made.run(f"cd {ROOT}")
        yield made
        end_group(outer)


def answer(terminal: Terminal, url: str) -> str:
    """What the port-forward answers, after its own lines; nothing while it starts."""
    return terminal.run(f"curl -s '{url}'; true")


def leaders(terminal: Terminal, page: str) -> list[str]:
    """The ids of the catalog's leaders, one after the other."""
    history = answer(terminal, f"{page}v1/cluster/history")
    return re.findall(r'"what":"leader","role":"catalog","id":(\d)', history)


def order_pods(store: Shop) -> set[str]:
    """The uids of the role's pods: their successors have the same names."""
    return store.pod_uids("app.kubernetes.io/component=order")


@pytest.mark.acceptance
def test_the_readme_does_what_it_says(terminal: Terminal, store: Shop, steps: Steps) -> None:
    """Its shop sells after each deletion, the named replica takes over, and `helm test` passes."""
    found = [text for _, text in blocks((ROOT / "README.md").read_text("utf-8"))]
    load, install = next(text for text in found if "helm install" in text).splitlines()
    assert load.partition("#")[0].strip() == LOAD_IMAGES  # which has prepared this cluster
    watch = next(text for text in found if "port-forward" in text)
    forward, delete_primary, delete_role, test = watch.splitlines()
    page = forward.partition("# ")[2]
    primary, successor = re.findall(r"catalog-(\d)", delete_primary)

    def sells() -> bool:
        return '"Success"' in answer(terminal, f"{page}buy?item_number=4")

    with steps.step("run the README's commands"), store.evidence_of_failure():
        terminal.run(install, INSTALL_S + SELLS_S)
        terminal.run(forward)
        eventually(lambda: "<html" in answer(terminal, page), "the page answers", SELLS_S)
        led = partial(leaders, terminal, page)
        eventually(lambda: led()[-1:] == [primary], f"catalog-{primary} leads", SELLS_S)
        before = len(led())

        def successors() -> list[str]:
            return [each for each in led()[before:] if each != primary]

        terminal.run(delete_primary)
        assert eventually(successors, "another replica leads", SELLS_S)[0] == successor
        eventually(sells, "the store sells without its primary", SELLS_S)
        before_loss = order_pods(store)
        terminal.run(delete_role)
        eventually(lambda: before_loss.isdisjoint(order_pods(store)), "the role is new", SELLS_S)
        eventually(sells, "the store sells after the loss of a role", SELLS_S)
        terminal.run(test, INSTALL_S)
