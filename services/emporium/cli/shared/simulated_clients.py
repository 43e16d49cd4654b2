"""The options and store checks that `client`, `load` and `sweep` share."""

import argparse
from collections.abc import Sequence

from emporium.cli.selection.options import Use, declare
from emporium.client.http_client import Client
from emporium.editions import DEFAULT
from emporium.lab.workload import customers
from emporium.local.errors import CommandLineError, LocalError


def add_shop(
    parser: argparse.ArgumentParser, default: str, options: Sequence[str] = ("ca_file",)
) -> None:
    """Add `--frontends`, `--edition` and the store options that `options` names."""
    declare(
        parser,
        Use(),
        *options,
        "frontends",
        frontends={"help": f"frontend addresses of a running store (default: {default})"},
    )
    parser.add_argument(
        "--edition",
        default="",
        metavar="NAME",
        help="edition of the store, which a running store must match (default: the running store's"
        f" edition, otherwise {DEFAULT})",
    )


def edition_of(frontends: Sequence[str], named: str) -> str:
    """The edition of a running store. Raises StoreError, or CommandLineError if `named`, the value
    of `--edition`, is a different edition."""
    edition = customers.edition_of(frontends)
    if named not in ("", edition):
        raise CommandLineError(f"--edition {named} does not match the store's edition, {edition}")
    return edition


def require_open_ordering(frontends: Sequence[str]) -> None:
    """Raise LocalError unless anonymous clients can order. Raises StoreError."""
    with Client(frontends, retry_s=customers.START_S) as client:
        access = client.get("/v1/cluster").get("access") or {}
    if access.get("ordering_needs_token"):
        raise LocalError(
            "this store accepts orders only with the sell token, which simulated clients lack",
            "pass --p 0 to read only, or use a test store started with `emporium up --faults`",
        )
