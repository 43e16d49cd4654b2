"""Recovery on Kubernetes while the replacement replicas have journals without a bootstrap entry."""

import io
import sys
from contextlib import nullcontext

import pytest

from emporium.admin.backup import in_pod, pods
from emporium.local.folder import StoreFolder
from tests.support.forced_groups import force
from tests.support.in_memory.store_history import History, write_disk, write_disks
from tests.support.store_journals import state_at_start


class FakePods:
    """Runs `in_pod` in this process, on the replica directories of `volumes`."""

    namespace, store = "shop", "store"

    def __init__(self, volumes, monkeypatch):
        self._volumes, self._monkeypatch = volumes, monkeypatch
        self.scale = self.wait_until_gone = self.progress = self.claim = lambda *_: ""

    def statefulset(self, role):
        settings = {"EDITION": "bookstore", "MODE": "raft", role.upper(): "a,b,c"}
        env = [{"name": f"EMPORIUM_{name}", "value": value} for name, value in settings.items()]
        spec = {"template": {"spec": {"containers": [{"env": env}]}}}
        return {"metadata": {"name": f"store-{role}"}, "spec": spec}

    def journal(self, pod, folder):
        archive = io.BytesIO()
        in_pod.copy(self._volumes.replica(pod.removeprefix("store-")), archive)
        pods.unpack(pod, io.BytesIO(archive.getvalue()), folder)

    def waiting(self, *idle):
        return nullcontext([pod["metadata"]["name"] for pod in idle])

    def run_in(self, pod, command, source=None):
        name = pod.removeprefix("store-").removesuffix("-volume")
        with self._monkeypatch.context() as patch:
            patch.setenv("EMPORIUM_DATA_DIR", str(self._volumes.replica(name)))
            if source:
                patch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(source.read())))
            assert in_pod.main([command]) == 0
        return name


@pytest.mark.parametrize(("role", "other"), [("catalog", "order"), ("order", "catalog")])
def test_empty_journals_are_pulled_and_replaced(tmp_path, monkeypatch, role, other):
    """They count as lost, and every volume gets the surviving replica's state."""
    history = History()
    history.buy("first")
    volumes, pulled = StoreFolder(tmp_path / "volumes"), StoreFolder(tmp_path / "pulled")
    write_disks(volumes, {f"{role}-1": getattr(history, role), other: getattr(history, other)})
    for number in (0, 2):
        write_disk(volumes, f"{role}-{number}", [], "replacement")
    cluster = FakePods(volumes, monkeypatch)
    lines = list(pods.pull(cluster, pulled))
    assert force(pulled, role) == 0
    list(pods.place(cluster, pulled))
    for number in range(3):
        state = state_at_start(volumes.replica(f"{role}-{number}"), role)
        assert (state.ledger if role == "catalog" else state.orders).orders == 1
    assert [line.split(":")[0] for line in lines if "empty" in line] == [f"{role}-0", f"{role}-2"]
