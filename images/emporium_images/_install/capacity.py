"""Checks that a local cluster, which cannot add nodes, has room for a new store.

Otherwise the store's pods would wait, and take the place of any pod of another store that restarts.
"""

import re
from collections.abc import Sequence
from typing import Final

from emporium_images._install.obstacles import advice_for
from emporium_images._install.target import Object, Target
from emporium_tools.errors import ToolError

UNITS: Final = {"cpu": ("CPUs", 1), "memory": ("GiB of memory", 2**30)}
FACTORS: Final = {"": 1, "m": 1e-3, "M": 1e6, "G": 1e9, "Ki": 2**10, "Mi": 2**20, "Gi": 2**30}


def problem(
    target: Target, containers: Sequence[Object], nodes: Sequence[Object]
) -> ToolError | None:
    """The error if the containers request more than all nodes together have left."""
    others = [
        container
        for pod in target.get("pods", "--all-namespaces") or []
        if pod["spec"].get("nodeName")
        and pod["status"].get("phase") not in {"Succeeded", "Failed"}
        and "deletionTimestamp" not in pod["metadata"]
        for container in pod["spec"]["containers"]
    ]
    for name, (unit, size) in UNITS.items():
        total = sum(_amount(node["status"].get("allocatable", {}).get(name)) for node in nodes)
        free, needed = total - _requested(others, name), _requested(containers, name)
        if total and round(needed - free, 3) > 0:
            return ToolError(
                f"the store requests {needed / size:.2f} {unit}, but the cluster has only"
                f" {free / size:.2f} left; nothing was changed",
                advice_for(f"Insufficient {name}"),
            )
    return None


def _requested(containers: Sequence[Object], name: str) -> float:
    requests = ((each.get("resources") or {}).get("requests") or {} for each in containers)
    return sum(_amount(each.get(name)) for each in requests)


def _amount(quantity: object) -> float:
    """A missing quantity, or one in a rare notation, counts as 0."""
    found = re.fullmatch(r"([\d.]+)([A-Za-z]*)", str(quantity))
    return float(found[1]) * FACTORS.get(found[2], 0) if found else 0
