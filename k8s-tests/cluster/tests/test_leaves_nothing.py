"""A cluster that fails to start leaves nothing, however its command ends.

Each case starts a cluster of one node with its own name, and ends the command at a certain moment.
They need root and all built programs (make cluster-build).
"""

import os
import signal
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

from emporium_cluster import build, cgroups, cluster, control_plane, network, orphans, processes
from emporium_cluster.layout import Layout
from emporium_tools.errors import ToolError

TOOL = Path(__file__).resolve().parent.parent / "cluster.py"
MOMENT_S = 120.0
END_S = 60.0
READY = sys.platform == "linux" and os.geteuid() == 0 and build.is_installed()
pytestmark = [
    pytest.mark.skipif(not READY, reason="needs root and a built cluster (make cluster-build)"),
    pytest.mark.release,
]


def fabric_is_made(layout: Layout) -> bool:
    """The fabric exists, and no process runs yet."""
    return network.exists(layout.fabric)


def api_server_runs(layout: Layout) -> bool:
    """The API server has started."""
    return control_plane.running(layout, cgroups.machine_cgroups(), control_plane.API_SERVER)


def node_runs(layout: Layout) -> bool:
    """A node's first process has started."""
    return bool(cgroups.machine_cgroups().processes(layout.group(layout.node(1), "daemons")))


def pods_run(layout: Layout) -> bool:
    """A pod's processes run: the nodes are ready, DNS isn't."""
    return bool(cgroups.machine_cgroups().processes(layout.group(layout.node(1), "pods")))


MOMENTS = [fabric_is_made, api_server_runs, node_runs, pods_run]


def test_a_node_can_be_reconnected_at_once(halfway: Layout) -> None:
    """The name of its cable is free before the kernel has removed the deleted namespace."""
    network.make_fabric(halfway)
    node = halfway.node(1)
    for _ in range(20):
        network.connect(halfway, node)
        network.disconnect(halfway, node)
    network.disconnect(halfway, node)  # a node that isn't connected is no error


def interrupted(layout: Layout, moment: Callable[[Layout], bool], number: int) -> int:
    """Start a cluster and send the command a signal at the moment. Returns its exit code."""
    command = [sys.executable, str(TOOL), "--name", layout.name, "up", "1"]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as tool:
        what = str(moment.__doc__)
        nothing = Path(os.devnull)
        processes.wait_for(
            what, MOMENT_S, lambda: moment(layout), nothing, lambda: tool.poll() is None
        )
        tool.send_signal(number)
        return tool.wait(END_S)


@pytest.mark.parametrize("moment", MOMENTS)
def test_an_interrupted_start_removes_its_cluster(
    halfway: Layout, moment: Callable[[Layout], bool]
) -> None:
    """After SIGTERM at any moment nothing is left, and the command fails."""
    assert interrupted(halfway, moment, signal.SIGTERM) == 130
    assert orphans.find(halfway, cgroups.machine_cgroups()) == []


@pytest.mark.parametrize("moment", MOMENTS)
def test_down_removes_the_cluster_of_a_killed_start(
    halfway: Layout, moment: Callable[[Layout], bool]
) -> None:
    """SIGKILL leaves the command no time to clean up."""
    assert interrupted(halfway, moment, signal.SIGKILL) == -signal.SIGKILL
    found = cgroups.machine_cgroups()
    assert orphans.find(halfway, found) != []
    down = subprocess.run(
        [sys.executable, TOOL, "--name", halfway.name, "down"],
        check=False, capture_output=True, text=True, timeout=END_S,
    )  # fmt: skip
    assert down.returncode == 0, down.stderr
    assert orphans.find(halfway, found) == []


def test_a_failed_start_says_why_and_leaves_nothing(halfway: Layout) -> None:
    """The error has the last lines of the component that failed."""
    found = cgroups.machine_cgroups()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(control_plane, "_api_flags", lambda _: ["--no-such-flag"])
        with pytest.raises(ToolError, match="no-such-flag"):
            cluster.up(halfway, 1)
    assert orphans.find(halfway, found) == []


def test_down_without_a_cluster_succeeds(halfway: Layout) -> None:
    """`down` can be repeated."""
    cluster.down(halfway)
    assert orphans.find(halfway, cgroups.machine_cgroups()) == []
