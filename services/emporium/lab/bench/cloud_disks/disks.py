"""Memory-backed volumes, throttled like EBS gp3 for processes that are started with `prefix()`.

    with cloud_disks(limit_reads=True, memory_mib=512) as disks:
        volume = disks.mount(disks.root / "journal", size_gib=8)
        fill(volume.path)
        limits = disks.throttle()
        subprocess.run([*disks.prefix(), *command])

Each volume is ext4 on a loop device. A cgroup limits its requests, and a preloaded library delays
each sync. Whatever this machine cannot simulate is left out and named in `Limits.problems`.
With cgroup v1, the kernel's background writeback is not limited.
The caller stops its processes before the block ends.
"""

import json
import os
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from emporium.lab.bench.cloud_disks import probe
from emporium.lab.bench.cloud_disks.cgroups import Cgroup
from emporium.local.interrupts import shielded
from emporium.local.processes import LINUX

IOPS, MIB_PER_S, SYNC_MS = 3_000, 125, 1
MAX_PROBED_IOPS: Final = 1.4 * IOPS  # the kernel allows an initial burst
IMAGES: Final = "/dev/shm"  # noqa: S108 - the parent of a temporary file
UNLIMITED, UNDELAYED = "disk requests are not limited", "syncs are not delayed"
SYNC_DELAY: Final = """
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static int delayed(long call, int descriptor) {
    struct timespec left = {0, SYNC_MS * 1000000L};
    while (nanosleep(&left, &left)) {} /* a signal must not shorten the delay */
    return syscall(call, descriptor);
}
int fsync(int descriptor) { return delayed(SYS_fsync, descriptor); }
int fdatasync(int descriptor) { return delayed(SYS_fdatasync, descriptor); }
"""


@dataclass(frozen=True, slots=True)
class Volume:
    """A simulated volume. `device` is MAJOR:MINOR, or empty for an ordinary directory."""

    path: Path
    device: str = ""

    def counters(self) -> dict[str, float]:
        """The cumulative I/O requests and KiB transferred. Empty for an ordinary directory."""
        if not self.device:
            return {}
        stat = Path("/sys/dev/block", self.device, "stat").read_text("ascii").split()
        reads, _, read, _, writes, _, written = map(int, stat[:7])  # sizes are in 512-byte sectors
        return {"reads": reads, "read_kib": read / 2, "writes": writes, "written_kib": written / 2}


@dataclass(frozen=True, slots=True)
class Limits:
    """The measured disk limits. The simulation is complete if there are no `problems`."""

    cgroup_version: int | None
    probe: dict[str, float]
    problems: list[str]

    def text(self) -> str:
        """A one-line summary for the terminal."""
        if self.problems:
            return f"WARNING: the disks are not like gp3: {'; '.join(self.problems)}"
        return (
            f"simulated gp3 disks (cgroup v{self.cgroup_version}): the probe measured"
            f" {self.probe['write_iops']:,.0f} writes/s and {self.probe['sync_ms']:.1f} ms per sync"
        )


class CloudDisks:
    """The simulated volumes of one benchmarked system, such as a store or PostgreSQL. `root` is a
    temporary directory for their mount points."""

    def __init__(self, stack: ExitStack, *, limit_reads: bool, memory_mib: int) -> None:
        self.root = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="emporium-disks-")))
        self.root.chmod(0o755)  # PostgreSQL runs as another user
        self.volumes: list[Volume] = []
        self._stack, self._memory_mib = stack, memory_mib
        self._directions = ("write", "read") if limit_reads else ("write",)
        self._problems: dict[str, str] = {}  # the first cause of each problem
        self._library = self.root / "sync_delay.so"
        self._cgroup = Cgroup(self.root.name)
        stack.callback(self._cgroup.remove)
        with self._attempt(UNLIMITED):
            _require_root()
            self._cgroup.enable_io()
        if memory_mib:
            with self._attempt("memory is not limited"):
                _require_root()
                self._cgroup.limit_memory(memory_mib)
        with self._attempt(UNDELAYED):
            # Without root, the volumes are directories on the real disk, whose syncs already have a
            # latency of their own.
            _require_root()
            source = self._library.with_suffix(".c")
            source.write_text(SYNC_DELAY, "ascii")
            _run("cc", "-shared", "-fPIC", f"-DSYNC_MS={SYNC_MS}", "-o", self._library, source)
            self._library.chmod(0o755)

    def prefix(self) -> tuple[str, ...]:
        """The command prefix that applies the limits to a command and its children."""
        preload = ("env", f"LD_PRELOAD={self._library}") if self._library.exists() else ()
        return *self._cgroup.prefix(), *preload

    def mount(self, path: Path, size_gib: int) -> Volume:
        """Create an empty volume. Its image normally takes memory as the volume fills. Under a
        memory limit with cgroup v2, the whole image is allocated at once."""
        path.mkdir(parents=True)
        volume = Volume(path)
        with self._attempt(UNLIMITED), shielded():
            _require_root()
            # The image file is deleted when this block ends, but the loop device keeps it open
            # until the volume is unmounted.
            with tempfile.NamedTemporaryFile(dir=IMAGES) as image:
                image.truncate(size_gib << 30)
                _run("mkfs.ext4", "-qF", "-E", "lazy_itable_init=0,lazy_journal_init=0", image.name)
                if self._memory_mib and self._cgroup.version != 1:
                    # Allocate the image now. Pages allocated later would count against the memory
                    # limit of the benchmarked process that writes to the volume.
                    os.posix_fallocate(image.fileno(), 0, size_gib << 30)
                _run("mount", "-o", "loop", image.name, path)
            self._stack.callback(_run, "umount", "--lazy", path)
            (path / "lost+found").rmdir()
            device = path.stat().st_dev
            volume = Volume(path, f"{os.major(device)}:{os.minor(device)}")
        self.volumes.append(volume)
        return volume

    def throttle(self) -> Limits:
        """Flush and throttle the volumes, and measure the effective limits on the first volume.

        If reads or memory are limited, the volumes' files are also evicted from the page cache.
        Pages that are already cached need no disk read and are not charged to the cgroup, so they
        would escape both limits.
        """
        probed: dict[str, float] = {}
        if UNLIMITED not in self._problems:
            with self._attempt(UNLIMITED):
                for volume in self.volumes:
                    self._limit(volume)
                command = (sys.executable, "-I", probe.__file__, str(IOPS), *self._directions)
                probed = json.loads(_run(*self.prefix(), *command, cwd=self.volumes[0].path))
                self._problems = missed_limits(probed) | self._problems
        problems = [f"{problem} ({cause})" for problem, cause in self._problems.items()]
        return Limits(self._cgroup.version if self._cgroup.directories else None, probed, problems)

    def _limit(self, volume: Volume) -> None:
        _run("sync", "--file-system", volume.path)
        if self._memory_mib or "read" in self._directions:
            for path in filter(Path.is_file, volume.path.rglob("*")):
                with path.open("rb") as file:
                    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        for direction in self._directions:
            self._cgroup.limit_io(volume.device, direction, IOPS, MIB_PER_S << 20)

    @contextmanager
    def _attempt(self, problem: str) -> Iterator[None]:
        """Suppress an OSError in the block, and record it as the cause of `problem`."""
        try:
            yield
        except OSError as error:
            self._problems.setdefault(problem, str(error))


@contextmanager
def cloud_disks(*, limit_reads: bool = False, memory_mib: int = 0) -> Iterator[CloudDisks]:
    """Yield a set of simulated disks, and remove it afterwards. With `limit_reads`, reads are
    limited separately from writes, whereas gp3 counts both together."""
    stack = ExitStack()
    try:
        with shielded():
            disks = CloudDisks(stack, limit_reads=limit_reads, memory_mib=memory_mib)
        yield disks
    finally:
        with shielded():
            stack.close()


def missed_limits(probed: Mapping[str, float]) -> dict[str, str]:
    """The limits that the probe found ineffective, each with the measurement that shows it."""
    found = {}
    if (iops := max(probed["write_iops"], probed.get("read_iops", 0))) > MAX_PROBED_IOPS:
        found[UNLIMITED] = f"the probe made {iops:,.0f} per second"
    if probed["sync_ms"] < SYNC_MS:
        found[UNDELAYED] = f"the probe's sync took {probed['sync_ms']:.2f} ms"
    return found


def _require_root() -> None:
    if not LINUX or os.geteuid():
        raise PermissionError("requires root on Linux")


def _run(*command: str | Path, cwd: Path | None = None) -> str:
    """Run a command in its own session, so that Ctrl-C does not abort it, and return its output.
    Raises OSError."""
    try:
        done = subprocess.run(
            command, cwd=cwd, capture_output=True, text=True, check=False, start_new_session=True
        )
    except FileNotFoundError:
        raise OSError(f"{command[0]} is not installed") from None
    if done.returncode:
        raise OSError(f"{command[0]} failed: {' '.join(done.stderr.split())[-200:]}")
    return done.stdout
