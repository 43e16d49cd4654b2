"""Loads the web UI's static files: two HTML documents and their scripts, styles and images.

They are read once at startup. Each has a strong ETag, so that a returning browser gets 304. The
content security policy allows only what this frontend serves: no inline scripts or styles, and no
connections except to the store's frontends.
"""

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
"""Content types by file extension. Any other file, such as a licence, is served as plain text."""
PLAIN: Final = "text/plain; charset=utf-8"


@dataclass(frozen=True)
class PageFile:
    """A static file with its content type (`kind`) and ETag (`tag`)."""

    content: bytes
    kind: str
    tag: str

    @cached_property
    def compressed(self) -> PageFile:
        """The same file in the gzip encoding, which needs an entity tag of its own."""
        return PageFile(gzip.compress(self.content, mtime=0), self.kind, f"{self.tag}-gzip")


def headers(others: Iterable[str] = ()) -> dict[str, str]:
    """The response headers of a file. `others` are the origins of the other frontends. If this
    frontend fails, the web UI probes them and moves to a frontend that responds."""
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
    """Load all static files of the web UI, keyed by their URL paths below `/page/`."""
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
