"""Sends the requests of `switchover` and the fault commands to a frontend."""

import argparse
from typing import Any

from emporium.cli.selection.store_client import operator_of
from emporium.local.errors import LocalError


def operate(
    arguments: argparse.Namespace, method: str, path: str, wanted: dict[str, object]
) -> dict[str, Any]:
    """Send a request to a frontend without retrying it, and return the response body. Raises
    LocalError if the request fails."""
    with operator_of(arguments) as store:
        # This read is retried until it reaches a running frontend, which then gets the request.
        cluster = store.get("/v1/cluster")
        if path == "/v1/cluster/faults" and cluster.get("controls", {}).get("enabled") is False:
            raise LocalError("this store has no fault controls", "start it with --faults")
        answer, reason = store.attempt(method, path, body=wanted)
    if answer is None or answer.status >= 300:  # noqa: PLR2004 (not a success)
        raise LocalError(reason if answer is None else str(answer.body.get("detail", reason)))
    return answer.body
