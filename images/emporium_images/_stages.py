"""Splits the Dockerfile into stages that buildah builds, and caches, one at a time.

buildah's own cache takes tenths of a second for each step even if nothing has changed, and every
role repeats the shared steps. Here a stage's image is named by a hash of its text, its files and
the stages that it uses. Its context has only those files, so a file that the hash misses fails the
build instead of leaving a stale image.
"""

import re
import shutil
from collections.abc import Container, Iterable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from emporium_images.source import _COPIED, DOCKERFILE, USED_IMAGE
from emporium_tools.cache import cache_folder, key_of

REPOSITORY: Final = "localhost/emporium-stage"
KEPT: Final = 100
"""The stages that a clean-up keeps, which is about five builds. It begins at twice this number."""


def default_base(context: Path) -> str:
    """The base image that the Dockerfile of a build context uses without $BASE_IMAGE."""
    (name,) = re.findall(r"(?m)^ARG BASE_IMAGE=(.+)", (context / DOCKERFILE).read_text("utf-8"))
    return str(name)


@dataclass(frozen=True, slots=True)
class Stage:
    """A Dockerfile with a single stage, which refers to other stages by their images."""

    name: str
    image: str
    text: str
    files: Mapping[str, Path]
    """The files that it copies, by their names in the context."""
    needs: tuple[Stage, ...]

    def write(self, directory: Path) -> None:
        """Fill an empty directory with the Dockerfile and its context."""
        for name, path in self.files.items():
            (directory / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(path, directory / name)
        for path in directory.rglob("*"):
            path.chmod(0o755 if path.is_dir() else 0o644)  # under any umask
        (directory / DOCKERFILE.name).write_text(self.text, "utf-8")


def read_stages(context: Path, *inputs: str) -> dict[str, Stage]:
    """The stages of a staged source, by name. `inputs` identify all else that affects a build."""
    steps = re.sub(r"(?m)^#.*\n|^\n", "", (context / DOCKERFILE).read_text("utf-8"))
    arguments, *parts = re.split(r"(?m)^(?=FROM )", steps)
    stages: dict[str, Stage] = {}

    def with_image(used: re.Match[str]) -> str:
        return used[1] + stages[used[2]].image if used[2] in stages else used[0]

    for part in parts:
        name = part.partition("\n")[0].split()[-1]
        text = arguments + USED_IMAGE.sub(with_image, part)
        sources = [context / word for words in _COPIED.findall(part) for word in words.split()]
        paths = sorted(path for each in sources for path in (each, *each.rglob("*")))
        files = {str(path.relative_to(context)): path for path in paths if path.is_file()}
        key = key_of(*inputs, text, *files, *(path.read_bytes() for path in files.values()))
        needs = tuple(stages[used] for _, used in USED_IMAGE.findall(part) if used in stages)
        stages[name] = Stage(name, f"{REPOSITORY}:{name}-{key}", text, files, needs)
    return stages


def buildable(wanted: Iterable[Stage], built: Container[str]) -> dict[str, Stage]:
    """The stages to build next, by image: the missing ones whose own needs are built."""
    ready: dict[str, Stage] = {}
    for stage in wanted:
        if stage.image not in built:
            ready |= buildable(stage.needs, built) or {stage.image: stage}
    return ready


def least_used(current: Iterable[Stage], stored: Iterable[str]) -> list[str]:
    """Record the use of the `current` stages, and return the stored stages to remove. The images
    have no creation time, so a file lists them by their last use."""
    record = cache_folder() / "used-stages"
    earlier = record.read_text("utf-8").split() if record.exists() else []
    recent = list(dict.fromkeys([*(stage.image for stage in current), *earlier]))[:KEPT]
    record.write_text("\n".join(recent), "utf-8")
    stages = [image for image in stored if image.startswith(f"{REPOSITORY}:")]
    return [image for image in stages if image not in recent] if len(stages) > 2 * KEPT else []
