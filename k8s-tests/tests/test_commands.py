"""The README's commands on Kubernetes do what it says, as they are written.

They run in a terminal with a network of its own, where the README's port is free. A tunnel leads
from there to the API server.
"""

import contextlib
import re
import subprocess
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import Final

import pytest

from emporium_e2e._default_job import DEFAULT_JOB_S, DEFAULT_SCENARIOS, passed_in
from emporium_e2e.cluster import CONTEXT, LOAD_IMAGES, ROOT, Cluster
from emporium_e2e.steps import Steps, report
from emporium_e2e.workload import INSTALL_S, Shop
from emporium_tools.programs import end_group, started
from tests.support.processes.terminal import Terminal, blocks, skip_without_namespaces
from tests.support.waiting import eventually

NAMESPACE: Final = "shop"
SERVER: Final = "--output=jsonpath={.clusters[0].cluster.server}"
SELLS_S: Final = 60.0


@pytest.fixture
def store(cluster: Cluster) -> Iterator[Shop]:
    """The release that the commands install. Its namespace is removed at the end."""
    if cluster.kind == CONTEXT:
        pytest.skip("the README's commands do not select a kubeconfig context")
    made = Shop(cluster, NAMESPACE, "readme")
    existing = made.kubectl.find("namespace", NAMESPACE)
    if existing and "deletionTimestamp" in existing["metadata"]:  # that of the previous test
        made.remove_namespace()
    elif existing:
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


def block_with(words: str) -> str:
    """The README's first code block that has these words."""
    found = blocks((ROOT / "README.md").read_text("utf-8"))
    return next(text for _, text in found if words in text)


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


def test_the_readme_does_what_it_says(terminal: Terminal, store: Shop, steps: Steps) -> None:
    """Its shop sells after each deletion, the named replica takes over, and `helm test` passes."""
    load, install = block_with(LOAD_IMAGES).splitlines()
    assert load.partition("#")[0].strip() == LOAD_IMAGES  # which has prepared this cluster
    forward, delete_primary, delete_role, test = block_with("port-forward").splitlines()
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


def test_the_test_job_passes_on_the_readmes_store(
    terminal: Terminal, store: Shop, steps: Steps
) -> None:
    """After the README's deletions, the Job passes every scenario that needs no fault agent, and
    leaves the release as it was. In a second run, a named test fails because its book is sold."""
    with store.evidence_of_failure():
        terminal.run(block_with(LOAD_IMAGES).splitlines()[1], INSTALL_S + SELLS_S)
        terminal.run(block_with("port-forward"), INSTALL_S)
        with steps.step("run `make test-job` on the README's store"):
            output = terminal.run(block_with("make test-job"), DEFAULT_JOB_S)
        report(output)
        assert passed_in(output) == DEFAULT_SCENARIOS
        assert store.helm.revision() == 1
        assert not store.kubectl.items("jobs,roles,rolebindings")
        again = terminal.run('make test-job NAMES="buy retry-storm"; echo status $?', DEFAULT_JOB_S)
        assert passed_in(again) == [13]
        assert "status 0" not in again


@pytest.mark.release
def test_the_readmes_design_passes_the_test_job(terminal: Terminal, store: Shop) -> None:
    """The commands install a design in a namespace of its own."""
    commands = block_with("-f charts/emporium/values-")
    (namespace,) = re.findall(r" -n (\S+)", commands)
    assert not store.kubectl.find("namespace", namespace), f"the namespace {namespace} exists"
    try:
        assert passed_in(terminal.run(commands, INSTALL_S + DEFAULT_JOB_S))
    finally:
        store.kubectl.text("delete", "namespace", namespace, "--ignore-not-found", "--wait=false")
