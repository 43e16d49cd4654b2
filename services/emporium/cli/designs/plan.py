"""The tests and experiments in each design's document, and the steps that repeat them."""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial
from typing import Final

from emporium.cli.designs import steps, tests_step
from emporium.cli.designs.steps import Step


@dataclass(frozen=True, slots=True)
class Design:
    """A design's steps. `not_run` has the parts of its document that no step repeats."""

    name: str
    steps: Sequence[Step]
    not_run: Sequence[str]


def _tests(*names: str) -> Step:
    return Step("Tests", partial(tests_step.run, names=names))


def _sweep(iterations: int = 200, store_delay_ms: int = 0) -> Step:
    run = partial(steps.caching_and_failures, iterations=iterations, store_delay_ms=store_delay_ms)
    return Step("Caching and failures", run)


_RESPONSE_TIMES: Final = Step("Response times", steps.response_times)
_ON_EC2: Final = "Latencies on EC2: here, the clients and all services share one machine."
_MARKET: Final = ("trade", "invalid-input", "invalidation", "catch-up", "highest-id")

DESIGNS: Final = (
    Design(
        "bookstore",
        [_tests("1-4", "catalog-restart"), _RESPONSE_TIMES],
        [
            "Test 5, which repeats tests 1 to 4 on several machines.",
            _ON_EC2,
            "Separate latencies for a purchase's stock query and update: they are one call here.",
        ],
    ),
    Design(
        "replicated-bookstore",
        [_tests("1-8"), _RESPONSE_TIMES],
        ["Test 9, which repeats tests 1 to 8 on several machines.", _ON_EC2],
    ),
    Design("stock-bazaar", [_tests(*_MARKET), _sweep()], [_ON_EC2]),
    Design(
        "toy-store",
        [_tests(*_MARKET, "restock", "database-failure"), _sweep()],
        ["Services on several machines."],
    ),
    Design(
        "raft-toy-store",
        [
            _tests(*_MARKET, "restock", "lru-eviction", "no-majority", "log-repair"),
            _sweep(iterations=10, store_delay_ms=200),
        ],
        [
            "Order replicas on three machines.",
            _ON_EC2,
            "The creation of a missing toys_db.csv or orders.csv: the replicas keep journals.",
        ],
    ),
)
