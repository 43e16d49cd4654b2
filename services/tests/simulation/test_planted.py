"""Every planted bug is caught by the general checks, and its seed is clean without it."""

import pytest

from tests.simulation.plants.cart_plants import CART_PLANTS, concerns_orders
from tests.simulation.plants.planting import Plant
from tests.simulation.plants.plants import PLANTS
from tests.simulation.plants.plants_by_mode import PLANTS_BY_MODE

pytestmark = pytest.mark.planted

REGULAR = [*PLANTS, *filter(concerns_orders, CART_PLANTS)]
LONG = [*PLANTS_BY_MODE, *(each for each in CART_PLANTS if not concerns_orders(each))]


@pytest.mark.parametrize(
    "plant",
    [*REGULAR, *(pytest.param(each, marks=pytest.mark.long) for each in LONG)],
    ids=lambda plant: f"{plant.name} {'carts' if plant.carts else plant.mode}".rstrip(),
)
def test_planted_bug_is_caught(plant: Plant) -> None:
    """With the bug a seed fails, the named one or one soon after it. Without it the same seed keeps
    all promises."""
    caught = plant.catch()
    assert caught is not None, f"no seed sees {plant.name}"
    clean = caught.run(planted=False)
    assert not clean.failure, clean.failure
