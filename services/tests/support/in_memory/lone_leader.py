"""A leader without peers, for tests of its leases."""

from emporium.core.leases.manager import LeaseManager
from emporium.core.replication import effects as fx
from emporium.core.replication import messages as m
from emporium.core.replication.core import Core
from emporium.core.replication.settings import CoreSettings
from emporium.core.replication.state_machine import Outcome
from tests.support.in_memory.core_script import WALL_MS
from tests.support.in_memory.core_script_words import Words

LEASE_MS = 400.0
STEP_MS = 100.0
KEYS = ("item:1", "lists")


class Keyed(Words):
    """Every word makes the same copies old."""

    def apply(self, index: int, command: str) -> Outcome:
        """One more word."""
        return Outcome(super().apply(index, command).fact, KEYS)


class LoneLeader:
    """The one voter of its group, which commits at once, and its messages to lease holders."""

    def __init__(self, lease_ms: float = LEASE_MS) -> None:
        self.now = 0.0
        settings = CoreSettings("catalog", 0, (0,), lease_ms=lease_ms)
        self.core = Core(settings, Keyed(), fx.Durable("a"), 0.0, LeaseManager)
        self.state = self.core.replica
        assert isinstance(self.core.leases, LeaseManager)
        self.leases = self.core.leases
        for _ in range(10):
            self.step()
        assert self.state.open

    def step(self, *events: object, after: float = STEP_MS) -> list[tuple[str, object]]:
        """Make a step after some ms; the messages to holders."""
        self.now += after
        todo: list[object] = list(events)
        sent: list[tuple[str, object]] = []
        while True:
            effects = self.core.step(todo, self.now, WALL_MS + int(self.now))
            sent += effects.to_holders
            if effects.persist is None:
                return sent
            todo = [fx.Persisted()]

    def receive(self, *messages: object, after: float = 1.0) -> list[tuple[str, object]]:
        """Take messages of holders; the messages to holders."""
        return self.step(*map(fx.FromLeaseHolder, messages), after=after)

    def session(self, holder: str) -> str:
        """The session of a new holder, with a lease from now on."""
        [(_, offer)] = self.receive(m.Renew(holder, "", self.now), after=0.0)
        assert isinstance(offer, m.Granted)
        assert offer.lease_ms == 0
        assert self.renew(holder, offer.session) == ["Granted"]
        return offer.session

    def renew(self, holder: str, session: str, after: float = 0.0) -> list[str]:
        """The kinds of messages that answer a renewal."""
        sent = self.receive(m.Renew(holder, session, self.now), after=after)
        return [type(message).__name__ for _, message in sent]

    def write(self, after: float = 0.0) -> int:
        """Make copies old; the index of the write."""
        self.step(fx.Propose("token", "word"), after=after)
        return self.state.applied

    def wait(self, ms: float) -> None:
        """Let time pass, in steps that are short enough for a leader."""
        end = self.now + ms
        while end - self.now > STEP_MS:
            self.step()
        self.now = end
        self.step(after=0.0)
