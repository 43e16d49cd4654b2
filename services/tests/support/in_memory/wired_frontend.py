"""A real frontend and cache in front of a `WiredShop`."""

from msgspec.structs import asdict

from emporium.core.leases.client import CacheClient
from emporium.core.leases.holder import LeaseHolder
from emporium.core.replication import wire
from emporium.core.replication.feature_levels import levels
from emporium.core.replication.messages import Granted, Invalidate, LevelHeartbeat
from emporium.roles.cache.service import CacheService
from emporium.roles.frontend.routing.copies import CacheServer, NoCopies, OwnCopies
from tests.support.fakes.fakes import FakeConnections, heartbeat
from tests.support.in_memory.frontend import make_frontend
from tests.support.in_memory.wired_shop import WiredShop

SESSION = "g-1-0-1"
CACHE_MODES = ("off", "frontend", "server")


class WiredFrontend:
    """The lease never ends. The frontend's monotonic clock advances only with `wait`."""

    def __init__(self, mode="off", level=levels.NEWEST, **options):
        self.shop = WiredShop(level=level)
        holder = LeaseHolder("h", copies=100, lease_ms=1.0)
        holder.tick(0.0, 0)
        for lease_ms in (0.0, 1e15):
            holder.receive(0, Granted(SESSION, 1, 0, lease_ms, 0.0), 0.0)
        apply = self.shop.state.apply

        def invalidating(index, command):
            outcome = apply(index, command)
            holder.receive(0, Invalidate(SESSION, index, outcome.keys), 0.0)
            return outcome

        self.shop.state.apply = invalidating
        entries = CacheClient(holder, FakeConnections(self), 1_000.0)
        self._cache = CacheService(entries, lambda _: None)
        server = CacheServer(None, 1)
        copies = {"off": NoCopies(), "frontend": OwnCopies(entries), "server": server}[mode]
        frontend = make_frontend(copies, store=self, attempt_ms=1e6, **options)
        server._cluster = frontend.cluster
        self._clock = frontend.cluster._clock = frontend.clock
        self.client, self.connections = frontend.client, frontend.connections
        for callback in self.connections.heartbeat_callbacks:
            callback(LevelHeartbeat(**asdict(heartbeat("catalog", 0)), level=level))

    def __call__(self, role, _replica, payload):
        """The response to a call of the frontend."""
        serve = {"cache": self._cache.answer, "catalog": self.shop.operate, "order": self.shop.ask}
        return wire.decode(wire.encode(serve[role](wire.decode(wire.encode(payload)))))

    def wait(self, ms):
        """Advance all clocks."""
        self._clock.advance(ms)
        self.shop.wait(ms)

    def take_calls(self):
        """The role of each call since the last time."""
        roles = [role for role, _, _ in self.connections.calls]
        self.connections.calls.clear()
        return roles
