"""Fetches the state digest that a running replica reports at `/v1/digest`."""

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import msgspec
import requests

from emporium.client.addresses import base_url, direct_request
from emporium.core.contracts.messages.audit_requests import StateSummary


@dataclass(frozen=True, slots=True)
class AutomaticRestock:
    """The store's automatic restock policy: a stock under `below` is raised to `level`. No client
    requests these restocks, so a test's record of client requests lacks them."""

    below: int
    level: int

    def pieces(self, stock: int) -> int:
        """The number of units that are added to an item with this stock."""
        return self.level - stock if stock < self.below else 0


@dataclass(frozen=True, slots=True)
class Digest:
    """The state that one replica reports. `inventory` maps each item to its counts: initial,
    restocked, sold_back, bought and stock. An order replica reports only bought and sold_back, and
    its ledger is its list of orders."""

    name: str
    role: str
    applied: int
    digest: str
    length: int
    chain: str
    inventory: Mapping[str, Mapping[str, int]]
    restock: AutomaticRestock | None = None  # only for a catalog replica
    rows: int | None = None  # ledger rows; None below feature level 3, where each order is one row

    @classmethod
    def of(cls, name: str, role: str, answer: Mapping[str, Any]) -> Digest:
        """Parse a response to `GET /v1/digest`. Raises KeyError and ValueError."""
        inventory = answer.get("items") or {}
        below, level = int(answer.get("restock_below", 0)), int(answer.get("restock_level", 0))
        return cls(
            name,
            role,
            int(answer["applied"]),
            str(answer["digest"]),
            int(answer["length"] if "length" in answer else answer["watermark"]),
            str(answer["chain"]),
            inventory if isinstance(inventory, Mapping) else {},
            AutomaticRestock(below, level) if below else None,
            answer.get("rows"),
        )


class DigestUnavailable(RuntimeError):
    """A replica did not report its state."""


def fetch_digest(name: str, address: str, token: str) -> dict[str, Any]:
    """Fetch and decode `/v1/digest` from the replica `name` at `address`. Raises
    DigestUnavailable."""
    digest = _fetch(name, f"{base_url(address)}/v1/digest", token, "digest")
    if isinstance(digest.get("items"), str):
        digest["items"] = json.loads(digest["items"] or "{}")
    return digest


def fetch_summary(name: str, address: str, token: str, rows: Sequence[int]) -> StateSummary:
    """Fetch a replica's state digests. An order replica also reports a digest of its item totals
    after each of the ledger `rows` that it has applied recently. Raises DigestUnavailable."""
    url = f"{base_url(address)}/v1/digest?summary={','.join(map(str, rows))}"
    found = _fetch(name, url, token, "digests")
    fields = [found.get(field) for field in StateSummary.__struct_fields__]
    try:
        return msgspec.convert([StateSummary.__name__, *fields], StateSummary)
    except msgspec.ValidationError as error:
        raise DigestUnavailable(f"{name} returned an invalid summary: {error}") from None


def _fetch(name: str, url: str, token: str, field: str) -> dict[str, Any]:
    headers = {"Authorization": f"Bearer {token}"} if token else {}
    try:
        answer = direct_request("GET", url, headers=headers, timeout=10.0)
        found: dict[str, Any] = answer.json()
    except (requests.RequestException, ValueError) as error:
        raise DigestUnavailable(f"{name} returned no digest: {error}") from error
    if answer.status_code != requests.codes.ok or field not in found:
        raise DigestUnavailable(
            f"{name} returned no digest: {answer.status_code} {answer.text[:200]}"
        )
    return found
