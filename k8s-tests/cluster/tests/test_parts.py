"""The parts that need neither root nor a cluster."""

import json
import os
import signal
import subprocess
import sys
import tarfile
from pathlib import Path
from typing import Any

import pytest
import yaml

from emporium_cluster import archives, cgroups, network, nodes, processes
from emporium_cluster.faults import is_gone
from emporium_cluster.layout import Layout
from emporium_tools.errors import DeadlineError, ToolError

MANIFESTS = Path(__file__).resolve().parent.parent / "manifests"
V1_TREE = "32 31 0:29 / /sys/fs/cgroup/{0} rw - cgroup cgroup rw,{0}"
UNIFIED_BESIDE = "41 31 0:38 / /sys/fs/cgroup/unified rw - cgroup2 cgroup2 rw"


def tree_of_version_2(folder: Path, controllers: str = "cpu cpuset io memory pids") -> Path:
    """A folder with the files of a root cgroup."""
    folder.mkdir()
    (folder / "cgroup.controllers").write_text(controllers)
    (folder / "cgroup.subtree_control").write_text("")
    return folder


def test_version_1_registers_in_the_freezer() -> None:
    """Every tree is known, also that of version 2 beside them, where runc leaves groups, too."""
    trees = [V1_TREE.format(name) for name in cgroups.NEEDED]
    found = cgroups.machine_cgroups("\n".join([*trees, UNIFIED_BESIDE]))
    assert found.version == 1
    assert found.register == Path("/sys/fs/cgroup/freezer")
    assert len(found.trees) == len(cgroups.NEEDED) + 1


def test_version_2_needs_its_controllers(tmp_path: Path) -> None:
    """A node can't run without the memory controller."""
    tree = tree_of_version_2(tmp_path / "tree", "cpu cpuset pids")
    with pytest.raises(ToolError, match="memory"):
        cgroups._unified(tree)


def test_version_2_enables_controllers_at_every_level(tmp_path: Path) -> None:
    """Every level above a node's pods enables them for its children."""
    tree = tree_of_version_2(tmp_path / "tree")
    found = cgroups._unified(tree)
    (tree / "emporium").mkdir()
    (tree / "emporium" / "cgroup.controllers").write_text("memory")
    (tree / "emporium" / "cgroup.subtree_control").write_text("")
    found.create_everywhere("emporium/node-1/pods")
    assert (tree / "emporium" / "node-1" / "pods").is_dir()
    assert (tree / "emporium" / "cgroup.subtree_control").read_text() == "+memory"


def test_version_2_in_a_container_is_refused(tmp_path: Path) -> None:
    """A container's root has processes, so that it can't be divided."""
    tree = tree_of_version_2(tmp_path / "tree")
    (tree / "cgroup.type").write_text("domain")
    (tree / "cgroup.procs").write_text("1\n")
    with pytest.raises(ToolError, match="container"):
        cgroups._unified(tree)


def test_an_image_is_reproducible(tmp_path: Path) -> None:
    """Two archives of the same files are equal, and have the parts of an OCI layout."""
    program = tmp_path / "program"
    program.write_bytes(b"#!")
    for name, changed in (("a.tar", 1), ("b.tar", 2)):
        os.utime(program, (changed, changed))
        archives.write_image(tmp_path / name, "localhost/x:1", {"x": program}, ["/x"], "1:1")
    assert (tmp_path / "a.tar").read_bytes() == (tmp_path / "b.tar").read_bytes()
    with tarfile.open(tmp_path / "a.tar") as tar:
        index = json.load(tar.extractfile("index.json"))  # type: ignore[arg-type]
        digest = index["manifests"][0]["digest"].removeprefix("sha256:")
        assert f"blobs/sha256/{digest}" in tar.getnames()


def test_the_error_of_a_wait_has_the_end_of_the_log(tmp_path: Path) -> None:
    """It names the condition, too."""
    log = tmp_path / "etcd.log"
    log.write_text("first\nlast words\n")
    with pytest.raises(ToolError, match=r"etcd[^$]*last words"):
        processes.wait_for("etcd", 0, lambda: False, log)


def test_a_program_is_ended_at_its_deadline(tmp_path: Path) -> None:
    """Its children are ended, too."""
    file = tmp_path / "pid"
    with pytest.raises(DeadlineError, match="sh -c"):
        processes.run(["sh", "-c", f"sleep 60 & echo $! > {file}; wait"], 3)
    child = int(file.read_text())
    processes.wait_for("the child's end", 30, lambda: is_gone(child), Path(os.devnull))


def test_a_failure_has_the_programs_output() -> None:
    """The message has the text that the failed program printed."""
    with pytest.raises(ToolError, match=r"\b3\b.*\n +no such thing"):
        processes.run([sys.executable, "-c", "import sys; print('no such thing'); sys.exit(3)"])


def test_a_program_joins_the_register_before_it_starts(tmp_path: Path) -> None:
    """The registered process is the program itself; without a register it never runs."""
    ran = tmp_path / "ran"
    processes.spawn(["touch", ran], tmp_path / "procs", tmp_path / "log")
    processes.wait_for("the program", 30, ran.exists, tmp_path / "log")
    assert (tmp_path / "procs").read_text().strip().isdecimal()
    ran.unlink()
    with pytest.raises(ToolError, match="touch"):
        processes.spawn(["touch", ran], tmp_path / "none" / "procs", tmp_path / "log")
    assert not ran.exists()


def test_nodes_do_not_get_the_users_proxies(monkeypatch: pytest.MonkeyPatch) -> None:
    """A component with the user's proxy would look for the API server outside."""
    monkeypatch.setenv("HTTPS_PROXY", "http://127.0.0.1:1")
    assert "PROXY" not in processes.run(["env"]).upper()


def test_addresses_of_nodes_and_pods_differ(layout: Layout) -> None:
    """Nine nodes have nine addresses, nine ranges of pods, and cables with short names."""
    layout.state.mkdir()
    (layout.state / "nodes").write_text("9")
    every = layout.nodes()
    assert len({node.address for node in every} | {node.pods for node in every}) == 18
    assert all(len(node.cable) <= 15 for node in every)


def test_only_namespaces_of_this_cluster_are_its_own(
    layout: Layout, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """`down` removes namespaces by their names, but not those of another cluster."""
    monkeypatch.setattr(network, "NAMESPACES", tmp_path)
    for name in ("test-fabric", "test-node-1", "test2-node-1", "another-fabric", "test"):
        (tmp_path / name).touch()
    assert network.of_cluster(layout) == ["test-fabric", "test-node-1"]


def test_dns_responses_are_cached_as_on_eks() -> None:
    """A shorter cache would hide how long a restarted pod stays unreachable."""
    text = (MANIFESTS / "coredns.yaml").read_text()
    assert "ttl 5" in text
    assert "cache 30" in text
    assert "trafficDistribution: PreferSameNode" in text


def test_dns_has_a_cpu_request() -> None:
    """Otherwise busy pods starve it, and every new connection takes seconds."""
    documents = yaml.safe_load_all((MANIFESTS / "coredns.yaml").read_text())
    (pods,) = (each["spec"]["template"] for each in documents if each["kind"] == "DaemonSet")
    assert all(each["resources"]["requests"]["cpu"] for each in pods["spec"]["containers"])


def test_version_1_raises_the_cpu_weight_of_pods(tmp_path: Path) -> None:
    """At the default weight, all pods together would count as much as one daemon."""
    shares = tmp_path / "cpu" / "emporium" / "cpu.shares"
    shares.parent.mkdir(parents=True)
    shares.write_text("1024")
    (other := tmp_path / "freezer").mkdir()
    cgroups.Cgroups(1, other, (other, tmp_path / "cpu")).create_everywhere("emporium/node-1/pods")
    assert int(shares.read_text()) > 1024
    assert not list(other.rglob("cpu.shares"))


def test_a_process_has_an_id_in_each_namespace() -> None:
    """This process has its own id in this namespace; an ended one has none."""
    assert nodes.process_ids(os.getpid())[0] == os.getpid()
    assert nodes.process_ids(2**22 + 1) == []


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_an_interrupt_during_a_start_leaves_no_program(
    number: signal.Signals, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The signal is handled after the program is registered, and ends it."""
    started: list[subprocess.Popen[bytes]] = []
    popen = subprocess.Popen

    def interrupted_start(*arguments: Any, **named: Any) -> subprocess.Popen[bytes]:
        started.append(popen(*arguments, **named))
        signal.raise_signal(number)
        return started[0]

    def interrupt(*_: object) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr(subprocess, "Popen", interrupted_start)
    before = signal.signal(number, interrupt)
    try:
        with pytest.raises(KeyboardInterrupt):
            processes.run(["sleep", "60"])
    finally:
        signal.signal(number, before)
        left = [process for process in started if process.poll() is None]
        for process in left:
            process.kill()
            process.wait()
    assert started
    assert not left
