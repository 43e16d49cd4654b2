"""A memory cgroup for each process of a store, like a container's, and its peak usage."""

import os
import threading
from collections import Counter
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Final

from emporium_cluster.cgroups import machine_cgroups

from emporium_tools.errors import ToolError

SAMPLE_S: Final = 0.05


class Containers:
    """The groups below `root`. Names are like `catalog-0`, and all figures are in MiB."""

    def __init__(self, root: Path, version: int, limits: Mapping[str, int]) -> None:
        self._root, self._v1, self._limits = root, version == 1, limits
        self._peaks: Counter[str] = Counter()
        for name, mib in limits.items():
            (group := root / name).mkdir()
            size = str(mib << 20)
            if self._v1:  # counts sockets separately, and only if they have a limit
                files = {"limit_in_bytes": size, "kmem.tcp.limit_in_bytes": size, "swappiness": "0"}
            else:
                files = {"max": size, "swap.max": "0"}
            for file, value in files.items():
                (group / f"memory.{file}").write_text(value, "ascii")

    def enter(self, name: str) -> tuple[str, ...]:
        """The prefix of a command that runs in this container. `name` may use variables."""
        return "sh", "-c", f'echo $$ >"$0/{name}/cgroup.procs" && exec "$@"', str(self._root)

    def sample(self, stop: threading.Event) -> None:
        """Watch anonymous memory and socket buffers. The kernel can reclaim the page cache."""
        while not stop.wait(SAMPLE_S):
            for name in self._limits:
                stat = self._table(name, "stat")
                if self._v1:
                    used = stat["rss"] + int(self._read(name, "kmem.tcp.usage_in_bytes"))
                else:
                    used = stat["anon"] + stat["sock"]
                self._peaks[name] = max(self._peaks[name], used >> 20)

    def take_peaks(self) -> Counter[str]:
        """The peaks since the last call."""
        peaks, self._peaks = self._peaks, Counter()
        return peaks

    def check(self) -> None:
        """Raise ToolError if a container has run out of memory."""
        for name, mib in self._limits.items():
            kills = self._table(name, "oom_control" if self._v1 else "events")["oom_kill"]
            if kills or self._peaks[name] > mib:
                raise ToolError(f"{name} exceeded its memory limit of {mib} MiB")

    def _read(self, name: str, file: str) -> str:
        return (self._root / name / f"memory.{file}").read_text("ascii")

    def _table(self, name: str, file: str) -> dict[str, int]:
        return {key: int(n) for key, n in map(str.split, self._read(name, file).splitlines())}


@contextmanager
def limited(limits: Mapping[str, int]) -> Iterator[Containers]:
    """The caller ends its processes first. Raises ToolError if the limits cannot be enforced."""
    group = f"emporium-memory-{os.getpid()}"
    with ExitStack() as stack:
        try:
            cgroups = machine_cgroups()
            stack.callback(cgroups.remove, group)
            cgroups.create_everywhere(group)
            tree = next(each for each in cgroups.trees if (each / group / "memory.stat").exists())
            containers = Containers(tree / group, cgroups.version, limits)
        except (OSError, ToolError) as error:
            raise ToolError(
                f"cannot enforce memory limits, so nothing was checked: {error}",
                "run as root on Linux",
            ) from None
        stop = threading.Event()
        sampler = threading.Thread(target=containers.sample, args=(stop,))
        sampler.start()
        stack.callback(sampler.join)
        stack.callback(stop.set)
        yield containers
