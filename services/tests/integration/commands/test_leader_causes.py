"""`status` and the logs say why a group's leader changed."""

import json
import signal

import pytest

from emporium.cli.main import main
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.faults.runner import Deadlines, FaultRunner
from tests.support.in_process import run_here


@pytest.mark.full
def test_the_cause_outlives_the_former_leader_and_its_log(capsys):
    """A frontend knows it too, which is how `status` learns it on Kubernetes."""
    with LocalCluster.fresh({"frontend": 1, "catalog": 1, "order": 3}, cache_mode="off") as cluster:
        runner, data = FaultRunner(cluster, Deadlines(60, 60)), f"--data={cluster.folder.root}"

        def expect(leader, cause):
            for where in (data, f"--url={cluster.frontends()[0]}"):

                def shown(where=where):
                    main(["status", where, "--json"])
                    rows = json.loads(capsys.readouterr().out)
                    changes = {f"{e['role']}-{e['id']}": e["leader_change"] or {} for e in rows}
                    return changes[leader].get("cause") == cause

                cluster.wait_until(shown, 60, f"`status {where}` shows {cause}")
                main(["status", where])
                assert f"{cause}: " in capsys.readouterr().out
            assert cause in run_here("logs", leader, data, "--lines=1000")

        runner.wait_healthy()
        runner.settled_primary("order")
        cluster.kill("order-0", signal.SIGTERM)
        cluster.wait_until(lambda: cluster.launcher.state("order-0") == "dead", 60, "it stops")
        (cluster.folder.root / "logs" / "order-0.log").unlink()
        expect(runner.primary("order").name, "shutdown")
        runner.start_again("order-0")
        expect("order-0", "failback")
