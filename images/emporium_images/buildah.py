"""Builds with buildah. With mmdebstrap and micromamba, only a cross-build needs a registry."""

import os
import re
import shutil
import sys
import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

from emporium_images._stages import Stage, buildable, default_base, least_used, read_stages
from emporium_images.archive import shared_layers
from emporium_images.base import ROOT_FILES, base_root, can_build
from emporium_images.interpreter import PREFIX, interpreter
from emporium_images.source import DOCKERFILE, ROOT, Source, stage
from emporium_images.wheels import pip_wheel, wheels
from emporium_tools import _parallel, conda_forge
from emporium_tools.cache import cache_folder, only_one
from emporium_tools.errors import ToolError
from emporium_tools.programs import run

BUILD_S: Final = 1800
PATH: Final = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
LOCK: Final = "buildah"
# Not the commit's time: layers of earlier commits have to stay the same.
_STAGE_OPTIONS: Final = (
    "--pull-never",
    "--identity-label=false",
    "--timestamp=0",
    "--layers=false",
)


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
    _require_buildah()
    with only_one(LOCK), tempfile.TemporaryDirectory(prefix="emporium-image-") as name:
        context = Path(name)
        stage(context, source)
        if can_build():
            base, wheelhouse = _base_image(), wheels()
        else:
            (base,) = pull_bases([]).values()
            wheelhouse = None  # the base image's pip downloads the packages
        given = {"BASE_IMAGE": base}
        if wheelhouse:
            pip = f"python3 /tmp/wheels/{pip_wheel(wheelhouse)}/pip"
            given |= {"PIP": pip, "PIP_ARGS": "--no-index"}
            for wheel in wheelhouse.iterdir():
                shutil.copy(wheel, context / "images" / "wheels")
        options = [*_STAGE_OPTIONS, *(f"--build-arg={key}={value}" for key, value in given.items())]
        stored = _stored_images()
        # A pulled base image is given by its ID already.
        stages = read_stages(context, stored.get(base, base), *options)
        built = {} if fresh else stored
        with _parallel.pool() as pool:
            while ready := buildable([stages[role] for role in roles], built):
                ids = pool.map(lambda each: _build(each, options), ready.values())
                built.update(zip(ready, ids, strict=True))
        if old := least_used(stages.values(), stored):
            buildah("rmi", *old)
        return {source.reference(role): built[stages[role].image] for role in roles}


def write_layout(ids: Mapping[str, str], layout: Path) -> None:
    """Write built images into an OCI layout, compressed."""
    with shared_layers(layout) as note_layers:
        for name, built in ids.items():
            buildah("push", "--quiet", built, f"oci:{layout}:{name}")
            note_layers()


def push(image: str, target: str) -> None:
    """Push a built image under another name."""
    buildah("push", "--quiet", *_tls_options(target), image, f"docker://{target}")


def find(image: str) -> None:
    """Raise ToolError unless the image's registry has it. `buildah manifest inspect` would fail for
    an image with a single platform."""
    buildah("pull", "--quiet", "--policy=always", *_tls_options(image), f"docker://{image}")


def native_platform() -> str:
    """The only platform of the locally built base image."""
    _require_buildah()
    return "linux/" + buildah("info", "--format={{.host.arch}}").strip()


def pull_bases(platforms: Sequence[str]) -> dict[str, str]:
    """Pull $BASE_IMAGE or the Dockerfile's base image. Returns its image ID by platform."""
    base = os.environ.get("BASE_IMAGE") or f"docker.io/library/{default_base(ROOT)}"
    print(f"Pulling {base} ...", file=sys.stderr)
    pull = ("pull", "--quiet", "--policy=always", *_tls_options(base))
    inspect = ("inspect", "--type=image", "--format=linux/{{.OCIv1.Architecture}}")
    ids = {}
    for platform in sorted({native_platform(), *platforms}):
        ids[platform] = buildah(*pull, f"--platform={platform}", base).strip()
        if buildah(*inspect, ids[platform]).strip() != platform:
            raise ToolError(f"{base} has no image for {platform}")
    return ids


def publish(
    role: str, source: Source, target: str, platforms: Sequence[str], bases: Mapping[str, str]
) -> None:
    """Build an image for each platform, and push them under one name."""
    native = native_platform()
    with only_one(LOCK), tempfile.TemporaryDirectory(prefix="emporium-image-") as name:
        context = Path(name)
        stage(context, source)
        index = f"localhost/emporium-index:{context.name}"
        buildah("manifest", "create", index)
        try:
            for platform in platforms:
                print(f"Building {role} for {platform} ...", file=sys.stderr)
                buildah(
                    *("bud", "--quiet", "--layers", "--identity-label=false", "--timestamp=0"),
                    *(f"--platform={platform}", f"--manifest={index}", "--pull-never"),
                    # An explicit argument is part of a cached step's key.
                    f"--build-arg=TARGETARCH={platform.removeprefix('linux/')}",
                    f"--build-arg=BUILDARCH={native.removeprefix('linux/')}",
                    # Given a name, buildah 1.28 uses the target's base image for every stage.
                    f"--build-arg=BASE_IMAGE={bases[platform]}",
                    f"--build-arg=BUILD_IMAGE={bases[native]}",
                    *("--file", context / DOCKERFILE, "--target", role, context),
                )
            buildah("manifest", "push", "--all", *_tls_options(target), index, f"docker://{target}")
        finally:
            buildah("manifest", "rm", index)


def write_sboms(roles: Sequence[str], source: Source, directory: Path) -> None:
    """Write ROLE.spdx.json for each image with Syft, the scanner that Bake uses."""
    syft = shutil.which("syft") or conda_forge.provide("syft")
    if syft is None:
        raise ToolError("an SBOM requires Docker with Buildx, Syft, or micromamba to install Syft")
    for role in roles:
        print(f"Scanning {role} ...", file=sys.stderr)
        with tempfile.TemporaryDirectory(prefix="emporium-sbom-") as layout:
            write_layout(build([role], source), Path(layout))
            options = [f"--source-name=emporium-{role}", f"--source-version={source.version}"]
            document = run(
                [syft, "scan", f"oci-dir:{layout}", "--output=spdx-json", *options],
                BUILD_S,
                env=os.environ | {"SYFT_CHECK_FOR_APP_UPDATE": "false"},
            )
        (directory / f"{role}.spdx.json").write_bytes(document)


def _require_buildah() -> None:
    if shutil.which("buildah") is None:
        raise ToolError(
            "neither Docker with Buildx nor buildah is available",
            "start Docker, or install your distribution's package `buildah`",
        )


def _tls_options(image: str) -> list[str]:
    """A registry on loopback does not need TLS."""
    return ["--tls-verify=false"] if re.match(r"(localhost|127\.[\d.]+)(:\d+)?/", image) else []


def _base_image() -> str:
    """The name of the base image in buildah's storage, imported if it isn't there."""
    root, python = base_root(), interpreter()
    name = f"localhost/emporium-{root.name}:{python.name}"
    if name in _stored_images():
        return name
    container = buildah("from", "scratch").strip()
    try:
        buildah("add", "--quiet", container, root / ROOT_FILES, "/")
        buildah("config", "--env", PATH, "--env", "LANG=C.UTF-8", "--cmd", "python3", container)
        buildah("add", "--quiet", "--chown=0:0", container, python, PREFIX)
        buildah("commit", "--quiet", "--identity-label=false", "--timestamp=0", container, name)
    finally:
        buildah("rm", container)
    return name


def _stored_images() -> dict[str, str]:
    """The IDs of the images in buildah's storage, by name."""
    listed = buildah("images", "--no-trunc", "--format={{.Name}}:{{.Tag}} {{.ID}}")
    return {name: id_.removeprefix("sha256:") for name, id_ in map(str.split, listed.splitlines())}


def _build(wanted: Stage, options: Sequence[str]) -> str:
    """Build a stage whose needs are built. Returns its ID."""
    sys.stderr.write(f"Building {wanted.name} ...\n")  # in one piece, unlike print
    with tempfile.TemporaryDirectory(prefix="emporium-stage-") as context:
        wanted.write(Path(context))
        return buildah("bud", "--quiet", *options, "--tag", wanted.image, context).split()[-1]
