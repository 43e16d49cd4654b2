"""A store that is deployed from rendered manifests."""

from pathlib import Path
from typing import Any, Final

from emporium.client.addresses import direct_request
from emporium_e2e.client import ASK_S, wait_until
from emporium_e2e.workload import CHART, FRONTEND_PORT, INSTALL_S, RELEASE, STORE, Shop
from emporium_tools.errors import ToolError

GROUP_PORTS: Final = {"catalog": 8001, "order": 8011}


class SyncJobError(ToolError):
    """A sync Job has failed. The text has its log."""


class RenderedShop(Shop):
    """A store without a Helm release."""

    def release_values(self) -> Path:
        """The values that all syncs share."""
        return self._values_file("current-values", self.cluster.values())

    def apply(self, *options: str) -> None:
        """Follow the kubectl steps of docs/operating/gitops.md. Raises SyncJobError."""
        options = ("--skip-tests", *self.chart_options(), *options)
        manifests = self.helm.raw("template", RELEASE, str(CHART), *options)
        self.kubectl.text("delete", "job", "--selector=emporium/sync")
        self.kubectl.raw("apply", "--filename=-", "--selector=emporium/sync=pre", stdin=manifests)
        self._wait_for_job("pre")
        self.kubectl.raw("apply", "--filename=-", stdin=manifests, deadline_s=INSTALL_S)
        self._wait_for_job("post")
        self.kubectl.text("rollout", "status", "statefulsets", deadline_s=INSTALL_S)

    def _wait_for_job(self, phase: str) -> None:
        def outcome() -> set[str]:
            (job,) = self.kubectl.items("jobs", f"--selector=emporium/sync={phase}")
            conditions = job["status"].get("conditions", [])
            return {each["type"] for each in conditions} & {"Complete", "Failed"}

        wait_until(f"the {phase}-sync Job has ended", INSTALL_S, outcome)
        if "Failed" in outcome():
            raise SyncJobError(self.sync_log(phase))

    def sync_log(self, phase: str) -> str:
        """The output of the `pre` or `post` sync Jobs that still exist."""
        return self.kubectl.text("logs", f"--selector=emporium/sync={phase}", "--tail=-1")

    def group_status(self, field: str) -> list[Any]:
        """One status field of each group's first replica."""
        return [self._get(role, port, "/v1/status")[field] for role, port in GROUP_PORTS.items()]

    def expect_voters(self, size: int) -> None:
        """Raises ToolError unless both groups have this many ready pods and voters."""
        self.wait_ready(more=dict.fromkeys(GROUP_PORTS, size))
        groups = [[replica for replica, _ in each] for each in self.group_status("voters")]
        health = self._get("frontend", FRONTEND_PORT, "/v1/cluster")["health"]
        problems = [each for each in health["problems"] if "vote" in each["kind"]]
        if problems or any(voters != list(range(size)) for voters in groups):
            raise ToolError(f"expected {size} voters, found {groups} with the problems {problems}")

    def _get(self, role: str, port: int, path: str) -> dict[str, Any]:
        with self.kubectl.forward(f"pod/{STORE}-{role}-0", port) as url:
            headers = {"Authorization": f"Bearer {self.token('operator')}"}
            return dict(direct_request("GET", url + path, headers=headers, timeout=ASK_S).json())
