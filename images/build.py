#!/usr/bin/env python3
"""Build and publish the container images.

Docker Bake builds them if available. Otherwise buildah does, on a base image that mmdebstrap makes
from the machine's Debian sources, with Python from conda-forge. Base image and wheels are kept in
the user's cache folder. Without mmdebstrap, buildah pulls the Dockerfile's base image.
"""

from __future__ import annotations

import argparse
import json
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import Final

if sys.version_info < (3, 15):  # make takes the machine's own python3
    sys.exit("images: Python 3.15 or newer is required; use make images PYTHON=/path/to/python3")

sys.dont_write_bytecode = True
HERE: Final = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE), str(HERE.parent / "services")]

from emporium_images import archive, base, buildah, docker  # noqa: E402 - the folders come first
from emporium_images.source import LABEL, PLATFORMS, ROLES, ROOT, Source, read_source  # noqa: E402
from emporium_tools import signals  # noqa: E402
from emporium_tools.errors import ToolError  # noqa: E402

ARCHIVE: Final = ROOT / "output" / "images" / "emporium.tar"
MAX_IMAGE_BYTES: Final = 145_000_000
"""The limit of an unpacked service image on the project's own base, 10 MB of it for OpenTelemetry,
17 MB for uvloop and httptools, and 3 MB for python-calamine; the client's may be larger.
"""
CLONE_S: Final = 300


def build(roles: Sequence[str], source: Source, target: Path, platform: str = "") -> dict[str, str]:
    """Build images into an archive, by default for the builder's platform, and write their digests
    beside it. Returns the digests by name. Raises ToolError."""
    target.parent.mkdir(parents=True, exist_ok=True)
    if docker.answers():
        print("Building with Docker", file=sys.stderr)
        found = docker.build(roles, source, target, platform)
    elif platform and platform != buildah.native_platform():
        raise ToolError(
            f"an image archive for {platform} requires Docker with Buildx on this machine",
            "start Docker, or set REGISTRY to push the images",
        )
    else:
        print("Building with buildah because Docker with Buildx is not available", file=sys.stderr)
        found = _build_here(roles, source, target)
    _digests(target).write_text(json.dumps(found, indent=1, sort_keys=True) + "\n", "utf-8")
    for name, digest in found.items():
        print(f"{name}  {digest}")
    print(f"Wrote {target}")
    return found


def image_ids(roles: Sequence[str], source: Source, platform: str = "") -> dict[str, str]:
    """The IDs, by role, that `build` would give the images; empty if it cannot build them. It
    builds only what the cache lacks, and writes no archive. Raises ToolError."""
    if docker.answers():
        return docker.image_ids(roles, source, platform)
    if platform and platform != buildah.native_platform():
        return {}
    ids = buildah.build(roles, source)
    return {role: f"sha256:{ids[source.reference(role)]}" for role in roles}


def _digests(archive_path: Path) -> Path:
    """The file with the digests of an archive."""
    return archive_path.with_suffix(".digests.json")


def _build_here(roles: Sequence[str], source: Source, target: Path) -> dict[str, str]:
    with tempfile.TemporaryDirectory(prefix="layout-", dir=target.parent) as name:
        layout = Path(name) / "layout"
        found = _layout(roles, source, layout)
        for reference, digest in found.items():
            size = archive.unpacked_bytes(layout, digest)
            print(f"{reference}: {size / 1e6:.1f} MB unpacked", file=sys.stderr)
            if size > MAX_IMAGE_BYTES and "/client:" not in reference and base.can_build():
                raise ToolError(
                    f"{reference} exceeds the size limit of {MAX_IMAGE_BYTES / 1e6:.0f} MB"
                )
        archive.add_names(layout, {source.reference(r): source.references(r) for r in roles})
        archive.write_archive(layout, target)
        return archive.manifests(layout)


def _layout(roles: Sequence[str], source: Source, layout: Path) -> dict[str, str]:
    """Build with buildah. Raises ToolError when the labels are those of an earlier, cached
    build."""
    buildah.write_layout(buildah.build(roles, source), layout)
    found = archive.manifests(layout)
    for reference, digest in found.items():
        labels = archive.labels(layout, digest)
        for name in ("version", "revision", "source", "created"):
            expected, actual = source.labels.get(LABEL + name), labels.get(LABEL + name)
            if expected != actual:
                raise ToolError(f"{reference}: label {name} is {actual}, expected {expected}")
    return found


def write_sboms(roles: Sequence[str], source: Source) -> None:
    """Write the packages of each image beside the archive. Raises ToolError."""
    ARCHIVE.parent.mkdir(parents=True, exist_ok=True)
    (docker if docker.answers() else buildah).write_sboms(roles, source, ARCHIVE.parent)
    for role in roles:
        print(ARCHIVE.with_name(f"{role}.spdx.json").relative_to(ROOT))


def push(
    roles: Sequence[str], source: Source, registry: str, platforms: Sequence[str] = ()
) -> None:
    """Build images and push them to REGISTRY/ROLE:TAG, by default for all PLATFORMS. Raises
    ToolError."""
    targets = {name: role for role in roles for name in source.pushed_names(registry, role)}
    if docker.answers():
        pushed = platforms or PLATFORMS
        docker.publish(roles, source, registry, pushed)
    else:
        pushed = _push_with_buildah(targets, source, platforms)
    print(*targets, sep="\n", flush=True)
    print(f"Pushed for {' and '.join(pushed)}", file=sys.stderr)
    for platform in set(platforms or PLATFORMS) - set(pushed):
        print(
            f"WARNING: these images do not run on {platform}, because the base image could not be"
            " pulled. Set BASE_IMAGE to a reachable multi-platform image with Python 3.15 or"
            " newer.",
            file=sys.stderr,
        )


def is_pushed(image: str) -> bool:
    """Whether a registry is known to have an image."""
    try:
        (docker.find if docker.answers() else buildah.find)(image)
    except ToolError:
        return False
    return True


def _push_with_buildah(
    targets: dict[str, str], source: Source, platforms: Sequence[str]
) -> Sequence[str]:
    """Returns the pushed platforms. Unless others were requested, a machine that cannot pull the
    base image pushes for its own platform."""
    native = [buildah.native_platform()]
    if list(platforms) != native:
        try:
            bases = buildah.pull_bases(platforms or PLATFORMS)
        except ToolError as error:
            if platforms:
                raise
            print(f"images: {error}", file=sys.stderr)
        else:
            for target, role in targets.items():
                buildah.publish(role, source, target, platforms or PLATFORMS, bases)
            return platforms or PLATFORMS
    for target, role in targets.items():
        buildah.push(buildah.build([role], source)[source.reference(role)], target)
    return native


def compare_clones(roles: Sequence[str]) -> None:
    """Build the last commit from two clones: one with cached layers; one without any, in another
    folder, with a stricter umask. Raises ToolError unless each image has the same digest."""
    if docker.answers():
        raise ToolError(
            "Docker builds depend on an external base image, so they cannot be compared",
            "stop Docker, to build with buildah",
        )
    with tempfile.TemporaryDirectory(prefix="emporium-clones-") as name:
        one, other = Path(name) / "one", Path(name) / "the" / "other"
        cached = _digests_of_clone(ROOT, one, roles)
        # A clone of the first clone: this checkout may have a new commit by now.
        fresh = _digests_of_clone(one, other, roles, "--fresh", umask=0o077)
    for reference, digest in cached.items():
        print(f"{reference}  {digest}")
    if cached != fresh:
        raise ToolError(f"the build is not reproducible; the second clone produced {fresh}")
    print("Both clones produced identical images.")


def _digests_of_clone(
    origin: Path, clone: Path, roles: Sequence[str], *options: str, umask: int = 0o022
) -> dict[str, str]:
    """Clone, and build there with the clone's own builder."""
    command = ["git", "clone", "--quiet", "--no-hardlinks", str(origin), str(clone)]
    subprocess.run(command, check=True, timeout=CLONE_S, umask=umask)
    command = [sys.executable, str(clone / "images" / "build.py"), "digests", *roles, *options]
    done = subprocess.run(command, check=False, stdout=subprocess.PIPE, text=True, umask=umask)
    if done.returncode:
        raise ToolError("the build failed in a clone of HEAD; see the output above")
    return dict(json.loads(done.stdout))


def print_digests(roles: Sequence[str], source: Source, *, fresh: bool) -> None:
    """Build without an archive, and print the images' ids as JSON."""
    print(json.dumps(buildah.build(roles, source, fresh=fresh)))


def parse_platforms(text: str) -> list[str]:
    """The value of --platforms. Raises ArgumentTypeError."""
    platforms = set(text.replace(",", " ").split())
    if unknown := platforms - set(PLATFORMS):
        raise argparse.ArgumentTypeError(
            f"unknown platform {min(unknown)}; allowed: {', '.join(PLATFORMS)}"
        )
    return sorted(platforms)


def read_arguments(arguments: Sequence[str]) -> argparse.Namespace:
    """The parsed command line, with default roles. Ends the program when it is invalid."""
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    verbs = ("build", "push", "sbom", "compare", "digests")
    parser.add_argument(
        "verb",
        choices=verbs,
        help="build: write an image archive; push: build and upload the images; sbom: write SPDX"
        " files; compare: check that the build is reproducible; digests: print the image IDs",
    )
    parser.add_argument("roles", nargs="*", help=f"Roles to process (default: {' '.join(ROLES)}).")
    parser.add_argument(
        "--tag", default="", help="Image tag (default: the version in pyproject.toml)."
    )
    parser.add_argument(
        "--output",
        type=Path,
        default=ARCHIVE,
        help="Archive to write (default: output/images/emporium.tar).",
    )
    parser.add_argument(
        "--registry",
        default="",
        help="Destination such as registry.example/shop (required for push).",
    )
    parser.add_argument(
        "--platforms",
        type=parse_platforms,
        default=[],
        help=f"Platforms to push (default: {','.join(PLATFORMS)}).",
    )
    parser.add_argument(
        "--fresh",
        action="store_true",
        help="Ignore cached layers in the digests command (default: off).",
    )
    parser.add_argument(
        "--next-message-version",
        action="store_true",
        help="Increment the message version, for upgrade tests only (default: off).",
    )
    given = parser.parse_intermixed_args(arguments)
    if given.next_message_version and given.output.absolute() == ARCHIVE:
        parser.error("--next-message-version requires a non-default --output")
    services = [role for role in ROLES if role != "client"]
    if given.verb == "push" and "/" not in given.registry:
        parser.error(
            f"--registry must be HOST/PATH, such as registry.example/shop, not {given.registry!r}"
        )
    given.roles = given.roles or (services if given.next_message_version else list(ROLES))
    if unknown := set(given.roles) - set(ROLES):
        parser.error(f"unknown role {', '.join(sorted(unknown))}; allowed: {', '.join(ROLES)}")
    if given.platforms and given.verb != "push":
        parser.error("--platforms applies only to push")
    return given


def main(arguments: Sequence[str]) -> int:
    """The command line. Returns 0, 1 after an error, or 130 after an interrupt."""
    given = read_arguments(arguments)
    try:
        source = read_source(given.tag, next_message_version=given.next_message_version)
        match given.verb:
            case "build":
                build(given.roles, source, given.output.absolute())
            case "push":
                push(given.roles, source, given.registry.rstrip("/"), given.platforms)
            case "sbom":
                write_sboms(given.roles, source)
            case "compare":
                compare_clones(given.roles)
            case _:
                print_digests(given.roles, source, fresh=given.fresh)
    except ToolError as error:
        print(f"images: {error}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        print("images: interrupted", file=sys.stderr)
        return 130
    return 0


if __name__ == "__main__":
    signals.unwind()
    sys.exit(main(sys.argv[1:]))
