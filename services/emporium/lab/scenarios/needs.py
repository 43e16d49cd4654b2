"""What a scenario needs from a store, and why a store does not fit."""

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass

from emporium.client.http_client import ReadItem
from emporium.core.contracts.roles import GROUPS, MIN_REPLICAS
from emporium.lab.cluster.port import Cluster
from emporium.lab.scenarios.books import ALL, read_books, shelf_of
from emporium.lab.scenarios.context import Options
from emporium.lab.workload import customers
from emporium.lab.workload.store import Store


@dataclass(frozen=True, slots=True)
class StoreProfile:
    """A store before the first scenario of a run."""

    edition: str
    counts: Counter[str]  # processes, by role
    faults: frozenset[str]
    books: Mapping[str, ReadItem]

    @classmethod
    def of(cls, cluster: Cluster) -> StoreProfile:
        """Inspect a store without changing it. Raises StoreError."""
        edition = customers.edition_of(cluster.frontends())
        with Store(cluster.frontends()) as store:
            books = read_books(store)
        counts = Counter(replica.role for replica in cluster.replicas())
        return cls(edition, counts, cluster.injectable(), books)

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

    def unmet(self, store: StoreProfile, options: Options) -> str:
        """The first reason why the scenario cannot run on this store, or an empty string."""
        small = [role for role in GROUPS if store.counts[role] < MIN_REPLICAS]
        lacking = " and ".join(role for role in self.replicated if role in small)
        missing = ", ".join(sorted(set(self.faults) - store.faults))
        reasons = (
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
