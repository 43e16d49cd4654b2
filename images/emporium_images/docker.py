"""Runs Docker Bake on a clean copy of the source. The build is defined in docker-bake.hcl."""

import contextlib
import os
import re
import shutil
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final

from emporium_images._stages import default_base
from emporium_images.source import REGISTRY, ROOT, Source, docker_image_id, scratch_directory, stage
from emporium_tools.cache import cache_folder, key_of
from emporium_tools.errors import ToolError
from emporium_tools.programs import run

BAKE: Final = ("docker", "buildx", "bake", "--file", "images/docker-bake.hcl")
BUILD_S: Final = 1800
ASK_S: Final = 30
_ENGINE_DRIVER: Final = re.compile(r"(?m)^Driver:\s+docker$")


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
    ids = _build_images(roles, source, platform, reuse=False)
    for built, *aliases in map(source.references, roles):
        for alias in aliases:
            run(["docker", "tag", built, alias], ASK_S)
    run(["docker", "save", "--output", target, *names], BUILD_S)
    return {name: ids[role] for role in roles for name in source.references(role)}


def image_ids(roles: Sequence[str], source: Source, platform: str = "") -> dict[str, str]:
    """The IDs that `build` gives the images, by role. Even a cached run of Bake takes seconds, so
    it runs only if the last build had other inputs. The engine may no longer have the images."""
    return _build_images(roles, source, platform, reuse=True)


def _build_images(
    roles: Sequence[str], source: Source, platform: str, *, reuse: bool
) -> dict[str, str]:
    record = cache_folder() / "last-docker-build"
    variables = {"PLATFORMS": platform} if platform else {}
    with _staged(source) as context:
        base = _fixed_base(context)
        files = sorted(path for path in context.rglob("*") if path.is_file())
        names = (str(path.relative_to(context)) for path in files)
        key = key_of(base, platform, *roles, *names, *(path.read_bytes() for path in files))
        last_key, *ids = (record.read_text("utf-8") if record.exists() else "").split("\n")
        if not (reuse and base and platform and key == last_key and len(ids) == len(roles)):
            _bake(context, source, "--load", *roles, **variables)
            inspect = ["docker", "image", "inspect", "--format={{.Id}}"]
            ids = run([*inspect, *map(source.reference, roles)], ASK_S).decode().split()
            record.write_text("\n".join([key, *ids]), "utf-8")
    return dict(zip(roles, ids, strict=True))


def _fixed_base(context: Path) -> str:
    """An identifier of the base image's content, or "" if only a registry knows it."""
    name = os.environ.get("BASE_IMAGE") or default_base(context)
    if "@sha256:" in name:
        return name
    # Other drivers pull the base image even if the engine has one of that name.
    selected = run(["docker", "buildx", "inspect"], ASK_S).decode()
    return docker_image_id(name) if _ENGINE_DRIVER.search(selected) else ""


def publish(roles: Sequence[str], source: Source, registry: str, platforms: Sequence[str]) -> None:
    """Build and push images. Multi-platform images get attestations."""
    variables = {"REGISTRY": registry, "PLATFORMS": ",".join(platforms)}
    tags = [
        f"--set={role}.tags={name}"
        for role in roles
        for name in source.pushed_names(registry, role)
    ]
    with contextlib.ExitStack() as stack:
        if len(platforms) > 1:
            variables |= stack.enter_context(_attesting_builder())
        _bake(stack.enter_context(_staged(source)), source, "--push", *tags, *roles, **variables)


def find(image: str) -> None:
    """Raise ToolError unless the image's registry has it."""
    run(["docker", "buildx", "imagetools", "inspect", "--raw", image], ASK_S)


def write_sboms(roles: Sequence[str], source: Source, directory: Path) -> None:
    """Export each image's SBOM attestation as ROLE.spdx.json."""
    outputs = [f"--set={role}.output=type=local,dest=export/{role}" for role in roles]
    with _attesting_builder() as builder, _staged(source) as context:
        _bake(context, source, *outputs, *roles, **builder)
        for role in roles:
            exported = Path(context, "export", role, "sbom.spdx.json")
            shutil.copyfile(exported, directory / f"{role}.spdx.json")


@contextlib.contextmanager
def _staged(source: Source) -> Iterator[Path]:
    with scratch_directory() as context:
        stage(context, source)
        yield context


def _bake(context: Path, source: Source, *arguments: str, **variables: str) -> None:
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
    run(command, BUILD_S, cwd=context, env=os.environ | defaults | variables, show_all=True)


@contextlib.contextmanager
def _attesting_builder() -> Iterator[dict[str, str]]:
    """Yield the variables for a build with attestations or several platforms. The `docker` driver
    supports these only with the containerd image store; otherwise a temporary builder is used."""
    selected = run(["docker", "buildx", "inspect"], ASK_S).decode()
    if not _ENGINE_DRIVER.search(selected) or "worker.snapshotter" in selected:
        yield {"ATTEST": "true"}
        return
    # The host's network lets the builder reach a registry on localhost.
    options = ["--driver=docker-container", "--driver-opt=network=host"]
    name = run(["docker", "buildx", "create", *options], ASK_S).decode().strip()
    try:
        yield {"ATTEST": "true", "BUILDX_BUILDER": name}
    finally:
        run(["docker", "buildx", "rm", name], BUILD_S)
