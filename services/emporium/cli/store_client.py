"""Connects a command to the store in the data directory, or to the one at `--url`."""

from __future__ import annotations

import argparse
import contextlib
import os
import re
from collections.abc import Iterator

from emporium.admin._ca_option import add_ca_file
from emporium.cli.options import add_data, folder_of
from emporium.client.http_client import Client, StoreError
from emporium.contracts.text import RULE, is_text
from emporium.local.errors import CommandLineError, LocalError
from emporium.local.launcher import Launcher
from emporium.ops.config._token_files import rejection_hint, token_to_send

DEADLINE_S = 10.0
_TOKEN_VARIABLES = [
    f"EMPORIUM_{scope}_TOKEN_FILE" for scope in ("OPERATOR", "MANAGE", "SELL", "READ")
]


def add_store_options(parser: argparse.ArgumentParser) -> None:
    """Add the options that `operator_of` uses."""
    add_data(parser)
    parser.add_argument(
        "--url",
        action="append",
        help="URL of a frontend; repeatable for failover (default: the store in the data"
        " directory)",
    )
    add_ca_file(parser)
    parser.add_argument(
        "--token-file",
        metavar="FILE",
        help="file with an operator, manage, sell or read token; changing items needs manage or"
        " operator (default: the data directory's operator token or, with --url, the first"
        f" of ${', $'.join(_TOKEN_VARIABLES)})",
    )


def idempotency_key(text: str) -> str:
    """The argument type of a key."""
    if not re.fullmatch(r"[A-Za-z0-9._:-]{16,128}", text):
        raise argparse.ArgumentTypeError(
            f"{text!r} must be 16 to 128 characters from A-Z a-z 0-9 . _ : -"
        )
    return text


def nonempty_text(text: str) -> str:
    """The argument type of a filter or ID, for which an unset shell variable must be an error."""
    if not is_text(text, len(text)):
        raise argparse.ArgumentTypeError(f"{text!r} must be nonempty text {RULE}")
    return text


@contextlib.contextmanager
def operator_of(arguments: argparse.Namespace, retry_s: float = DEADLINE_S) -> Iterator[Client]:
    """A client of the running store. Raises LocalError, also for a StoreError inside the block."""
    try:
        with _connect(arguments, retry_s) as client:
            yield client
    except StoreError as error:
        raise LocalError(str(error), token_hint(str(error), arguments)) from None


def token_hint(message: str, arguments: argparse.Namespace | None = None) -> str:
    """Advice for an error message that asks for a token, otherwise empty."""
    if " token" not in message:
        return ""
    return rejection_hint(_token_file(arguments) if arguments else "")


def _token_file(arguments: argparse.Namespace) -> str:
    if path := vars(arguments).get("token_file"):
        return str(path)
    if vars(arguments).get("url"):
        return next(filter(None, map(os.environ.get, _TOKEN_VARIABLES)), "")
    return str(folder_of(arguments).token_file)


def _connect(arguments: argparse.Namespace, retry_s: float) -> Client:
    urls, path = vars(arguments).get("url"), vars(arguments).get("token_file")
    if not urls:
        folder = folder_of(arguments)
        frontends = [each.url for each in Launcher.running(folder).plan.of("frontend")]
        token = _read_token(path) if path else folder.token()
        return Client(frontends, token=token, retry_s=retry_s, direct=True)
    if arguments.data:
        raise CommandLineError("--url and --data cannot be combined")
    path = _token_file(arguments)
    try:
        return Client(urls, token=_read_token(path) if path else "", retry_s=retry_s)
    except ValueError as error:
        raise CommandLineError(f"--url: {error}") from None


def _read_token(path: str) -> str:
    try:
        token = token_to_send(path)
    except (OSError, UnicodeError) as error:
        raise CommandLineError(f"cannot read the token file {path}: {error}") from None
    if not (token and token.isascii() and token.isprintable()):
        raise CommandLineError(f"{path} must contain a token of ASCII characters")
    return token
