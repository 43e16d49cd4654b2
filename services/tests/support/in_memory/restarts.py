"""What a state comes to at a restart, and the form that backups of version 2 had."""

import json
from typing import Any

from emporium.core.ledger.sales import with_index
from emporium.core.replication.effects import Persist
from emporium.core.replication.snapshots.rows import Row
from emporium.roles.catalog.state_machine import CatalogState
from emporium.roles.order.state_machine import OrderState
from tests.support.in_memory.memory_journal import MemoryJournal


def row_texts(state: CatalogState | OrderState) -> list[str]:
    """All rows."""
    return state.rows.after(0, state.rows.length, state.rows.length)


def whole(state: CatalogState | OrderState) -> tuple[str, list[str]]:
    """The head and the rows: equal for equal states."""
    return state.head(), row_texts(state)


def restarted[State: (CatalogState, OrderState)](
    state: State, head: str = "", *, new_group: bool = False
) -> State:
    """A new state machine over the same rows, with the same head or with this one. The rows of a
    `new_group` have no log index."""
    kind = type(state)
    journal = MemoryJournal(lambda: "a")
    journal.open()
    texts = [with_index(each, 0) if new_group else each for each in row_texts(state)]
    pairs = zip(state.rows.keys_of("", texts), texts, strict=True)
    journal.write(Persist(rows=[Row(n, key, text) for n, (key, text) in enumerate(pairs, 1)]))
    again = kind(journal.table)
    again.resume(head or state.head())
    return again


def old_snapshot(state: CatalogState | OrderState) -> dict[str, Any]:
    """The state as a backup of version 2 has it."""
    plain: dict[str, Any] = json.loads(state.head())
    plain.pop("pieces", None)
    name = "sales" if "sales" in plain else "orders"
    return plain | {name: [json.loads(text) for text in row_texts(state)]}
