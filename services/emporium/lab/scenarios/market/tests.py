"""The number, name, function and needs of each test."""

from dataclasses import replace
from typing import Final

from emporium.lab.cluster.port import CUT, KILL
from emporium.lab.scenarios.market import (
    caching,
    catalog_crash,
    consensus,
    first_start,
    order_replicas,
    ordering,
)
from emporium.lab.scenarios.market.formats import FORMATS, RAFT_TOYS, TOYS
from emporium.lab.scenarios.needs import Feature, Needs

_ANY: Final = Needs(dialects=tuple(FORMATS))
_CACHE: Final = replace(_ANY, features=(Feature.FRONTEND_CACHE,))
_RESTOCK: Final = Needs(
    dialects=(RAFT_TOYS, TOYS), features=(Feature.FRONTEND_CACHE, Feature.RESTOCK)
)
_LRU: Final = Needs(dialects=(RAFT_TOYS,), features=(Feature.SMALL_CACHE,))
_CRASH: Final = replace(_ANY, faults=(KILL, CUT), replicated=("order",), volumes=True)
_ELECTION: Final = replace(_CRASH, features=(Feature.HIGHEST_ID,))
_MAJORITY: Final = Needs((CUT,), ("order",), dialects=(RAFT_TOYS,), features=(Feature.RECORDED,))
_SOLE_CATALOG: Final = Needs(
    (KILL,), volumes=True, dialects=(TOYS,), features=(Feature.ONE_CATALOG,)
)

ALL: Final = (
    (49, "missing-files", first_start.missing_files, Needs(dialects=(RAFT_TOYS,))),
    (51, "trade", ordering.trade, _ANY),
    (52, "invalid-input", ordering.invalid_input, _ANY),
    (53, "invalidation", caching.invalidation, _CACHE),
    (54, "restock", caching.restock, _RESTOCK),
    (55, "lru-eviction", caching.lru_eviction, _LRU),
    (56, "catch-up", order_replicas.catch_up, _CRASH),
    (57, "highest-id", order_replicas.highest_id, _ELECTION),
    (58, "database-failure", order_replicas.database_failure, replace(_CRASH, dialects=(TOYS,))),
    (59, "no-majority", consensus.no_majority, _MAJORITY),
    (60, "log-repair", consensus.log_repair, _MAJORITY),
    (61, "catalog-failure", catalog_crash.catalog_failure, _SOLE_CATALOG),
)
