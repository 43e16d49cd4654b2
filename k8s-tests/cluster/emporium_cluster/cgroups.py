"""Cgroups of version 1 and 2: the register of running processes, and the freezer.

A *group* is a path without a leading slash, like `emporium/node-1/daemons`. In version 1 each
controller has its own tree; the freezer's is the register, and a node's pods have a group in every
tree, because kubelet needs it. In version 2 there is one tree, and each group enables the
controllers for its children.

    emporium/control/COMPONENT       a component of the control plane
    emporium/node-N/daemons          first process, containerd, kubelet, kube-proxy, shims
    emporium/node-N/pods/kubepods    created by kubelet: QUALITY/podUID/CONTAINER
"""

import contextlib
import os
import signal
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from emporium_tools.errors import ToolError

NEEDED = ("cpu", "cpuacct", "cpuset", "memory", "pids", "freezer")
NEEDED_V2 = ("cpu", "cpuset", "memory", "pids")
TREES = Path("/sys/fs/cgroup")
POLL_S = 0.05
KILL_S = 20.0
FREEZE_S = 10.0
_POD_SHARES = 3 * 1024
"""The CPU weight of all pods together in version 1. Each daemon's autogroup or thread has 1024."""


@dataclass(frozen=True, slots=True)
class Cgroups:
    """The machine's cgroup trees. `trees` are all of version 1, or the one of version 2."""

    version: int
    register: Path
    trees: tuple[Path, ...]

    def create(self, group: str) -> Path:
        """Create a group for processes. Returns the file through which a process joins it."""
        folder = self.register / group
        folder.mkdir(parents=True, exist_ok=True)
        return folder / "cgroup.procs"

    def create_everywhere(self, group: str) -> None:
        """Create a group with all controllers, in which kubelet can create its own groups."""
        for tree in self.trees:
            folder = tree
            for part in Path(group).parts:
                if self.version != 1:
                    _enable_controllers(folder)
                parent, folder = folder, folder / part
                folder.mkdir(exist_ok=True)
                if self.version == 1:
                    _fill_cpuset(parent, folder)
            if self.version != 1:
                _enable_controllers(folder)
            elif (shares := tree / Path(group).parts[0] / "cpu.shares").exists():
                shares.write_text(str(_POD_SHARES), "ascii")

    def processes(self, group: str) -> list[int]:
        """The processes of a group and of all groups below it."""
        return [pid for folder in _walk(self.register / group) for pid in _pids(folder)]

    def exists(self, group: str) -> bool:
        """Whether any tree has the group."""
        return any((tree / group).is_dir() for tree in self.trees)

    def freeze(self, folder: Path, *, frozen: bool) -> None:
        """Freeze or thaw all processes of a group, and wait until they are."""
        if self.version == 1:
            file, value = folder / "freezer.state", "FROZEN" if frozen else "THAWED"
        else:
            file, value = folder / "cgroup.freeze", "1" if frozen else "0"
        end = time.monotonic() + FREEZE_S
        file.write_text(value, "ascii")
        while self.frozen(folder) != frozen:
            if time.monotonic() > end:
                raise ToolError(f"timed out after {FREEZE_S:g} s waiting for {value} in {folder}")
            time.sleep(POLL_S)

    def frozen(self, folder: Path) -> bool:
        """Whether all processes of the group are frozen."""
        if self.version == 1:
            return (folder / "freezer.state").read_text("ascii").strip() == "FROZEN"
        return "frozen 1" in (folder / "cgroup.events").read_text("ascii").splitlines()

    def frozen_below(self, group: str) -> list[Path]:
        """The groups that were frozen directly, outermost first."""
        file, values = (
            ("freezer.self_freezing", {"1"}) if self.version == 1 else ("cgroup.freeze", {"1"})
        )
        found = []
        for folder in _walk(self.register / group):
            with contextlib.suppress(OSError):
                if (folder / file).read_text("ascii").strip() in values:
                    found.append(folder)
        return found

    def signal(self, group: str, number: int) -> int:
        """Send a signal to every process of a group. Returns their number."""
        count = 0
        for pid in self.processes(group):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)
                count += 1
        return count

    def kill(self, group: str) -> None:
        """Thaw and kill all processes of a group until it is empty. Raises ToolError."""
        end = time.monotonic() + KILL_S
        while pids := self.processes(group):
            for folder in self.frozen_below(group):
                with contextlib.suppress(
                    OSError
                ):  # a frozen process can't end; or the group is gone
                    self.freeze(folder, frozen=False)
            self.signal(group, signal.SIGKILL)
            if time.monotonic() > end:
                raise ToolError(f"processes {pids} did not exit within {KILL_S:g} s")
            time.sleep(POLL_S)

    def remove(self, group: str) -> None:
        """Remove a group without processes, and all groups below it, from every tree. Raises
        ToolError."""
        end = time.monotonic() + KILL_S
        while self.exists(group):
            self.signal(group, signal.SIGKILL)  # a process that joined after `kill`
            for tree in self.trees:
                for folder in reversed(list(_walk(tree / group))):
                    with contextlib.suppress(OSError):  # busy while a process ends
                        folder.rmdir()
            if time.monotonic() > end:
                raise ToolError(f"cgroup {group} could not be removed within {KILL_S:g} s")
            if self.exists(group):
                time.sleep(POLL_S)


def machine_cgroups(mounts: str | None = None) -> Cgroups:
    """This machine's cgroups. `mounts` is a text in the format of /proc/self/mountinfo. Raises
    ToolError."""
    text = Path("/proc/self/mountinfo").read_text("utf-8") if mounts is None else mounts
    trees: dict[Path, set[str]] = {}
    unified = None
    for line in text.splitlines():
        before, _, after = line.partition(" - ")
        kind, _, options = after.split()[:3]
        place = Path(before.split()[4])
        if kind == "cgroup2" and place == TREES:
            unified = place
        elif kind in {"cgroup", "cgroup2"} and place.parent == TREES:
            # A tree of version 2 beside those of version 1 has no controllers, but runc uses it.
            trees[place] = set(options.split(","))
    if unified is not None:
        return _unified(unified)
    controllers = set().union(*trees.values()) if trees else set()
    missing = [name for name in NEEDED if name not in controllers]
    if missing:
        raise ToolError(
            f"missing cgroup controllers under {TREES}: {' '.join(missing)}",
            "mount cgroup v1 or v2 there, or run on the host instead of in a container",
        )
    register = next(place for place, names in trees.items() if "freezer" in names)
    return Cgroups(1, register, tuple(trees))


def _unified(tree: Path) -> Cgroups:
    """The one tree of version 2. Raises ToolError when nodes can't use it."""
    controllers = _words(tree / "cgroup.controllers")
    missing = [name for name in NEEDED_V2 if name not in controllers]
    if missing:
        raise ToolError(
            f"missing cgroup v2 controllers: {' '.join(missing)}",
            "enable them in the kernel, or run on the host instead of in a container",
        )
    if not (tree / "cgroup.subtree_control").exists() or _pids_of_container(tree):
        raise ToolError(
            "cannot delegate controllers: the container's root cgroup contains processes",
            "run on the host, or move the container's processes to a child cgroup",
        )
    return Cgroups(2, tree, (tree,))


def _pids_of_container(tree: Path) -> bool:
    """Whether `tree` is the root of a container with processes in it: such a group can't enable
    controllers for its children."""
    return (tree / "cgroup.type").exists() and bool(_pids(tree))


def _enable_controllers(folder: Path) -> None:
    """Enable every controller of this group for its children (version 2)."""
    control = folder / "cgroup.subtree_control"
    missing = _words(folder / "cgroup.controllers") - _words(control)
    for name in sorted(missing):
        try:
            control.write_text(f"+{name}", "ascii")
        except OSError as trouble:
            if name in NEEDED_V2:
                raise ToolError(
                    f"cannot enable cgroup controller {name} in {folder}: {trouble}"
                ) from None


def _fill_cpuset(parent: Path, folder: Path) -> None:
    """Copy the parent's processors and memory nodes: a new group of version 1 has none."""
    for name in ("cpuset.cpus", "cpuset.mems"):
        file = folder / name
        with contextlib.suppress(FileNotFoundError):  # not the tree of cpuset
            if not file.read_text("ascii").strip():
                file.write_text((parent / name).read_text("ascii"), "ascii")


def _walk(folder: Path) -> Iterator[Path]:
    """A group's folder and all below it, parents first; none when it doesn't exist."""
    if not folder.is_dir():
        return
    yield folder
    for place, names, _ in os.walk(folder):
        for name in names:
            yield Path(place) / name


def _pids(folder: Path) -> list[int]:
    """The processes of one group."""
    try:
        return [int(word) for word in (folder / "cgroup.procs").read_text("ascii").split()]
    except OSError:  # gone meanwhile
        return []


def _words(file: Path) -> set[str]:
    """The words of a file; none when it doesn't exist."""
    try:
        return set(file.read_text("ascii").split())
    except FileNotFoundError:
        return set()
