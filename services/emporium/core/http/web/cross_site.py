"""Protects against cross-site request forgery and DNS rebinding.

A browser lets any page send requests anywhere, but identifies the page's site in `Sec-Fetch-Site`
(over TLS or loopback), in `Origin` (except for a plain GET) or in `Referer`. Other clients send
none of these headers and are not restricted.

In DNS rebinding, a site points its own host name at 127.0.0.1, and so gets the same origin as a
store that listens there. A store on loopback therefore accepts only its own host names.

Behind a plain-HTTP reverse proxy that rewrites `Host`, the web UI's `Origin` differs from `Host`.
The UI therefore sends `Emporium-Same-Origin`. A browser lets another site's page send a custom
header only after a CORS preflight, which the store never grants.
"""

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
"""The values of `Sec-Fetch-Site` for the store's own pages, and for a URL that the user entered."""


def is_loopback(host: str) -> bool:
    """Whether this name or address is this machine's loopback."""
    if host == "localhost" or host.endswith(".localhost"):
        return True
    try:
        return ipaddress.ip_address(host.strip("[]")).is_loopback
    except ValueError:
        return False


def foreign_page(environ: Mapping[str, Any]) -> str:
    """The name of the header that marks the request as cross-site, or "" if none does."""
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
    """Whether the request's `Host` is disallowed. `names` are the allowed names besides loopback,
    and None allows any name."""
    host = environ.get("HTTP_HOST")
    return names is not None and host is not None and not _is_ours(str(host), names)


@lru_cache(maxsize=256)
def _is_ours(host: str, names: frozenset[str]) -> bool:
    return (name := _name(host)) in names or is_loopback(name)


@lru_cache(maxsize=256)
def _authority(address: str) -> str:
    """The host and port of an origin or URL, in the format of `Host`. Empty for the origin
    `null`."""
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
