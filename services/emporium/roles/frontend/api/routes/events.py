"""`/v1/events`: the feed of changes to orders and items."""

import re
from collections.abc import Mapping
from typing import Annotated, Final

from flask import Blueprint
from msgspec import Meta

from emporium.core.http.web import access, audit, web
from emporium.core.http.web.loop_routes import async_route
from emporium.core.http.web.replies import Reply, encoded_reply
from emporium.core.http.web.validation import Parameter, string
from emporium.core.ops import errors
from emporium.roles.frontend.api.bodies.response_headers import NO_STORE
from emporium.roles.frontend.dependencies import FrontendDependencies
from emporium.roles.frontend.events import cursors
from emporium.roles.frontend.events.feed import EventFeed
from emporium.roles.frontend.events.source import FeedSource

MAX_WAIT_S: Final = 60
_MAX_SILENCE_S: Final = 30
"""The longest that a poll actually waits, even if its `wait` parameter is larger. Proxies give up
after 60 s of silence, and nginx then stops sending any request to the frontend. The remaining 30 s
are left for the read that may follow the wait."""
_NUMBER: Final = re.compile(r"[0-9]+(\.[0-9]+)?([eE][-+]?[0-9]+)?")
_END: Final = "end"
_AFTER_PATTERN: Final = cursors.PATTERN.replace("(", f"({_END}|", 1)

AFTER: Final = Parameter[str](
    "after",
    "query",
    Annotated[
        str, string(_AFTER_PATTERN, "must be `end` or the `next` value of an earlier response")
    ],
    "The `next` value of the previous response, or `end`; the start of the feed by default",
)
WAIT: Final = Parameter[float](
    "wait",
    "query",
    Annotated[float, Meta(ge=0, le=MAX_WAIT_S)],
    f"Seconds to wait if there is no event yet; a poll ends after {_MAX_SILENCE_S} at the latest",
    0,
)


def blueprint(dependencies: FrontendDependencies) -> Blueprint:
    """Build the event feed route."""
    routes = Blueprint("events", __name__)
    feed = dependencies.events or _feed_without_polls(dependencies)

    @routes.get("/v1/events")
    @async_route
    async def read_events() -> Reply:
        limits = dependencies.limits
        with access.required_throughout(limits, access.READ):
            query = web.parameters(AFTER.name, WAIT.name)
            if query.get(AFTER.name) == _END:
                _wait_ms(query)  # only validated
                return encoded_reply(await feed.respond_at_end(), NO_STORE)
            cursor, wait_ms = parse_query(query)
            page = await feed.respond(cursor, wait_ms)
        # Count the customers' data for the audit log. The page is encoded, so search its JSON.
        if records := max(page.count(b'"customer":"'), page.count(b'"reference":"')):
            audit.export(
                limits, routine=records if cursor.position else None, after=cursor.position
            )
        return encoded_reply(page, NO_STORE)

    return routes


def parse_query(query: Mapping[str, str]) -> tuple[cursors.Cursor, float]:
    """Parse `after` and `wait` into a feed cursor and the time to wait for events, in ms. The
    caller handles `after=end`. Raises BadRequest."""
    return cursors.Cursor.parse(AFTER.read(query)), _wait_ms(query)


def _wait_ms(query: Mapping[str, str]) -> float:
    wait = query.get(WAIT.name, "0")
    if not _NUMBER.fullmatch(wait) or float(wait) > MAX_WAIT_S:
        raise errors.BadRequest(WAIT.name, f"wait must be from 0 to {MAX_WAIT_S} seconds")
    return min(float(wait), _MAX_SILENCE_S) * 1000


def _feed_without_polls(dependencies: FrontendDependencies) -> EventFeed:
    """Build an event feed without long polling, for an app that has no thread to watch for new
    events."""
    timeout_ms = dependencies.limits.request_timeout_ms
    return EventFeed(FeedSource(dependencies.cluster, timeout_ms, timeout_ms), 0, 0)
