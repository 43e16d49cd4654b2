"""The known bugs again, in the modes `leader` and `raft`: a promise doesn't depend on the mode.

`NOT_SHOWN` has the bugs that a mode can't show, with the reason. All others are planted there.
"""

from dataclasses import replace

from tests.simulation.plants.mode_plants import MODE_PLANTS
from tests.simulation.plants.plants import PLANTS

NO_LOG_SYNC = "log sync has nothing to do: votes go only to logs that are up to date"
NOT_SHOWN: dict[str, dict[str, str]] = {
    "leader": {
        "no recount after log sync": "the schedule needs a campaign while a leader lives",
    },
    "raft": {
        "a new order leader answers before it has registered": "it has recorded every order that"
        " anybody was told of",
        "failback to any replica": "the mode has no failback",
        "length-only log sync": NO_LOG_SYNC,
        "no recount after log sync": NO_LOG_SYNC,
        "a removed replica disrupts": "its log is older than those of the voters, who therefore"
        " refuse their votes anyway",
    },
}
"""By mode and name: why a bug can't be seen."""
FIRST_SEEDS: dict[str, dict[str, int]] = {
    "leader": {
        "accept an old fill": 17,
        "length-only log sync": 30,
        "a lost part of the ledger counts as received": 2,
        "no no-op": 5,
        "an amnesiac votes at once": 11,
        "refusal not recorded": 33,
        "request ids forgotten at fail-over": 3,
        "new id per retry": 3,
        "decide when proposing": 8,
        "a read joins a round already sent": 3,
        "an acknowledgement of another epoch counts": 2,
        "a holder answers on after it returned its lease": 4,
        "an unknown outcome is reported as not done": 38,
        "the minimum index of an evicted key is forgotten": 23,
        "older-epoch entries counted": 3,
        "a journal is trusted after a sync failed": 5,
        "a change makes no copy old": 3,
        "a new order leader answers before it has registered": 3,
    },
    "raft": {
        "no no-op": 11,
        "an amnesiac votes at once": 42,
        "ledger from the maximum": 2,
        "a lost part of the ledger counts as received": 2,
        "refusal not recorded": 31,
        "request ids forgotten at fail-over": 5,
        "new id per retry": 8,
        "decide when proposing": 27,
        "accept an old fill": 53,
        "an acknowledgement of another epoch counts": 7,
        "older-epoch entries counted": 5,
        "a journal is trusted after a sync failed": 5,
        "an unknown outcome is reported as not done": 32,
        "the minimum index of an evicted key is forgotten": 15,
        "an order is denied by a backup": 4,
    },
}
"""By mode and name: the seed from which on a bug is seen, where that isn't 1."""
NOMINATED = (
    "a new leader doesn't wait out old leases",
    "a leadership transfer's table for any epoch",
)
"""In mode `leader` these need a successor before the old leases are over, so a frontend nominates
it."""
PLANTS_BY_MODE = tuple(
    replace(
        plant,
        mode=mode,
        seed=FIRST_SEEDS[mode].get(plant.name, 1),
        nominated=mode == "leader" and plant.name in NOMINATED,
    )
    for mode, reasons in NOT_SHOWN.items()
    for plant in PLANTS
    if plant not in MODE_PLANTS and plant.name not in reasons
)
