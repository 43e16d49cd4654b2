"""How an experiment and its results travel between `make designs` and its pod."""

import msgspec
import pytest

from emporium.lab.bench.course import job
from emporium.lab.bench.course.cost_by_tier import CostByTier
from emporium.lab.bench.course.parameter_sweep import ParameterSweep
from emporium.lab.workload.customers import CustomerSettings


def test_files_pass_through_a_log(tmp_path):
    """The other lines stay in the log."""
    (tmp_path / "pod" / "logs").mkdir(parents=True)
    content = f"{job.END}\n".encode() + bytes(range(256))
    (tmp_path / "pod" / "logs" / "order0_log").write_bytes(content)
    log = iter(["before", *job.pack(tmp_path / "pod"), "after"])
    assert list(job.unpack(log, tmp_path / "here")) == ["before", "after"]
    assert (tmp_path / "here" / "logs" / "order0_log").read_bytes() == content


@pytest.mark.parametrize(
    "experiment",
    [CostByTier((1, 3), 10), ParameterSweep("toys", "", CustomerSettings(items=("Tux",)))],
)
def test_an_experiment_reaches_the_pod_unchanged(experiment):
    """It is sent as JSON."""
    kind, _ = job.EXPERIMENTS[type(experiment).__name__]
    sent = msgspec.json.encode(experiment)
    assert msgspec.json.encode(msgspec.json.decode(sent, type=kind)) == sent


def test_every_node_of_a_process_is_named():
    """Finished pods, such as Helm's hooks, are no clients. Two stores have the same client."""

    def pod(name, node, phase="Running"):
        labels = {"app.kubernetes.io/component": name.partition("-")[0]}
        metadata = {"name": f"shop-{name}", "labels": labels}
        return {"metadata": metadata, "spec": {"nodeName": node}, "status": {"phase": phase}}

    pods = [pod("order-0", "b"), pod("order-0", "a"), pod("client-test-x1", "c")]
    pods.append(pod("client-setup", "d", "Succeeded"))
    assert job.nodes_of(pods, "shop") == {"client": ["c"], "order-0": ["a", "b"]}
    assert job.nodes_of(pods, "second") == {"client": ["c"]}
