"""Finds and removes everything that belongs to a cluster, by questions to the kernel and the
disk."""

import contextlib
import shutil
import time
from pathlib import Path

from emporium_cluster import network
from emporium_cluster.cgroups import Cgroups
from emporium_cluster.layout import Layout
from emporium_tools.errors import ToolError

REMOVE_S = 20.0
POLL_S = 0.1


def find(layout: Layout, cgroups: Cgroups) -> list[str]:
    """Everything that exists of the cluster, one line each."""
    lines = [f"process {pid} {_command(pid)}" for pid in cgroups.processes(layout.name)]
    if cgroups.exists(layout.name):
        lines.append(f"cgroup {layout.name}")
    lines += [f"network namespace {name}" for name in network.of_cluster(layout)]
    lines += [f"mount {place}" for place in _mounts(layout)]
    if layout.state.exists():
        lines.append(f"directory {layout.state}")
    return lines


def delete(layout: Layout, cgroups: Cgroups) -> None:
    """Remove the cluster, in whatever state it is. Raises ToolError."""
    cgroups.kill(layout.name)
    for name in network.of_cluster(layout):
        network.remove(name)
    _remove_folder(layout.state)
    with contextlib.suppress(OSError):  # the folder of all clusters is removed with the last one
        layout.state.parent.rmdir()
    cgroups.remove(layout.name)
    left = find(layout, cgroups)
    if left:
        raise ToolError("\n  ".join(["some cluster resources could not be removed:", *left]))


def _remove_folder(folder: Path) -> None:
    """Delete a folder; mounts in it end shortly after the processes of their namespace."""
    end = time.monotonic() + REMOVE_S
    while folder.exists():
        try:
            shutil.rmtree(folder)
        except FileNotFoundError:
            continue
        except OSError as trouble:
            if time.monotonic() > end:
                raise ToolError(
                    f"could not delete {folder} within {REMOVE_S:g} s: {trouble}"
                ) from None
            time.sleep(POLL_S)


def _mounts(layout: Layout) -> list[str]:
    """The cluster's mounts on this machine."""
    lines = Path("/proc/self/mountinfo").read_text("utf-8").splitlines()
    places = {Path(line.split()[4]) for line in lines}
    names = {network.NAMESPACES / name for name in network.of_cluster(layout)}
    own = {place for place in places if place.is_relative_to(layout.state) or place in names}
    return sorted(str(place) for place in own)


def _command(pid: int) -> str:
    """A process's command line, shortened."""
    with contextlib.suppress(OSError):
        words = Path(f"/proc/{pid}/cmdline").read_bytes().replace(b"\0", b" ")
        return words.decode("utf-8", "replace")[:80].strip()
    return ""
