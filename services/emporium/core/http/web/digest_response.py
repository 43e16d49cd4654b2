"""Builds the response of `GET /v1/digest`, by which operators compare the states of replicas."""

import re
from collections.abc import Callable, Iterator
from typing import Final

import msgspec
from flask import Response

from emporium.core.contracts.messages.audit_requests import (
    MAX_SUMMARY_ROWS,
    AskSummary,
    ColumnCopy,
    CopyDigest,
    DigestCopy,
)
from emporium.core.http.web import web
from emporium.core.ledger.json_text import dump
from emporium.core.ops import errors

_NO_STORE: Final = {"Cache-Control": "no-store"}
_ROW: Final = re.compile("[0-9]{1,18}")


def digest_response(ask: Callable[[object], object]) -> Response:
    """Respond with the replica's state digest and all its items.

    With the query parameter `summary`, respond with a constant-size summary instead. That parameter
    is a comma-separated list of the ledger rows at which an order replica reports its totals, and
    may be empty. Raises BadRequest and NotServing.
    """
    rows = web.parameters("summary").get("summary")
    found = ask(CopyDigest() if rows is None else AskSummary(_rows(rows)))
    if isinstance(found, DigestCopy):
        return Response(_chunks(found), 200, _NO_STORE, content_type="application/json")
    if not isinstance(found, msgspec.Struct):
        raise errors.NotServing("the replica did not return its state digest")
    return web.answer(msgspec.structs.asdict(found), 200, _NO_STORE)


def _rows(text: str) -> tuple[int, ...]:
    rows = text.split(",") if text else []
    if len(rows) > MAX_SUMMARY_ROWS or not all(map(_ROW.fullmatch, rows)):
        rule = f"must be up to {MAX_SUMMARY_ROWS} comma-separated ledger row numbers"
        raise errors.BadRequest("summary", rule)
    return tuple(map(int, rows))


def _chunks(copy: DigestCopy) -> list[bytes]:
    """Encode the digest response as chunks of JSON."""
    fields = msgspec.structs.asdict(copy.digest) | {"rows": copy.rows}
    del fields["items"]
    return [dump(fields)[:-1].encode(), b',"items":"{', *_items(copy.items), b'}"}\n']


def _items(items: ColumnCopy) -> Iterator[bytes]:
    """Encode each item's counts as `"id":{...}`, one page at a time. The text is escaped, because
    the response's `items` field is a string that contains a JSON object."""
    names, separator = items.names[1:], ""
    for columns in items.decoded():
        page = {
            row[0]: dict(zip(names, row[1:], strict=True)) for row in zip(*columns, strict=True)
        }
        for counts in page.values():
            # Omit a zero `held`, so that a store without holds gives the same response as earlier
            # releases.
            if counts.get("held") == 0:
                del counts["held"]
        yield dump(separator + dump(page)[1:-1])[1:-1].encode()
        separator = ","
