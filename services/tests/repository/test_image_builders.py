"""The image builders work with Ubuntu's packages."""

import os
import shutil
import tempfile
from pathlib import Path

import pytest
from emporium_images import base, docker
from emporium_images.source import read_source

SNAP_DOCKER = """#!/bin/sh
case $PWD in "$PRIVATE_TMP"/*) exit 1 ;; esac
cp images/docker-bake.hcl "$0.read"
"""


def test_docker_from_a_snap_reads_the_build_context(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A snap cannot see the system's temporary directory."""
    (tmp_path / "docker").write_text(SNAP_DOCKER)
    (tmp_path / "docker").chmod(0o755)
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    monkeypatch.setenv("PRIVATE_TMP", str(tmp_path))
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    docker.publish(["order"], read_source("7"), "registry.invalid/shop", ["linux/amd64"])
    assert (tmp_path / "docker.read").exists()


def test_the_base_image_is_pulled_without_debians_keys(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Ubuntu's mmdebstrap comes without them, and could not verify any package."""
    monkeypatch.setattr(shutil, "which", lambda name: f"/bin/{name}")
    monkeypatch.setattr(base, "KEYRING", tmp_path / "keyring.gpg")
    assert not base.can_build()
    (tmp_path / "keyring.gpg").touch()
    assert base.can_build()
