"""Authorization by bearer token.

Tokens are ranked: operator > manage > sell > read. Each includes the access of all lower tokens.
`Limits.faults` grants everything to every caller.

The values of `Scope` are released and leave no room between SELL and OPERATOR. The manage token
therefore has the scope SELL, and the item writes ask for it with `_require_manager`.
"""

from __future__ import annotations

import hmac
from enum import IntEnum
from typing import Final

from emporium.http._web.current import header
from emporium.http._web.limits import Limits
from emporium.ops import errors


class Scope(IntEnum):
    """The rank of a token."""

    PUBLIC = 0
    READ = 1
    SELL = 2
    OPERATOR = 3


READ: Final = Scope.READ
SELL: Final = Scope.SELL
OPERATOR: Final = Scope.OPERATOR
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


def scope_of(limits: Limits, authorization: str | None) -> Scope:
    """The highest scope that an `Authorization` header grants. Needs no request context."""
    return _SCOPES[_token_of(limits, authorization)]


def _token_of(limits: Limits, authorization: str | None) -> str:
    """The name of the token in an `Authorization` header: "read", "sell", "manage" or "operator",
    or empty if it has no valid token. Needs no request context."""
    if limits.faults:
        return "operator"
    scheme, _, token = (authorization or "").partition(" ")
    if scheme.lower() == "bearer":
        given = token.strip().encode()
        for name, expected in (
            ("read", limits.read_token),
            ("sell", limits.sell_token),
            ("operator", limits.operator_token),
            ("manage", limits._manage_token),  # noqa: SLF001 - not a released name
            ("read", limits.new_read_token),
            ("sell", limits.new_sell_token),
            ("operator", limits.new_operator_token),
            ("manage", limits._new_manage_token),  # noqa: SLF001 - not a released name
        ):
            if expected and hmac.compare_digest(given, expected.encode()):
                return name
    return ""


def has(limits: Limits, scope: Scope) -> bool:
    """Whether the current request has `scope`."""
    return scope_of(limits, header("Authorization")) >= scope


def require(limits: Limits, scope: Scope) -> None:
    """Raises Unauthorized unless the current request has `scope`."""
    if not has(limits, scope):
        raise _unauthorized("this route", scope)


def _require_manager(limits: Limits) -> None:
    """Raises Unauthorized unless the current request has the manage or the operator token."""
    if _token_of(limits, header("Authorization")) not in ("manage", "operator"):
        raise errors.Unauthorized(
            "this route requires the manage or operator token as a bearer token"
        )


def require_to_order(limits: Limits, authorization: str | None) -> None:
    """Raises Unauthorized unless a request with this `Authorization` header may place an order.
    Needs no request context."""
    if not _may_order(limits, authorization):
        raise _unauthorized("ordering", SELL)


def _may_order(limits: Limits, authorization: str | None) -> bool:
    return not limits.ordering_needs_token or scope_of(limits, authorization) >= SELL


def _unauthorized(action: str, scope: Scope) -> errors.Unauthorized:
    error = errors.Unauthorized(f"{action} requires the {_ACCEPTED[scope]} token as a bearer token")
    error.title = f"{scope.name.capitalize()} token required"  # type: ignore[misc]
    return error
