"""Sends a small JSON request over HTTP to another process on this machine."""

from __future__ import annotations

import http.client
from collections.abc import Mapping
from contextlib import closing
from typing import Any

from emporium.core.ops.config.setting_kinds import Address
from emporium.core.ops.errors import NotServing
from emporium.core.ops.json_exchange import exchange_json


def ask_json(
    address: Address,
    method: str,
    path: str,
    token: str,
    timeout_s: float,
    content: Mapping[str, object] | None = None,
) -> tuple[int, dict[str, Any]]:
    """Return the response's status and JSON object, or {} for other JSON. Raises NotServing."""
    connection = http.client.HTTPConnection(address.host, address.port, timeout=timeout_s)
    with closing(connection):
        try:
            return exchange_json(connection, method, path, token, content)
        except (OSError, http.client.HTTPException, ValueError) as error:
            raise NotServing(f"The request to {address} failed: {error}") from None
