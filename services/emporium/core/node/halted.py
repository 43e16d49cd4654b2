"""A halted replica, which may neither use nor yet discard its journal (PROTOCOL 1.6, 1.17).

A replica halts if its journal is untrusted (for example, corrupt), while a restore is unfinished,
or after a conflict. A conflict means that its group has lost entries that this replica has
committed. A halted replica runs no consensus core, so it neither votes nor sends heartbeats. Its
process stays alive to report the reason, which a crash loop would hide, and to listen for a leader.
After a conflict, it tells the catalog its last committed row, which stops sales if the store lacks
that row (PROTOCOL 1.18).
"""

import threading
from collections.abc import Callable

from emporium.core.contracts.health.commands import STOP_AND_RECOVER
from emporium.core.contracts.health.kinds import UNFINISHED_RESTORE
from emporium.core.contracts.health.leaders import NO_REPLICA
from emporium.core.contracts.messages.failures import NotLeader
from emporium.core.net.connection_manager import build_connections
from emporium.core.net.faults import FaultTable
from emporium.core.net.frames import Peer
from emporium.core.net.transport import Identity, StreamCorrelationId, StreamTransport
from emporium.core.ops.clock import SYSTEM
from emporium.core.ops.config.settings import ReplicaSettings
from emporium.core.ops.telemetry import logs
from emporium.core.replication.effects import Received, Request, Seen
from emporium.core.replication.log.halting import CONFLICTING_HISTORY, UNTRUSTED_JOURNAL, Halt
from emporium.core.replication.messages import Envelope, Heartbeat
from emporium.core.replication.snapshots.proofs import ABANDONED, RowProof
from emporium.core.storage.data_folder import RESTORING, DataFolder, set_aside

Reopen = Callable[[Callable[[], None]], None]
"""Runs the given change to the data directory in another thread, then restarts the replica."""

_CALL_MS = 1_000.0
_log = logs.logger("driver")


class HaltedReplica:
    """Stands in for a replica that has halted, keeping its data directory locked and its internal
    port open."""

    def __init__(
        self,
        halt: Halt,
        settings: ReplicaSettings,
        faults: FaultTable,
        folder: DataFolder,
        reopen: Reopen,
        read_proof: Callable[[], RowProof | None],
    ) -> None:
        """Raises FatalError if the port cannot be opened."""
        self.kind, self.reason, self.folder = halt.kind, str(halt), folder
        self._role, self._reopen, self._replaced = settings.role, reopen, threading.Lock()
        self._proof: RowProof | None = None
        try:
            self._proof = read_proof() if self.kind == CONFLICTING_HISTORY else None
        except Exception:  # noqa: BLE001 - the process must stay alive to report the conflict
            _log.exception("cannot read its last committed row, so it cannot stop sales")
        self.transport = StreamTransport(
            Identity(Peer(settings.role, settings.replica), "", str),
            (settings.host, settings.internal_port),
            build_connections(settings, faults),
            SYSTEM,
            self._deliver,
        )
        _log.error("%s", self)
        self.transport.connections.on_connect(self._send_proof)
        self.transport.start()

    def __str__(self) -> str:
        """Explain why the replica has halted, and what an operator should do."""
        if self.kind == UNFINISHED_RESTORE:
            return f"halted: {self.reason}. Repeat that `emporium restore` or `pods place`"
        if self.kind == UNTRUSTED_JOURNAL:
            return (
                f"halted until a leader can replace its journal: {self.reason}. If all replicas run"
                f" and none leads, {STOP_AND_RECOVER}"
            )
        return (
            f"halted with a conflicting history: {self.reason}. Keep its data, which may have the"
            f" only copy of some orders. {STOP_AND_RECOVER.capitalize()}"
        )

    def close(self) -> None:
        """Release the port and the directory."""
        self.transport.close()
        self.folder.close()

    def _deliver(self, event: object) -> bool:
        match event:
            # Any leader's heartbeat shows that an untrusted journal can be replaced. `Seen` is a
            # catalog heartbeat that reaches an order replica. It suffices too, because all orders
            # can be rebuilt from the catalog's ledger.
            case Received(Envelope(message=Heartbeat(leading=True) as leader)) | Seen(
                Heartbeat(leading=True) as leader
            ):
                if self.kind == UNTRUSTED_JOURNAL:
                    self._rejoin(self._quarantine)
                elif self.kind == UNFINISHED_RESTORE and leader.role == self._role:
                    # The restore did not mark the leader's volume, so it has replaced nothing.
                    self._rejoin((self.folder.folder / RESTORING).unlink)
                else:
                    self._send_proof(leader.role, leader.replica)
            case Request(StreamCorrelationId() as caller):
                caller.answer(NotLeader(NO_REPLICA, 0), ())
        return True

    def _send_proof(self, role: str, replica: int) -> None:
        if self._proof and role == "catalog":
            self.transport.call(role, replica, self._proof, _CALL_MS, self._answered)

    def _answered(self, response: object, _timings: object) -> None:
        if isinstance(response, RowProof) and response.state == ABANDONED:
            self._rejoin(self._quarantine)

    def _rejoin(self, change: Callable[[], None]) -> None:
        if self._replaced.acquire(blocking=False):
            self._reopen(change)

    def _quarantine(self) -> None:
        place = set_aside(self.folder.folder)
        _log.warning("%s: quarantined in %s; rejoining as a learner", self.reason, place.name)
