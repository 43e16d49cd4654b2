"""Builds the HTTP responses to catalog reads."""

from collections.abc import Mapping

from flask import Response

from emporium.core.http.web import web
from emporium.core.http.web.current import current_request
from emporium.core.http.web.replies import Reply, encoded_reply
from emporium.core.ops import errors
from emporium.roles.frontend.api.bodies.response_headers import read_headers
from emporium.roles.frontend.dependencies import FrontendDependencies
from emporium.roles.frontend.routing.copies import Encoder
from emporium.roles.frontend.routing.reading import ReadResult


def read_answer(
    dependencies: FrontendDependencies,
    read: ReadResult,
    encode: Encoder,
    form: str,
    started: float,
    more: Mapping[str, str] | None = None,
) -> Response:
    """Like `read_reply`, but returns a Flask response."""
    return read_reply(dependencies, read, encode, form, started, more).to_flask()


def read_reply(
    dependencies: FrontendDependencies,
    read: ReadResult,
    encode: Encoder,
    form: str,
    started: float,
    more: Mapping[str, str] | None = None,
) -> Reply:
    """Build the HTTP response to a catalog read. `encode` produces the body, which is cached under
    the format name `form`. `more` has the query parameters of the next-page link, apart from
    `after`. Raises NotServing if the catalog returned no result."""
    dependencies.observer.meter.read()
    if read.answer is None:
        raise errors.NotServing("the catalog returned no result")
    if not read.answer.next:  # the response cache cannot reproduce a `Link` header
        dependencies.response_cache.remember(current_request().environ, read, form, encode)
    headers = read_headers(read, dependencies.clock.now_ms() - started)
    headers |= web.link_to_rest("/v1/items", after=read.answer.next, **(more or {}))
    return encoded_reply(read.answer.body(form, encode), headers)
