#!/usr/bin/env python3
"""Tag a release, build its files and publish its chart.

    images/release.py version 0.2.0 [--url https://…]   one version everywhere, a commit and its tag
    images/release.py check v0.2.0                      fail unless every file has the tag's version
    images/release.py files [--registry REGISTRY]       output/release/: package, sources, chart
    images/release.py push REGISTRY                     the chart, beside the images

The address of the sources stands in pyproject.toml alone, under [project.urls]. Package, images and
chart take it from there, and so does the README's command that installs the published chart.
"""

import argparse
import gzip
import hashlib
import io
import json
import os
import re
import shutil
import sys
import tarfile
import tempfile
import time
from base64 import b64encode
from collections.abc import Sequence
from pathlib import Path
from typing import Final

sys.dont_write_bytecode = True
HERE: Final = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE), str(HERE.parent / "services")]

from emporium_images.source import ROLES, ROOT, Source, read_source  # noqa: E402 - folders first
from emporium_tools.built import built_tool  # noqa: E402
from emporium_tools.errors import ToolError  # noqa: E402
from emporium_tools.programs import run  # noqa: E402

VERSION: Final = re.compile(r"(0|[1-9]\d*)\.(0|[1-9]\d*)\.(0|[1-9]\d*)")
PLACES: Final = {
    "pyproject.toml": r'(?m)^version = "(.*)"$',
    "services/emporium/core/ops/version.py": r'(?m)^VERSION: Final = "(.*)"$',
    "charts/emporium/Chart.yaml": r'(?m)^(?:v|appV)ersion: "?([^"\s]+)',
    "images/docker-bake.hcl": r'variable "VERSION" \{\s+default = "(.*)"',
    "images/compose.https.yaml": r"\$\{VERSION:-(.*?)\}",
    "images/compose.yaml": r"\$\{VERSION:-(.*?)\}",
}
"""Where the version stands: an image has no pyproject.toml, and Docker's files can't ask it."""
CHANGES: Final = Path("docs/CHANGELOG.md")
UNRELEASED: Final = "## Unreleased\n"
TARGET: Final = ROOT / "output" / "release"
CHARTS: Final = TARGET / "chart"
LINK: Final = re.compile(r"\]\((?!https?:|#)([^)\s]+)\)")
_GITHUB: Final = re.compile(r"(?i)https://(?:www\.)?github\.com/([^/]+/[^/]+?)(?:\.git)?/?")
_LOCAL_INSTALL: Final = re.compile(
    r"(?m)^(helm install shop charts/emporium .*\n(?:.*\n)*?```\n\n)(?:.*`helm install .*oci://.*\n\n)?"
)
"""The README's first installation to the end of its code block, and any published chart's line."""
RUN_S: Final = 600
TOOLS_S: Final = 3600  # Helm is built once


def set_version(version: str, url: str) -> None:
    """Write the version everywhere, commit and tag. After an error nothing is changed. Raises
    ToolError."""
    current = read_source().version
    if not VERSION.fullmatch(version) or _numbers(version) < _numbers(current):
        raise ToolError(
            f"version must be MAJOR.MINOR.PATCH and at least {current}, not {version!r}"
        )
    if _git("tag", "--list", f"v{version}").strip():
        raise ToolError(f"tag v{version} already exists")
    if changed := _git("status", "--porcelain").decode().rstrip():
        raise ToolError(
            "the checkout has uncommitted changes; commit or discard them first", changed
        )
    changes = (ROOT / CHANGES).read_text("utf-8")
    if not re.search(rf"(?m)^{UNRELEASED}\s*[^#\s]", changes):
        raise ToolError(f"{CHANGES} has no entries under '{UNRELEASED.strip()}'")
    try:
        for name, pattern in PLACES.items():
            _write(name, replaced((ROOT / name).read_text("utf-8"), pattern, version))
        if url:
            _write("pyproject.toml", with_url((ROOT / "pyproject.toml").read_text("utf-8"), url))
        readme = (ROOT / "README.md").read_text("utf-8")
        _write("README.md", _with_published_chart(readme, read_source()))
        heading = f"{UNRELEASED}\n## {version} - {time.strftime('%Y-%m-%d')}\n"
        _write(str(CHANGES), changes.replace(UNRELEASED, heading, 1))
        run([sys.executable, ROOT / "charts" / "render.py"], TOOLS_S, show_all=True)
        _git("commit", "--all", "--message", f"Version {version}")
        _git("tag", "--annotate", f"v{version}", "--message", f"Version {version}")
    except BaseException:
        _git("restore", "--staged", "--worktree", ".")
        raise
    print(f"Tagged v{version}. To publish it, run:\n  git push --follow-tags")
    print("  make images-push chart-push REGISTRY=registry.example/emporium")


def _check_tag(tag: str) -> None:
    """Raise ToolError unless the tag names the version under which everything is published."""
    for name, pattern in PLACES.items():
        versions = set(re.findall(pattern, (ROOT / name).read_text("utf-8")))
        if {f"v{version}" for version in versions} != {tag}:
            raise ToolError(
                f"tag {tag!r} does not match version {', '.join(sorted(versions))} in {name}",
                "delete the tag, and create it with `make release VERSION=...`",
            )


def _numbers(version: str) -> list[int]:
    return [int(number) for number in version.split(".")]


def replaced(text: str, pattern: str, value: str) -> str:
    """The text with this value wherever the pattern's group is."""

    def one(match: re.Match[str]) -> str:
        start, end = (place - match.start() for place in match.span(1))
        return match[0][:start] + value + match[0][end:]

    return re.sub(pattern, one, text)


def with_url(project: str, url: str) -> str:
    """pyproject.toml with this address of the sources. Raises ToolError."""
    if not re.fullmatch(r"https://[^\s\"'\\]+", url):
        raise ToolError(f"the repository URL must be a valid https:// URL, not {url!r}")
    section = "[project.urls]\n"
    rest = re.sub(r"(?s)\[project\.urls\]\n.*?\n\n", "", project)
    return rest.replace("[project.scripts]\n", f'{section}Source = "{url}"\n\n[project.scripts]\n')


def _with_published_chart(readme: str, source: Source) -> str:
    """The README with a command that installs this version from where the GitHub workflow publishes
    it, or without one if the sources are not on GitHub. Raises ToolError."""
    line = ""
    if repository := _GITHUB.fullmatch(source.url):
        line = (
            "To skip the build, install the published release, which requests 3 GiB of memory:"
            f" `helm install shop oci://ghcr.io/{repository[1].lower()}/emporium"
            f" --version {source.version} -n shop --create-namespace --wait`.\n\n"
        )
    text, found = _LOCAL_INSTALL.subn(lambda match: match[1] + line, readme, count=1)
    if line and not found:
        raise ToolError("README.md has no code block with `helm install shop charts/emporium`")
    return text


def _write(name: str, text: str) -> None:
    (ROOT / name).write_text(text, "utf-8")


def write_files(registry: str) -> None:
    """The package, its sources and the chart of the last commit, with their SHA-256 sums. The chart
    takes its images from `registry`, if one is given. Raises ToolError."""
    shutil.rmtree(TARGET, ignore_errors=True)
    CHARTS.mkdir(parents=True)
    source = read_source()
    with tempfile.TemporaryDirectory(prefix="emporium-release-") as name:
        sources = Path(name)
        with tarfile.open(fileobj=io.BytesIO(_git("archive", "HEAD"))) as files:
            files.extractall(sources, filter="data")
        build_package(sources, TARGET, source.timestamp)
        _build("wheel", sources / "services" / "client", TARGET, source.timestamp)
        chart = sources / "charts" / "emporium"
        prepare_chart(chart, source, registry)
        run([_helm(), "package", chart, "--destination", CHARTS], RUN_S)
    paths = sorted(path for path in TARGET.rglob("*") if path.is_file())
    names = [path.relative_to(TARGET).as_posix() for path in paths]
    sums = [hashlib.sha256(path.read_bytes()).hexdigest() for path in paths]
    lines = [f"{found}  {name}\n" for found, name in zip(sums, names, strict=True)]
    (TARGET / "SHA256SUMS").write_text("".join(lines), "utf-8")
    print("".join(lines), f"Wrote {TARGET.relative_to(ROOT)}", sep="")
    if not registry:
        print("REGISTRY was not set, so users of this chart must set image.registry.")


def build_package(sources: Path, target: Path, timestamp: int) -> Path:
    """Build the source package, and the wheel from that, by the builder that pyproject.toml names.
    The same files and time, in seconds since 1970, give the same bytes. Returns the wheel's path.
    Raises ToolError."""
    _build("sdist", sources, target, timestamp)
    (packed,) = target.glob("*.tar.gz")
    _make_reproducible(packed, timestamp)
    with tempfile.TemporaryDirectory(prefix="emporium-wheel-") as name:
        with tarfile.open(packed) as files:
            files.extractall(name, filter="data")
        (unpacked,) = Path(name).iterdir()
        _build("wheel", unpacked, target, timestamp)
    (wheel,) = target.glob("*.whl")
    return wheel


def _build(kind: str, sources: Path, target: Path, timestamp: int) -> None:
    code = f"from setuptools.build_meta import build_{kind} as build; build({str(target)!r})"
    env = os.environ | {"SOURCE_DATE_EPOCH": str(timestamp)}
    run([sys.executable, "-c", code], RUN_S, cwd=sources, env=env)


def _make_reproducible(path: Path, timestamp: int) -> None:
    """Write an archive anew: in order, and without the time and the user of this build."""
    packed = io.BytesIO()
    with tarfile.open(path) as old, tarfile.open(fileobj=packed, mode="w") as new:
        for member in sorted(old.getmembers(), key=lambda member: member.name):
            mode = 0o755 if member.isdir() else 0o644
            plain = member.replace(
                mtime=timestamp, mode=mode, uid=0, gid=0, uname="", gname="", deep=False
            )
            plain.pax_headers = {}
            new.addfile(plain, old.extractfile(member) if member.isfile() else None)
    path.write_bytes(gzip.compress(packed.getvalue(), mtime=timestamp))


def prepare_chart(chart: Path, source: Source, registry: str) -> None:
    """Make a copy of the chart one that is installed without a checkout: with the registry of its
    images, links that lead somewhere, and what Artifact Hub shows of it."""
    files = f"{source.url}/blob/v{source.version}"
    changes: dict[str, str] = {}  # in its values, and in the pages that tell them
    if source.url:
        runbooks = f"{files}/docs/ALERTS.md"
        changes |= {"runbooks: docs/ALERTS.md": f"runbooks: {runbooks}"}
        changes |= {'`"docs/ALERTS.md"`': f'`"{runbooks}"`'}
    if registry:
        host, _, repository = registry.rpartition("/")
        changes |= {"registry: localhost": f"registry: {host}", '`"localhost"`': f'`"{host}"`'}
        changes |= {"repository: emporium": f"repository: {repository}"}
        changes |= {'`"emporium"`': f'`"{repository}"`'}
        changes |= {" --set image.registry=registry.example": ""}
        changes |= {" charts/emporium ": f" oci://{registry}/emporium "}
    for path in (chart / "values.yaml", *chart.glob("*.md")):
        text = path.read_text("utf-8")
        for old, new in changes.items():
            text = text.replace(old, new)
        if source.url:
            text = LINK.sub(lambda link: f"]({files}/{_from_root(link[1])})", text)
        path.write_text(text, "utf-8")
    with (chart / "Chart.yaml").open("a", encoding="utf-8") as file:
        for name, value in _about(source, registry).items():
            file.write(f"{name}: {json.dumps(value)}\n")  # JSON is YAML


def _from_root(link: str) -> str:
    """A link of the chart's pages as a path from the top of the sources."""
    return os.path.normpath(f"charts/emporium/{link}")


def _about(source: Source, registry: str) -> dict[str, object]:
    """The lines of Chart.yaml that only a release has."""
    icon = b64encode(
        (ROOT / "services/emporium/roles/frontend/ui/page/icon.svg").read_bytes()
    ).decode()
    about: dict[str, object] = {"icon": f"data:image/svg+xml;base64,{icon}"}
    notes: dict[str, object] = {"license": "Apache-2.0"}
    if source.url:
        about |= {"home": source.url, "sources": [source.url]}
        files = f"{source.url}/blob/v{source.version}/docs"
        links = {"Manual": "operating/kubernetes", "Changes": "CHANGELOG", "Security": "SECURITY"}
        notes["links"] = [{"name": n, "url": f"{files}/{page}.md"} for n, page in links.items()]
    if registry:
        notes["images"] = [
            {"name": role, "image": f"{registry}/{role}:{source.version}"} for role in ROLES
        ]
    texts = {n: note if isinstance(note, str) else json.dumps(note) for n, note in notes.items()}
    return about | {"annotations": {f"artifacthub.io/{n}": text for n, text in texts.items()}}


def _helm() -> Path:
    return built_tool("helm", TOOLS_S, show=True)


def push_chart(registry: str) -> None:
    """Push the packaged chart to oci://REGISTRY/emporium. Raises ToolError."""
    packages = list(CHARTS.glob("*.tgz"))
    if not packages:
        raise ToolError("the chart has not been packaged; run `make release-files` first")
    run([_helm(), "push", packages[0], f"oci://{registry}"], RUN_S, show_all=True)


def _git(*arguments: str) -> bytes:
    return run(["git", "-C", ROOT, *arguments], RUN_S)


def main(arguments: Sequence[str]) -> int:
    """The command line. Returns 0, or 1 after an error."""
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    verbs = parser.add_subparsers(dest="verb", required=True)
    version = verbs.add_parser("version", help="Set the version, commit and tag.")
    version.add_argument("version", help="New version, as MAJOR.MINOR.PATCH.")
    version.add_argument(
        "--url",
        default="",
        help="Repository URL for package, image and chart metadata (default: unchanged).",
    )
    check = verbs.add_parser("check", help="Check that a tag matches the version in every file.")
    check.add_argument("tag", help="Git tag, such as v0.2.0.")
    files = verbs.add_parser("files", help="Build the wheels, source archive and chart from HEAD.")
    files.add_argument(
        "--registry",
        default="",
        help="Image location for the chart, such as registry.example/emporium (default: none).",
    )
    push = verbs.add_parser("push", help="Push the chart to a registry.")
    push.add_argument("registry", help="Destination such as registry.example/emporium.")
    given = parser.parse_args(arguments)
    try:
        match given.verb:
            case "version":
                set_version(given.version, given.url)
            case "check":
                _check_tag(given.tag)
            case "files":
                write_files(given.registry)
            case _:
                push_chart(given.registry)
    except ToolError as error:
        print(f"release: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
