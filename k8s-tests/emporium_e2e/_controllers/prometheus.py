"""Prometheus, with the chart's rules and a scrape job derived from its ServiceMonitor."""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any, Final

import yaml  # type: ignore[import-untyped]

from emporium_e2e._controllers.process import Fabric
from emporium_e2e.client import wait_until
from emporium_e2e.workload import CHART, RELEASE, START_S, Shop
from emporium_tools.errors import ToolError
from emporium_tools.install import provide

OPTIONS: Final = (
    "--set=monitoring.serviceMonitor.enabled=true,monitoring.prometheusRule.enabled=true",
    "--set=networkPolicy.enabled=false",
)
LABELS: Final = {"namespace": "namespace", "pod": "pod_name", "container": "pod_container_name"}
"""The labels that the Prometheus Operator gives each target, and their sources in the discovery."""


@dataclass(frozen=True, slots=True)
class Prometheus:
    """A running server."""

    fabric: Fabric
    url: str

    def api(self, path: str, **parameters: str) -> dict[str, Any]:
        """The data of a response. Raises ToolError."""
        response = self.fabric.request("GET", f"{self.url}/api/v1/{path}", params=parameters)
        if not response.ok:
            raise ToolError(f"Prometheus rejected {path} {parameters}: {response.text}")
        return dict(response.json()["data"])

    def values(self, query: str) -> list[float]:
        """The current value of each series of a query."""
        return [float(each["value"][1]) for each in self.api("query", query=query)["result"]]

    def alerts(self, state: str = "") -> set[str]:
        """The names of the alerts in this state; by default, of the pending and firing ones."""
        active = self.api("alerts")["alerts"]
        return {each["labels"]["alertname"] for each in active if state in {"", each["state"]}}


@contextmanager
def prometheus(fabric: Fabric, shop: Shop) -> Iterator[Prometheus]:
    """Monitor a store, which need not be installed yet."""
    rendered = shop.helm.raw("template", RELEASE, str(CHART), *OPTIONS)
    specs = {each["kind"]: each.get("spec") for each in yaml.safe_load_all(rendered) if each}
    config = {
        "global": {"evaluation_interval": "10s"},
        "rule_files": ["rules.yml"],
        "scrape_configs": [_scrape_job(fabric, specs["ServiceMonitor"])],
    }
    for name, content in (("prometheus.yml", config), ("rules.yml", specs["PrometheusRule"])):
        (fabric.directory / name).write_text(json.dumps(content), encoding="utf-8")
    address = f"127.0.0.1:{fabric.free_port()}"
    with fabric.running("prometheus", (provide("prometheus"), f"--web.listen-address={address}")):
        server = Prometheus(fabric, f"http://{address}")
        wait_until("Prometheus has its rules", START_S, lambda: server.api("rules")["groups"])
        yield server


def _scrape_job(fabric: Fabric, monitor: dict[str, Any]) -> dict[str, Any]:
    (endpoint,) = monitor["endpoints"]
    selector = ",".join(map("=".join, monitor["selector"]["matchLabels"].items()))
    discovery = {
        "role": "endpoints",
        "kubeconfig_file": str(fabric.kubeconfig),
        "namespaces": {"names": monitor["namespaceSelector"]["matchNames"]},
        "selectors": [{"role": "endpoints", "label": selector}],
    }
    rules = {"endpoint_port_name": {"action": "keep", "regex": endpoint["port"]}}
    rules |= {source: {"target_label": label} for label, source in LABELS.items()}
    return {
        "job_name": RELEASE,
        "metrics_path": endpoint["path"],
        "scrape_interval": endpoint["interval"],
        "kubernetes_sd_configs": [discovery],
        "relabel_configs": [
            {"source_labels": [f"__meta_kubernetes_{source}"], **rule}
            for source, rule in rules.items()
        ],
    }
