"""Builds the response of `GET /v1/audit`, with one page of items in memory at a time."""

from collections.abc import Iterator
from dataclasses import asdict, replace
from typing import Final

import msgspec
from flask import Response

from emporium.core.contracts.messages.audit_requests import MAX_PAGE_ITEMS
from emporium.core.http.overload.one_at_a_time import OneAtATime
from emporium.core.http.server.long_bodies import long_body
from emporium.core.http.web import documents, web
from emporium.roles.frontend.api.bodies import responses
from emporium.roles.frontend.api.bodies.response_headers import NO_STORE
from emporium.roles.frontend.dependencies import FrontendDependencies
from emporium.roles.frontend.monitor.audit import Audit

_START: Final = b'{"items":['


class AuditResponses:
    """Builds a frontend's audit responses, and limits the CPU time that they use."""

    def __init__(self, dependencies: FrontendDependencies) -> None:
        self._dependencies = dependencies
        self._requests = OneAtATime(dependencies.limits.request_timeout_ms / 2)
        # Later pages have their own queue, so that new requests cannot make a partly sent response
        # fail.
        self._later_pages = OneAtATime(dependencies.limits.request_timeout_ms / 2)

    def response(self, after: str, limit: int) -> Response:
        """Respond with the audit result and up to `limit` items that follow the item `after`. A
        `limit` of 0 means all items. Raises BadRequest, NotServing and Overloaded."""
        auditor = self._dependencies.checks.auditor
        with self._requests.slot(selling=self._dependencies.observer.meter.decided_at):
            items, audit = _split(auditor.audit(after, limit or MAX_PAGE_ITEMS))
        if limit or not audit.next:
            return web.raw_answer(_START + items + _end(audit), 200, NO_STORE)
        body = long_body(_START + items, self._rest(audit))
        return Response(body, 200, NO_STORE, content_type=web.JSON)

    def _rest(self, audit: Audit) -> Iterator[bytes]:
        auditor = self._dependencies.checks.auditor
        while audit.next:
            with self._later_pages.slot(selling=self._dependencies.observer.meter.decided_at):
                items, audit = _split(auditor.audit(audit.next, MAX_PAGE_ITEMS, continued=audit))
            if items:
                yield b"," + items
        yield _end(audit)


def _split(audit: Audit) -> tuple[bytes, Audit]:
    """Return the audit's items as comma-separated JSON, and the audit without its items. If an item
    failed its check, the returned audit has `books_agree=False`, so that `Audit.good` still reports
    the failure after the items are removed."""
    items = [
        responses.AuditedItem(
            *(i.item, i.first, i.restocked, i.bought, i.sold, i.stock, i.good, i.held),
            *(() if i.capacity is None else (i.capacity, i.occupied)),
        )
        for i in audit.items
    ]
    agree = all(each.good for each in items) and audit.books_agree
    return msgspec.json.encode(items)[1:-1], replace(audit, items=(), books_agree=agree)


def _end(audit: Audit) -> bytes:
    """The end of the JSON document: everything that follows the last item."""
    replicas = [responses.AuditedReplica(**asdict(each)) for each in audit.replicas]
    document = responses.Audit(
        [], replicas, audit.replicas_equal, audit.good, audit.item_count, audit.next or None
    )
    return documents.encode(document).removeprefix(_START)
