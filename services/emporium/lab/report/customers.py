"""Summarizes the latencies and errors that simulated customers observed. Does no I/O."""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, field
from typing import Any

from emporium.client.shops import shop_of
from emporium.core.ops.terminal import plural
from emporium.lab.report import writer
from emporium.lab.report.document import (
    Block,
    Bullets,
    DataTable,
    Document,
    Paragraph,
    verdict_line,
)
from emporium.lab.workload.latencies import LatencySummary

LOOKUP, PURCHASE, ORDER = "lookup", "purchase", "order"
KINDS = (LOOKUP, PURCHASE, ORDER)
MISMATCH = "mismatch"
SHOWN = 5
"""The maximum number of mismatches that `CustomerReport.lines` lists."""


@dataclass(frozen=True, slots=True)
class CustomerRequest:
    """One request, including its retries. `noticed` has the error of each failed attempt."""

    customer: int
    kind: str
    began_s: float  # when it was first sent, in seconds since the start of the run
    latency_ms: float
    status: int  # HTTP status; 0 if no attempt had a definite outcome
    noticed: tuple[str, ...]
    cached: bool = False  # whether it was a cache hit


@dataclass(slots=True)
class CustomerReport:
    """The customers' requests, and the result of verifying their orders."""

    requests: list[CustomerRequest] = field(default_factory=list)
    orders: int = 0
    verified: int = 0
    mismatches: list[str] = field(default_factory=list)
    seconds: float = 0.0
    began: float = 0.0  # the start of the run, by the monotonic clock
    cpu_s: float = 0.0  # the CPU time of the customers themselves

    @classmethod
    def merged(cls, reports: Sequence[CustomerReport]) -> CustomerReport:
        """Merge the reports of consecutive runs."""
        requests = [request for report in reports for request in report.requests]
        return cls(
            sorted(requests, key=lambda request: request.began_s),
            sum(report.orders for report in reports),
            sum(report.verified for report in reports),
            [text for report in reports for text in report.mismatches],
            sum(report.seconds for report in reports),
            min(report.began for report in reports),
            sum(report.cpu_s for report in reports),
        )

    @property
    def failed(self) -> int:
        """The number of requests without a definite outcome."""
        return sum(not request.status for request in self.requests)

    @property
    def noticed(self) -> dict[str, int]:
        """The number of errors that the customers observed, by kind."""
        found = Counter(text for request in self.requests for text in request.noticed)
        found[MISMATCH] += len(self.mismatches)
        return dict(+found)

    @property
    def good(self) -> bool:
        """Whether all requests completed and all orders match the customers' records."""
        return bool(self.requests) and not self.failed and not self.mismatches

    @property
    def success_rate(self) -> float:
        """The fraction of requests with a definite outcome."""
        return 1 - self.failed / len(self.requests) if self.requests else 0.0

    def cached_share(self, kind: str) -> float:
        """The cache hit rate of one type of request."""
        found = [request.cached for request in self.requests if request.kind == kind]
        return sum(found) / len(found) if found else 0.0

    def latencies(self) -> dict[str, LatencySummary]:
        """The response times of each type of request."""
        found = {}
        for kind in KINDS:
            of_kind = [request for request in self.requests if request.kind == kind]
            answered = [request.latency_ms for request in of_kind if request.status]
            found[kind] = LatencySummary.of(answered, len(of_kind) - len(answered))
        return found

    def lines(self) -> list[str]:
        """Three summary lines (success rate, orders, errors), followed by the first mismatches."""
        count = plural(len(self.requests), "request")
        noticed = ", ".join(f"{times} x {kind}" for kind, times in self.noticed.items())
        purchases = sum(request.kind == PURCHASE for request in self.requests if request.status)
        refused = purchases - self.orders
        return [
            f"success rate: {self.success_rate:.2%} of {count} in {self.seconds:.1f} s",
            f"orders: verified {self.verified} of {self.orders}"
            + (f"; {plural(refused, 'request')} rejected" if refused else ""),
            f"failures noticed: {noticed or 'none'}",
            *self.mismatches[:SHOWN],
        ]

    def figures(self) -> dict[str, Any]:
        """The result as JSON, without the individual requests."""
        return {
            "latencies": {kind: asdict(found) for kind, found in self.latencies().items()},
            "success_rate": self.success_rate,
            "cached_lookups": self.cached_share(LOOKUP),
            "orders": self.orders,
            "verified": self.verified,
            "noticed": self.noticed,
            "mismatches": self.mismatches,
            "seconds": self.seconds,
            "client_cpu_s": self.cpu_s,
        }


LATENCY_HEAD = ("request", "count", "failed", "mean ms", "p50", "p95", "p99", "max")
REQUEST_HEAD = ("customer", "request", "began_s", "latency_ms", "status", "noticed")


def purchase_name(edition: str) -> str:
    """The name of an order request in a report. Where customers also sell, it is a trade."""
    return "trade" if shop_of(edition).side else PURCHASE


def latency_rows(
    latencies: Mapping[str, LatencySummary], purchase: str = PURCHASE
) -> list[list[str]]:
    """Return a table row for each request type, with the columns in `LATENCY_HEAD`."""
    return [
        [
            purchase if kind == PURCHASE else kind,
            str(found.count),
            str(found.failed),
            *(
                f"{each:.2f}"
                for each in (found.mean_ms, found.p50_ms, found.p95_ms, found.p99_ms, found.max_ms)
            ),
        ]
        for kind, found in latencies.items()
    ]


def request_row(request: CustomerRequest) -> list[str]:
    """A CSV row for the columns in `REQUEST_HEAD`."""
    return [
        str(request.customer),
        request.kind,
        f"{request.began_s:.6f}",
        f"{request.latency_ms:.3f}",
        str(request.status or ""),
        " ".join(request.noticed),
    ]


def summary(edition: str, report: CustomerReport) -> list[Block]:
    """Return the report blocks for one run: its latency table, followed by its summary lines."""
    table = DataTable(LATENCY_HEAD, latency_rows(report.latencies(), purchase_name(edition)))
    return [table, *map(Paragraph, report.lines())]


def document(edition: str, reports: Mapping[float, CustomerReport]) -> str:
    """The Markdown report of several runs. `reports` is keyed by the probability `p` with which a
    customer orders an item after looking it up."""
    rows = [
        [f"{p:.0%}", *row]
        for p, report in reports.items()
        for row in latency_rows(report.latencies(), purchase_name(edition))
    ]
    blocks: list[Block] = [
        DataTable(["p", *LATENCY_HEAD], rows),
        Bullets([f"p = {p:.0%}: {'; '.join(report.lines())}" for p, report in reports.items()]),
        verdict_line(passed=all(report.good for report in reports.values())),
    ]
    return writer.markdown(Document(f"Emporium customers: edition {edition}", blocks))
