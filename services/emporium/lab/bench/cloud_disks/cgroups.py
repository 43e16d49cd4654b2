"""A control group that limits disk I/O and memory, with cgroup v1 or v2.

With v1, the group is a child of the caller's group, whose limits still apply. With v2, it is a
child of the root. The caller's group cannot be its parent, because v2 allows only the root to both
contain processes and enable controllers for its children. The root's `io` controller is enabled if
necessary, and stays enabled.
"""

import errno
import time
from pathlib import Path
from typing import Final

from emporium.local.processes import POLL_S

ROOT, MEMBERSHIP = Path("/sys/fs/cgroup"), Path("/proc/self/cgroup")
EXIT_S: Final = 10.0


class Cgroup:
    """A Linux control group whose `directories` are created on demand. Methods raise OSError."""

    def __init__(self, name: str) -> None:
        self.version = 2 if (ROOT / "cgroup.controllers").exists() else 1
        self.directories: list[Path] = []
        self._name = name

    def enable_io(self) -> Path:
        """Create the group's directory for the I/O controller."""
        return self._enable("blkio" if self.version == 1 else "io")

    def limit_io(self, device: str, direction: str, iops: int, bytes_per_s: int) -> None:
        """Throttle a device. `device` is MAJOR:MINOR, and `direction` is `read` or `write`."""
        group = self.enable_io()
        if self.version == 1:
            _write(group / f"blkio.throttle.{direction}_iops_device", f"{device} {iops}")
            _write(group / f"blkio.throttle.{direction}_bps_device", f"{device} {bytes_per_s}")
        else:  # writing one direction's limits to io.max leaves the other direction unchanged
            letter = direction[0]
            _write(group / "io.max", f"{device} {letter}iops={iops} {letter}bps={bytes_per_s}")

    def limit_memory(self, mib: int) -> None:
        """Limit the memory of all processes together, including their page cache."""
        group = self._enable("memory")
        limit, swap = ("limit_in_bytes", "swappiness") if self.version == 1 else ("max", "swap.max")
        _write(group / f"memory.{limit}", str(mib << 20))
        if (group / f"memory.{swap}").exists():  # a kernel may lack swap accounting
            _write(group / f"memory.{swap}", "0")

    def prefix(self) -> tuple[str, ...]:
        """The command prefix that runs a command in this cgroup."""
        join = ("sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"')
        return tuple(word for each in self.directories for word in (*join, str(each)))

    def remove(self) -> None:
        """Wait for processes that are still exiting, and delete the group."""
        deadline = time.monotonic() + EXIT_S
        while self.directories:
            try:
                self.directories[-1].rmdir()
                self.directories.pop()
            except OSError as error:
                if error.errno != errno.EBUSY or time.monotonic() > deadline:
                    raise
                time.sleep(POLL_S)

    def _enable(self, controller: str) -> Path:
        parent = _v1_parent(controller) if self.version == 1 else _v2_parent(controller)
        if parent is None:
            raise OSError(f"cgroup v{self.version} has no {controller} controller")
        if (group := parent / self._name) not in self.directories:
            group.mkdir()
            self.directories.append(group)
        return group


def _v1_parent(controller: str) -> Path | None:
    for line in MEMBERSHIP.read_text("utf-8").splitlines():
        _, controllers, path = line.split(":", 2)
        if controller in controllers.split(","):
            own = ROOT / controller / path.lstrip("/")
            # In a container, that path may not exist: the caller's group is mounted as the root.
            return own if own.is_dir() else ROOT / controller
    return None


def _v2_parent(controller: str) -> Path | None:
    if controller not in (ROOT / "cgroup.controllers").read_text("ascii").split():
        return None
    if controller not in (ROOT / "cgroup.subtree_control").read_text("ascii").split():
        _write(ROOT / "cgroup.subtree_control", f"+{controller}")
    return ROOT


def _write(path: Path, value: str) -> None:
    path.write_text(value, "ascii")
