"""The tests and experiments in each design's document, and the steps that repeat them."""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial
from typing import Final

from emporium.cli.designs import fault_tolerance, steps, tests_step, unit_tests
from emporium.cli.designs.placement import OnMachines, Placement
from emporium.cli.designs.steps import Step


@dataclass(frozen=True, slots=True)
class Design:
    """A design's steps. `on_machines` has the parts of its document that depend on where the steps
    run."""

    name: str
    steps: Sequence[Step]
    on_machines: Sequence[OnMachines] = ()


def _tests(*names: str) -> Step:
    return Step("Tests", partial(tests_step.run, names=names))


def _sweep(iterations: int = 200, store_delay_ms: int = 0) -> Step:
    run = partial(steps.caching_and_failures, iterations=iterations, store_delay_ms=store_delay_ms)
    return Step("Caching and failures", run)


_RESPONSE_TIMES: Final = Step("Response times", steps.response_times)
_THREE_NODES: Final = "make designs CONTEXT=NAME on a cluster with three nodes"
_ON_EC2: Final = OnMachines(
    "the latencies on EC2", Placement.is_on_ec2, "make designs CONTEXT=NAME after terraform apply"
)
_OUTSIDE_AWS: Final = OnMachines(
    "clients on your own machine against a store on AWS",
    lambda _placement: False,  # the temporary stores have no public address
    "an AWS account: install the design there, and measure it with emporium sweep --url URL",
    Placement.describe_clients,
)
_TEST_5: Final = OnMachines(
    "test 5: tests 1 to 4 with each server on its own node", Placement.are_apart, _THREE_NODES
)
_TEST_9: Final = (
    OnMachines(
        "tests 1 to 8 with each service's replicas on different nodes",
        Placement.groups_are_apart,
        _THREE_NODES,
    ),
    OnMachines(
        "tests 1 to 8 with a node for every process",
        Placement.are_apart,
        "make designs CONTEXT=NAME on a cluster with at least eight schedulable nodes. With fewer,"
        " different services share nodes",
    ),
    OnMachines(
        "test 9: tests 1 to 8 with every process on its own EC2 machine",
        Placement.are_apart_on_ec2,
        "real AWS, with the nodes of terraform/sizes/separate.tfvars. Another real cluster can also"
        " provide separate machines, but the nodes of a local cluster share one",
    ),
)
_SEVERAL: Final = OnMachines(
    "the services on several nodes", Placement.has_several_nodes, _THREE_NODES
)
_ORDERS_APART: Final = OnMachines(
    "the order replicas on three nodes", partial(Placement.are_apart, role="order"), _THREE_NODES
)
_MARKET: Final = ("trade", "invalid-input", "invalidation", "catch-up", "highest-id")

DESIGNS: Final = (
    Design(
        "bookstore",
        [_tests("1-4", "catalog-restart"), _RESPONSE_TIMES],
        [_TEST_5, _ON_EC2, _OUTSIDE_AWS],
    ),
    Design(
        "replicated-bookstore",
        [Step("Tests", fault_tolerance.run), _RESPONSE_TIMES],
        [*_TEST_9, _ON_EC2, _OUTSIDE_AWS],
    ),
    Design("stock-bazaar", [_tests(*_MARKET), _sweep()], [_ON_EC2, _OUTSIDE_AWS]),
    Design(
        "toy-store",
        [_tests(*_MARKET, "restock", "database-failure", "catalog-failure"), _sweep()],
        [_SEVERAL],
    ),
    Design(
        "raft-toy-store",
        [
            Step("Unit tests", unit_tests.run),
            _tests(
                "missing-files", *_MARKET, "restock", "lru-eviction", "no-majority", "log-repair"
            ),
            _sweep(iterations=20, store_delay_ms=200),
        ],
        [_ORDERS_APART, _ON_EC2],
    ),
)
