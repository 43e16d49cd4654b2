"""Runs Docker Bake on a clean copy of the source. The build is defined in docker-bake.hcl."""

from __future__ import annotations

import contextlib
import os
import re
import shutil
import sys
import tempfile
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final

from emporium_images.source import REGISTRY, ROOT, Source, stage
from emporium_tools.errors import ToolError
from emporium_tools.programs import run

BAKE: Final = ("docker", "buildx", "bake", "--file", "images/docker-bake.hcl")
BUILD_S: Final = 1800
ASK_S: Final = 30


def answers() -> bool:
    """Whether Docker is running and has a Buildx that can read the Bake file."""
    try:
        run(["docker", "info"], ASK_S)
    except ToolError:
        return False
    try:
        run([*BAKE, "--print"], ASK_S, cwd=ROOT)
    except ToolError as error:
        print(f"Docker cannot run Bake; install or upgrade Buildx: {error}", file=sys.stderr)
        return False
    return True


def build(roles: Sequence[str], source: Source, target: Path, platform: str = "") -> dict[str, str]:
    """Build images for one platform and save them in one archive. Returns their IDs."""
    names = [name for role in roles for name in source.references(role)]
    variables = {"PLATFORMS": platform} if platform else {}
    with tempfile.TemporaryDirectory(prefix="emporium-image-") as context:
        _bake(context, source, "--load", *roles, **variables)
    if source.second_tag:
        for role in roles:
            run(["docker", "tag", *source.references(role)], ASK_S)
    run(["docker", "save", "--output", target, *names], BUILD_S)
    ids = run(["docker", "image", "inspect", "--format={{.Id}}", *names], ASK_S)
    return dict(zip(names, ids.decode().split(), strict=True))


def publish(roles: Sequence[str], source: Source, registry: str, platforms: Sequence[str]) -> None:
    """Build and push images. Multi-platform images get attestations."""
    variables = {"REGISTRY": registry, "PLATFORMS": ",".join(platforms)}
    with contextlib.ExitStack() as stack:
        if len(platforms) > 1:
            variables |= stack.enter_context(_attesting_builder())
        context = stack.enter_context(tempfile.TemporaryDirectory(prefix="emporium-image-"))
        _bake(context, source, "--push", *roles, **variables)


def write_sboms(roles: Sequence[str], source: Source, directory: Path) -> None:
    """Export each image's SBOM attestation as ROLE.spdx.json."""
    outputs = [f"--set={role}.output=type=local,dest=export/{role}" for role in roles]
    with (
        _attesting_builder() as builder,
        tempfile.TemporaryDirectory(prefix="emporium-image-") as context,
    ):
        _bake(context, source, *outputs, *roles, **builder)
        for role in roles:
            exported = Path(context, "export", role, "sbom.spdx.json")
            shutil.copyfile(exported, directory / f"{role}.spdx.json")


def _bake(context: str, source: Source, *arguments: str, **variables: str) -> None:
    stage(Path(context), source)
    defaults = {
        "REGISTRY": REGISTRY,
        "VERSION": source.version,
        "REVISION": source.revision,
        "SOURCE": source.url,
        "SOURCE_DATE_EPOCH": str(source.timestamp),
        "PLATFORMS": os.environ.get("DOCKER_DEFAULT_PLATFORM", ""),
        "ATTEST": "false",
        # Provenance has timestamps, so each build would get a new digest.
        "BUILDX_NO_DEFAULT_ATTESTATIONS": "1",
    }
    command = [*BAKE, "--progress=plain", *arguments]
    run(command, BUILD_S, cwd=Path(context), env=os.environ | defaults | variables, show_all=True)


@contextlib.contextmanager
def _attesting_builder() -> Iterator[dict[str, str]]:
    """Yield the variables for a build with attestations or several platforms. The `docker` driver
    supports these only with the containerd image store; otherwise a temporary builder is used."""
    selected = run(["docker", "buildx", "inspect"], ASK_S).decode()
    if not re.search(r"(?m)^Driver:\s+docker$", selected) or "worker.snapshotter" in selected:
        yield {"ATTEST": "true"}
        return
    # The host's network lets the builder reach a registry on localhost.
    options = ["--driver=docker-container", "--driver-opt=network=host"]
    name = run(["docker", "buildx", "create", *options], ASK_S).decode().strip()
    try:
        yield {"ATTEST": "true", "BUILDX_BUILDER": name}
    finally:
        run(["docker", "buildx", "rm", name], BUILD_S)
