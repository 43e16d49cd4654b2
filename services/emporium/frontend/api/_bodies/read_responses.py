"""The answers to reads."""

from __future__ import annotations

from collections.abc import Mapping

from flask import Response

from emporium.frontend.api._bodies.response_headers import read_headers
from emporium.frontend.dependencies import FrontendDependencies
from emporium.frontend.routing.copies import Encoder
from emporium.frontend.routing.reading import ReadResult
from emporium.http._web import web
from emporium.http._web.current import current_request
from emporium.http._web.replies import Reply, encoded_reply
from emporium.ops import errors


def read_answer(
    dependencies: FrontendDependencies,
    read: ReadResult,
    encode: Encoder,
    form: str,
    started: float,
    more: Mapping[str, str] | None = None,
) -> Response:
    """`read_reply` for a Flask route."""
    return read_reply(dependencies, read, encode, form, started, more).to_flask()


def read_reply(
    dependencies: FrontendDependencies,
    read: ReadResult,
    encode: Encoder,
    form: str,
    started: float,
    more: Mapping[str, str] | None = None,
) -> Reply:
    """The answer to a read, in one of its forms. `more` has the parameters, besides `after`, of the
    link to the next page. Raises NotServing without an answer of the catalog."""
    dependencies.observer.meter.read()
    if read.answer is None:
        raise errors.NotServing("the catalog returned no result")
    if not read.answer.next:  # else the answer has a Link, which a hit lacks
        dependencies.response_cache.remember(current_request().environ, read, form, encode)
    headers = read_headers(read, dependencies.clock.now_ms() - started)
    headers |= web.link_to_rest("/v1/items", after=read.answer.next, **(more or {}))
    return encoded_reply(read.answer.body(form, encode), headers)
