"""Makes HTTP requests with http.client, which takes a tenth of the CPU time of `requests`."""

from __future__ import annotations

import http.client
import json
from collections.abc import Mapping
from contextlib import closing, suppress
from typing import Any


def exchange_json(
    connection: http.client.HTTPConnection,
    method: str,
    path: str,
    token: str,
    content: Mapping[str, object] | None = None,
) -> tuple[int, dict[str, Any]]:
    """Send a JSON request on `connection`, and return the response's status and JSON object.
    Raises OSError, HTTPException and ValueError."""
    body = None if content is None else json.dumps(dict(content))
    headers = {"Authorization": f"Bearer {token}"}
    if body is not None:
        headers["Content-Type"] = "application/json"
    connection.request(method, path, body, headers)
    answer = connection.getresponse()
    found = json.loads(answer.read())
    return answer.status, found if isinstance(found, dict) else {}


def get_body(
    host: str, port: int, path: str, timeout_s: float, token: str = ""
) -> tuple[int, bytes]:
    """Send a GET request, and return the status and body, or (0, b"") if there is no response."""
    connection = http.client.HTTPConnection(host, port, timeout=timeout_s)
    with closing(connection), suppress(OSError, http.client.HTTPException):
        connection.request(
            "GET", path, headers={"Authorization": f"Bearer {token}"} if token else {}
        )
        answer = connection.getresponse()
        return answer.status, answer.read()
    return 0, b""
