"""Preserves the functions of `local.verify` in release 0.1.0 whose interfaces have since
changed."""

from __future__ import annotations

from emporium.admin._inspect import verify
from emporium.admin._inspect.digests import Digest
from emporium.admin._inspect.findings import Finding
from emporium.admin._inspect.replay import ReplicaLog
from emporium.local.folder import StoreFolder

__all__ = ["books_agree", "read_logs"]


def read_logs(folder: StoreFolder, names: list[str]) -> list[ReplicaLog]:
    """Read the journals of the replicas in `names`, and verify every row."""
    return verify.read_logs(folder, names, lambda _: None, every_row=True)


def books_agree(digests: list[Digest]) -> Finding:
    """Check the catalog's stock against the orders."""
    states = verify.RunningStates()
    states.add(digests)
    return next(each for each in states.findings() if each.name == verify.CONSERVATION)
