"""A read that is too much for one replica is not passed on to all of them."""

import pytest

from emporium.core.contracts.messages.catalog_requests import QueryItem
from emporium.core.contracts.messages.failures import Overloaded
from emporium.core.contracts.messages.shop_requests import SearchItems
from emporium.core.http.overload.one_at_a_time import OneAtATime
from emporium.core.http.overload.request_queue import RequestPermits
from emporium.core.ops import errors
from emporium.core.ops.coroutines import run_blocking
from emporium.roles.frontend.routing.copies import NoCopies
from emporium.roles.frontend.routing.reading import Reader
from tests.support.in_memory.frontend import make_frontend

SEARCH, ITEM = SearchItems("a", "", "local"), QueryItem("1", "local")


def asked_replicas(query, answer, error):
    """The replicas that a failing read reaches. Without an `answer`, each call times out."""
    shop, asked = make_frontend(), []

    async def call(_role, replica, _query, deadline):
        asked.append(replica)
        if answer is not None:
            raise errors.of_failure(answer)
        shop.clock.advance(deadline - shop.clock.now_ms())
        raise errors.TimedOut("no response")

    shop.cluster.call_async, shop.cluster.now_ms = call, shop.clock.now_ms
    reader = Reader(shop.cluster, NoCopies(), RequestPermits(1).line(), 5_000, 1_000)
    with pytest.raises(error):
        run_blocking(reader.ask_async("catalog", query, "local"))
    return asked


@pytest.mark.parametrize(("query", "count"), [(SEARCH, 1), (ITEM, 2)], ids=["search", "item"])
def test_a_search_that_times_out_tries_only_one_replica_and_an_item_read_only_two(query, count):
    """Its last attempt has all the remaining time."""
    assert len(asked_replicas(query, None, errors.NotServing)) == count


def test_a_search_that_an_overloaded_replica_rejects_is_not_retried():
    assert len(asked_replicas(SEARCH, Overloaded(), errors.Overloaded)) == 1


def test_a_second_audit_is_rejected_while_the_first_is_running():
    """Outside the worker, the second audit cannot be queued."""
    audits = OneAtATime(1_000)
    with audits.slot(selling=0), pytest.raises(errors.Overloaded), audits.slot(selling=0):
        pass
    with audits.slot(selling=0):
        pass
