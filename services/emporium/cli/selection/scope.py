"""Applies the options that select a store, such as `--data` and `--url`, while a command runs."""

import argparse
import contextlib

from emporium.admin.ca_option import ca_file_of
from emporium.cli.selection import advice
from emporium.cli.selection.options import apply_variable, given_urls
from emporium.client._transports.tls import trusting
from emporium.local.errors import CommandLineError
lazy from emporium.client.addresses import base_url


def enter(arguments: argparse.Namespace, cleanup: contextlib.ExitStack) -> None:
    """Check the options, and apply them until `cleanup` closes. Raises CommandLineError."""
    if "store_use" not in arguments:
        return
    apply_variable(arguments)
    arguments.cleanup = cleanup
    cleanup.enter_context(advice.about(arguments))
    if urls := given_urls(arguments):
        ca_file = ca_file_of(arguments)
        try:
            for url in urls:
                base_url(url, ca_file)
        except ValueError as error:
            option = "--url" if arguments.url else "--frontends"
            raise CommandLineError(f"{option}: {error}") from None
        cleanup.enter_context(trusting(ca_file))
