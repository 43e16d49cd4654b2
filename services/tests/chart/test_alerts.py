"""promtool accepts the rules and the dashboard's queries, and each fault fires its alerts."""

import json
import re

import pytest

from emporium_tools.programs import run
from tests.chart import alerts
from tests.support.chart import CHART, NAMESPACE, example, of_kind, rules
from tests.support.tools import INSTALL_S, tool

VARIABLES = {"$namespace": NAMESPACE, "$store": "shop", "$__rate_interval": "5m"}
"""Grafana replaces these in the dashboard's queries."""


def dashboard_queries():
    """The title and text of each query."""
    text = (CHART / "dashboards" / "emporium.json").read_text("utf-8")
    for name, value in VARIABLES.items():
        text = text.replace(name, value)
    dashboard = json.loads(text)
    shown = [(each["name"], each) for each in dashboard["annotations"]["list"]]
    for panel in dashboard["panels"]:
        shown += [(panel["title"], target) for target in panel.get("targets", ())]
    return [(title, each["expr"]) for title, each in shown]


def test_every_alert_has_a_fault():
    names = {rule["alert"] for rule in rules(example("everything")) if "alert" in rule}
    assert names == {f"Emporium{name}" for told, _ in alerts.FAULTS for name in told.split()}


@pytest.mark.timeout(INSTALL_S)
def test_each_fault_fires_only_its_alerts(tmp_path):
    (rule,) = of_kind(example("everything"), "PrometheusRule")
    queries = dashboard_queries()
    recorded = [  # promtool reads queries only in rules
        {"record": re.sub(r"\W+", "_", f"{title} {number}"), "expr": query}
        for number, (title, query) in enumerate(queries)
    ]
    contents = {
        "rules": rule["spec"],
        "dashboard": {"groups": [{"name": "dashboard", "rules": recorded}]},
        "tests": alerts.promtool_tests("rules", dict(queries)["Leadership changes"]),
    }
    for name, content in contents.items():
        (tmp_path / name).write_text(json.dumps(content), "utf-8")  # JSON is YAML
    for words in ("check rules --lint=all --lint-fatal rules dashboard", "test rules tests"):
        run([tool("promtool"), *words.split()], INSTALL_S, cwd=tmp_path)
