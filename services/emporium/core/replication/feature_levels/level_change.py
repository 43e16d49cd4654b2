"""Raises a group's feature level at its leader (PROTOCOL 1.15).

The catalog's log decides the level of the store. The order leader copies it from the catalog's
heartbeats, so an interrupted upgrade completes by itself, and an order group that is rebuilt from
the ledger never gets ahead of the catalog.
"""

from emporium.core.replication import effects as fx
from emporium.core.replication import messages as m
from emporium.core.replication import wire
from emporium.core.replication.feature_levels import levels
from emporium.core.replication.log.log_writer import LogWriter
from emporium.core.replication.outbox import Outbox
from emporium.core.replication.state import ReplicaState


class LevelChange:
    """Appends the `SetLevel` log command, which raises the group's feature level."""

    def __init__(self, replica: ReplicaState, outbox: Outbox, writer: LogWriter) -> None:
        self.replica, self.outbox, self.writer = replica, outbox, writer
        self._appended = (0, levels.BASE)  # the (epoch, level) of the last appended `SetLevel`

    def on_request(self, request: fx.LevelRequest) -> None:
        """Raise the level for an operator, or name the processes that prevent it."""
        response: object
        if self._leads():
            response = check = self._check(request)
            if not (check.outdated or check.unreachable or request.dry_run):
                self._append(request.level)
        else:
            detail = "this replica is not the leader"
            response = m.ChangeRefused(m.NOT_LEADING, detail, self.replica.leader_to_ask)
        self.outbox.effects.replies.append(fx.Reply(request.correlation_id, response))

    def on_seen(self, seen: fx.Seen) -> None:
        """Raise the order group's level to the level in a catalog replica's heartbeat."""
        if seen.heartbeat.role == "catalog" and self._leads():
            self._append(levels.of_heartbeat(seen.heartbeat))

    def _leads(self) -> bool:
        return self.replica.accepting

    def _check(self, request: fx.LevelRequest) -> m.LevelChecked:
        replica, role = self.replica, self.replica.settings.role
        supported = {**request.supported, f"{role}-{replica.id}": levels.NEWEST}
        alive = {replica.id, *(peer.id for peer in replica.peers.values() if replica.alive(peer))}
        return m.LevelChecked(
            outdated=tuple(name for name, level in supported.items() if level < request.level),
            unreachable=tuple(
                f"{role}-{voter}"
                for voter in replica.voters.ids
                if voter not in alive or f"{role}-{voter}" not in supported
            )
            + request.absent,
        )

    def _append(self, level: int) -> None:
        if level > self.replica.level and (self.replica.epoch, level) > self._appended:
            self._appended = (self.replica.epoch, level)
            self.writer.append(m.COMMAND, wire.encode(m.SetLevel(level)))
