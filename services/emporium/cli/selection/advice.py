"""Adds the current store options, such as `--url`, to the commands that messages recommend.

A user who copies such a command then cannot reach another store by mistake.
"""

import argparse
import contextlib
import re
import shlex
from collections.abc import Iterator
from typing import Final

ADVISED: Final = (
    *("status", "items", "orders", "restock", "add-item", "edit-item", "import", "export-items"),
    *("upgrade finalize", "reset-clock", "resume-sales"),
)
"""The commands that messages recommend, and that accept all the store options."""
_COMMAND: Final = re.compile(
    rf"`emporium ({'|'.join(ADVISED)})( [^`]*)?`(?: with the --url of a frontend)?"
)
_CARRIED: Final = ("--data", "--url", "--namespace", "--store", "--context", "--ca-file")
_running = [argparse.Namespace()]


@contextlib.contextmanager
def about(arguments: argparse.Namespace) -> Iterator[None]:
    """Make `complete` use these store options during a `with` block.

    The options are ignored if the running command has no `--url` option. Its `--data` may then name
    an offline copy, while the recommended command must reach the live store.
    """
    _running.append(arguments if "url" in arguments else argparse.Namespace())
    try:
        yield
    finally:
        _running.pop()


def without_tunnels(text: str) -> str:
    """Replace the loopback address of each Kubernetes tunnel with the name of its store or pod."""
    if tunneled := vars(_running[-1]).get("tunneled"):
        for name, url in tunneled.urls.items():
            text = text.replace(url, name).replace(url.removeprefix("http://"), name)
    return text


def other_stores(arguments: argparse.Namespace) -> str:
    """A further line for the hint about a missing local store, unless the user has chosen it."""
    if "namespace" not in arguments or arguments.data:
        return ""
    return "\n  for a store on Kubernetes, pass --namespace NAMESPACE"


def complete(text: str) -> str:
    """Add the current store options to each command that `text` recommends."""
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
