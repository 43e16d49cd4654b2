"""Every planted bug is caught by the general checks, and its seed is clean without it."""

import pytest

from tests.simulation.plants.batch_plants import BATCH_PLANTS
from tests.simulation.plants.cart_plants import CART_PLANTS
from tests.simulation.plants.planting import Plant
from tests.simulation.plants.plants import PLANTS
from tests.simulation.plants.plants_by_mode import PLANTS_BY_MODE

pytestmark = pytest.mark.full


@pytest.mark.parametrize(
    "plant",
    [*PLANTS, *PLANTS_BY_MODE, *CART_PLANTS, *BATCH_PLANTS],
    ids=lambda plant: f"{plant.name} {'carts' if plant.carts else plant.mode}".rstrip(),
)
def test_planted_bug_is_caught(plant: Plant) -> None:
    """With the bug a seed fails, the named one or one soon after it. Without it the same seed keeps
    all promises."""
    caught = plant.catch()
    assert caught is not None, f"no seed sees {plant.name}"
    clean = caught.run(planted=False)
    assert not clean.failure, clean.failure
