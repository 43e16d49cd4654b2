"""Preserves the functions of `local.verify` in release 0.1.0 whose interfaces have since
changed."""

from __future__ import annotations

from emporium._tools.admin.inspect import verify
from emporium._tools.admin.inspect.digests import Digest
from emporium._tools.admin.inspect.findings import Finding
from emporium._tools.admin.inspect.replay import ReplicaLog
from emporium._tools.local.folder import StoreFolder

__all__ = ["books_agree", "read_logs"]


def read_logs(folder: StoreFolder, names: list[str]) -> list[ReplicaLog]:
    """Read the journals of the replicas in `names`, and verify every row."""
    return verify.read_logs(folder, names, lambda _: None, every_row=True)


def books_agree(digests: list[Digest]) -> Finding:
    """Check the catalog's stock against the orders."""
    states = verify.RunningStates()
    states.add(digests)
    return next(each for each in states.findings() if each.name == verify.CONSERVATION)
