"""The route from which archivers read the ledger, including the orders' secret idempotency keys."""

from typing import Any

import msgspec
from flask import Blueprint, Response

from emporium.core.contracts.messages.archive import MAX_PROBLEM, ROWS_PATH, ReadRows, RowPage
from emporium.core.http.web import access, audit, web
from emporium.core.node.app import ReplicaDependencies
from emporium.core.ops.errors import BadRequest
from emporium.core.replication.snapshots.proofs import RowProof


def blueprint(own: ReplicaDependencies) -> Blueprint:
    """Build the route, whose query parameters are the fields of `ReadRows`."""
    routes = Blueprint("archive", __name__)

    @routes.get(ROWS_PATH)
    def read_rows() -> Response:
        access.require_archiver(own.limits)
        given = web.parameters(*ReadRows.__struct_fields__)
        query = ReadRows(**{name: _parse(name, text) for name, text in given.items()})
        if query.proof:
            own.replica.ask(_decode_proof(query.proof), own.timeout_ms)
        page, _ = own.replica.ask(query, own.timeout_ms)
        if isinstance(page, RowPage) and page.rows:
            audit.export(own.limits, routine=len(page.rows), after=query.after, rows=len(page.rows))
        return web.raw_answer(msgspec.json.encode(page), 200, {"Cache-Control": "no-store"})

    return routes


def _decode_proof(text: str) -> RowProof:
    try:
        return msgspec.json.decode(text, type=RowProof)
    except msgspec.DecodeError as error:
        raise BadRequest("proof", f"proof must be an encoded RowProof: {error}") from None


def _parse(name: str, text: str) -> Any:
    if name == "proof":
        return web.words(name, text, 2 * MAX_PROBLEM)
    if name in ("problem", "archiver"):
        return web.words(name, text, MAX_PROBLEM)
    return name in ("report", "uploading") or web.whole_number(name, text, 0, 2**53)
