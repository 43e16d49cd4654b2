"""Helpers for the routes of all roles: strict request parsing, and JSON responses.

Every input is validated, and an error names the field. Unknown or duplicate query parameters and
JSON fields are rejected.

A route accepts a query of up to 3,072 bytes and 16 parameters, and a body of up to
`max_body_bytes`.
"""

import codecs
import json
import math
import re
import urllib.parse
from collections import Counter
from collections.abc import Mapping
from typing import Any, Final, Protocol

from flask import Response, current_app, request
from werkzeug.exceptions import (
    MethodNotAllowed,
    RequestEntityTooLarge,
    UnsupportedMediaType,
)
from werkzeug.wrappers import Request

from emporium.contracts.edition import SHOP
from emporium.core.contracts.rules.text import KEY_FORM, KEY_RULE, RULE, is_text
from emporium.core.http.overload import request_queue
from emporium.core.http.overload.rates import ADDRESS, PurchaseRate
from emporium.core.http.web import access, audit, cross_site, documents
from emporium.core.http.web.current import current_request, header
from emporium.core.http.web.limits import Limits as Limits  # noqa: PLC0414 (a public name of this module)
from emporium.core.http.web.named_tokens import NamedTokens
from emporium.core.http.web.url_cache import cached_if_short
from emporium.core.ops import errors
from emporium.core.ops.config.settings import CommonSettings
from emporium.core.ops.telemetry.audit_log import AuditLog

LONGEST_QUERY: Final = 3_072
"""The maximum length of a query string, in bytes. A topic of 200 characters needs up to 2,400 if
each is encoded like `%F0%9F%98%80`."""
MOST_PARAMETERS: Final = 16
LONGEST_ID: Final = 128
REMEMBERED_QUERIES: Final = 4_096
KEY_HEADER: Final = "Idempotency-Key"
JSON: Final = "application/json"
CHANGES: Final = "emporium.changes"
"""The WSGI environment key that marks a GET request as a write."""
_PREFETCH_HEADERS: Final = ("HTTP_SEC_PURPOSE", "HTTP_PURPOSE", "HTTP_X_PURPOSE", "HTTP_X_MOZ")
"""A browser sends one of these only for a page that the user has not opened: the Fetch standard's
`Sec-Purpose`, or its predecessor in Safari, older Chrome and older Firefox."""
INTEGER: Final = re.compile(r"-?[0-9]{1,16}")
ID_FORM: Final = KEY_FORM
ID_RULE: Final = KEY_RULE


class Counted(Protocol):
    """The part of the metrics that an app uses."""

    def request(self, route: str, status: int, seconds: float) -> None:
        """Count an answered request."""


def start_limits(settings: CommonSettings) -> Limits:
    """Build the `Limits` from the settings, and start watching the file of named tokens."""
    audit_log, named = AuditLog(settings.role, settings.replica, settings.output_dir), None
    if settings.tokens_file:
        named = NamedTokens(
            settings.tokens_file, audit_log if settings.role == "frontend" else None
        )
        named.ticker.start()
    return Limits(
        settings.max_body_bytes,
        settings.operator_token,
        settings.faults,
        PurchaseRate(settings.purchase_rate, settings.purchase_rate_by),
        own_names(settings),
        settings.orders_private or settings.private,
        settings.request_timeout_ms,
        sell_token="".join(settings.sell_tokens[-1:]),
        read_token="".join(settings.read_tokens[-1:]),
        ordering_needs_token=settings.ordering_needs_token or settings.private,
        keys_private=settings.edition == SHOP,
        controls=settings.faults or settings.edition != SHOP,
        new_operator_token="".join(settings.operator_tokens[:-1]),
        new_sell_token="".join(settings.sell_tokens[:-1]),
        new_read_token="".join(settings.read_tokens[:-1]),
        manage_token="".join(settings.manage_tokens[-1:]),
        new_manage_token="".join(settings.manage_tokens[:-1]),
        named=named,
        audit=audit_log,
        private=settings.private,
    )


def own_names(settings: CommonSettings) -> frozenset[str] | None:
    """The `Host` names that a process accepts besides loopback, or None if it accepts any name."""
    listed = (*settings.frontend, *settings.cache, *settings.catalog, *settings.order)
    names = frozenset(address.host.lower() for address in listed) | set(settings.allowed_hosts)
    return names if cross_site.is_loopback(settings.host) else None


def link_to_rest(path: str, **query: str) -> dict[str, str]:
    """Build the `Link` header that points to a list's next page (RFC 8288). Returns no header if
    `query["after"]` is empty, as on the last page."""
    if not query["after"]:
        return {}
    given = {name: value for name, value in query.items() if value}
    return {"Link": f'<{path}?{urllib.parse.urlencode(given)}>; rel="next"'}


# --- responses ---


def allow_purchase(limits: Limits, request_id: str) -> None:
    """Charge a purchase to the caller's rate limit. Operators are exempt. The sell and manage
    tokens are exempt from a limit by address, because their holders order for many customers.
    Raises TooMany."""
    if (
        not limits.purchases.per_minute
        or request_queue.restarted()
        or ((limits.operator_token or access.caller(limits).digest) and is_operator(limits))
        or (
            (limits.sell_token or limits.manage_token or access.caller(limits).digest)
            and limits.purchases.by == ADDRESS
            and access.has(limits, access.SELL)
        )
    ):
        return
    wait_ms = limits.purchases.charge(current_request().remote_addr or "", request_id)
    if wait_ms:
        most = limits.purchases.per_minute
        raise errors.TooMany(
            math.ceil(wait_ms), f"the rate limit is {most} purchases per minute per client"
        )


def answer(
    value: object, status: int | str = 200, headers: Mapping[str, str] | None = None
) -> Response:
    """A JSON response."""
    return raw_answer(documents.encode(value), status, headers)


def raw_answer(
    body: bytes, status: int | str = 200, headers: Mapping[str, str] | None = None
) -> Response:
    """A response whose JSON is already encoded."""
    return Response(body, status, headers, content_type="application/json")


# --- reading requests ---


def parameters(*known: str) -> dict[str, str]:
    """Parse the current request's query parameters. Duplicates and names outside `known` are
    rejected. Raises BadRequest, TooLarge."""
    return form_fields(current_request().query_string, *known)


def form_fields(query: bytes, *known: str) -> dict[str, str]:
    """Parse a query string or a URL-encoded form. Raises the same errors as `parameters`."""
    if not query:
        return {}
    if len(query) > LONGEST_QUERY:
        raise errors.TooLarge(f"the query string exceeds {LONGEST_QUERY} bytes")
    pairs = _pairs(query)
    found = dict(pairs)
    for name in found:
        if name not in known:
            allowed = ", ".join(known) or "none"
            raise errors.BadRequest(name[:64], f"unknown parameter; allowed parameters: {allowed}")
    if len(found) != len(pairs):
        twice = next(n for n in found if sum(name == n for name, _ in pairs) > 1)
        raise errors.BadRequest(twice, f"duplicate parameter {twice}")
    return found


def _parse_query(query: bytes) -> tuple[tuple[str, str], ...]:
    try:
        pairs = urllib.parse.parse_qsl(
            query.decode("ascii").removesuffix("&"),
            keep_blank_values=True,
            strict_parsing=True,
            errors="strict",
            max_num_fields=MOST_PARAMETERS,
        )
    except ValueError:
        raise errors.BadRequest(
            "query", f"the query string must be at most {MOST_PARAMETERS} name=value pairs in UTF-8"
        ) from None
    return tuple(pairs)


_pairs: Final = cached_if_short(_parse_query, REMEMBERED_QUERIES)


def path_after(prefix: str, field: str, decoded: str) -> str:
    """The rest of the path after `prefix`, decoded like a query: + is a space, and %2B a plus sign.
    `decoded` is the server's own decoding, which is the fallback if the server does not keep the
    raw URI. Raises BadRequest for invalid UTF-8."""
    _, found, rest = str(request.environ.get("RAW_URI", "")).partition("?")[0].partition(prefix)
    try:
        # Check PATH_INFO, which keeps every byte (PEP 3333). `decoded` has lost any invalid UTF-8.
        request.environ["PATH_INFO"].encode("latin-1").decode()
        rest = urllib.parse.unquote_plus(rest, errors="strict")
    except UnicodeError:
        raise errors.BadRequest(field, f"{field} is not valid UTF-8") from None
    return rest if found else decoded.replace("+", " ")


def json_body(*known: str) -> dict[str, Any]:
    """Parse the current request's body as a JSON object. Duplicate fields and fields outside
    `known` are rejected. Raises BadRequest, and the errors of `body`."""
    return json_fields(body(JSON), *known)


def has_type(*kinds: str) -> bool:
    """Whether the body's media type is one of `kinds`."""
    current = current_request()
    return current.environ.get("CONTENT_TYPE") in kinds or current.mimetype in kinds


def body(*kinds: str) -> bytes:
    """Read the current request's body, whose media type must be one of `kinds`. Raises
    RequestEntityTooLarge and UnsupportedMediaType."""
    if not has_type(*kinds):
        raise UnsupportedMediaType(f"Content-Type must be {' or '.join(filter(None, kinds))}")
    current = current_request()
    if current.environ.get("HTTP_CONTENT_ENCODING", "identity").lower() != "identity":
        raise UnsupportedMediaType("the body must not be compressed")
    return _body(current)


def json_fields(content: bytes, *known: str) -> dict[str, Any]:
    """Parse a JSON object. Duplicate fields and fields outside `known` are rejected. Raises
    BadRequest."""
    try:
        document = _DECODER.decode(content.removeprefix(codecs.BOM_UTF8).decode())
    except (ValueError, RecursionError) as error:
        if isinstance(error, _Repeated):
            raise errors.BadRequest(str(error), f"duplicate field {error}") from None
        raise errors.BadRequest("body", "the body is not valid JSON") from None
    if not isinstance(document, dict):
        raise errors.BadRequest("body", "the body must be a JSON object")
    reject_unknown_fields(document, known)
    return document


def reject_unknown_fields(
    document: Mapping[str, object], known: tuple[str, ...], prefix: str = ""
) -> None:
    """Raises BadRequest for a field that is not `known`. `prefix` is a nested object's path."""
    for name in document:
        if name not in known:
            detail = f"unknown field; allowed fields: {', '.join(known) or 'none'}"
            raise errors.BadRequest(prefix + name[:64], detail)


def _body(current: Request) -> bytes:
    """Read the request's whole body. Raises RequestEntityTooLarge even without a `Content-Length`,
    in which case Flask would silently truncate the body."""
    limit = current.max_content_length
    if current.content_length is not None or limit is None:
        return current.get_data(cache=False)
    body: bytes = current.environ["wsgi.input"].read(limit + 1)
    if len(body) > limit:
        raise RequestEntityTooLarge(f"the body exceeds {limit} bytes")
    return body


def refuse_head() -> None:
    """Raises MethodNotAllowed for a HEAD request, which Flask passes to every GET route."""
    # HEAD requests never run on the event loop, so Flask's `request` is available here.
    if current_request().method == "HEAD":
        rule = request.url_rule
        methods = set() if rule is None else set(rule.methods or ())
        raise MethodNotAllowed(valid_methods=sorted(methods - {"HEAD"}))


def refuse_foreign_pages() -> None:
    """Raises Forbidden for a request that another site's page has sent."""
    if name := cross_site.foreign_page(current_request().environ):
        raise errors.Forbidden(f"cross-site writes are not allowed (see the {name} header)")


def changes_something(limits: Limits | None = None) -> None:
    """Mark this request as a write. A GET route with side effects, as in the course designs, calls
    this first. A route on the event loop must pass the app's `limits`. Raises MethodNotAllowed for
    HEAD, and Forbidden for a cross-site request or a browser's prefetch."""
    environ = current_request().environ
    environ[CHANGES] = True
    refuse_head()
    refuse_foreign_pages()
    if not environ.keys().isdisjoint(_PREFETCH_HEADERS):
        raise errors.Forbidden("this request writes, so it cannot be prefetched")
    if limits := limits or current_app.extensions.get(audit.LIMITS):
        audit.begin_write(limits)


def has_body() -> bool:
    """Whether the request has a body: a nonzero `Content-Length`, or chunked encoding."""
    return bool(current_request().content_length or header("Transfer-Encoding"))


def no_body() -> None:
    """Raises BadRequest when the request has a body."""
    if has_body():
        raise errors.BadRequest("body", "this route does not accept a body")


class _Repeated(ValueError):
    """A field occurs twice."""


def _object(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    found = dict(pairs)
    if len(found) != len(pairs):
        counts = Counter(name for name, _ in pairs)
        raise _Repeated(next(name for name, count in counts.items() if count > 1)[:64])
    return found


def _no_constant(name: str) -> None:
    raise ValueError(f"{name} is not valid JSON")


_DECODER: Final = json.JSONDecoder(object_pairs_hook=_object, parse_constant=_no_constant)


# --- fields ---


def whole_number(field: str, text: str, low: int, high: int) -> int:
    """Parse a decimal integer from `low` to `high`. Raises BadRequest."""
    if INTEGER.fullmatch(text) and low <= int(text) <= high:
        return int(text)
    raise errors.BadRequest(field, f"{field} must be an integer from {low} to {high}")


def json_number(field: str, value: object, low: int, high: int) -> int:
    """Validate a JSON integer from `low` to `high`. As in JSON Schema, 1.0 is an integer. Raises
    BadRequest."""
    number = value if isinstance(value, int | float) and not isinstance(value, bool) else None
    if number is not None and low <= number <= high and number == int(number):
        return int(number)
    raise errors.BadRequest(field, f"{field} must be an integer from {low} to {high}")


def reject_other_than_string(field: str, value: object) -> None:
    """Raise BadRequest if a JSON value is neither a string nor null. The field's own rule would
    mislead, because the number 4 seems to consist of allowed characters."""
    kinds = {bool: "a boolean", int: "a number", float: "a number", list: "a list"}
    if value is not None and not isinstance(value, str):
        kind = kinds.get(type(value), "an object")
        raise errors.BadRequest(field, f"{field} must be a string, not {kind}")


def words(field: str, value: object, longest: int) -> str:
    """Validate a string of 1 to `longest` characters. Raises BadRequest."""
    if isinstance(value, str) and is_text(value, longest):
        return value
    reject_other_than_string(field, value)
    raise errors.BadRequest(field, f"{field} must be 1 to {longest} characters, {RULE}")


def formed(field: str, value: object, form: re.Pattern[str], rule: str) -> str:
    """Validate a string against the pattern `form`. Raises BadRequest, with `rule` as its
    message."""
    if isinstance(value, str) and form.fullmatch(value):
        return value
    reject_other_than_string(field, value)
    raise errors.BadRequest(field, f"{field} {rule}")


def request_id(field: str, value: object) -> str:
    """Validate an idempotency key. Raises BadRequest."""
    return formed(field, value, ID_FORM, ID_RULE)


def choice(field: str, value: object, allowed: tuple[str, ...]) -> str:
    """Validate that the value is one of the `allowed` strings. Raises BadRequest."""
    if isinstance(value, str) and value in allowed:
        return value
    raise errors.BadRequest(field, f"{field} must be one of {', '.join(allowed)}")


# --- operators ---


def is_operator(limits: Limits) -> bool:
    """Whether the caller has the operator token, or needs none because fault injection
    (`Limits.faults`) opens every route to every caller."""
    return access.has(limits, access.OPERATOR)


def require_operator(limits: Limits) -> None:
    """Raises Unauthorized unless `is_operator`."""
    access.require(limits, access.OPERATOR)
