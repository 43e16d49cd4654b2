"""CPU time of process trees, and its attribution to roles."""

from types import SimpleNamespace

import psutil
import pytest

from emporium.lab.bench import cpu_time


class FakeProcess:
    """A process with fixed CPU times; without any, it has exited."""

    def __init__(self, times, descendants=()):
        self._times, self._descendants = times, descendants

    def children(self, *, recursive):
        return list(self._descendants) if recursive else []

    def cpu_times(self):
        if not self._times:
            raise psutil.NoSuchProcess(1)
        names = ("user", "system", "children_user", "children_system")
        return SimpleNamespace(**dict(zip(names, self._times, strict=True)))


def test_a_tree_includes_running_and_exited_children(monkeypatch):
    """A tree's CPU time covers its descendants, and an exited child counts through its parent."""
    root = FakeProcess((1, 2, 4, 8), [FakeProcess(()), FakeProcess((16, 32, 0, 0))])
    monkeypatch.setattr(psutil, "Process", lambda _: root)
    assert cpu_time.tree_ms(1) == pytest.approx(63_000)


def test_replicas_are_labelled_by_their_current_role():
    """The leader of each group comes first, and each follower has its own label."""
    roles = {"order-1": "order", "order-2": "order", "frontend-0": "frontend", "cache-0": "cache"}
    roles |= {f"catalog-{number}": "catalog" for number in (1, 2, 3)}
    assert list(cpu_time.role_labels(roles, {"catalog-2", "order-1"}).items()) == [
        ("frontend-0", "frontend"),
        ("cache-0", "cache"),
        ("catalog-2", "catalog leader"),
        ("catalog-1", "catalog follower 1"),
        ("catalog-3", "catalog follower 2"),
        ("order-1", "order leader"),
        ("order-2", "order follower 1"),
    ]
