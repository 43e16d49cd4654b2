"""What tests of Docker builds use on a machine without Docker and without a registry."""

import shutil
from pathlib import Path
from typing import Final

from emporium_images import base, interpreter, wheels
from emporium_tools.cache import provide
from emporium_tools.programs import run

COMMAND_S: Final = 300


def programs() -> Path:
    """The prefix of Debian's Docker engine and registry, in the cache."""
    return provide("docker-engine", "Debian's Docker engine", _unpack) / "usr"


def _unpack(directory: Path) -> None:
    """Installing the packages would start a system-wide engine."""
    run(["apt-get", "download", "docker.io", "docker-registry"], COMMAND_S, cwd=directory)
    for package in directory.glob("*.deb"):
        run(["dpkg", "--extract", package, directory], COMMAND_S)
        package.unlink()


def build_base(context: Path, name: str) -> None:
    """Build a substitute for the official image. It has no bytecode either, and its pip installs
    from local wheels."""
    wheelhouse = wheels.wheels()
    shutil.copytree(wheelhouse, context / "files/wheels")
    shutil.copytree(
        interpreter.interpreter(), f"{context}/files{interpreter.PREFIX}", symlinks=True
    )
    shutil.copy(base.base_root() / base.ROOT_FILES, context)
    (context / "Dockerfile").write_text(
        f"FROM scratch\nADD {base.ROOT_FILES} /\nCOPY files /\nENV PIP_NO_INDEX=1"
        f" PIP_FIND_LINKS=/wheels PYTHONPATH=/wheels/{wheels.pip_wheel(wheelhouse)}\n",
        "utf-8",
    )
    run(["docker", "buildx", "build", "--tag", name, context], COMMAND_S)
