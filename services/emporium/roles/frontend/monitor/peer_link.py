"""The streams between the frontends of a store, over their internal ports."""

from collections.abc import Callable

from msgspec.structs import astuple

from emporium.core.contracts.messages.frontend_reports import (
    FrontendReport,
    HistoryPart,
    ShowHistory,
)
from emporium.core.net.connection_manager import ConnectionManager
from emporium.core.net.frames import Answered, Ask, Peer
from emporium.core.net.internal_server import InternalServer
from emporium.core.net.streams import Stream
from emporium.core.ops.clock import SYSTEM
from emporium.roles.frontend.monitor.peers import FRONTEND, Peers
from emporium.roles.frontend.monitor.readiness import DegradedReport


class PeerStreams:
    """A `PeerLink` that exchanges reports and the cluster history with the other frontends."""

    def __init__(
        self, own: Peer, listen: tuple[str, int], connections: ConnectionManager, peers: Peers
    ) -> None:
        """`listen` is the internal address of this frontend."""
        self.show: Callable[[int], HistoryPart] | None = None  # answers `ShowHistory`
        self.degraded: Callable[[], bool] = lambda: False
        self._connections, self._peers = connections, peers
        self._server = InternalServer(
            *(own, listen, connections.credentials, connections.faults),
            *(self._received, self._changed),
        )
        connections.on_disconnect(self._lost)

    def start(self) -> None:
        """Listen for the other frontends on the internal port. Raises FatalError when the port
        can't be opened."""
        self._server.start()

    def close(self) -> None:
        """Close the port."""
        self._server.close()

    def send(self, replica: int, report: FrontendReport) -> None:
        """Send this frontend's periodic report to the frontend `replica`, if it is connected."""
        if self.degraded():
            report = DegradedReport(*astuple(report))
        self._connections.send(FRONTEND, replica, report)

    def fetch(self, replica: int, wanted: ShowHistory, timeout_ms: float) -> object:
        """Request the history from another frontend. Raises CallError, Overloaded."""
        return self._connections.call(FRONTEND, replica, wanted, timeout_ms).wait(timeout_ms)[0]

    def _received(self, stream: Stream, record: object) -> None:
        match record:
            case FrontendReport() if stream.peer == Peer(FRONTEND, record.replica):
                self._peers.receive(record, SYSTEM.now_ms())
            case Ask(payload=ShowHistory(after=after)) if self.show is not None:
                stream.send(Answered(record.id, self.show(after), (), 0.0))

    def _changed(self, stream: Stream, *, up: bool) -> None:
        if up:
            self._connections.reconnect_now(stream.peer.role, stream.peer.replica)
        else:
            self._lost(stream.peer.role, stream.peer.replica)

    def _lost(self, role: str, replica: int) -> None:
        if role == FRONTEND:
            self._peers.disconnected(replica)
