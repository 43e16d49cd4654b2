"""An operator's faults, which a frontend passes on to the replica that sends the messages.

These records travel past all faults: else a replica that is cut off from the frontends could never
be healed by one.
"""

from __future__ import annotations

from emporium.contracts.fault_requests import ChangeFaults, FaultsInForce, StreamFault
from emporium.net.faults import FaultRule, FaultTable
from emporium.net.frames import Answered, Ask, Peer
from emporium.net.streams import Stream

FRONTEND = "frontend"


class FaultControl:
    """Changes the fault table of one replica, and reports it to the frontends."""

    def __init__(self, own: Peer, table: FaultTable) -> None:
        """Nothing is reported while there is no fault."""
        self._own = own
        self._table = table
        self._reported = False

    def change(self, stream: Stream, ask: Ask, wanted: ChangeFaults) -> None:
        """Do what a frontend asks for, and answer with the rules that are in force then."""
        if not wanted.rules:
            self._table.clear()
        for each in wanted.rules:
            self._table.set(each.to, FaultRule(cut=each.cut, delay_ms=each.delay_ms))
        stream.send(Answered(ask.id, self._in_force(), (), 0.0), past_faults=True)

    def report(self, streams: tuple[Stream, ...]) -> None:
        """Send the rules to the frontends, and once more when the last one has gone."""
        if self._table.active or self._reported:
            self._reported = self._table.active
            found = self._in_force()
            for stream in streams:
                if stream.peer.role == FRONTEND:
                    stream.send(found, past_faults=True)

    def _in_force(self) -> FaultsInForce:
        rules = tuple(
            StreamFault(str(rule["to"]), bool(rule["cut"]), float(str(rule["delay_ms"])))
            for rule in self._table.describe()
        )
        return FaultsInForce(self._own.role, self._own.replica, rules)
