"""Compares the replicas of both groups by their summaries, under any load and at any catalog size.

Replicas of one group are compared at log indexes. The groups are compared at ledger rows instead of
order numbers, because a cancellation changes the totals without adding an order. The order group
trails the catalog, so it is asked for its totals at the rows that the catalog has reported.
"""

from collections import defaultdict
from collections.abc import Mapping

from emporium.core.contracts.messages.audit_requests import (
    MAX_SUMMARY_ROWS,
    StateSummary,
    TotalsAt,
)
from emporium.core.ledger.compared_states import ComparedStates


class ComparedSummaries:
    """Collects the state digests and item totals that replicas report over several rounds of
    queries, and records where they differ."""

    def __init__(self) -> None:
        self.states = ComparedStates[str]()
        self.mismatches: set[str] = set()  # differences in the item totals
        self.groups_compared = False
        self.items = 0
        self._first_index: dict[str, int] = {}
        self._totals: defaultdict[int, dict[tuple[str, str], TotalsAt]] = defaultdict(dict)
        self._catalog_rows: set[int] = set()

    @property
    def rows(self) -> tuple[int, ...]:
        """The ledger rows at which to ask the order replicas for their totals.

        These are the oldest and the newest rows that the catalog has reported. A lagging order
        replica reaches the oldest rows first. A replica that caught up from a snapshot has no
        totals for the rows that it skipped, so it may have only the newest."""
        rows, half = sorted(self._catalog_rows), MAX_SUMMARY_ROWS // 2
        return (*rows[:half], *rows[half:][-half:])

    @property
    def complete(self) -> bool:
        """Whether every replica has been compared with another, and the groups with each other."""
        return self.groups_compared and not self.states.alone()

    def add(self, role: str, summaries: Mapping[str, StateSummary]) -> None:
        """Add one round of a group's summaries, by replica name."""
        started = {name: each for name, each in summaries.items() if each.digests}
        for name, summary in started.items():
            # Ignore digests below the highest log index that the group reported in the first round,
            # because agreement at older indexes says nothing about the current state. A replica
            # that is still behind that index contributes only its current digest.
            newest = max(each.digests[-1][0] for each in started.values())
            first = min(self._first_index.setdefault(role, newest), summary.digests[-1][0])
            for index, digest in summary.digests:
                if index >= first:
                    self.states.add(role, name, index, (digest, 0, ""), "")
            self.items = max(self.items, summary.items)
            for totals in summary.totals:
                self._add_totals(role, name, totals)

    def _add_totals(self, role: str, name: str, totals: TotalsAt) -> None:
        row = totals.row
        if role == "catalog":
            self._catalog_rows.add(row)
        for (other_role, other), known in self._totals[row].items():
            self.groups_compared |= other_role != role
            names = " and ".join(sorted((name, other)))
            # Skip row 0, because the order group does not know the ledger's initial hash.
            if row and known.chain != totals.chain:
                self.states.differences.add(f"{names} differ in the first {row} ledger rows")
            elif known.digest != totals.digest:
                self.mismatches.add(f"{names} have different item totals at ledger row {row}")
        self._totals[row][role, name] = totals
