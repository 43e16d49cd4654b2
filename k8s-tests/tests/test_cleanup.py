"""The clean-up command of docs/operating/kubernetes.md."""

import re
import shlex

from emporium_e2e.client import wait_until
from emporium_e2e.workload import CHART, GONE_S, INSTALL_S, PODS, READY_S, RELEASE, STORE, Shop

# Only the claims matter, so no pod is scheduled.
VALUES = (
    "--set=backup.enabled=true,acknowledge.backupsInNamespace=true,"
    "secrets.existing=unused,nodeSelector.absent=label"
)


def test_deleting_the_data_keeps_the_backups(empty: Shop) -> None:
    """The backup claim has the release's label too, and may hold the only remaining copy."""

    def claims() -> list[str]:
        return [claim["metadata"]["name"] for claim in empty.kubectl.items("pvc")]

    page = CHART.parents[1] / "docs/operating/kubernetes.md"
    section = page.read_text("utf-8").partition("## Uninstalling")[2]
    command = re.findall(r"kubectl ([^`\n]*delete pvc[^`\n]*)", section.replace("\\\n", ""))[0]
    words = shlex.split(command.replace("NAMESPACE", empty.namespace).replace("NAME", RELEASE))
    options = (*empty.chart_options(), VALUES)
    empty.helm.raw("install", RELEASE, str(CHART), *options, deadline_s=INSTALL_S)
    expected = PODS["catalog"] + PODS["order"] + 1
    wait_until("all claims exist", READY_S, lambda: len(claims()) == expected)
    empty.helm.uninstall(GONE_S)
    empty.kubectl.text(*words, f"--namespace={empty.namespace}", deadline_s=GONE_S)
    assert claims() == [f"{STORE}-backup"]
