"""The files of the page for people: two HTML documents, their scripts, styles and pictures.

They are read once, at the start. Each has a strong entity tag, so that a browser that returns gets
304 instead of the file. The content security policy allows what this frontend serves and nothing
else: no inline script, no inline style, no other host than those of the frontends.
"""

from __future__ import annotations

import gzip
import hashlib
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from functools import cached_property
from importlib import resources
from importlib.resources.abc import Traversable
from typing import Final

FIRST: Final = "index.html"
KINDS: Final = {
    ".css": "text/css; charset=utf-8",
    ".html": "text/html; charset=utf-8",
    ".js": "text/javascript; charset=utf-8",
    ".svg": "image/svg+xml",
}
"""The content types by ending; a file with another one, as a licence, is plain text."""
PLAIN: Final = "text/plain; charset=utf-8"


@dataclass(frozen=True)
class PageFile:
    """A file and what its answer says of it."""

    content: bytes
    kind: str
    tag: str

    @cached_property
    def compressed(self) -> PageFile:
        """The same file in the gzip encoding, which needs an entity tag of its own."""
        return PageFile(gzip.compress(self.content, mtime=0), self.kind, f"{self.tag}-gzip")


def headers(others: Iterable[str] = ()) -> dict[str, str]:
    """The headers of a file. `others` are the origins of the other frontends: when this one is dead
    the page asks them for an answer, and moves to one that gives it."""
    origins = " ".join(["'self'", *others])
    return {
        "Content-Security-Policy": (
            "default-src 'none'; script-src 'self'; style-src 'self';"
            f" connect-src {origins}; img-src 'self' blob: data:;"
            " base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
        ),
        "Cache-Control": "no-cache",
        "Referrer-Policy": "no-referrer",
        "X-Content-Type-Options": "nosniff",
    }


def read_files() -> dict[str, PageFile]:
    """The files by their paths below `/page/`."""
    return dict(_files_in(resources.files(__package__) / "page", ""))


def _files_in(folder: Traversable, prefix: str) -> Iterator[tuple[str, PageFile]]:
    for entry in folder.iterdir():
        name = f"{prefix}{entry.name}"
        if entry.is_dir():
            yield from _files_in(entry, f"{name}/")
        else:
            content = entry.read_bytes()
            kind = KINDS.get(f".{name.rpartition('.')[2]}", PLAIN)
            yield name, PageFile(content, kind, hashlib.sha256(content).hexdigest()[:32])
