"""Encodes and loads catalog snapshots, which contain the whole state except the ledger's rows."""

from collections.abc import Container, Sequence
from typing import Any, Protocol

from msgspec.structs import astuple

from emporium.core.contracts.messages.housekeeping import LimitRejections
from emporium.core.ledger.json_text import check_snapshot_layout, dump
from emporium.core.ledger.sales import Ledger
from emporium.core.replication.feature_levels import levels, unsupported
from emporium.core.replication.state_machine import Section
from emporium.roles.catalog.idempotency.outcomes import Outcomes
from emporium.roles.catalog.idempotency.overflow import Overflow
from emporium.roles.catalog.idempotency.refusals import Refusals
from emporium.roles.catalog.items.data_sets import sells_within_stock_of
from emporium.roles.catalog.items.inventory import Inventory
from emporium.roles.catalog.orders.holds import Holds

_VERSION = 3
_SNAPSHOT_KEYS = {
    *("level", "version", "stamp", "orders", "items", "base", "sales", "deleted"),
    *("sells_within_stock", "refusals", "outcomes", "holds", "overflow", "brief"),
}
_OUTCOMES, _COMMA, _END = ("outcomes", '","outcomes":['), (",", ","), ("end", "]}")
_REFUSALS = ("refusals", ',"refusals":"')
_BRIEF, _QUOTE = ("brief", ',"brief":"'), ("quote", '"')
_HOLDS = ("holds", '],"holds":[')
"""A snapshot's JSON is the concatenation of an opening text and (name, text) sections. These
constant sections supply the JSON keys and punctuation between the sections that contain data."""


class Contents(Protocol):
    """The parts of the catalog's state that a snapshot stores."""

    level: int
    stamp: int
    order_group: str
    order_epoch: int
    former_groups: list[str]
    sells_within_stock: bool
    inventory: Inventory
    ledger: Ledger
    refusals: Refusals
    outcomes: Outcomes
    holds: Holds
    overflow: Overflow

    @property
    def has_events(self) -> bool:
        """Whether new ledger rows are events (feature level 3 and later) instead of `Sale`s."""


def encode(state: Contents, stored: Container[str]) -> tuple[str, Sequence[Section]]:
    """Encode the state as JSON, split into an opening text and named sections that are stored
    separately (see `StateMachine.sections`). Below feature level 3, the items are in the opening
    text instead of in pages."""
    plain: dict[str, Any] = {
        **levels.key_for(state.level),
        "version": _VERSION,
        "stamp": state.stamp,
        "orders": [state.order_group, state.order_epoch, state.former_groups],
        **({} if state.has_events else {"items": state.inventory.rows()}),
        "base": state.ledger.base,
        "sales": [state.ledger.length, state.ledger.chain],
        "deleted": [state.refusals.deleted, state.outcomes.deleted],
    }
    if state.sells_within_stock:
        plain["sells_within_stock"] = True
    overflow, brief = state.overflow, []
    if overflow.limits is not None:
        plain["overflow"] = [*astuple(overflow.limits), overflow.brief.deleted]
        brief = [_BRIEF, *overflow.brief.pages(stored), _QUOTE]
    tables = [*state.refusals.pages(stored), _OUTCOMES, *_listed(state.outcomes.pages(stored))]
    if state.holds:
        tables += [_HOLDS, *_listed(state.holds.sections(stored))]
    tables.append(_END)
    if state.has_events:
        items = state.inventory.columns.sections(stored)
        return f'{dump(plain)[:-1]},"items":', [*items, *brief, _REFUSALS, *tables]
    return f'{dump(plain)[:-1]},"refusals":"', tables


def check(plain: dict[str, Any]) -> None:
    """Raise Unsupported if this release does not know the layout of the decoded snapshot."""
    check_snapshot_layout(plain, _VERSION, _SNAPSHOT_KEYS, "sales")
    unsupported.check_fields("'orders'", plain["orders"], 3)
    unsupported.check_fields("'deleted'", plain.get("deleted"), 2)
    unsupported.check_fields("'overflow'", plain.get("overflow"), 4)


def load(state: Contents, plain: dict[str, Any]) -> None:
    """Fill an empty state, except for its ledger, from a checked snapshot."""
    state.level = levels.of_document(plain)
    state.stamp = plain["stamp"]
    state.order_group, state.order_epoch, state.former_groups = plain["orders"]
    if state.has_events:
        state.inventory.load_columns(plain["items"])
    else:
        state.inventory.load(plain["items"])
    state.sells_within_stock = sells_within_stock_of(plain)
    refusals, outcomes = plain.get("deleted", (0, 0))  # not in a backup of version 2
    state.refusals.load(plain["refusals"], refusals)
    state.outcomes.load(plain["outcomes"], outcomes)
    state.holds.load(plain.get("holds", ()))
    if "overflow" in plain:
        *limits, deleted = plain["overflow"]
        overflow = state.overflow
        overflow.limits = LimitRejections(*limits)
        overflow.brief.load(plain["brief"], deleted)


def _listed(pages: Sequence[Section]) -> list[Section]:
    """The pages with commas between them."""
    return [part for page in pages for part in (_COMMA, page)][1:]
