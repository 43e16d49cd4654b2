"""Authorization by bearer token.

Scopes are ranked: operator > sell > read. A token grants its own scope and all lower scopes.
`Limits.faults` grants every scope to every caller.
"""

from __future__ import annotations

import hmac
from enum import IntEnum
from typing import Final

from emporium.http.current import header
from emporium.http.limits import Limits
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
_ACCEPTED: Final = {READ: "read, sell or operator", SELL: "sell or operator", OPERATOR: "operator"}


def scope_of(limits: Limits, authorization: str | None) -> Scope:
    """The highest scope that an `Authorization` header grants. Needs no request context."""
    if limits.faults:
        return OPERATOR
    scheme, _, token = (authorization or "").partition(" ")
    if scheme.lower() == "bearer":
        given = token.strip().encode()
        for scope, expected in (
            (READ, limits.read_token),
            (SELL, limits.sell_token),
            (OPERATOR, limits.operator_token),
            (READ, limits.new_read_token),
            (SELL, limits.new_sell_token),
            (OPERATOR, limits.new_operator_token),
        ):
            if expected and hmac.compare_digest(given, expected.encode()):
                return scope
    return Scope.PUBLIC


def has(limits: Limits, scope: Scope) -> bool:
    """Whether the current request has `scope`."""
    return scope_of(limits, header("Authorization")) >= scope


def require(limits: Limits, scope: Scope) -> None:
    """Raises Unauthorized unless the current request has `scope`."""
    if not has(limits, scope):
        raise _unauthorized("this route", scope)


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
