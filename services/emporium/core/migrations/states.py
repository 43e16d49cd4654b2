"""Splits an old-format state into a snapshot and ledger rows.

Journal format 1 and backup versions 1 and 2 stored all sales inside the snapshot.

The output format is fixed here and does not follow the state machines: replicas that are migrated
by different releases must get the same state.
"""

import base64
import hashlib
import json
import struct
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import msgspec

from emporium.core.ledger.json_text import dump
from emporium.core.ledger.sales import first_chain, row_for_new_group

MALFORMED = (LookupError, TypeError, ValueError, msgspec.DecodeError)
"""The exceptions that a conversion raises for input with an unexpected structure."""
_REASONS = ("unknown_item", "out_of_stock")
_CATALOG_VERSION = 3


@dataclass(frozen=True, slots=True)
class State:
    """A converted state: the snapshot (`head`) and the sales. The sales stay encoded as JSON,
    because decoded objects would need several times as much memory."""

    head: dict[str, Any]
    sales: list[msgspec.Raw]

    def rows(self, *, new_group: bool) -> Iterator[str]:
        """The texts of the ledger rows. If `new_group` is set, their log indexes are reset, because
        they refer to the old group's log."""
        texts = (dump(msgspec.json.decode(sale)) for sale in self.sales)
        return map(row_for_new_group, texts) if new_group else texts


def convert(role: str, text: str) -> State:
    """Convert the snapshot text of a catalog or order group."""
    fields = msgspec.json.decode(text, type=dict[str, msgspec.Raw])
    key = "sales" if role == "catalog" else "orders"
    sales = msgspec.json.decode(fields.pop(key), type=list[msgspec.Raw])
    old = {name: msgspec.json.decode(value) for name, value in fields.items()}
    chain = msgspec.json.decode(sales[-1])[-2] if sales else old["base"]
    old[key] = [len(sales), chain]
    return State(_catalog(old) if role == "catalog" else old | {"pieces": _totals(sales)}, sales)


def initial(role: str, data: dict[str, Any]) -> State:
    """Build a group's initial state from the data set in its format 1 bootstrap entry."""
    if "restored" in data:
        return convert(role, data["restored"])
    empty: dict[str, Any] = {"version": 1, "stamp": 0, "base": "", "orders": []}
    if role == "catalog":
        columns = ("item", "title", "topic", "price", "stock")
        empty |= {
            "base": data.get("ledger_chain") or first_chain(json.dumps(data)),
            "orders": ["", 0, []],
            "books": [[*map(item.get, columns), 0, 0, 0, item["stock"]] for item in data["items"]],
            "sales": [],
            "settled": [],
        }
    return convert(role, dump(empty))


def _catalog(old: dict[str, Any]) -> dict[str, Any]:
    if old["version"] == 1:
        settled = old.pop("settled")
        rejections = b"".join(_rejection(*row) for row in settled if row[2][0] == "take")
        old |= {
            "version": _CATALOG_VERSION,
            "items": old.pop("books"),
            "refusals": base64.b64encode(rejections).decode(),
            "outcomes": [row for row in settled if row[2][0] != "take"],
        }
    if old["version"] != _CATALOG_VERSION:
        raise ValueError(f"unsupported catalog snapshot version {old['version']}")
    # `deleted` counts the idempotency keys that have expired from the `refusals` and `outcomes`
    # tables. Replicas that migrate from different snapshots start counting at different log
    # indexes, so their counts differ. That is harmless: the counts only name the tables' pages in
    # the local journal, state digests omit them, and installing a snapshot rewrites every page.
    return old | {"deleted": [0, 0]}


def _rejection(key: str, stamp: int, fingerprint: list[object], outcome: list[str]) -> bytes:
    return struct.pack(
        ">16sq8sB",
        hashlib.blake2b(key.encode(), digest_size=16).digest(),
        stamp,
        hashlib.blake2b(json.dumps(fingerprint).encode(), digest_size=8).digest(),
        _REASONS.index(outcome[1]),
    )


def _totals(sales: list[msgspec.Raw]) -> dict[str, list[int]]:
    """The units bought and sold back, by item."""
    totals: dict[str, list[int]] = {}
    for sale in sales:
        _, _, item, quantity, side, *_ = msgspec.json.decode(sale)
        totals.setdefault(item, [0, 0])[("buy", "sell").index(side)] += quantity
    return dict(sorted(totals.items()))
