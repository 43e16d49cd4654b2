"""The event feed in the OpenAPI document."""

from typing import Final

from emporium.roles.frontend.api.openapi import json_schemas
from emporium.roles.frontend.api.openapi.blocks import (
    READER,
    Document,
    answers,
    body,
    declared,
    operation,
    ref,
)
from emporium.roles.frontend.api.routes import events
from emporium.roles.frontend.events import pages

_DESCRIPTION: Final = (
    "Returns changes to orders and items in commit order, without gaps. Pass `next` as `after` to"
    " continue, at any frontend. `events` is empty at the end of the feed. 410 means that a restore"
    " has invalidated the cursor: discard the state built from the feed and start again."
    " `after=end` skips the existing events: it ignores `wait`, and returns an empty page whose"
    " `next` follows every write that was acknowledged before the request."
)


def paths() -> Document:
    """Return the OpenAPI `paths` entry of `GET /v1/events`."""
    read = operation(
        "readEvents",
        "Read the event feed (read token)",
        answers({200: body("The next events", "EventPage")}, 401, 409, 410),
        parameters=[declared(events.AFTER), declared(events.WAIT)],
        description=_DESCRIPTION,
        security=READER,
    )
    return {"/v1/events": {"get": read}}


def schemas() -> Document:
    """Return the schemas of the event feed's response bodies, by name."""
    found = json_schemas.components(
        pages.EventPage, pages.Event, pages.EventOrder, pages.UsedUnits, pages.EventItem
    )
    variants = {
        "OrderEvent": _variant(found["Event"], "order", "previous_state"),
        "ItemEvent": _variant(found["Event"], "item"),
    }
    found["Event"]["oneOf"] = [ref("schemas", name) for name in variants]
    return found | variants


def _variant(event: Document, subject: str, *others: str) -> Document:
    """The schema of the events about `subject`, which is "order" or "item". They require the field
    of that name, and the fields in `others`."""
    required = [*event["required"], subject, *others]
    properties = {name: event["properties"][name] for name in required}
    types = [each for each in pages.TYPES if each.startswith(f"{subject}.")]
    return {
        "description": f"An Event about an {subject}.",
        "type": "object",
        "properties": properties | {"type": {"type": "string", "enum": types}},
        "required": required,
    }
