"""The catalog's responses to audits and exports, from this replica's applied state."""

from typing import Final

from emporium.core.contracts.messages import audit_requests as audit
from emporium.core.contracts.messages.capacity_counts import CapacityCountsPage
from emporium.core.contracts.messages.catalog_requests import StateDigest
from emporium.core.contracts.messages.failures import Malformed
from emporium.roles.catalog.items.inventory import COUNTS
from emporium.roles.catalog.items.restocker import RestockPlan
from emporium.roles.catalog.state_machine import CatalogState

QUERIES: Final = (audit.CopyDigest, audit.CopyItems, audit.AskSummary, audit.AskItemCounts)


def respond(
    state: CatalogState, applied: int, query: object, restock: RestockPlan | None
) -> object:
    """The response to one of `QUERIES`."""
    inventory, ledger = state.inventory, state.ledger
    match query:
        case audit.AskSummary():
            totals = audit.TotalsAt(ledger.length, ledger.chain, f"{inventory.totals_digest:x}")
            return audit.StateSummary(state.checkpoints.digests(applied), (totals,), len(inventory))
        case audit.AskItemCounts(after, limit):
            page = inventory.counts(after, limit)
            if page is None:
                return Malformed("after", f"item {after} is not in this list")
            capacities = {
                each.item: (size, inventory.occupied(each.item))
                for each in page.items
                if (size := inventory[each.item].attributes.capacity) is not None
            }
            return CapacityCountsPage(page.items, page.next, capacities) if capacities else page
        case audit.CopyItems(names):
            return inventory.columns.copy(names)
    rule = (restock.below, restock.level) if restock else (0, 0)
    digest = StateDigest(
        applied, state.digest(), ledger.orders, state.ordering.book.chain, "", *rule
    )
    names = ("item", *COUNTS, *(("held",) if state.has_events else ()))
    return audit.DigestCopy(digest, ledger.length, inventory.columns.copy(names))
