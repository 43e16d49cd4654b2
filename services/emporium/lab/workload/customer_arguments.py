"""Command-line options for simulated customers, shared by `emporium client` and `customer_job`."""

import argparse
from typing import Final

from emporium.core.ops.config.arguments import share, whole_number, whole_range
from emporium.lab.workload.customers import CustomerSettings

MOST_CLIENTS: Final = 64
MOST_ITERATIONS: Final = 10_000_000
MOST_QUANTITY: Final = 1_000_000
LARGEST_SEED: Final = 2**31 - 1


def probabilities(text: str) -> tuple[float, ...]:
    """Parse comma-separated numbers from 0 to 1 for argparse, and sort them."""
    return tuple(sorted({share(part) for part in text.split(",")}))


def add_customers(parser: argparse.ArgumentParser) -> None:
    """Add the options that `customers_of` reads."""
    add = parser.add_argument
    default = CustomerSettings()
    add(
        "--clients",
        type=whole_number(1, MOST_CLIENTS),
        default=1,
        metavar="N",
        help="number of concurrent clients (default: %(default)s)",
    )
    add(
        "--iterations",
        type=whole_number(1, MOST_ITERATIONS),
        default=default.iterations,
        metavar="N",
        help="number of lookups per client (default: %(default)s)",
    )
    add(
        "--sell-share",
        type=share,
        metavar="S",
        help="fraction of trades that sell, in editions that allow selling (default: 0.5)",
    )
    add(
        "--quantity",
        type=whole_range(1, MOST_QUANTITY),
        default=default.quantities,
        metavar="N-M",
        help="range of the quantity per trade (default: 1-10)",
    )
    add(
        "--pause-ms",
        type=whole_number(0, 3_600_000),
        default=0,
        metavar="N",
        help="pause between iterations in ms (default: %(default)s)",
    )
    add(
        "--tries",
        type=whole_number(1, 1000),
        default=default.tries,
        metavar="N",
        help="maximum attempts per request; use 1 to test whether the store masks failures"
        " (default: %(default)s)",
    )
    add(
        "--seed",
        type=whole_number(0, LARGEST_SEED),
        default=1,
        metavar="N",
        help="random seed for the choice of items and trades (default: %(default)s)",
    )


def customers_of(arguments: argparse.Namespace, p: float, edition: str = "") -> CustomerSettings:
    """Build the customer settings from parsed options. `p` is the probability of a trade."""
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
