"""Builds the paths of requests, so that no value can change a route.

Quoting is not enough for a segment: HTTP libraries resolve `%2E%2E` like `..`, and the store and
proxies decode `%2F` before they route. No valid id consists of dots or contains a URL delimiter, so
those characters are replaced with U+FFFD. The intended route then rejects the id, and the caller
gets its usual result for an invalid id. `pathTo` in the web UI's api.js has the same rule.
"""

import re
from typing import Final
from urllib.parse import quote

_ROUTING: Final = re.compile(r"^\.*$|[/\\?#%;\x00-\x1f\ud800-\udfff]")


def path_to(route: str, /, *segments: object, **query: object) -> str:
    """Build a path by filling each `{}` of the constant `route` with an escaped segment, and
    appending the `query` parameters that are not None."""
    path = route.format(*(quote(_ROUTING.sub("\ufffd", text_of(each))) for each in segments))
    pairs = [
        f"{name}={quote(text_of(value), safe=',')}"
        for name, value in query.items()
        if value is not None
    ]
    return f"{path}?{'&'.join(pairs)}" if pairs else path


def text_of(value: object) -> str:
    """An argument as the text to send."""
    # Return a string as it is, because formatting a string enum would give the member's name.
    if isinstance(value, str):
        return value
    if isinstance(value, bytes):  # such as a cursor that was kept in Redis
        return value.decode(errors="replace")
    return "" if value is None else f"{value}"
