"""The simulated volumes of the benchmarks, on a fake cgroup tree."""

import os
import subprocess

import pytest

from emporium.lab.bench.cloud_disks import cgroups, disks
from emporium.lab.bench.cloud_disks.cgroups import Cgroup


@pytest.fixture
def tree(tmp_path, monkeypatch):
    """A directory in place of the cgroup file system."""
    monkeypatch.setattr(cgroups, "ROOT", tmp_path)
    monkeypatch.setattr(cgroups, "MEMBERSHIP", tmp_path / "membership")
    (tmp_path / "membership").write_text("7:blkio:/not-mounted\n4:memory:/own\n0::/\n")
    return tmp_path


def files(directory):
    """The contents by name."""
    return {each.name: each.read_text() for each in directory.iterdir()}


def test_v1_limits_are_below_the_callers_groups(tree):
    """With v1, each controller has a group, and a command joins all of them."""
    (tree / "blkio").mkdir()
    (tree / "memory/own").mkdir(parents=True)
    group = Cgroup("bench")
    group.limit_io("7:1", "read", 30, 500)
    group.limit_memory(1)
    pid = subprocess.check_output([*group.prefix(), "sh", "-c", "echo $$"], text=True)
    assert files(tree / "blkio/bench") == {
        "blkio.throttle.read_iops_device": "7:1 30",
        "blkio.throttle.read_bps_device": "7:1 500",
        "cgroup.procs": pid,
    }
    memory = {"memory.limit_in_bytes": "1048576", "cgroup.procs": pid}
    assert files(tree / "memory/own/bench") == memory


@pytest.mark.parametrize(
    ("direction", "line"), [("read", "7:1 riops=30 rbps=500"), ("write", "7:1 wiops=30 wbps=500")]
)
def test_v2_limits_are_in_one_group(tree, direction, line):
    """With v2, one group has all limits, and a missing controller is enabled for it."""
    (tree / "cgroup.controllers").write_text("cpu io memory\n")
    (tree / "cgroup.subtree_control").write_text("memory\n")
    group = Cgroup("bench")
    group.limit_memory(1)
    group.limit_io("7:1", direction, 30, 500)
    assert (tree / "cgroup.subtree_control").read_text() == "+io"
    assert group.directories == [tree / "bench"]
    assert files(tree / "bench") == {"io.max": line, "memory.max": "1048576"}


@pytest.mark.parametrize(
    ("user", "causes"),
    [(1000, ["requires root"]), (0, ["no io controller", "cc is not installed"])],
)
def test_missing_limits_are_reported(tree, monkeypatch, user, causes):
    """Without root, a controller or programs, a volume is a directory, and the result says why."""
    (tree / "cgroup.controllers").write_text("cpu\n")
    monkeypatch.setattr(disks, "LINUX", True)
    monkeypatch.setattr(os, "geteuid", lambda: user)
    monkeypatch.setenv("PATH", str(tree))
    with disks.cloud_disks() as simulated:
        volume = simulated.mount(simulated.root / "a/b", 1)
        assert volume.path.is_dir()
        assert (volume.counters(), simulated.prefix()) == ({}, ())
        limits = simulated.throttle()
    assert all(cause in limits.text() for cause in causes)
    assert not simulated.root.exists()


@pytest.mark.parametrize(
    ("probed", "problems"),
    [
        ({}, []),
        ({"write_iops": 9000}, [disks.UNLIMITED]),
        ({"read_iops": 9000}, [disks.UNLIMITED]),
        ({"sync_ms": 0.1}, [disks.UNDELAYED]),
    ],
)
def test_the_probe_exposes_limits_without_effect(probed, problems):
    """A disk that is faster than its limits is a problem, but the kernel's burst is not."""
    assert list(disks.missed_limits({"write_iops": 3300, "sync_ms": 1.1} | probed)) == problems
