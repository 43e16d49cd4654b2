"""Notices other clients of a shared store, and skips the checks that they make undecidable.

A check is skipped only if it has failed and there is independent evidence of other clients. So on
an idle store, every check applies.
"""

import contextlib
from collections.abc import Collection
from typing import Final, NamedTuple

from emporium.lab.cluster.port import FaultInjectionError
from emporium.lab.scenarios.context import ScenarioContext

_MONITORING: Final = "/v1/cluster"
"""The prefix of the routes that do not touch items or orders."""


class Traffic(NamedTuple):
    """The frontends' requests and the ledger's rows, minus those in the scenario's client log and
    history. Only the difference between two readings has a meaning."""

    requests: int = 0
    rows: int = 0

    def since(self, earlier: Traffic) -> bool:
        """Whether other clients have used the store since the `earlier` reading."""
        return self.requests > earlier.requests or self.rows > earlier.rows


def requests(context: ScenarioContext) -> int:
    """The number of requests that the frontends have served; 0 unless the store is shared."""
    if not context.options.shared:
        return 0
    return sum(
        count
        for frontend in context.replicas("frontend")
        for route, count in context.cluster.request_counts(frontend.name).items()
        if not route.startswith(_MONITORING)
    )


def traffic(context: ScenarioContext) -> Traffic:
    """Read the counters of a shared store. The ledger also shows holds that have expired."""
    if not context.options.shared:
        return Traffic()
    sends = tuple(f"Send request {url}/" for url in context.cluster.frontends())
    sent = sum(line.partition(": ")[2].startswith(sends) for line in context.log.lines())
    rows = 0
    for replica in context.replicas("catalog"):
        with contextlib.suppress(FaultInjectionError):
            if replica.answers:
                rows = max(rows, context.cluster.summary(replica.name).totals[-1].row)
    ordered = sum(each.acknowledged for each in context.recorder.operations())
    return Traffic(requests(context) - sent, rows - ordered)


def skip_disturbed_checks(context: ScenarioContext, written: Collection[str]) -> None:
    """Skip each failed check that assumed that others leave one of the `written` items alone."""
    result = context.result
    for findings in (result.checks, result.evidence):
        for found in [each for each in findings if not each.passed]:
            assumed = context.assumed_untouched.get(found.name, ())
            if item := next((each for each in assumed if each in written), ""):
                findings.remove(found)
                result.skipped[found.name] = f"other clients ordered or changed item {item}"
