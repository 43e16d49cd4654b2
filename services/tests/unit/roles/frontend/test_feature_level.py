"""A frontend confirms that the store is below the level that a request needs."""

import pytest

from emporium.core.contracts.messages.failures import LevelTooLow, Malformed
from emporium.core.contracts.messages.shop_requests import ExtendedCreateItems, ExtendedItemState
from emporium.core.contracts.rules.extended import LevelProbe
from emporium.core.ops import errors
from emporium.core.replication.feature_levels import levels
from tests.support.in_memory.cart_frontend import cart_frontend

WRITE = ExtendedCreateItems("key", (ExtendedItemState("a", "A", "", 1, 1),))


def frontend_whose_probe_gets(response):
    """Its heartbeats announce level 3, and the first attempt of a write gets LevelTooLow."""
    frontend, failures = cart_frontend(), [LevelTooLow(5)]
    frontend.store.responses[LevelProbe] = response
    frontend.connections.rule = lambda *call: failures.pop() if failures else frontend.store(*call)
    return frontend


def test_a_write_is_not_retried_once_the_catalog_confirms_that_its_feature_level_is_too_low():
    frontend = frontend_whose_probe_gets(LevelTooLow(5))
    with pytest.raises(errors.FeatureNotEnabled, match="level 5"):
        frontend.writer.submit("catalog", WRITE, "key", in_turn=False)
    assert [request for *_, request in frontend.connections.calls].count(WRITE) == 1


def test_a_write_rejected_by_a_lagging_replica_is_retried_if_the_catalog_has_the_feature_level():
    """A Malformed response shows that the probe passed the level check and reached the service."""
    frontend = frontend_whose_probe_gets(Malformed("payload", "is unknown here"))
    assert frontend.writer.submit("catalog", WRITE, "key", in_turn=False)[0].items


@pytest.mark.parametrize("level", levels.FORMATS)
def test_a_feature_level_query_needs_the_level_that_it_asks_about_and_at_least_level_5(level):
    """The connection manager withholds a record above the peer's level."""
    assert levels.required_by(LevelProbe(level)) == max(level, 5)
