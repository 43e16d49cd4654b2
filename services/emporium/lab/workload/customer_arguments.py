"""The options of customers, for `emporium client` and for the customers in a pod."""

from __future__ import annotations

import argparse
from typing import Final

from emporium.lab.workload.customers import CustomerSettings
from emporium.ops.config.arguments import share, whole_number, whole_range

MOST_CLIENTS: Final = 64
MOST_ITERATIONS: Final = 10_000_000
MOST_QUANTITY: Final = 1_000_000
LARGEST_SEED: Final = 2**31 - 1


def probabilities(text: str) -> tuple[float, ...]:
    """A type for argparse: numbers from 0 to 1 with commas between them, sorted."""
    return tuple(sorted({share(part) for part in text.split(",")}))


def add_customers(parser: argparse.ArgumentParser) -> None:
    """Add the options of `customers_of`."""
    add = parser.add_argument
    default = CustomerSettings()
    add("--clients", type=whole_number(1, MOST_CLIENTS), default=1, metavar="N", help="(1)")
    add(
        "--iterations",
        type=whole_number(1, MOST_ITERATIONS),
        default=default.iterations,
        metavar="N",
        help="lookups of each client (100)",
    )
    add("--sell-share", type=share, metavar="S", help="of the trades; stocks only (0.5)")
    add(
        "--quantity",
        type=whole_range(1, MOST_QUANTITY),
        default=default.quantities,
        metavar="N-M",
        help="pieces of a trade (1-10)",
    )
    add(
        "--pause-ms",
        type=whole_number(0, 3_600_000),
        default=0,
        metavar="N",
        help="between iterations (0)",
    )
    add(
        "--tries",
        type=whole_number(1, 1000),
        default=default.tries,
        metavar="N",
        help="of a request; 1 shows whether the store hides its failures (5)",
    )
    add("--seed", type=whole_number(0, LARGEST_SEED), default=1, metavar="N", help="(1)")


def customers_of(arguments: argparse.Namespace, p: float, edition: str = "") -> CustomerSettings:
    """The customers that the options describe, with a probability of a trade."""
    return CustomerSettings(
        edition=edition,
        p=p,
        clients=arguments.clients,
        iterations=arguments.iterations,
        sell_share=arguments.sell_share,
        quantities=arguments.quantity,
        pause_s=arguments.pause_ms / 1000,
        tries=arguments.tries,
        seed=arguments.seed,
    )
