"""Injected bugs of messages with orders and their rows in batches (PROTOCOL 3.1 and 1.21)."""

from unittest import mock

from msgspec.structs import replace

from emporium.core.contracts.messages.batches import SendAlone
from emporium.core.contracts.messages.catalog_requests import OUT_OF_STOCK, TakeRefused
from emporium.roles.catalog.orders import attempts
from emporium.roles.catalog.orders.attempts import Attempts
from emporium.roles.catalog.orders.ordering import Ordering
from emporium.roles.catalog.state_machine import CatalogState
from emporium.roles.frontend.routing.tries import Tries
from emporium.roles.order import single_writes
from emporium.roles.order.submissions import Submissions
from tests.simulation.plants.planting import Plant, always


def _reversed_outcomes(original):
    return lambda results: original(results[::-1])


def _reversed_when_resent(_original):
    return lambda _self, submission: submission.writes[:: -1 if submission.numbers[1:] else 1]


def _turned_away_as_sold_out(original):
    def admit(self, *arguments, **named):
        result = original(self, *arguments, **named)
        return TakeRefused(OUT_OF_STOCK) if isinstance(result, SendAlone) else result

    return admit


def _first_outcome_for_all(original):
    def answered(self, request, response):
        response = original(self, request, response)
        if self.perhaps_done and hasattr(response, "outcomes"):
            return replace(response, outcomes=response.outcomes[:1] * len(response.outcomes))
        return response

    return answered


def _one_unit(original):
    def attempt_of(batch):
        return original(replace(batch, writes=(replace(batch.writes[0], quantity=1),)))

    return attempt_of


def _without_time(original):
    return lambda self, index, _stamp, texts: original(self, index, self.stamp, texts)


def _without_totals(original):
    def adopt(self, records):
        with mock.patch.object(self.book, "update_units"):
            return original(self, records)

    return adopt


_ADOPTION = (
    ("adopted rows leave the time behind", (CatalogState, "adopt"), _without_time),
    ("a rejection is lost among adopted rows", (CatalogState, "_beside_rows"), always(None)),
    ("adopted rows leave a customer's total behind", (Ordering, "adopt"), _without_totals),
)
BATCH_PLANTS = tuple(
    Plant(name, "3.1", *target, bug, 1, profile, shop=profile == "batches")
    for name, target, bug, profile in (
        ("outcomes in the wrong order", (attempts, "decided_of"), _reversed_outcomes, "batches"),
        ("a resent batch is reordered", (Submissions, "_resent"), _reversed_when_resent, "batches"),
        (
            "a retried batch shares an outcome",
            (Tries, "answered"),
            _first_outcome_for_all,
            "batches",
        ),
        (
            "no room counts as no stock",
            (Attempts, "_admit"),
            _turned_away_as_sold_out,
            "old batches",
        ),
        ("an older catalog gets one unit", (single_writes, "attempt_of"), _one_unit, "old catalog"),
    )
) + tuple(
    Plant(name, "1.21", *target, bug, 1, "shop batches", shop=True)
    for name, target, bug in _ADOPTION
)
