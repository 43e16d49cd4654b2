"""The source of a build: roles, version, labels, and a clean copy of the files.

A build takes its files from a copy in a temporary folder. The copy has only files that git tracks
or would add, with the same modes under any umask, so that two clones of one commit give the same
image.
"""

import os
import re
import shutil
import tempfile
import time
import tomllib
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

from emporium_images.next_version import raise_message_version
from emporium_tools.cache import key_of
from emporium_tools.errors import ToolError
from emporium_tools.programs import run

ROOT: Final = Path(__file__).resolve().parents[2]
ROLES: Final = ("frontend", "cache", "catalog", "order", "client")
USES: Final = {**{role: role for role in ROLES}, "archive": "client"}
"""The role whose image each kind of container runs. The archivers and the catalog's init container
run the client's image under a tag of their own, which ignores `_NOT_ARCHIVE`. Otherwise every
change to the order role would restart the catalog."""
_NOT_ARCHIVE: Final = ("services/emporium/lab/", "services/emporium/roles/order/")
_ORDER_STATE: Final = tuple(
    f"services/emporium/roles/order/{name}.py" for name in ("__init__", "state_machine", "totals")
)
"""The part of `_NOT_ARCHIVE` that a restore runs."""
PLATFORMS: Final = ("linux/amd64", "linux/arm64")
DOCKERFILE: Final = Path("images/Dockerfile")
NEEDED: Final = ("services/emporium", "requirements", "images", "LICENSE", "pyproject.toml")
LEFT_OUT: Final = ("__pycache__", "images/emporium_images", "images/build.py")
_RECIPES: Final = (
    str(DOCKERFILE),
    "images/docker-bake.hcl",
    "images/emporium_images/base.py",
    "images/emporium_images/buildah.py",
    "images/emporium_images/interpreter.py",
)
SERVICE_LOCK: Final = ROOT / "requirements" / "runtime.txt"
CLIENT_LOCK: Final = ROOT / "requirements" / "client.txt"
GIT_S: Final = 60
_DOCKER_S: Final = 30
REGISTRY: Final = "localhost/emporium"
LABEL: Final = "org.opencontainers.image."
_COPIED: Final = re.compile(r"(?m)^COPY (?!--from)(?:--\S+ )*(.+) \S+$")
"""The sources of a step that copies from the context."""
USED_IMAGE: Final = re.compile(r"(?m)(^FROM (?:--\S+ )*|^COPY --from=)(\S+)")
TAG: Final = re.compile(r"[A-Za-z0-9_][A-Za-z0-9._-]{0,127}")


@dataclass(frozen=True, slots=True)
class Source:
    """The source of a build; unknown values are empty."""

    version: str
    """The images' version: the tag, if one was given."""
    revision: str = ""
    url: str = ""
    """The address of the source."""
    timestamp: int = 0
    """The commit's time, in seconds since 1970."""
    next_message_version: bool = False
    """Build from a copy whose newest message version is one higher: `next_version`."""
    second_tag: str = ""
    """Another tag under which an archive has the same images."""
    content_tags: Mapping[str, str] = field(default_factory=dict)
    """Tags by USES. An archive has them too, and a push uses them instead of the version."""

    @property
    def created(self) -> str:
        """The time of the commit in ISO 8601."""
        return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(self.timestamp))

    @property
    def labels(self) -> dict[str, str]:
        """The labels that differ from build to build, without unknown values."""
        known = {
            "version": self.version,
            "revision": self.revision,
            "source": self.url,
            "created": self.created if self.timestamp else "",
        }
        return {LABEL + name: value for name, value in known.items() if value}

    def reference(self, role: str) -> str:
        """The name of a role's image."""
        return f"{REGISTRY}/{role}:{self.version}"

    def references(self, role: str) -> list[str]:
        """The names of a role's image in an archive."""
        tags = (self.version, self.second_tag, *self._own_tags(role))
        return [f"{REGISTRY}/{role}:{tag}" for tag in dict.fromkeys(tags) if tag]

    def pushed_names(self, registry: str, role: str) -> list[str]:
        """The names of a role's image in a registry."""
        return [f"{registry}/{role}:{tag}" for tag in self._own_tags(role) or [self.version]]

    def _own_tags(self, role: str) -> list[str]:
        return [tag for use, tag in self.content_tags.items() if USES[use] == role]


def requirements(role: str) -> Path:
    """The locked packages of a role."""
    return CLIENT_LOCK if role == "client" else SERVICE_LOCK


def read_source(tag: str = "", *, next_message_version: bool = False) -> Source:
    """Version (or the tag) and address from pyproject.toml, revision and time from git. Without git
    the time is SOURCE_DATE_EPOCH. Raises ToolError."""
    if tag and not TAG.fullmatch(tag):
        raise ToolError(f"invalid tag {tag!r}: use up to 128 letters, digits, '.', '-' and '_'")
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
    version = tag or project["version"] + ("-next" if next_message_version else "")
    url = project.get("urls", {}).get("Source", "")
    if not (ROOT / ".git").exists():
        revision, timestamp = "", int(os.environ.get("SOURCE_DATE_EPOCH", "0"))
    else:
        revision = _git("rev-parse", "HEAD").strip()
        timestamp = int(_git("log", "-1", "--format=%ct"))
        if _git("status", "--porcelain", "--", *NEEDED).strip():
            revision += "-changed"
        if next_message_version:
            revision += "-next-message-version"
    return Source(version, revision, url, timestamp, next_message_version)


def content_tag(platforms: Sequence[str]) -> str:
    """The version and a hash of the images' inputs, whether committed or not. Raises ToolError."""
    return _tag_of(_copied_by(ROLES, _names()), _build_key(platforms), read_source().version)


def content_tags(platforms: Sequence[str]) -> dict[str, str]:
    """For each of USES, a tag like `content_tag` that covers only its own inputs. Raises
    ToolError."""
    key, version = _build_key(platforms), read_source().version
    return {use: _tag_of(files, key, version) for use, files in content_inputs().items()}


def content_inputs() -> dict[str, list[str]]:
    """For each of USES, the files whose change replaces its pods. Raises ToolError."""
    names = _names()
    inputs = {use: _copied_by([role], names) for use, role in USES.items()}
    inputs["archive"] = [
        name
        for name in inputs["archive"]
        if name in _ORDER_STATE or not name.startswith(_NOT_ARCHIVE)
    ]
    return inputs


def _build_key(platforms: Sequence[str]) -> str:
    # With the ID, a base image that was rebuilt under its name replaces the pods too.
    base = os.environ.get("BASE_IMAGE", "")
    return key_of(base, base and docker_image_id(base), *platforms)


def _tag_of(files: Sequence[str], build_key: str, version: str) -> str:
    names = [*_RECIPES, *files]
    return f"{version}-{key_of(build_key, *names, *((ROOT / name).read_bytes() for name in names))}"


def _copied_by(targets: Sequence[str], names: Sequence[str]) -> list[str]:
    """Those of `names` that the Dockerfile's `targets` copy, directly or through other stages."""
    _, *parts = re.split(r"(?m)^(?=FROM )", (ROOT / DOCKERFILE).read_text("utf-8"))
    needed, sources = set(targets), list[str]()
    for part in reversed(parts):  # a stage uses only earlier stages
        if part.partition("\n")[0].split()[-1] in needed:
            needed.update(used for _, used in USED_IMAGE.findall(part))
            sources += " ".join(_COPIED.findall(part)).split()
    return [name for name in names if name.startswith(tuple(sources))]


def docker_image_id(name: str) -> str:
    """The ID of an image in Docker's engine, or "" without that image or without Docker."""
    try:
        return run(["docker", "image", "inspect", "--format={{.Id}}", name], _DOCKER_S).decode()
    except ToolError:
        return ""


@contextmanager
def scratch_directory() -> Iterator[Path]:
    """A temporary directory in the checkout. Tools that are installed as snaps cannot read /tmp."""
    parent = ROOT / "output" / "images"
    parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(prefix="scratch-", dir=parent) as name:
        yield Path(name)


def stage(folder: Path, source: Source) -> None:
    """Copy the files of a build into an empty folder, and write the labels into the Dockerfile,
    because a cached step is identified by its text. Raises ToolError."""
    names = _names()
    if not names:
        raise ToolError(f"no source files found in {ROOT}")
    for name in names:
        target = folder / name
        target.parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(ROOT / name, target)
        target.chmod(0o644)
    for path in (folder, *folder.rglob("*")):
        if path.is_dir():
            path.chmod(0o755)
    if source.next_message_version:
        raise_message_version(folder)
    labels = " ".join(f"{label}={_quoted(value)}" for label, value in source.labels.items())
    steps = (folder / DOCKERFILE).read_text("utf-8").splitlines()
    # Only the last step of a target is an ENTRYPOINT.
    ends = (f"{step}\nLABEL {labels}" if step.startswith("ENTRYPOINT ") else step for step in steps)
    (folder / DOCKERFILE).write_text("\n".join(ends) + "\n", "utf-8")


def _quoted(value: str) -> str:
    """A value quoted for a Dockerfile."""
    return '"' + re.sub(r'([\\"$])', r"\\\1", value) + '"'


def _names() -> list[str]:
    """The files of a build, by their paths from the root, sorted."""
    if (ROOT / ".git").exists():
        listed = _git("ls-files", "-z", "--cached", "--others", "--exclude-standard", *NEEDED)
        found = [name for name in listed.split("\0") if name]
    else:
        paths = [path for part in NEEDED for path in (ROOT / part, *(ROOT / part).rglob("*"))]
        found = [path.relative_to(ROOT).as_posix() for path in paths]
    return sorted(
        {
            name
            for name in found
            if (ROOT / name).is_file() and not any(part in name for part in LEFT_OUT)
        }
    )


def _git(*arguments: str) -> str:
    """git's answer about this checkout."""
    return run(["git", "-C", ROOT, *arguments], GIT_S).decode()
