"""The dependencies of a frontend's routes. `wsgi.py` or a test builds them."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field

from emporium.contracts.edition import Edition
from emporium.core.http.web import web
from emporium.core.http.web.feeds import Feed
from emporium.core.ops.clock import SYSTEM, Clock
from emporium.roles.frontend.api.routes.response_cache import ResponseCache
from emporium.roles.frontend.events.feed import EventFeed
from emporium.roles.frontend.monitor.checks import Checks
from emporium.roles.frontend.monitor.controls import Controls
from emporium.roles.frontend.monitor.divergence import Divergence
from emporium.roles.frontend.monitor.fault_watch import FaultWatch
from emporium.roles.frontend.monitor.observer import ClusterObserver
from emporium.roles.frontend.monitor.upgrade import Upgrade
from emporium.roles.frontend.routing.cluster_client import ClusterClient
from emporium.roles.frontend.routing.purchasing import Writer
from emporium.roles.frontend.routing.reading import Reader


@dataclass(frozen=True, slots=True)
class FrontendDependencies:
    """The components and settings that routes use.

    - `feed` streams the cluster's events, and `observer` keeps their history.
    - `faults` tracks the active injected faults, and `controls` performs operator actions.
    - `checks` continuously verifies the store's guarantees.
    - `modes` has each group's election mode, by role.
    - `about` returns this frontend's description for `/v1/cluster`.
    - `caches` has the addresses of the cache processes.
    - `currency` is the symbol that is shown before prices.
    """

    limits: web.Limits
    edition: Edition
    cluster: ClusterClient
    reader: Reader
    writer: Writer
    feed: Feed
    observer: ClusterObserver
    faults: FaultWatch
    controls: Controls
    checks: Checks
    modes: Mapping[str, str] = field(default_factory=dict)
    about: Callable[[], dict[str, object]] = dict
    caches: tuple[str, ...] = ()
    currency: str = ""
    response_cache: ResponseCache = field(default_factory=ResponseCache)
    metrics: web.Counted | None = None
    clock: Clock = field(default=SYSTEM)
    # Returns the newest feature level that each connected process supports, by process name.
    supported_levels: Callable[[], Mapping[str, int]] = dict
    has_older_peers: Callable[[], bool] = lambda: False  # as during a rolling upgrade

    @property
    def upgrade(self) -> Upgrade:
        """Reads and raises the store's feature level."""
        return Upgrade(self.cluster, self.supported_levels)

    divergence: Callable[[], Divergence] = Divergence
    events: EventFeed | None = None
    price_decimals: int = 2
