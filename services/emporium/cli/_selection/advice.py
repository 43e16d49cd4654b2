"""Makes a message fit the chosen store, so that a command in it cannot reach another store."""

from __future__ import annotations

import argparse
import contextlib
import re
import shlex
from collections.abc import Iterator
from typing import Final

ADVISED: Final = (
    *("status", "items", "orders", "restock", "add-item", "edit-item", "import", "export-items"),
    *("upgrade finalize", "reset-clock"),
)
"""The commands that messages recommend, and that accept every selection."""
_COMMAND: Final = re.compile(
    rf"`emporium ({'|'.join(ADVISED)})( [^`]*)?`(?: with the --url of a frontend)?"
)
_CARRIED: Final = ("--data", "--url", "--namespace", "--store", "--context", "--ca-file")
_running = [argparse.Namespace()]


@contextlib.contextmanager
def about(arguments: argparse.Namespace) -> Iterator[None]:
    """Complete messages with this selection meanwhile. A command without routes may work on a copy
    of the store that its advice is about."""
    _running.append(arguments if "url" in arguments else argparse.Namespace())
    try:
        yield
    finally:
        _running.pop()


def without_tunnels(text: str) -> str:
    """Replace each tunnel's address with its destination."""
    if tunneled := vars(_running[-1]).get("tunneled"):
        for name, url in tunneled.urls.items():
            text = text.replace(url, name).replace(url.removeprefix("http://"), name)
    return text


def complete(text: str) -> str:
    """Add the selection to each command in a piece of advice."""
    return _COMMAND.sub(_completed, text)


def _completed(found: re.Match[str]) -> str:
    command, rest, words = found[1], found[2] or "", []
    for option in _CARRIED if command == "status" else (*_CARRIED, "--token-file"):
        values = vars(_running[-1]).get(option[2:].replace("-", "_")) or []
        for value in [values] if isinstance(values, str) else values:
            words += [option, value]
    if not words or {*rest.split()} & {*_CARRIED}:
        return found[0]
    return f"`emporium {command}{rest} {shlex.join(words)}`"
