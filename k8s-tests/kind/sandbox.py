#!/usr/bin/env python3
"""Run a command where Docker, kind, kubectl and Helm 4 work without a registry.

The command and a Docker engine share a new network namespace, which has no route to the outside.
Everything is registered like a local cluster named `kind`, and removed in the same way.
"""

import contextlib
import json
import os
import shlex
import shutil
import subprocess
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final

HERE: Final = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent), str(HERE.parent / "cluster"), str(HERE.parents[1] / "images")]

import node_image  # noqa: E402 - the folders come first
from emporium_cluster import machine, network, nodes, orphans, processes  # noqa: E402
from emporium_cluster.cgroups import Cgroups  # noqa: E402
from emporium_cluster.layout import Layout  # noqa: E402
from emporium_images import _docker_substitutes as substitutes  # noqa: E402

from emporium_e2e.cluster import NEWEST_RELEASE, build_release_images  # noqa: E402
from emporium_tools import cache, install, signals  # noqa: E402
from emporium_tools.errors import ToolError  # noqa: E402

BASE_IMAGE: Final = "localhost/emporium-kind/python"
ENGINE_S: Final = 60
KIND: Final = """\
#!/bin/sh
[ "$1 $2" != "create cluster" ] || set -- "$@" --image={image}
exec {kind} "$@"
"""


@contextlib.contextmanager
def sandbox(layout: Layout) -> Iterator[None]:
    """Run the engine with both images, and point this process's environment at it."""
    cgroups = machine.require_cluster()
    # Nothing can be downloaded in the sandbox, and a release has its own locked packages.
    build_release_images(NEWEST_RELEASE)
    with cache.only_one(layout.name, cache.BINARIES, "the kind sandbox"):
        orphans.delete(layout, cgroups)  # the remains of a killed run
        try:
            layout.log("docker").parent.mkdir(parents=True)
            _install_commands(layout)
            nodes.copy_programs(layout, node_image.programs(), ())
            _start_engine(layout, cgroups)
            print("Building the base image and the node image ...", file=sys.stderr)
            substitutes.build_base(layout.state / "base", BASE_IMAGE)
            node_image.build(layout)
            yield
        finally:
            with signals.uninterrupted():
                orphans.delete(layout, cgroups)


def _install_commands(layout: Layout) -> None:
    """Set up the user's commands and their settings."""
    commands, config = layout.state / "commands", layout.state / "docker-config"
    commands.mkdir()
    (commands / "kubectl").symlink_to(install.provide("kubectl"))
    (commands / "helm").symlink_to(install.provide("helm4"))
    kind = shlex.quote(str(install.provide("kind")))
    (commands / "kind").write_text(KIND.format(kind=kind, image=node_image.NAME), "utf-8")
    (commands / "kind").chmod(0o755)
    buildx = shutil.which("docker-buildx")
    if buildx is None:
        raise ToolError("docker-buildx is not installed", "run `make compose-packages`")
    config.mkdir()
    plugins = {"cliPluginsExtraDirs": [str(Path(buildx).parent)]}
    (config / "config.json").write_text(json.dumps(plugins), "utf-8")
    docker = substitutes.programs()
    os.environ.update(
        PATH=f"{commands}:{docker}/bin:{docker}/sbin:{os.environ['PATH']}",
        DOCKER_HOST=f"unix://{layout.state}/docker.sock",
        DOCKER_CONFIG=str(config),
        KIND_EXPERIMENTAL_PROVIDER="docker",  # any other would reach the machine's own clusters
        KUBECONFIG=str(layout.kubeconfig),
        BASE_IMAGE=BASE_IMAGE,
    )


def _start_engine(layout: Layout, cgroups: Cgroups) -> None:
    processes.run(["ip", "netns", "add", layout.fabric])
    processes.run(["ip", "-n", layout.fabric, "link", "set", "lo", "up"])
    group, log = f"{layout.name}/engine", layout.log("docker")
    command = [*network.inside(layout.fabric), "unshare", "--pid", "--fork", "--mount-proc"]
    command += ["bash", str(HERE / "engine.sh"), str(layout.state), layout.name]
    processes.spawn(command, cgroups.create(group), log, {"PATH": os.environ["PATH"]})
    socket = layout.state / "docker.sock"  # queues connections until the engine is ready
    processes.wait_for("Docker", ENGINE_S, socket.exists, log, lambda: cgroups.processes(group))


def main(command: Sequence[str]) -> int:
    """Returns the command's exit status. Without a command, starts a shell."""
    layout = Layout.chosen("kind")
    try:
        with sandbox(layout):
            inside = network.inside(layout.fabric)
            return subprocess.run([*inside, *(command or ["bash"])], check=False).returncode
    except ToolError as error:
        print(f"kind: {error}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        return 130


if __name__ == "__main__":
    signals.unwind()
    sys.exit(main(sys.argv[1:]))
