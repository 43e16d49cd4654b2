"""Measures the CPU time of process trees, and labels a store's processes by role."""

from collections.abc import Collection, Mapping
from contextlib import suppress

import psutil

from emporium.core.contracts.roles import GROUPS
from emporium.local.errors import LocalError

ROLE_ORDER = ("frontend", "cache", "catalog", "order")


def tree_ms(pid: int) -> float:
    """User and system time of a process and all its descendants, including those that have exited.
    Raises LocalError if the process itself has exited."""
    try:
        root = psutil.Process(pid)
        processes = [root, *root.children(recursive=True)]
    except psutil.NoSuchProcess:
        raise LocalError(f"process {pid} exited during the benchmark") from None
    seconds = 0.0
    for process in processes:
        with suppress(psutil.NoSuchProcess):
            times = process.cpu_times()
            seconds += times.user + times.system + times.children_user + times.children_system
    return seconds * 1000


def role_labels(roles: Mapping[str, str], leaders: Collection[str]) -> dict[str, str]:
    """A label such as `catalog follower 2` for each process name, sorted by `ROLE_ORDER`. `roles`
    maps the names to roles, with at most one frontend and one cache."""
    labels: dict[str, str] = {}
    for role in ROLE_ORDER:
        names = sorted(name for name in roles if roles[name] == role)
        if role not in GROUPS:
            labels |= dict.fromkeys(names, role)
            continue
        labels |= {name: f"{role} leader" for name in names if name in leaders}
        followers = (name for name in names if name not in leaders)
        labels |= {name: f"{role} follower {n}" for n, name in enumerate(followers, 1)}
    return labels
