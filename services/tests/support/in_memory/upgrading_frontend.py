"""A frontend whose fake replicas respond to `RaiseLevel`."""

from msgspec.structs import asdict

from emporium.core.replication.messages import LevelChecked, LevelHeartbeat
from tests.support.fakes.fakes import heartbeat
from tests.support.in_memory.frontend import OPERATOR, make_frontend


def upgrading_frontend(edition="bookstore", **blockers):
    """`blockers` has the `LevelChecked` of a role's leader; by default nothing blocks."""
    shop = make_frontend(edition=edition)

    def respond(role, _replica, request):
        if not request.dry_run:
            for each in [heartbeat(of, n) for of in ("catalog", "order") for n in range(3)]:
                for callback in shop.connections.heartbeat_callbacks:
                    callback(LevelHeartbeat(**asdict(each), level=request.level))
        return blockers.get(role, LevelChecked((), ()))

    shop.connections.rule = respond
    return shop


def finalized_frontend(response, edition="bookstore"):
    """A finalized store whose catalog gives this response."""
    shop = upgrading_frontend(edition)
    shop.client.post("/v1/cluster/finalize", headers=OPERATOR)
    shop.connections.rule = lambda *_: response
    return shop
