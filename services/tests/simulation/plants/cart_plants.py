"""The injected bugs of feature level 1 again, at the newest level and with carts as the orders."""

from dataclasses import replace

from emporium.roles.catalog.idempotency.overflow import Overflow
from tests.simulation.plants.planting import Plant
from tests.simulation.plants.plants import PLANTS

NOT_SHOWN = {
    "ledger before release": "only a lookup shows the row early, and the shop checker sees none",
    "a sale does not match its chain hash": "there are no sale rows; see `shop_plants` instead",
}
"""By name: why a bug cannot be seen."""
FIRST_SEEDS = {
    "length-only log sync": 42,
    "no no-op": 17,
    "an amnesiac votes at once": 164,
    "the greatest id leads with its own log": 49,
    "equal timeouts": 258,
    "a new order leader answers before it has registered": 56,
    "decide when proposing": 47,
    "refusal not recorded": 136,
    "accept an old fill": 84,
    "a journal is trusted after a sync failed": 23,
    "an unknown outcome is reported as not done": 64,
    "the minimum index of an evicted key is forgotten": 45,
}
"""By name: the seed from which a bug is seen, where that is not the plant's own."""
CART_PLANTS = (
    *(
        replace(plant, carts=True, seed=FIRST_SEEDS.get(plant.name, plant.seed))
        for plant in PLANTS
        if not plant.shop and plant.name not in NOT_SHOWN
    ),
    Plant(
        *("a rejection beyond the table is forgotten at once", "3.3", Overflow, "age"),
        lambda _: lambda self, stamp: self.brief.age(stamp, 0),
        *(137, "tiny table"),
        carts=True,
    ),
)
