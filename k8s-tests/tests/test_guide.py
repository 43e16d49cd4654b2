"""The Kubernetes guide leads from its first command to an order in a real sale."""

import os
import re
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Final

import pytest
import yaml  # type: ignore[import-untyped]

from emporium_e2e._s3 import Bucket
from emporium_e2e.client import wait_until
from emporium_e2e.cluster import BUILD_S, ROOT, Cluster
from emporium_e2e.steps import Steps
from emporium_e2e.workload import READY_S, Shop
from emporium_tools.programs import run
from tests.support.processes.terminal import blocks

GUIDE: Final = ROOT / "docs/operating/kubernetes.md"
NAMESPACES: Final = ("shop", "sale")

Shell = Callable[[str], str]
"""Runs commands that must all succeed, and returns their output."""


@pytest.fixture
def stores(cluster: Cluster) -> Iterator[list[Shop]]:
    """The trial and the sale. Their namespaces are removed at the end."""
    made = [Shop(cluster, namespace, f"guide-{namespace}") for namespace in NAMESPACES]
    for store in made:
        if existing := store.kubectl.find("namespace", store.namespace):
            is_ending = "deletionTimestamp" in existing["metadata"]  # that of an earlier test
            assert is_ending, f"the guide needs a cluster without a namespace {store.namespace}"
            store.remove_namespace()
    yield made
    for store in made:
        store.remove_namespace(wait=False)


@pytest.fixture
def checkout(tmp_path: Path) -> Path:
    """Links to the sources, so that the guide's values.yaml does not replace a developer's."""
    directory = tmp_path / "checkout"
    directory.mkdir()
    for each in ROOT.iterdir():
        if each.name != "values.yaml":
            (directory / each.name).symlink_to(each)
    return directory


@pytest.fixture
def shell(cluster: Cluster, checkout: Path) -> Iterator[Shell]:
    """A user's shell in the checkout, with `emporium` installed."""
    with cluster.user_environment() as env:
        env["PATH"] = os.pathsep.join((env["PATH"], str(Path(sys.executable).parent)))
        yield lambda text: run(["sh", "-ec", text], BUILD_S, cwd=checkout, env=env).decode()


def blocks_under(heading: str) -> list[str]:
    """The guide's code blocks between this heading and the next."""
    section = GUIDE.read_text("utf-8").partition(f"# {heading}\n")[2].partition("\n##")[0]
    return [text for _, text in blocks(section)]


@pytest.mark.release
def test_the_real_sale_follows_the_first_installation(
    bucket: Bucket, stores: list[Shop], shell: Shell, checkout: Path, steps: Steps
) -> None:
    """Only the bucket's address and keys are filled in, and test_commands.py runs the
    port-forward, which never ends."""
    trial, sale = stores
    (installing,) = blocks_under("Installing")
    values, commands = blocks_under("A real sale")
    server = bucket.server
    own = yaml.safe_load(values.replace("my-bucket", server.bucket))
    own["archive"]["endpoint"] = server.endpoint
    (checkout / "values.yaml").write_text(yaml.safe_dump(own), "utf-8")
    commands = commands.replace("=KEY_ID", f"={server.environment['AWS_ACCESS_KEY_ID']}")
    commands = commands.replace("=SECRET", f"={server.environment['AWS_SECRET_ACCESS_KEY']}")

    with steps.step("install the guide's trial"), trial.evidence_of_failure():
        shell(re.sub(r"(?m)^.* port-forward .*$", "", installing))
    with steps.step("install the guide's real sale"), sale.evidence_of_failure():
        shell(commands)
        notes = shell(f"helm get notes shop --namespace {sale.namespace}")
        before = bucket.objects("shop/")
        shell(notes.partition("Make a purchase:\n")[2].partition("\n\n")[0])
        assert "sample" in shell(f"emporium orders -n {sale.namespace}")
        wait_until("the archive grows", READY_S, lambda: bucket.objects("shop/") != before)
        shell(f"helm test shop --namespace {sale.namespace}")
    assert "sample" not in shell(f"emporium items -n {trial.namespace}")
