"""Builds with buildah: without Docker, a registry, or a network during the build."""

from __future__ import annotations

import os
import re
import shutil
import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

from emporium_images.base import INSTALL, ROOT_FILES, STATUS, base_root
from emporium_images.source import DOCKERFILE, Source, stage
from emporium_images.wheels import pip_wheel, wheels
from emporium_tools.cache import cache_folder, only_one
from emporium_tools.errors import ToolError
from emporium_tools.programs import run

BUILD_S: Final = 1800
PATH: Final = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
LOCK: Final = "buildah"


def buildah(*arguments: str | Path) -> str:
    """Run buildah with its own storage, below the cache folder."""
    storage = cache_folder() / "storage"
    driver = os.environ.get("STORAGE_DRIVER", "overlay")
    printed = run(
        [
            *("nice", "-n", "19", "buildah", "--root", storage / "root"),
            *("--runroot", storage / "run", "--storage-driver", driver),
            *arguments,
        ],
        BUILD_S,
        env={**os.environ, "BUILDAH_ISOLATION": "chroot"},
    )
    return printed.decode()


def build(roles: Sequence[str], source: Source, *, fresh: bool = False) -> dict[str, str]:
    """Build images into the own storage. `fresh` uses no layer of an earlier build. Returns the id
    of each by its name: a hash of its settings and files."""
    if shutil.which("buildah") is None:
        raise ToolError(f"neither Docker nor buildah is available; {INSTALL}")
    with only_one(LOCK):
        base = _base_image()
        return {source.reference(role): _build(role, source, base, fresh=fresh) for role in roles}


def write_layout(ids: Mapping[str, str], layout: Path) -> None:
    """Write built images into an OCI layout, compressed."""
    for name, built in ids.items():
        buildah("push", "--quiet", built, f"oci:{layout}:{name}")


def push(image: str, target: str) -> None:
    """Push a built image under another name. A registry on loopback may do without TLS."""
    is_local = re.match(r"(localhost|127\.[\d.]+)(:\d+)?/", target) is not None
    options = ["--tls-verify=false"] if is_local else []
    buildah("push", "--quiet", *options, image, f"docker://{target}")


def packages_of_base() -> str:
    """dpkg's status file of the base image."""
    return (base_root() / STATUS).read_text("utf-8")


def _base_image() -> str:
    """The name of the base image in buildah's storage, imported if it isn't there."""
    root = base_root()
    name = f"localhost/emporium-{root.name}:1"
    if name in buildah("images", "--format", "{{.Name}}:{{.Tag}}").split():
        return name
    container = buildah("from", "scratch").strip()
    try:
        buildah("add", "--quiet", container, root / ROOT_FILES, "/")
        buildah("config", "--env", PATH, "--env", "LANG=C.UTF-8", "--cmd", "python3", container)
        buildah("commit", "--quiet", "--identity-label=false", "--timestamp=0", container, name)
    finally:
        buildah("rm", container)
    return name


def _build(role: str, source: Source, base: str, *, fresh: bool) -> str:
    wheelhouse = wheels()
    pip = f"python3 /tmp/wheels/{pip_wheel(wheelhouse)}/pip"
    given = {"BASE_IMAGE": base, "PIP": pip, "PIP_ARGS": "--no-index"}
    with tempfile.TemporaryDirectory(prefix="emporium-image-") as name:
        context = Path(name)
        stage(context, source)
        for wheel in wheelhouse.iterdir():
            shutil.copy(wheel, context / "images" / "wheels")
        return buildah(
            *("bud", "--quiet", "--pull-never", "--identity-label=false", "--layers"),
            *(["--no-cache"] if fresh else []),
            # Not the commit's time: layers of earlier commits have to stay the same.
            "--timestamp=0",
            *(f"--build-arg={key}={value}" for key, value in given.items()),
            *("--file", context / DOCKERFILE, "--target", role),
            *("--tag", source.reference(role), context),
        ).split()[-1]
