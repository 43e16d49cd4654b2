"""How an operator's command reaches a running store: through its data directory, or at `--url`."""

from __future__ import annotations

import argparse

from emporium.admin import upgrade
from emporium.admin._ca_option import add_ca_file
from emporium.cli.options import add_data, folder_of
from emporium.local.errors import CommandLineError
from emporium.local.launcher import Launcher


def add_store_options(parser: argparse.ArgumentParser) -> None:
    """Add the options that `frontends_of` reads."""
    add_data(parser)
    upgrade.add_remote_options(parser)
    add_ca_file(parser)


def frontends_of(arguments: argparse.Namespace) -> upgrade.Frontends:
    """The store's frontends and operator token. Raises LocalError."""
    if arguments.url and arguments.data:
        raise CommandLineError("--url and --data cannot be combined")
    if arguments.url:
        return upgrade.remote(arguments)
    folder = folder_of(arguments)
    endpoints = Launcher.running(folder).plan.of("frontend")
    return upgrade.Frontends({each.name: each.url for each in endpoints}, folder.token())
