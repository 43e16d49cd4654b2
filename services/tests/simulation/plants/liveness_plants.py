"""Injected bugs that only the liveness phase finds (PROTOCOL 2.4, 2.6, 2.7)."""

from emporium.core.replication.election.transfer import LeadershipTransfer
from emporium.roles.frontend.routing.view import ClusterView
from tests.simulation.plants.planting import Plant, always


def _directly(_original):
    return lambda _view, _role, direct, _known: direct


def _plant(name, rule, owner, function, bug, seed):
    return Plant(name, rule, owner, function, bug, seed, "lasting", shows="liveness")


LIVENESS_PLANTS = (
    _plant("an impaired leader stays", "2.6", LeadershipTransfer, "_faster", always(None), 4),
    _plant("failback to any replica", "2.4", LeadershipTransfer, "_steady", always(1), 5),
    _plant("no relay through a follower", "2.7", ClusterView, "_relayed", _directly, 3),
)
