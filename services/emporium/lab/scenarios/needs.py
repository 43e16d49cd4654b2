"""What a scenario needs from a store, and why a store does not fit."""

import contextlib
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum
from typing import Final

from emporium.client.http_client import ReadItem
from emporium.core.contracts.roles import GROUPS, MIN_REPLICAS
from emporium.lab.cluster.port import Cluster, FaultInjectionError, MemberStatus
from emporium.lab.faults.runner import LEADER
from emporium.lab.scenarios.books import ALL, read_books, shelf_of
from emporium.lab.scenarios.context import Options
from emporium.lab.workload import customers
from emporium.lab.workload.store import Store

LRU_ENTRIES: Final = 5


class Feature(StrEnum):
    """A part of a design's configuration. Each value completes the sentence "requires …"."""

    ONE_CATALOG = "a sole catalog replica"
    FRONTEND_CACHE = "cache mode frontend"
    SMALL_CACHE = f"a frontend cache of {LRU_ENTRIES} entries"
    HIGHEST_ID = f"order mode {LEADER}"
    RECORDED = "orders that are acknowledged once recorded"
    RESTOCK = "automatic restocking"


def _features(cluster: Cluster, replicas: Sequence[MemberStatus]) -> frozenset[Feature]:
    catalogs, orders = ([each for each in replicas if each.role == role] for role in GROUPS)
    found = {
        Feature.ONE_CATALOG: len(catalogs) == 1,
        Feature.FRONTEND_CACHE: cluster.cache_mode() == "frontend",
        Feature.SMALL_CACHE: any(each.cache_capacity == LRU_ENTRIES for each in replicas),
        Feature.HIGHEST_ID: any(each.mode == LEADER for each in orders),
        Feature.RECORDED: not any(each.answers_when_sold for each in orders),
    }
    with contextlib.suppress(FaultInjectionError):
        found[Feature.RESTOCK] = bool(cluster.digest(catalogs[0].name).get("restock_below"))
    return frozenset(feature for feature, present in found.items() if present)


@dataclass(frozen=True, slots=True)
class StoreProfile:
    """A store before the first scenario of a run."""

    edition: str
    counts: Counter[str]  # processes, by role
    faults: frozenset[str]
    books: Mapping[str, ReadItem]
    dialect: str
    features: frozenset[Feature]

    @classmethod
    def of(cls, cluster: Cluster) -> StoreProfile:
        """Inspect a store without changing it. Raises StoreError."""
        edition = customers.edition_of(cluster.frontends())
        with Store(cluster.frontends()) as store:
            books = read_books(store)
        replicas = cluster.replicas()
        counts = Counter(replica.role for replica in replicas)
        features = _features(cluster, replicas)
        return cls(edition, counts, cluster.injectable(), books, cluster.dialect(), features)

    def used(self, items: tuple[str, ...] = ALL) -> str:
        """Why these books are not those of a new bookstore, or an empty string."""
        shelf = shelf_of(self.books)
        if shelf is None:
            return "requires the books of a bookstore design"
        changed = shelf.changed(self.books, items)
        return f"requires an unused bookstore, but {changed}" if changed else ""


@dataclass(frozen=True, slots=True)
class Needs:
    """The conditions under which a scenario can run."""

    faults: tuple[str, ...] = ()
    replicated: tuple[str, ...] = ()  # groups that must survive the loss of a replica
    any_replicated: bool = False  # at least one group must
    two_frontends: bool = False
    volumes: bool = False  # a killed replica must keep its data
    unsold: tuple[str, ...] = ()  # books that must have their initial stock
    next_tag: bool = False
    dialects: tuple[str, ...] = ()  # the designs whose routes it calls
    features: tuple[Feature, ...] = ()

    def unmet(self, store: StoreProfile, options: Options) -> str:
        """The first reason why the scenario cannot run on this store, or an empty string."""
        small = [role for role in GROUPS if store.counts[role] < MIN_REPLICAS]
        lacking = " and ".join(role for role in self.replicated if role in small)
        missing = ", ".join(sorted(set(self.faults) - store.faults))
        absent = " and ".join(each for each in self.features if each not in store.features)
        reasons = (
            self.dialects
            and store.dialect not in self.dialects
            and "tests the routes of another design",
            absent and f"requires {absent}",
            lacking and f"requires {MIN_REPLICAS} {lacking} replicas",
            self.any_replicated
            and len(small) == len(GROUPS)
            and f"requires {MIN_REPLICAS} {' or '.join(GROUPS)} replicas",
            self.two_frontends and store.counts["frontend"] == 1 and "requires two frontends",
            self.volumes and not options.volumes and "requires persistent volumes",
            missing and f"requires a fault agent that supports {missing}",
            self.next_tag and not options.next_tag and "requires --next-tag",
            self.unsold and not options.new_store and store.used(self.unsold),
        )
        return next((reason for reason in reasons if isinstance(reason, str) and reason), "")
