"""`make designs CONTEXT=NAME`, with fake tools on PATH and a fake image build."""

import json
from pathlib import Path

import build
import designs
import pytest
from emporium_images._install import namespaces

from tests.repository.test_installer import REGISTRY, TAG, Tools, node, tools

__all__ = ["tools"]


@pytest.fixture
def cluster(tools: Tools) -> Tools:
    """A kind cluster on which Helm succeeds, but installs no store for the Job."""
    tools.answer("kubectl config get-contexts*", "kind-dev\nproduction")
    return tools


def make_designs(output: Path, *words: str) -> int:
    """Run the bookstore, and return the exit code."""
    return designs.main(["--context=kind-dev", "--like=bookstore", f"--output={output}", *words])


def test_an_unknown_context_is_rejected_with_the_choices(cluster, tmp_path, capsys):
    """No cluster is asked, and an earlier report stays."""
    assert make_designs(tmp_path / "out", "--context=kind") == 1
    assert "production" in capsys.readouterr().err
    assert not cluster.calls("--context")
    assert not (tmp_path / "out").exists()


@pytest.mark.parametrize("tool", ["kubectl", "helm"])
def test_a_missing_tool_is_named(cluster, tmp_path, capsys, tool):
    """Nothing is created."""
    (tmp_path / tool).unlink()
    assert make_designs(tmp_path / "out") == 1
    assert tool in capsys.readouterr().err
    assert not cluster.calls(" create ")


def test_a_failure_removes_only_its_own_namespace_and_volumes(cluster, tmp_path, monkeypatch):
    """Every request names the context, and the tag of a plain `helm install` is left alone."""

    def volume(name, namespace, *annotations):
        spec = {"claimRef": {"namespace": namespace}, "persistentVolumeReclaimPolicy": "Retain"}
        metadata = {"name": name, "annotations": dict.fromkeys(annotations, "")}
        return {"metadata": metadata, "spec": spec}

    monkeypatch.setattr(namespaces.secrets, "token_hex", lambda _size: "id")
    own = "emporium-bookstore-id-1"
    cluster.objects(
        "persistentvolumes",
        volume("ours", own, namespaces.PROVISIONED),
        volume("static", own),
        volume("foreign", "shop", namespaces.PROVISIONED),
    )
    cluster.script("kubectl *create --filename=-", f"grep . >{tmp_path}/created")
    assert make_designs(tmp_path / "out") == 1
    created = json.loads((tmp_path / "created").read_text())["metadata"]
    assert created == {"name": own, "labels": {namespaces.LABEL: "id"}}
    (delete,) = cluster.calls(" delete ")
    assert delete.endswith(f"delete namespaces --selector={namespaces.LABEL}=id")
    (patch,) = cluster.calls(" patch ")
    assert "persistentvolume/ours" in patch
    assert all("kind-dev" in each for each in cluster.calls("kubectl") if " config " not in each)
    assert all(each.endswith(TAG) for each in cluster.references)


def test_only_missing_images_are_pushed(cluster, tmp_path, monkeypatch):
    """ECR rejects a second push of a tag."""
    pushed = []
    cluster.remote(node())
    monkeypatch.setattr(build, "is_pushed", lambda image: "/order:" not in image)
    monkeypatch.setattr(build, "push", lambda roles, *_: pushed.extend(roles))
    make_designs(tmp_path / "out", REGISTRY)
    assert pushed == ["order"]
    assert cluster.calls("image.registry=registry.invalid/me")


@pytest.mark.parametrize(("tainted", "apart"), [(0, True), (1, False)])
def test_each_process_gets_a_node_if_there_are_enough(cluster, tmp_path, tainted, apart):
    """Otherwise a pod would never start."""
    nodes = [node(name, kind="dev") for name in "abc"]
    nodes[0]["spec"]["taints"] = [{"effect": "NoSchedule"}] * tainted
    cluster.cluster("kind-dev", *nodes)
    make_designs(tmp_path / "out")
    assert cluster.calls("values-bookstore.yaml")
    assert bool(cluster.calls("spread=nodes")) == apart
