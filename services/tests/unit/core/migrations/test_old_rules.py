"""Migrated commands are decided as c35b047 decided them, where today's rules differ."""

import json
import subprocess
import sys

import pytest

from emporium.core.contracts.messages.catalog_requests import MOST_STOCK, STOCK_LIMIT, TakeRefused
from emporium.core.migrations import commands, states
from emporium.core.replication import wire
from emporium.core.replication.log.migrated import MigratedCommand
from emporium.roles.catalog.idempotency.refusals import KEEP_MS
from emporium.roles.catalog.state_machine import CatalogState
from emporium_tools.releases import checkout

LIMIT = 200
DATA = {"items": [{"item": "1", "title": "Ü", "topic": "t", "price": 1, "stock": MOST_STOCK}]}
RELEASED = f"""
import json, sys
from emporium.catalog.state_machine import CatalogState
data, log = json.load(sys.stdin)
state = CatalogState()
state.start(json.dumps(data))
state.settled.limit = {LIMIT}
for index, command in enumerate(log):
    state.apply(index, json.dumps(command))
print(json.dumps(state.snapshot()))
"""


def take(key, item="1", side="buy", stamp=1):
    """A stock deduction, as c35b047 logged it."""
    return ["Take", ["TakeStock", item, 1, side, key, "group", 1, 2**60], stamp]


LOG = [
    ["Admit", ["AdmitOrders", "group", 1, 0, ""], 1],
    take("above the stock limit", side="sell"),
    ["Change", ["ChangeItem", "1", None, 9, "also above it"], 1],
    *(take(f"rejected {number}", "unknown") for number in range(LIMIT - 1)),
    take("table full", "unknown"),
    take("table full"),
    ["Change", ["ChangeItem", "1", 7, None, "no room"], 1],
    take(f"rejected {LIMIT - 2}", stamp=KEEP_MS + 1),
]


@pytest.fixture
def state(monkeypatch):
    """The catalog after LOG."""
    monkeypatch.setattr(commands, "MAX_SETTLED", LIMIT)
    state = CatalogState()
    state.start(json.dumps(DATA))
    for index, command in enumerate(LOG):
        state.apply(index, wire.encode(MigratedCommand(json.dumps(command))))
    return state


def test_the_old_rules_apply_only_to_migrated_commands(state):
    """The stock limit applies again to the next command."""
    item = state.inventory.get("1")
    assert (state.ledger.length, item.stock, item.price) == (3, MOST_STOCK + 8, 1)
    outcome = state.apply(len(LOG), json.dumps(take("new", side="sell")))
    assert outcome.fact == TakeRefused(STOCK_LIMIT)


@pytest.mark.full
def test_the_release_reaches_the_same_state(state):
    """The real c35b047 applies the same log."""
    output = subprocess.check_output(
        [sys.executable, "-c", RELEASED],
        input=json.dumps([DATA, LOG]).encode(),
        cwd=checkout("c35b047") / "services",
    )
    released = states.convert("catalog", json.loads(output))
    assert json.loads(state.head()) | {"deleted": [0, 0]} == released.head
