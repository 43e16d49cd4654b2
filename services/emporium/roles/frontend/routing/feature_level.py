"""Determines whether the store has reached a feature level, by default `EVENTS_LEVEL`, which
introduced carts and the event feed.

A heartbeat that announces the level proves that the store has reached it. A lower level in a
heartbeat, or a replica's LevelTooLow response, proves nothing: the order group adopts a level later
than the catalog, and a restarted replica passes through old levels while it replays its log.
"""

from emporium.core.contracts.messages.catalog_requests import AskLedgerLength
from emporium.core.contracts.messages.events import EVENTS_LEVEL
from emporium.core.contracts.messages.shop_requests import SearchItems
from emporium.core.contracts.roles import GROUPS
from emporium.core.contracts.rules.extended import LevelProbe
from emporium.core.contracts.rules.limits import LOCAL
from emporium.core.ops import errors
from emporium.core.replication.feature_levels import levels
from emporium.roles.frontend.routing.cluster_client import ClusterClient


def known_enabled(cluster: ClusterClient, level: int = EVENTS_LEVEL) -> bool:
    """Whether a replica has announced the level."""
    return any(
        levels.of_heartbeat(heartbeat) >= level
        for role in GROUPS
        for heartbeat in cluster.heartbeats(role)
    )


async def confirmed_disabled(
    cluster: ClusterClient, deadline: float, level: int = EVENTS_LEVEL
) -> bool:
    """Whether the catalog confirms that the store was below the level when this call began."""
    leader = cluster.leader("catalog")
    if leader is None or known_enabled(cluster, level):
        return False
    probe = LevelProbe(level) if level > EVENTS_LEVEL else SearchItems("", "", LOCAL, limit=1)
    try:
        # The first call is a linearizable read, after which the replica has applied every earlier
        # change of the level. The probe then raises FeatureNotEnabled if the level is too low.
        await cluster.call_async("catalog", leader.route, AskLedgerLength(), deadline)
        await cluster.call_async("catalog", leader.route, probe, deadline)
    except errors.EmporiumError as error:
        return isinstance(error, errors.FeatureNotEnabled)
    return False


async def verified(
    error: errors.EmporiumError, cluster: ClusterClient, deadline: float, request: object = None
) -> errors.EmporiumError:
    """Return `error`, unless it is a FeatureNotEnabled that the catalog does not confirm. The
    replica may then merely be lagging, so return NotServing, which makes the caller retry
    `request`."""
    if isinstance(error, errors.FeatureNotEnabled):
        level = max(levels.required_by(request), EVENTS_LEVEL)
        if not await confirmed_disabled(cluster, deadline, level):
            return errors.NotServing("the replica has not applied the required feature level")
    return error
