"""Protection from web pages of other sites (cross-site requests and DNS rebinding).

A browser lets any page send requests anywhere, and names the page's site in each: in
`Sec-Fetch-Site` (where the shop is reached by TLS or on this machine), in `Origin` (with everything
but a plain GET), in `Referer`. Programs send none of these and are not restricted. A page can also
give a name of its own the address 127.0.0.1, and then has the same origin as a shop that listens
there (DNS rebinding): so on loopback a shop answers only to its own names.

Behind a plain-HTTP reverse proxy that rewrites `Host`, the web UI's `Origin` differs from `Host`.
The UI therefore sends `Emporium-Same-Origin`. A browser lets another site's page send a custom
header only after a CORS preflight, which the store never grants.
"""

from __future__ import annotations

import ipaddress
from collections.abc import Mapping
from functools import lru_cache
from typing import Any, Final
from urllib.parse import urlsplit

SAFE_METHODS: Final = ("GET", "HEAD", "OPTIONS")
FOREIGN_HOST: Final = (
    "this Host is not allowed; behind a reverse proxy, add its name to"
    " `emporium up --allowed-hosts` or EMPORIUM_ALLOWED_HOSTS"
)
OWN: Final = ("same-origin", "none")
"""Values of `Sec-Fetch-Site` for a page of the shop's own, and for an address that was typed."""


def is_loopback(host: str) -> bool:
    """Whether this name or address is this machine's loopback."""
    if host == "localhost" or host.endswith(".localhost"):
        return True
    try:
        return ipaddress.ip_address(host.strip("[]")).is_loopback
    except ValueError:
        return False


def foreign_page(environ: Mapping[str, Any]) -> str:
    """Which header of a request says that another site's page sent it; empty for none."""
    site = environ.get("HTTP_SEC_FETCH_SITE")
    if site is not None:
        return "" if site.strip() in OWN else "Sec-Fetch-Site"
    if "HTTP_EMPORIUM_SAME_ORIGIN" in environ:
        return ""
    for header, name in (("HTTP_ORIGIN", "Origin"), ("HTTP_REFERER", "Referer")):
        if (value := environ.get(header)) is not None:
            own = str(environ.get("HTTP_HOST", "")).strip().lower()
            if _authority(str(value)) != (own or None):
                return name
    return ""


def foreign_host(environ: Mapping[str, Any], names: frozenset[str] | None) -> bool:
    """Whether the request was sent to a name that isn't the shop's; `names` are its own besides
    those of this machine, None where it answers to any."""
    host = environ.get("HTTP_HOST")
    return names is not None and host is not None and not _is_ours(str(host), names)


@lru_cache(maxsize=256)
def _is_ours(host: str, names: frozenset[str]) -> bool:
    return (name := _name(host)) in names or is_loopback(name)


@lru_cache(maxsize=256)
def _authority(address: str) -> str:
    """Host and port of an origin or an address as `Host` has them; `null` has none."""
    try:
        parts = urlsplit(address.strip())
    except ValueError:
        return ""
    return parts.netloc.rpartition("@")[2].lower() if parts.scheme in ("http", "https") else ""


def _name(host: str) -> str:
    """The name in a `Host` header, without its port."""
    text = host.strip().lower().rstrip(".")
    name, colon, port = text.rpartition(":")
    return name.rstrip(".") if colon and port.isdecimal() and name != "[" else text
