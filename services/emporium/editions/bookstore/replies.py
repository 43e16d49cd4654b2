"""The bookstore's responses that need no Flask context."""

from typing import Final

from emporium.core.http.web import documents
from emporium.core.http.web.replies import Reply, json_reply
from emporium.core.http.web.web import KEY_HEADER

UNKNOWN: Final = "Unknown"


def unknown(request_id: str) -> Reply:
    """The 503 response for a purchase whose outcome is unknown."""
    retry_after = documents.retry_after()
    headers = {KEY_HEADER: request_id, "Retry-After": retry_after, "Cache-Control": "no-store"}
    return json_reply({"result": UNKNOWN, "request_id": request_id}, 503, headers)
