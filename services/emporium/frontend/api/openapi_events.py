"""The event feed in the OpenAPI document."""

from __future__ import annotations

from typing import Final

from emporium.frontend.api import json_schemas, routes_events
from emporium.frontend.api.openapi_blocks import (
    READER,
    Document,
    answers,
    body,
    declared,
    operation,
)
from emporium.frontend.events import pages

_DESCRIPTION: Final = (
    "Returns changes to orders and items in commit order, without gaps. Pass `next` as `after` to"
    " continue, at any frontend. `events` is empty at the end of the feed. 410 means that a restore"
    " has invalidated the cursor: discard the state built from the feed and start again."
)


def paths() -> Document:
    """The feed's operation."""
    read = operation(
        "readEvents",
        "Read the event feed (read token)",
        answers({200: body("The next events", "EventPage")}, 401, 409, 410),
        parameters=[declared(routes_events.AFTER), declared(routes_events.WAIT)],
        description=_DESCRIPTION,
        security=READER,
    )
    return {"/v1/events": {"get": read}}


def schemas() -> Document:
    """The feed's response bodies."""
    return json_schemas.components(pages.EventPage, pages.Event, pages.EventOrder, pages.EventItem)
