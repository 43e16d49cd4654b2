"""Docker's Bake understands images/docker-bake.hcl, which builds the images of a release."""

import json
import os
import shutil
import sys

import pytest

from emporium_images.source import ROLES, ROOT
from emporium_tools.programs import run

READ_S = 60
PLATFORMS = ["linux/amd64", "linux/arm64"]
DOCKER = """#!/bin/sh
case "$*" in
  "buildx inspect") echo "$INSPECTED";;
  "buildx create"*) echo temporary;;
  "buildx rm temporary") touch "$0.removed";;
  *--push*) shift; echo "$BUILDX_BUILDER" >"$0.builder"; docker-buildx "$@" --print >"$0.json";;
esac
"""


def test_a_release_has_an_image_of_each_role_for_both_platforms() -> None:
    """No Docker has to run for this."""
    assert shutil.which("docker-buildx"), "docker-buildx isn't installed: make compose-packages"
    file = ROOT / "images" / "docker-bake.hcl"
    found = json.loads(run(["docker-buildx", "bake", "--file", file, "--print"], READ_S))["target"]
    assert {name: (each["target"], each["platforms"]) for name, each in found.items()} == {
        role: (role, PLATFORMS) for role in ROLES
    }


@pytest.mark.parametrize(
    ("inspected", "builder"),
    [
        ("Driver: docker", "temporary"),
        ("Driver: docker\nLabels:\n org.mobyproject.buildkit.worker.snapshotter: overlayfs", ""),
        ("Driver: docker-container", ""),
    ],
    ids=["classic store", "containerd store", "own builder"],
)
def test_a_push_has_both_platforms(tmp_path, inspected, builder):
    """The engine is a fake, and the real Buildx resolves the build."""
    docker = tmp_path / "docker"
    docker.write_text(DOCKER)
    docker.chmod(0o755)
    path = f"{tmp_path}:{os.environ['PATH']}"
    environment = os.environ | {"PATH": path, "INSPECTED": inspected, "BUILDX_BUILDER": ""}
    arguments = ["push", "order", "--tag=7", "--registry=registry.invalid/shop"]
    run([sys.executable, ROOT / "images" / "build.py", *arguments], READ_S, env=environment)
    (target,) = json.loads(docker.with_suffix(".json").read_text())["target"].values()
    assert (target["tags"], target["platforms"]) == (["registry.invalid/shop/order:7"], PLATFORMS)
    assert docker.with_suffix(".builder").read_text().strip() == builder
    assert docker.with_suffix(".removed").exists() == bool(builder)
