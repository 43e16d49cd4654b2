"""Reads the cluster's API as its users do: through 127.0.0.1, with a client certificate."""

import functools
import http.client
import json
import ssl
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from emporium_cluster.layout import Layout
from emporium_tools.errors import ToolError

TIMEOUT_S = 5.0


def read(layout: Layout, path: str) -> bytes:
    """The body of GET `path`. Raises ToolError when there is no answer, or its status isn't 200."""
    host, port = exposed(layout)
    connection = http.client.HTTPSConnection(
        host, port, timeout=TIMEOUT_S, context=_context(layout.keys)
    )
    try:
        connection.request("GET", path)
        answer = connection.getresponse()
        body = answer.read()
    except (OSError, http.client.HTTPException) as trouble:
        raise ToolError(f"the API server is unreachable: {trouble}") from None
    finally:
        connection.close()
    if answer.status != http.HTTPStatus.OK:
        raise ToolError(f"the API server returned HTTP {answer.status} for GET {path}")
    return body


def get(layout: Layout, path: str) -> dict[str, Any]:
    """The object or list at `path`. Raises ToolError."""
    value = json.loads(read(layout, path))
    if not isinstance(value, dict):
        raise ToolError(f"the API server's response to GET {path} is not a JSON object")
    return value


def ready(layout: Layout) -> bool:
    """Whether the API server has started and created its own roles."""
    try:
        return read(layout, "/readyz") == b"ok"
    except ToolError:
        return False


def exposed(layout: Layout) -> tuple[str, int]:
    """The API's address and port on this machine. Raises ToolError when no cluster is up."""
    try:
        config = json.loads(layout.kubeconfig.read_text("utf-8"))
    except FileNotFoundError, ValueError:
        raise ToolError("no cluster is running", "start it with `make cluster-up`") from None
    except PermissionError:
        raise ToolError(
            f"no permission to read {layout.kubeconfig}", "run the command as root"
        ) from None
    url = urlsplit(config["clusters"][0]["cluster"]["server"])
    return url.hostname or "", url.port or 0


@functools.cache
def _context(keys: Path) -> ssl.SSLContext:
    """The administrator's certificate; only the cluster's own authority is trusted."""
    context = ssl.create_default_context(cafile=str(keys / "ca.crt"))
    context.load_cert_chain(keys / "admin.crt", keys / "admin.key")
    return context
