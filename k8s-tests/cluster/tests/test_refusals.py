"""Unmet requirements are refused with a remedy, before any change."""

import os
import shutil
from pathlib import Path

import pytest

from emporium_cluster import (
    api,
    certificates,
    cgroups,
    cli,
    cluster,
    control_plane,
    faults,
    machine,
    processes,
)
from emporium_cluster.layout import Layout
from emporium_tools.errors import ToolError

V1 = "31 23 0:28 / /sys/fs/cgroup rw - tmpfs tmpfs rw,mode=755"
V1_TREE = "32 31 0:29 / /sys/fs/cgroup/{0} rw - cgroup cgroup rw,{0}"


def test_without_root_it_says_so(monkeypatch: pytest.MonkeyPatch) -> None:
    """The error says that namespaces need root, and has the command."""
    monkeypatch.setattr(os, "geteuid", lambda: 1000)
    with pytest.raises(ToolError, match=r"sudo make"):
        machine.require_cluster()


def test_another_system_is_sent_to_kind(monkeypatch: pytest.MonkeyPatch) -> None:
    """On macOS the error recommends kind."""
    monkeypatch.setattr("platform.system", lambda: "Darwin")
    with pytest.raises(ToolError, match=r"Darwin\n.*kind"):
        machine.require_cluster()


def test_missing_cgroup_controllers_are_named() -> None:
    """The remedy is to mount them."""
    trees = [V1_TREE.format(name) for name in cgroups.NEEDED if name != "freezer"]
    with pytest.raises(ToolError, match=r"freezer.*\n.*mount"):
        cgroups.machine_cgroups("\n".join([V1, *trees]))


def test_a_machine_without_cgroups_is_refused() -> None:
    """The error names every controller."""
    with pytest.raises(ToolError, match="cpu cpuacct cpuset memory pids freezer"):
        cgroups.machine_cgroups(V1)


def test_missing_packages_are_named_with_the_command(monkeypatch: pytest.MonkeyPatch) -> None:
    """Without root nothing is installed, and the error has the whole command."""
    monkeypatch.setattr(machine, "plugins", lambda: None)
    monkeypatch.setattr(shutil, "which", lambda *_, **__: None)
    monkeypatch.setattr(os, "geteuid", lambda: 1000)
    with pytest.raises(ToolError) as caught:
        machine.install_packages(images=True)
    assert "apt-get install -y" in caught.value.remedy
    for package in ("containerd", "runc", "containernetworking-plugins", "socat", "buildah"):
        assert f" {package}" in caught.value.remedy


def test_images_need_debians_keys(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """Ubuntu lacks them, and mmdebstrap does not depend on them."""
    monkeypatch.setattr(machine, "KEYRING", tmp_path / "absent.gpg")
    assert "debian-archive-keyring" in machine.missing_packages(images=True)
    assert "debian-archive-keyring" not in machine.missing_packages()


def test_a_failed_install_says_what_was_missing(monkeypatch: pytest.MonkeyPatch) -> None:
    """The error has the packages, the failure and the command."""
    monkeypatch.setattr(machine, "missing_packages", lambda **_: ["socat"])
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    monkeypatch.setattr(shutil, "which", lambda name, **_: f"/bin/{name}")

    def fail(*_: object, **__: object) -> str:
        raise ToolError("failed (100): apt-get update")

    monkeypatch.setattr(processes, "run", fail)
    with pytest.raises(ToolError, match=r"socat; failed \(100\)[^$]*install -y"):
        machine.install_packages(images=False)


def test_a_kernel_that_cannot_enforce_policies_is_rejected(monkeypatch: pytest.MonkeyPatch) -> None:
    """The error has the output of iptables and names the kernel option."""
    monkeypatch.setattr(machine, "require_kernel", lambda: None)
    monkeypatch.setattr(machine, "missing_packages", lambda **_: [])

    def fail(*_: object) -> str:
        raise ToolError("Extension NFQUEUE revision 0 not supported")

    monkeypatch.setattr(processes, "run", fail)
    with pytest.raises(ToolError, match=r"NetworkPolicies.*not supported\n.*XT_TARGET_NFQUEUE"):
        machine.require_cluster()


@pytest.mark.parametrize("count", [0, -1, 10])
def test_an_impossible_size_is_refused(layout: Layout, count: int) -> None:
    """There are addresses for 1 to 9 nodes."""
    with pytest.raises(ToolError, match=rf"{count}\n.*9"):
        cluster.up(layout, count)


@pytest.mark.parametrize("name", ["", "Emporium", "a-b", "x" * 17, "../up"])
def test_a_name_is_letters_and_digits(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """It becomes a folder, a cgroup and a namespace; empty means the default."""
    monkeypatch.delenv("LOCAL_CLUSTER", raising=False)
    if not name:
        assert Layout.chosen(name).name == "emporium"
        return
    with pytest.raises(ToolError, match=name):
        Layout.chosen(name)


def test_a_long_folder_is_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    """Sockets have short paths, so a long one would fail much later."""
    monkeypatch.setenv("LOCAL_CLUSTER_FOLDER", f"/{'x' * 70}")
    with pytest.raises(ToolError, match=r"x{70}.*\n.*LOCAL_CLUSTER_FOLDER"):
        Layout.chosen()


def test_without_a_cluster_errors_say_how_to_start_one(layout: Layout) -> None:
    """This holds for the kubeconfig, the API and the nodes."""
    with pytest.raises(ToolError, match="make cluster-up"):
        cluster.kubeconfig(layout)
    with pytest.raises(ToolError, match="make cluster-up"):
        api.get(layout, "/api")
    with pytest.raises(ToolError, match="node-1"):
        layout.known("node-1")


def test_an_unknown_node_is_refused_with_the_known_ones(layout: Layout) -> None:
    """The error lists all nodes."""
    layout.state.mkdir()
    (layout.state / "nodes").write_text("2")
    with pytest.raises(ToolError, match=r"'node-3'\n.*node-1 node-2"):
        layout.known("node-3")


def test_a_running_cluster_keeps_its_size(layout: Layout) -> None:
    """`up` refuses another size."""
    layout.state.mkdir()
    (layout.state / "nodes").write_text("3")
    with pytest.raises(ToolError, match=r"3.*5\n.*cluster-down"):
        cluster._already_up(layout, 5)


def test_two_changes_at_once_are_refused(layout: Layout) -> None:
    """The second command's error says to wait."""
    with (
        cluster._locked(layout),
        pytest.raises(ToolError, match=layout.name),
        cluster._locked(layout),
    ):
        pass


def test_an_unknown_container_is_refused() -> None:
    """The error lists the pod's containers."""
    pod = {"spec": {"containers": [{"name": "catalog"}]}, "status": {}}
    with pytest.raises(ToolError, match=r"'web'\n.*catalog"):
        faults._container_id(pod, "web", "shop/catalog-0")


def test_errors_are_printed_without_a_traceback(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """The command prints problem and remedy, and exits with 1."""
    monkeypatch.setenv("LOCAL_CLUSTER_FOLDER", "/nonexistent")
    assert cli.main(["kubeconfig"]) == 1
    problem, remedy = capsys.readouterr().err.splitlines()
    assert problem.startswith("cluster: ")
    assert "make cluster-up" in remedy


def test_every_component_has_a_command(layout: Layout) -> None:
    """Otherwise a missing one would only be found at a start."""
    layout.keys.mkdir(parents=True)
    for file in ("ca.crt", "admin.crt", "admin.key"):
        (layout.keys / file).write_text("x")
    certificates.write_kubeconfig(layout, "admin", layout.kubeconfig, "https://127.0.0.1:1")
    for component in control_plane.COMPONENTS:
        assert len(control_plane._command(layout, component)) > 1
