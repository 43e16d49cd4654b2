"""A process that cannot connect to a peer logs the reason once, and only if the failure lasts."""

import logging
import socket
import threading
from contextlib import closing, contextmanager

import pytest

from emporium.core.contracts.health.absence import Absence
from emporium.core.net import absences
from emporium.core.net.connection_manager import ConnectionManager
from emporium.core.net.faults import FaultTable
from emporium.core.net.streams import credentials_of
from emporium.core.ops.clock import ManualClock
from tests.support.loopback import FRONTEND, SECRET, listening
from tests.support.waiting import eventually

HOST = "catalog-0.test"


class Resolver:
    """Resolves every name to a port on loopback, and counts the lookups."""

    def __init__(self):
        self.port, self.lookups, self.responds = None, 0, threading.Event()
        self.responds.set()

    def __call__(self, host, port, **_):
        if host == HOST:
            self.lookups += 1
            self.responds.wait(60)
            if (port := self.port) is None:
                raise socket.gaierror(socket.EAI_AGAIN, "Temporary failure in name resolution")
        return [(socket.AF_INET, socket.SOCK_STREAM, 0, "", ("127.0.0.1", port))]


@pytest.fixture
def resolver(monkeypatch):
    """It fails until it is given a port."""
    found = Resolver()
    monkeypatch.setattr(socket, "getaddrinfo", found)
    yield found
    found.responds.set()


@pytest.fixture
def warnings(monkeypatch, caplog):
    """A function that lists the warnings about absences, which are due almost at once."""
    monkeypatch.setattr(absences, "_watches", set())
    monkeypatch.setattr(absences, "PATIENCE_MS", 50.0)
    monkeypatch.setattr(absences, "WARN_MS", 50.0)
    monkeypatch.setattr(absences, "REVIEW_MS", 5.0)
    logger = logging.Logger("absences")  # noqa: LOG001 (independent of the logging configuration)
    logger.addHandler(caplog.handler)
    monkeypatch.setattr(absences, "_log", logger)
    return lambda: [each for each in caplog.messages if each.startswith("Cannot reach")]


@contextmanager
def dialling(role="catalog", timeout_ms=20.0):
    """A connection manager for one peer with a name."""
    parts = credentials_of([SECRET]), FaultTable("frontend-0"), timeout_ms
    with closing(ConnectionManager(FRONTEND, {role: {0: (HOST, 1)}}, *parts)) as connections:
        connections.start()
        yield connections


def expect(cause, warnings):
    """Wait until the process gives this cause, without the peer's address."""
    eventually(lambda: cause.remedy in absences.explained("unready"), "the cause")
    eventually(lambda: any(cause.remedy in each for each in warnings()), "the warning")
    assert HOST not in absences.explained("unready")


def test_a_failing_dns_lookup_warns_once_per_outage(resolver, warnings):
    """A connected peer is no longer given as a reason."""
    with dialling(timeout_ms=250.0) as connections:
        for outage in (1, 2):
            eventually(lambda outage=outage: len(warnings()) == outage, "the warning")
            lookups = resolver.lookups
            eventually(lambda lookups=lookups: resolver.lookups > lookups + 1, "more attempts")
            assert sum(Absence.UNRESOLVED.text in each for each in warnings()) == outage
            with listening() as listener:
                resolver.port = listener.server.port
                eventually(lambda: connections.connected("catalog", 0), "a stream")
                eventually(lambda: not absences.current(), "no absence")
                resolver.port = None


def test_a_hanging_dns_lookup_is_reported_and_does_not_delay_closing(
    resolver, warnings, monkeypatch
):
    """The connector's thread stays blocked throughout."""
    monkeypatch.setattr(absences, "SLOW_LOOKUP_MS", 20.0)
    resolver.responds.clear()
    with dialling(timeout_ms=3_600_000.0):
        expect(Absence.NO_DNS, warnings)
    assert resolver.lookups == 1 and not absences.current()
    assert any(each.name == "connect-catalog-0" for each in threading.enumerate())


@pytest.mark.parametrize("cause", [Absence.REFUSED, Absence.NO_RESPONSE])
def test_a_closed_port_is_distinguished_from_a_silent_peer(resolver, warnings, cause):
    """The name resolves in both cases."""
    with socket.socket() as port:
        port.bind(("127.0.0.1", 0))
        if cause is Absence.NO_RESPONSE:
            port.listen()
        resolver.port = port.getsockname()[1]
        with dialling():
            expect(cause, warnings)


def test_a_wrong_secret_is_reported_as_a_failed_handshake(resolver, warnings):
    """The public reason does not quote the error."""
    with listening(credentials_of(["another secret of enough letters"])) as listener:
        resolver.port = listener.server.port
        with dialling(timeout_ms=250.0):
            expect(Absence.REJECTED, warnings)


def test_an_unreachable_frontend_causes_no_warning_and_is_not_named_as_a_reason_for_unreadiness(
    resolver, warnings
):
    """An autoscaler may not have started that frontend."""
    with dialling("frontend"):
        eventually(lambda: absences.current() and resolver.lookups > 8, "a lasting absence")
        assert absences.explained("unready") == "unready" and not warnings()


@pytest.mark.parametrize(
    ("causes", "early"),
    [
        ((Absence.UNRESOLVED, Absence.UNRESOLVED), True),
        ((Absence.NO_DNS, None), True),
        ((Absence.UNRESOLVED, None), False),
        ((Absence.UNRESOLVED, Absence.REFUSED), False),
    ],
)
def test_the_warning_about_an_unresolved_peer_is_delayed_if_another_peers_name_resolves(
    warnings, monkeypatch, causes, early
):
    """A name that resolves shows that DNS works. None stands for a connected peer."""
    monkeypatch.setattr(absences, "SYSTEM", clock := ManualClock(absences.PATIENCE_MS))
    monkeypatch.setattr(absences, "WARN_MS", 30_000.0)
    peers = {f"catalog-{each}": absences.Attempts((HOST, 1)) for each in range(2)}
    for attempts, cause in zip(peers.values(), causes, strict=True):
        attempts.failure, attempts.absent_since = cause, 0.0 if cause else None
    watch = absences.AbsenceWatch(peers)
    watch._review()
    assert bool(warnings()) is early
    clock.advance(30_000)
    watch._review()
    assert len(warnings()) == len({*causes} - {None})


def test_an_unknown_name_is_reported_after_ten_seconds_and_a_slow_lookup_as_a_dns_outage(
    resolver, monkeypatch
):
    """A lookup that fails only after a long wait counts as a DNS outage."""
    monkeypatch.setattr(absences, "SYSTEM", clock := ManualClock())
    attempts = absences.Attempts((HOST, 1))
    attempts.absent_since = 0.0
    with pytest.raises(socket.gaierror):
        attempts.open(1.0, bool)
    causes = [attempts.lasting_absence(ms, absences.PATIENCE_MS) for ms in (9_999, 10_000)]
    assert causes == [None, Absence.UNRESOLVED]
    monkeypatch.setattr(resolver.responds, "wait", lambda _: clock.advance(10_000))
    with pytest.raises(socket.gaierror):
        attempts.open(1.0, bool)
    assert attempts.lasting_absence(clock.now_ms(), 0) is Absence.NO_DNS
