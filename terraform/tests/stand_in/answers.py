"""The format of EKS's answers: JSON, the error's name in a header, times in seconds since 1970."""

import json
import re
from collections.abc import Mapping
from typing import Any, Final

from werkzeug.wrappers import Request, Response

ACCOUNT: Final = "123456789012"
# Authorization: AWS4-HMAC-SHA256 Credential=KEY/DATE/REGION/SERVICE/aws4_request, ...
SCOPE: Final = re.compile(r"Credential=[^/]+/[0-9]+/([a-z0-9-]+)/")


def region_of(request: Request) -> str:
    """The region that a request was signed for."""
    found = SCOPE.search(request.headers.get("Authorization", ""))
    return found[1] if found else "us-east-1"


def arn(request: Request, kind: str, *parts: str) -> str:
    """The ARN of a resource of EKS."""
    return f"arn:aws:eks:{region_of(request)}:{ACCOUNT}:{kind}/{'/'.join(parts)}"


def sent(request: Request) -> dict[str, Any]:
    """The JSON body of a request."""
    body = json.loads(request.get_data(cache=True) or b"{}")
    return body if isinstance(body, dict) else {}


def reply(body: Mapping[str, Any], status: int = 200, error: str = "") -> Response:
    """An answer; `error` is the name by which clients distinguish errors."""
    headers = {"x-amzn-ErrorType": error} if error else {}
    return Response(json.dumps(body), status, headers, mimetype="application/json")


def missing(what: object) -> Response:
    """404; the wait for a deletion's end depends on it."""
    return reply({"message": f"not found: {what}"}, 404, "ResourceNotFoundException")


def conflict(what: object) -> Response:
    """409: the resource exists already."""
    return reply({"message": f"already exists: {what}"}, 409, "ResourceInUseException")


def not_allowed(request: Request) -> Response:
    """405, which makes an unexpected call visible."""
    message = f"the stand-in has no {request.method} {request.path}"
    return reply({"message": message}, 405, "UnsupportedOperationException")
