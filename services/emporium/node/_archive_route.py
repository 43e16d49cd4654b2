"""The operator route from which archivers read the ledger, including its order keys."""

from __future__ import annotations

import msgspec
from flask import Blueprint, Response

from emporium.contracts._archive import MAX_PROBLEM, ROWS_PATH, ReadRows
from emporium.http._web import web
from emporium.node.app import ReplicaDependencies


def blueprint(own: ReplicaDependencies) -> Blueprint:
    """Its parameters are the fields of `ReadRows`."""
    routes = Blueprint("archive", __name__)

    @routes.get(ROWS_PATH)
    def read_rows() -> Response:
        web.require_operator(own.limits)
        given = web.parameters(*ReadRows.__struct_fields__)
        after, last = (web.whole_number(n, given.get(n, "0"), 0, 2**53) for n in ("after", "last"))
        problem = web.words("problem", given["problem"], MAX_PROBLEM) if "problem" in given else ""
        page, _ = own.replica.ask(ReadRows(after, last, "report" in given, problem), own.timeout_ms)
        return web.raw_answer(msgspec.json.encode(page), 200, {"Cache-Control": "no-store"})

    return routes
