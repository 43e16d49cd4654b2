"""Creates an API client for the store that a command's options select."""

import argparse
import contextlib
import re
from collections.abc import Iterator
from http import HTTPStatus

from emporium.cli.selection.connection import frontends_of, token_source
from emporium.cli.selection.options import given_urls
from emporium.client.http_client import Client, StoreError
from emporium.core.contracts.rules.text import RULE, is_text
from emporium.core.ops.config.token_files import rejection_hint
from emporium.local.errors import CommandLineError, LocalError

DEADLINE_S = 10.0


def idempotency_key(text: str) -> str:
    """Validate an idempotency key, as an argparse `type`."""
    if not re.fullmatch(r"[A-Za-z0-9._:-]{16,128}", text):
        raise argparse.ArgumentTypeError(
            f"{text!r} must be 16 to 128 characters from A-Z a-z 0-9 . _ : -"
        )
    return text


def nonempty_text(text: str) -> str:
    """Validate a filter or an ID, as an argparse `type`. Empty text is rejected, so that an unset
    shell variable is not mistaken for an omitted option."""
    if not is_text(text, len(text)):
        raise argparse.ArgumentTypeError(f"{text!r} must be nonempty text {RULE}")
    return text


@contextlib.contextmanager
def operator_of(arguments: argparse.Namespace, retry_s: float = DEADLINE_S) -> Iterator[Client]:
    """Yield a client of the running store, which retries a request for up to `retry_s` seconds.
    Raises LocalError, and converts a StoreError in the `with` block to a LocalError too."""
    try:
        with _connect(arguments, retry_s) as client:
            yield client
    except StoreError as error:
        raise LocalError(str(error), status_hint(error.status, arguments)) from None


def status_hint(status: int, arguments: argparse.Namespace | None = None) -> str:
    """Return advice about the token if the HTTP `status` is 401, and otherwise an empty string."""
    if status != HTTPStatus.UNAUTHORIZED:
        return ""
    return rejection_hint(token_source(arguments) if arguments else "")


def _connect(arguments: argparse.Namespace, retry_s: float) -> Client:
    store = frontends_of(arguments)
    try:
        return Client(
            list(store.urls.values()),
            token=store.token,
            retry_s=retry_s,
            direct=not given_urls(arguments),
        )
    except ValueError as error:
        raise CommandLineError(f"--url: {error}") from None
