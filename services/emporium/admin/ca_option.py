"""Defines the `--ca-file` option of the programs that connect to a store's URL."""

import argparse
import os
from pathlib import Path
from typing import Final

from emporium.client._transports.tls import verifying_context
from emporium.local.errors import CommandLineError

VARIABLE: Final = "EMPORIUM_HTTPS_CA_FILE"
ADJACENT: Final = "https-ca.crt"


def add_ca_file(parser: argparse.ArgumentParser, otherwise: str = "the public CAs") -> None:
    """Add `--ca-file`. `otherwise` describes its default in the help text."""
    parser.add_argument(
        "--ca-file",
        metavar="FILE",
        help="PEM file with the CA that verifies the store; with it, only HTTPS is used (default:"
        f" ${VARIABLE}, or {otherwise})",
    )


def ca_file_of(arguments: argparse.Namespace, token_file: str = "") -> str:
    """The path of the CA file: from `--ca-file`, else from the environment, else the file
    `ADJACENT` next to `token_file`. Empty if there is none. Raises CommandLineError."""
    source, path = "--ca-file", vars(arguments).get("ca_file")
    if path is None:
        source, path = VARIABLE, os.environ.get(VARIABLE, "").strip()
        beside = Path(token_file).parent / ADJACENT
        if token_file and not path and os.path.lexists(beside):
            source, path = ADJACENT, str(beside)
            if beside.lstat().st_uid != Path(token_file).lstat().st_uid:
                raise CommandLineError(f"{path} has another owner than the token; pass --ca-file")
    try:
        if path:
            verifying_context(path)
    except ValueError as error:
        raise CommandLineError(f"{source}: {error}") from None
    return str(path)
