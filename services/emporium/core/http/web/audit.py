"""Decides which requests enter the audit log, and with which outcome.

A write is recorded before its route runs, so that a crash cannot hide it, and again with its
outcome. An *export*, which is a response that contains customer ids, is recorded before it is sent.
Routine reads and invalid tokens are only counted, and their totals are written periodically.
"""

import secrets
from dataclasses import dataclass, field
from http import HTTPStatus
from typing import TYPE_CHECKING, Final

from emporium.core.http.web import access, audit_fields, shared_tokens
from emporium.core.http.web.current import current_request
from emporium.core.http.web.limits import Limits
from emporium.core.http.web.request_spans import ROUTE
from emporium.core.ops import errors
from emporium.core.ops.config.named_tokens import ANONYMOUS, ROLES, Holder
from emporium.core.ops.config.settings import CommonSettings
from emporium.core.ops.lifecycle import PROCESS
from emporium.core.ops.telemetry.audit_log import FINISHED, STARTED, AuditLog
from emporium.core.ops.telemetry.key_digests import key_digest
from emporium.core.ops.ticker import Ticker

if TYPE_CHECKING:
    from _typeshed.wsgi import WSGIEnvironment

LIMITS: Final = "emporium.limits"
"""The key in Flask's `app.extensions` that holds the app's `Limits`."""
_WRITE: Final = "emporium.audited_write"  # in a request's environment
_STAFF: Final = ("manage", "operator")
_UNWRITABLE: Final = "the audit log cannot be written"
_SELLING: Final = frozenset(
    {"/v1/orders", "/v1/orders/<number>/confirm", "/buy", "/buy/<number>"}
    | {"/order", "/orders", "/orders/", "/orders/<number_or_name>"}
)
"""The routes of ordinary selling, which is not audited. A shop's backend calls them thousands of
times per second, and the ledger already records the orders."""


@dataclass(slots=True)
class _Write:
    log: AuditLog
    lines: list[dict[str, object]]
    result: dict[str, object] = field(default_factory=dict)


def start(limits: Limits, settings: CommonSettings) -> None:
    """Start the thread that periodically writes the counts of routine reads and invalid tokens. A
    frontend also records whether the tokens in its settings have changed since its previous
    start."""
    if log := limits.audit:
        Ticker("audit", log.flush).start()
        PROCESS.on_stop(log.flush)
        if settings.role == "frontend":
            shared_tokens.record(log, {role: getattr(settings, f"{role}_tokens") for role in ROLES})


def begin_write(limits: Limits, *, cancels: bool = False) -> None:
    """Record that the current write has started, unless it has no token or is ordinary selling
    (`_SELLING`). `cancels` marks an order that replaces another, which is recorded despite its
    route. Raises NotServing if the audit log cannot be written."""
    environ = current_request().environ
    holder, route = access.caller(limits, environ), environ.get(ROUTE)
    if not (limits.audit and holder.role and route) or _WRITE in environ:
        return
    if (holder.role == "sell" or holder.name == ANONYMOUS) and route in _SELLING and not cancels:
        return
    common = {"request": secrets.token_hex(8), **audit_fields.origin(environ, holder)}
    if key := environ.get("HTTP_IDEMPOTENCY_KEY"):
        common["key_digest"] = key_digest(key)
    is_staff = access.caller_token(limits, environ) in _STAFF
    subjects = audit_fields.subjects(environ, with_fields=is_staff or cancels)
    write = _Write(limits.audit, [common | each for each in subjects])
    _record(write.log, STARTED, [each | {"outcome": "unknown"} for each in write.lines])
    environ[_WRITE] = write


def written_with_key(limits: Limits, *, verified: bool = True) -> None:
    """Record a write that was authorized by the order's idempotency key instead of a token.

    Anyone can attempt such a write, and must not be able to fill the audit log. So nothing is
    logged before the write runs, or if it changes nothing. If the outcome is unknown and the key
    has not been `verified` as the order's, the attempt is only counted.
    """
    environ = current_request().environ
    if limits.audit and _WRITE not in environ:
        (subject,) = audit_fields.subjects(environ, with_fields=False)
        line = audit_fields.origin(environ, Holder(ANONYMOUS, "")) | subject
        if verified:
            environ[_WRITE] = _Write(limits.audit, [line])
        else:
            limits.audit.count(FINISHED, line | {"outcome": "unknown"})


def denied() -> None:
    """Add the current request to the audit log's `denied` total if its token was invalid."""
    environ = current_request().environ
    if found := access.invalid_token(environ):
        limits, holder = found
        if limits.audit:
            limits.audit.count("denied", audit_fields.origin(environ, holder))


def note(outcome: str, **result: object) -> None:
    """Set the outcome of the current write, for cases that its HTTP status does not distinguish."""
    if write := current_request().environ.get(_WRITE):
        write.result.update(result, outcome=outcome)


def finish_write(environ: WSGIEnvironment, status: int) -> None:
    """Record the outcome of a write that has begun."""
    if write := environ.pop(_WRITE, None):
        failure = "rejected" if status < HTTPStatus.INTERNAL_SERVER_ERROR else "unknown"
        result = {"status": status, "outcome": "ok" if status < HTTPStatus.BAD_REQUEST else failure}
        write.log.write(FINISHED, (each | result | write.result for each in write.lines))


def requeue_write(environ: WSGIEnvironment) -> None:
    """Record that a write was queued before it had any effect, and will be restarted."""
    if write := environ.pop(_WRITE, None):
        write.log.write(FINISHED, (each | {"outcome": "queued"} for each in write.lines))


def export(limits: Limits, *, routine: int | None = None, **extent: object) -> None:
    """Record that the current response contains customer ids. Raises NotServing.

    By default, the response gets its own audit log line, with the fields in `extent`, such as the
    range of order numbers. Routes that a shop's backend calls constantly, such as an order lookup,
    pass the number of returned records as `routine`. That number is added to a periodic total
    instead of getting a line, unless the request has a manage or operator token.
    """
    environ = current_request().environ
    if limits.audit and _WRITE not in environ:
        holder = access.caller(limits, environ)
        line = audit_fields.origin(environ, holder) | {"outcome": "ok"}
        if routine is None or (holder.role in _STAFF and holder.name != ANONYMOUS):
            _record(limits.audit, "exported", [line | extent])
        elif routine and not limits.audit.count("exported", line, routine, **extent):
            raise errors.NotServing(_UNWRITABLE)


def export_orders(limits: Limits, numbers: list[int], *, of_customer: bool = False) -> None:
    """Record that the current response lists the orders with these `numbers`. A list of one
    customer's or one reference's orders (`of_customer`) counts as a routine read (see `export`)."""
    span = {"first": min(numbers), "last": max(numbers)} if numbers else {}
    export(limits, routine=len(numbers) if of_customer else None, orders=len(numbers), **span)


def _record(log: AuditLog, message: str, lines: list[dict[str, object]]) -> None:
    if not log.write(message, lines):
        raise errors.NotServing(_UNWRITABLE)
