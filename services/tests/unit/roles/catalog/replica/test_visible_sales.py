"""The visible log index determines which sales may be shown (PROTOCOL 4.3)."""

import random

import pytest
from msgspec.structs import replace

from emporium.core.contracts.messages.catalog_requests import BUY, Sale
from emporium.roles.catalog.state_machine import CatalogState
from tests.support.sampling import sampled

SALE = Sale(1, "r", "1", 1, BUY, 100, 1, "chain")


@pytest.mark.parametrize("seed", sampled(range(20), 4))
def test_the_lookup_of_the_newest_sale_up_to_a_log_index_matches_a_linear_search(seed: int) -> None:
    """Several sales may share an index, such as index 0 after a restore from a backup."""
    chance, ledger, indexes, index = random.Random(seed), CatalogState().ledger, list[int](), 0
    for number in range(1, chance.randrange(2, 60)):
        index += chance.choice((0, 1, 1, 3)) if index else chance.choice((0, 1))
        indexes.append(index)
        ledger.append(index, replace(SALE, number=number, request_id=f"r{number}"))
    for asked in range(-2, index + 3):
        assert ledger.visible(asked) == sum(each <= asked for each in indexes)
