"""Debian's Docker engine builds, loads and pushes the images.

The engine and a registry are unpacked into the cache, and keep their state in a temporary
directory. The base image is made locally and contains the wheels, so the build needs no network.
"""

import contextlib
import json
import os
import shutil
import socket
import subprocess
import tempfile
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest

import build
from emporium_images import _docker_substitutes as substitutes
from emporium_images import buildah, docker
from emporium_images.source import ROLES, read_source
from emporium_tools.programs import run
from tests.support.waiting import eventually

COMMAND_S = 300
CONTAINERD = """version = 2
disabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.internal.v1.opt"]
"""
BUILDX = """#!/bin/sh
# The engine has no bridge for RUN steps.
[ "$2" != bake ] || set -- "$@" --file "$DOCKER_CONFIG/offline.hcl"
exec docker-buildx "$@"
"""
PRINT_COMPILED = """import sys
sys.addaudithook(lambda event, details: event == "compile" and print(details[1]))
"""
pytestmark = [
    pytest.mark.timeout(0),
    pytest.mark.skipif(
        os.geteuid() != 0 or not all(map(shutil.which, ("mmdebstrap", "docker-buildx"))),
        reason="requires root, and make compose-packages",
    ),
]


def cli(*words: str | Path) -> str:
    """Run the Docker client."""
    return run(["docker", *words], COMMAND_S).decode()


@contextlib.contextmanager
def daemon(command: str, directory: Path) -> Iterator[None]:
    """Run a server during the block."""
    with subprocess.Popen(command.split(), cwd=directory) as process:
        try:
            yield
        finally:
            process.terminate()


@pytest.fixture(scope="module", autouse=True)
def registry() -> Iterator[str]:
    """Start the engine and a registry, and point the environment at them."""
    if Path("/sys/class/net/docker0").exists():
        pytest.skip("an engine with --bridge=none would delete the installed engine's bridge")
    programs = substitutes.programs()
    with socket.create_server(("127.0.0.1", 0)) as free:
        address = f"127.0.0.1:{free.getsockname()[1]}"
    with contextlib.ExitStack() as stack:
        home = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="docker-")))
        patch = stack.enter_context(pytest.MonkeyPatch.context())
        patch.setenv("PATH", f"{programs}/bin:{programs}/sbin", prepend=":")
        patch.setenv("DOCKER_HOST", f"unix://{home}/docker.sock")
        patch.setenv("DOCKER_CONFIG", str(home))
        patch.setenv("BASE_IMAGE", f"{address}/python")
        (home / "config.json").write_text("{}")
        (home / "cli-plugins").mkdir()
        (home / "cli-plugins/docker-buildx").write_text(BUILDX)
        (home / "cli-plugins/docker-buildx").chmod(0o755)
        offline = (f'target "{role}" {{ network = "none" }}\n' for role in ROLES)
        (home / "offline.hcl").write_text("".join(offline))
        (home / "containerd.toml").write_text(CONTAINERD)
        (home / "daemon.json").write_text(json.dumps({"deprecated-key-path": f"{home}/key.json"}))
        (home / "registry.yml").write_text(
            f"version: 0.1\nhttp: {{addr: '{address}'}}\n"
            f"storage: {{filesystem: {{rootdirectory: {home}/registry}}}}\n"
        )
        containerd = (
            f"containerd -c containerd.toml -a {home}/c.sock --root {home}/c --state {home}/s"
        )
        dockerd = (
            f"dockerd --config-file=daemon.json --host=unix://{home}/docker.sock"
            f" --containerd={home}/c.sock --data-root={home}/data --exec-root={home}/exec"
            f" --pidfile={home}/pid --iptables=false --ip-forward=false --bridge=none"
        )
        for command in ("docker-registry serve registry.yml", containerd, dockerd):
            stack.enter_context(daemon(command, home))
        eventually(docker.answers, "Docker answers", 60)
        substitutes.build_base(home / "base", os.environ["BASE_IMAGE"])
        yield address


def assert_runs(image: str, role: str) -> None:
    """The image's user can import the role's program, and Python compiles no file for that."""
    module = "lab.scenarios.job" if role == "client" else f"http.serve, emporium.roles.{role}"
    compiled = python_in(image, f"{PRINT_COMPILED}import emporium.{module}").split()
    assert [name for name in compiled if name.endswith(".py")] == []


def python_in(image: str, program: str) -> str:
    """The output of a program in a read-only container."""
    options = ("--rm", "--read-only", "--network=none", "--entrypoint=python3")
    return cli("run", *options, image, "-c", program)


def derive(name: str, parent: str, command: str) -> None:
    """Build an image with one more step."""
    steps = f"FROM {parent}\nUSER 0\nRUN {command}\n".encode()
    run(["docker", "buildx", "build", "--network=none", "--tag", name, "-"], COMMAND_S, stdin=steps)


def test_an_archive_has_working_images(tmp_path):
    """This is the build of `make install` for a local cluster."""
    source, archive = replace(read_source("saved"), second_tag="plain"), tmp_path / "images.tar"
    cli("rmi", *build.build(ROLES, source, archive, buildah.native_platform()))
    cli("load", "--input", archive)
    for role in ROLES:
        for tag in ("saved", "plain"):
            assert_runs(f"localhost/emporium/{role}:{tag}", role)


def test_bytecode_is_used_only_with_its_own_source(tmp_path):
    """The standard library of a cross-build's base, or of a derived image, may differ."""
    build.build(["cache"], read_source("parent"), tmp_path / "images.tar")
    change = "echo 'CHANGED = 1' >>$(python3 -c 'import shlex; print(shlex.__file__)')"
    derive("derived", "localhost/emporium/cache:parent", change)
    assert python_in("derived", "import shlex; print(shlex.CHANGED)") == "1\n"


def test_a_pushed_image_can_be_pulled(registry):
    """This is the build of `make install REGISTRY=...`."""
    build.push(["order"], read_source("pushed"), f"{registry}/shop", [buildah.native_platform()])
    image = f"{registry}/shop/order:pushed"
    cli("rmi", image)
    assert_runs(image, "order")


@pytest.mark.parametrize("system", ["debian", "fedora"])
def test_docker_loads_an_archive_from_buildah(tmp_path, monkeypatch, system):
    """A minikube node runs Docker even if its host does not. Fedora has no mmdebstrap."""
    monkeypatch.setattr(docker, "answers", lambda: False)
    if system == "fedora":
        cli("push", os.environ["BASE_IMAGE"])
        which = shutil.which
        monkeypatch.setattr(shutil, "which", lambda n: None if n == "mmdebstrap" else which(n))
    source = replace(read_source(system), second_tag=f"{system}-plain")
    build.build(["cache"], source, tmp_path / "images.tar")
    cli("load", "--input", tmp_path / "images.tar")
    for tag in (system, f"{system}-plain"):
        assert_runs(f"localhost/emporium/cache:{tag}", "cache")
