"""The documented commands work on real kind, with images that Docker builds.

`make e2e-kind` runs these tests in sandbox.py.
"""

import json
import os
import subprocess
import sys
import urllib.request
from pathlib import Path

import pytest

sys.path.insert(0, str(Path(__file__).resolve().parent.parent))

from emporium_e2e._default_job import DEFAULT_JOB_S, DEFAULT_SCENARIOS, passed_in
from emporium_tools.programs import end_group, started
from tests.support.processes.terminal import blocks
from tests.support.repository import ROOT

READ_AN_ITEM = "curl --fail --silent --show-error http://127.0.0.1:8000/v1/items/4\n"
pytestmark = pytest.mark.timeout(2 * DEFAULT_JOB_S)


@pytest.fixture
def shell(tmp_path):
    """Runs commands in the checkout, and shows and returns their output. Each must succeed."""
    if not os.environ.get("DOCKER_HOST", "").endswith("/kind/docker.sock"):
        pytest.fail("run these tests with `make e2e-kind`, because they delete every kind cluster")
    dropped = ("MAKEFLAGS", "ARGS", "SUITE", "CI")  # kind cannot run every test of CI
    env = {name: value for name, value in os.environ.items() if name not in dropped}

    def run(commands):
        # A file, because a background command would keep a pipe open.
        log = tmp_path / "output"
        script = ["bash", "-exc", f"exec &> >(tee {log})\n{commands}"]
        with started(script, cwd=ROOT, env=env, stdout=1, stderr=subprocess.STDOUT) as process:
            status = process.wait()
            end_group(process)
        assert status == 0, commands
        return log.read_text()

    yield run
    run("kind delete clusters --all")


def order(key):
    """Order a book at the address of `make kind-up`. Returns the order's number."""
    headers = {"Idempotency-Key": key, "Content-Type": "application/json"}
    body = json.dumps({"item": "4", "quantity": 1}).encode()
    request = urllib.request.Request("http://127.0.0.1:8000/v1/orders", body, headers)
    with urllib.request.urlopen(request, timeout=30) as response:  # noqa: S310
        return json.load(response)["number"]


def readme_commands():
    """The code blocks of the README's section on Kubernetes."""
    section = (ROOT / "README.md").read_text().split("\n## Install it on Kubernetes\n")[1]
    found = [text for _, text in blocks(section.split("\n## ")[0])]
    return [text for text in found if "oci://" not in text]


def deletions():
    """The block that starts a port-forward and deletes pods."""
    return next(text for text in readme_commands() if "port-forward" in text)


def test_the_readmes_commands_and_the_test_job(shell):
    """They run in their order, on kind's default cluster, and the port-forward serves."""
    shell("kind create cluster")
    commands = readme_commands()
    commands.insert(commands.index(deletions()) + 1, READ_AN_ITEM)
    output = shell("".join(commands))
    assert "Building with Docker" in output
    bookstore, toy_store = map(passed_in, output.split("+ make test-job")[1:])
    assert bookstore == DEFAULT_SCENARIOS
    assert toy_store


def test_kind_up(shell):
    """Its store sells, suits the README's deletions, and keeps its orders in a second run."""
    shell("make kind-up")
    assert order("my-first-purchase") == 1
    shell(deletions().partition("\n")[2])  # kind-up says to skip the port-forward
    shell("make kind-up")
    assert order("my-second-purchase") == 2
    assert order("my-first-purchase") == 1


def test_quick_e2e(shell):
    """It creates a kind cluster with three workers."""
    assert "cluster type: kind" in shell("make e2e SUITE=ci")
