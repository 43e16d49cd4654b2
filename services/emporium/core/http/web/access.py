"""Authorization by bearer token.

Tokens are ranked: operator > manage > sell > read. Each includes the access of all lower tokens. If
fault injection is enabled (`Limits.faults`), every caller is treated as an operator.

The values of `Scope` are public API and cannot be renumbered, and no integer is free between SELL
and OPERATOR. The manage token therefore has the scope SELL, and routes that write items call
`require_manager` to tell it from the sell token.
"""

import hmac
from collections.abc import Iterator
from contextlib import contextmanager
from enum import IntEnum
from functools import partial
from typing import TYPE_CHECKING, Final

from emporium.core.http.web.current import current_request
from emporium.core.http.web.limits import Limits
from emporium.core.http.web.long_polls import ON_WAIT
from emporium.core.ops import errors
from emporium.core.ops.config.named_tokens import ANONYMOUS, ARCHIVER, ROLES, Holder, digest_of
from emporium.core.ops.config.token_files import archive_token

if TYPE_CHECKING:
    from _typeshed.wsgi import WSGIEnvironment


class Scope(IntEnum):
    """The rank of a token."""

    PUBLIC = 0
    READ = 1
    SELL = 2
    OPERATOR = 3


READ: Final = Scope.READ
SELL: Final = Scope.SELL
OPERATOR: Final = Scope.OPERATOR
_CHECKED: Final = "emporium.token"  # the WSGI environment key that caches the result of `caller`
_SHARED: Final = {role: Holder(role, role) for role in ROLES}
_NOBODY: Final = Holder("", "")
_INVALID: Final = Holder(ANONYMOUS, "")
_ANYBODY: Final = Holder(ANONYMOUS, "operator")
_ACCEPTED: Final = {
    READ: "read, sell, manage or operator",
    SELL: "sell, manage or operator",
    OPERATOR: "operator",
}
_SCOPES: Final = {
    "": Scope.PUBLIC,
    "read": READ,
    "sell": SELL,
    "manage": SELL,
    "operator": OPERATOR,
}


def _bearer(authorization: str | None) -> str:
    """Extract the bearer token from an `Authorization` header. Empty for another scheme, such as
    Basic credentials that a proxy passes on."""
    scheme, _, token = (authorization or "").partition(" ")
    return token.strip() if scheme.lower() == "bearer" else ""


def _holder_of(limits: Limits, authorization: str | None) -> Holder:
    if authorization and (token := _bearer(authorization)):
        given = token.encode()
        for role, expected in (
            ("read", limits.read_token),
            ("sell", limits.sell_token),
            ("operator", limits.operator_token),
            ("manage", limits.manage_token),
            ("read", limits.new_read_token),
            ("sell", limits.new_sell_token),
            ("operator", limits.new_operator_token),
            ("manage", limits.new_manage_token),
        ):
            if expected and hmac.compare_digest(given, expected.encode()):
                return _SHARED[role]
        if limits.named and (holder := limits.named.holders.get(digest_of(token))):
            return holder
    return _ANYBODY if limits.faults else _NOBODY


def caller(limits: Limits, environ: WSGIEnvironment | None = None) -> Holder:
    """Who sent a request, by default the current one. Its token is checked only once."""
    environ = environ or current_request().environ
    checked: tuple[Limits, Holder] | None = environ.get(_CHECKED)
    if checked is None or checked[0] is not limits:
        checked = environ[_CHECKED] = limits, _holder_of(limits, environ.get("HTTP_AUTHORIZATION"))
    return checked[1]


def caller_token(limits: Limits, environ: WSGIEnvironment | None = None) -> str:
    """The role of a request's token: "read", "sell", "manage" or "operator", or empty if it has no
    valid token. Defaults to the current request."""
    return "operator" if limits.faults else caller(limits, environ).role


def caller_scope(limits: Limits, environ: WSGIEnvironment | None = None) -> Scope:
    """The scope that a request's token grants. Defaults to the current request."""
    return _SCOPES[caller_token(limits, environ)]


def has(limits: Limits, scope: Scope) -> bool:
    """Whether the current request has `scope`."""
    return caller_scope(limits) >= scope


def require(limits: Limits, scope: Scope) -> None:
    """Raises Unauthorized unless the current request has `scope`."""
    if not has(limits, scope):
        raise _unauthorized("this route", scope)


def invalid_token(environ: WSGIEnvironment) -> tuple[Limits, Holder] | None:
    """If `caller` found the request's token invalid, return the app's limits and the identity to
    record in the audit log: the former holder of a revoked token, or anonymous for an unknown
    token. Otherwise return None."""
    limits, holder = environ.get(_CHECKED, (None, None))
    if holder is not _NOBODY or not (token := _bearer(environ.get("HTTP_AUTHORIZATION"))):
        return None
    revoked = limits.named.revoked if limits.named else {}
    return limits, revoked.get(digest_of(token), _INVALID)


def reject_invalid_token(limits: Limits) -> None:
    """Raises Unauthorized if the request has a bearer token that is invalid. For routes that also
    accept an order's idempotency key instead of a token."""
    environ = current_request().environ
    if caller(limits, environ) is _NOBODY and _bearer(environ.get("HTTP_AUTHORIZATION")):
        raise errors.OrderKeyRequired("the bearer token is invalid or has been revoked")


@contextmanager
def required_throughout(limits: Limits, scope: Scope) -> Iterator[None]:
    """Require the current request to have `scope` both before and after the block. A long poll
    inside the block ends early if the request's token is revoked."""
    require(limits, scope)
    environ = current_request().environ
    if limits.named and (holder := caller(limits)).digest:
        environ[ON_WAIT] = partial(limits.named.end_when_revoked, holder=holder)
    yield
    environ.pop(_CHECKED, None)
    require(limits, scope)


def require_manager(limits: Limits) -> None:
    """Raises Unauthorized unless the current request has the manage or the operator token."""
    if caller_token(limits) not in ("manage", "operator"):
        raise errors.Unauthorized(
            "this route requires the manage or operator token as a bearer token"
        )


def require_archiver(limits: Limits) -> None:
    """Raises Unauthorized unless the current request has the archive or the operator token."""
    environ = current_request().environ
    given = environ.get("HTTP_AUTHORIZATION", "").encode()
    for each in filter(None, (limits.operator_token, limits.new_operator_token)):
        if hmac.compare_digest(given, f"Bearer {archive_token(each)}".encode()):
            environ[_CHECKED] = limits, Holder(ARCHIVER, "")
            return
    if not has(limits, OPERATOR):
        raise errors.Unauthorized("this route requires the archive token or the operator token")


def require_buyer(limits: Limits) -> None:
    """Raises Unauthorized unless the current request may place an order."""
    if not may_order(limits):
        raise _unauthorized("ordering", SELL)


def may_order(limits: Limits, environ: WSGIEnvironment | None = None) -> bool:
    """Whether a request, by default the current one, may place an order."""
    return not limits.ordering_needs_token or caller_scope(limits, environ) >= SELL


def _unauthorized(action: str, scope: Scope) -> errors.Unauthorized:
    error = errors.Unauthorized(f"{action} requires the {_ACCEPTED[scope]} token as a bearer token")
    error.title = f"{scope.name.capitalize()} token required"  # type: ignore[misc]
    return error
