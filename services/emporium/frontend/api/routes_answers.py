"""The answers to reads."""

from __future__ import annotations

from collections.abc import Mapping

from flask import Response, request

from emporium.frontend.api.answer_headers import read_headers
from emporium.frontend.dependencies import FrontendDependencies
from emporium.frontend.routing.copies import Encoder
from emporium.frontend.routing.reading import ReadResult
from emporium.http import web
from emporium.ops import errors


def read_answer(
    dependencies: FrontendDependencies,
    read: ReadResult,
    encode: Encoder,
    form: str,
    started: float,
    more: Mapping[str, str] | None = None,
) -> Response:
    """The answer to a read, in one of its forms. `more` has the parameters, besides `after`, of the
    link to the next page. Raises NotServing without an answer of the catalog."""
    dependencies.observer.meter.read()
    if read.answer is None:
        raise errors.NotServing("the catalog returned no result")
    if not read.answer.next:  # else the answer has a Link, which a hit lacks
        dependencies.response_cache.remember(request.environ, read, form, encode)
    headers = read_headers(read, dependencies.clock.now_ms() - started)
    headers |= web.link_to_rest("/v1/items", after=read.answer.next, **(more or {}))
    return web.raw_answer(read.answer.body(form, encode), 200, headers)
