"""Checks and messages for intact data that this release does not understand (PROTOCOL 1.10).

Skipping such data would make replicas diverge, and quarantining it would discard a good journal.
`Unsupported` is therefore neither a ValueError nor a JournalError: it bypasses the handlers for bad
input and corruption, and stops the process before the current step has any effect.
"""

import contextlib
from collections.abc import Container, Iterable, Iterator
from typing import Final

from emporium.core.replication import wire

TITLE: Final = "Unsupported data"
"""The prefix of the error message. `emporium up` looks for it in a process's output, to recognize
that a restart cannot help."""
ADVICE: Final = "use the release that wrote it, or a newer one (see docs/operating/upgrading.md)"


def explain(error: wire.Unsupported) -> str:
    """Format an Unsupported error as one line that tells an operator what to do."""
    return f"{TITLE}: {error}. The data is intact; {ADVICE}"


@contextlib.contextmanager
def located(place: str) -> Iterator[None]:
    """Prefix the message of an Unsupported error with the place that is being read."""
    try:
        yield
    except wire.Unsupported as error:
        raise wire.Unsupported(f"{place}: {error}") from None


def unknown(what: str, value: object) -> wire.Unsupported:
    """Build the Unsupported error "unknown WHAT VALUE", with the value escaped and shortened."""
    return wire.Unsupported(f"unknown {what} {value!r:.80}")


def check_keys(what: str, keys: Iterable[str], known: Container[str]) -> None:
    """Raise Unsupported for the first key that is not in `known`."""
    for key in keys:
        if key not in known:
            raise unknown(f"{what} key", key)


def check_fields(what: str, row: object, count: int) -> None:
    """Raise Unsupported for a list with more than `count` fields."""
    if isinstance(row, list) and len(row) > count:
        raise unknown(f"field {count + 1} of {what}:", row[count])


def decode(text: str) -> wire.Record:
    """Decode a record whose checksum has been verified. Raises Unsupported."""
    try:
        return wire.decode(text)
    except (wire.WireError, RecursionError) as error:
        raise wire.Unsupported(str(error)[:200]) from None
