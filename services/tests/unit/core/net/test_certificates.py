"""TLS on the internal port: which certificates are accepted, and how they are replaced."""

import re
import shutil
import ssl
import time
import weakref
from itertools import product
from pathlib import Path

import pytest

from emporium.core.net.connection_manager import credentials_from
from emporium.core.net.frames import Peer
from emporium.core.net.streams import Credentials, credentials_of
from emporium.core.ops.config.settings import read
from emporium.core.ops.watched_files import problems
from emporium.core.replication.messages import Renew
from tests.support.certificates import Authority, needs_openssl
from tests.support.loopback import SECRET, dialling, listening
from tests.support.waiting import eventually, never

RENEW = Renew("frontend-0-a", "", 1.0)

pytestmark = needs_openssl


@pytest.fixture(name="authority")
def the_authority(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Authority:
    """The store's own. Its certificates stay out of later tests' metrics."""
    monkeypatch.setattr("emporium.core.ops.certificate_files._in_use", {})
    monkeypatch.setattr("emporium.core.ops.watched_files._watched", weakref.WeakValueDictionary())
    return Authority(tmp_path / "authority")


def credentials(authority: Authority, *uris: str) -> Credentials:
    """The store's secret, and a certificate with these URIs."""
    return credentials_of([SECRET], authority.files("-".join(uris).replace(":", "-"), *uris))


def test_streams_work_over_tls_and_a_plaintext_connector_is_rejected(authority: Authority) -> None:
    catalog = credentials(authority, "emporium:catalog-0")
    frontend = credentials(authority, "emporium:frontend")
    echo: list[object] = []
    with listening(catalog, handle=lambda stream, record: stream.send(record)) as listener:
        with dialling(listener.server.port, frontend) as connections:
            connections.on_message(lambda _role, _replica, record: echo.append(record))
            eventually(lambda: connections.send("catalog", 0, RENEW), "a stream")
            large = Renew("x" * 3_000_000, "", 2.0)  # more than one write takes
            connections.send("catalog", 0, large)
            eventually(lambda: echo == [RENEW, large], "both, in order")
        with dialling(listener.server.port) as plain:
            never(lambda: plain.connected("catalog", 0), "a plain stream", for_s=0.2)


@pytest.mark.parametrize(
    ("uris", "own"),
    [
        (("emporium:frontend",), Peer("catalog", 1)),
        (("emporium:catalog-2",), Peer("catalog", 1)),
        ((), Peer("frontend", 0)),
    ],
)
def test_a_connector_is_rejected_if_its_certificate_does_not_name_it(
    authority: Authority, uris: tuple[str, ...], own: Peer, caplog: pytest.LogCaptureFixture
) -> None:
    """The secret alone does not authenticate a peer, and the connector logs the reason."""
    with (
        listening(credentials(authority, "emporium:catalog")) as listener,
        dialling(listener.server.port, credentials(authority, *uris), own) as connections,
    ):
        reason = f"rejected: .*{', '.join(uris)}.*emporium:{own}"
        eventually(lambda: re.search(reason, caplog.text), "a line")
        assert not connections.connected("catalog", 0)
        assert listener.changes == []


def test_a_connector_rejects_an_acceptor_with_the_certificate_of_another_role(
    authority: Authority, caplog: pytest.LogCaptureFixture
) -> None:
    with (
        listening(credentials(authority, "emporium:frontend")) as listener,
        dialling(listener.server.port, credentials(authority, "emporium:order")) as connections,
    ):
        reason = "the certificate is for emporium:frontend, not for emporium:catalog-0"
        eventually(lambda: reason in caplog.text, "a line")
        assert not connections.connected("catalog", 0)


@pytest.mark.parametrize(
    ("untrusted", "reason"), [("catalog", "CERTIFICATE_VERIFY_FAILED"), ("frontend", "_ALERT_")]
)
def test_a_certificate_from_another_ca_logs_a_warning(
    authority, tmp_path, caplog, untrusted, reason
):
    """Otherwise a CA that was removed too early looks like a network failure."""
    other = Authority(tmp_path / "other")

    def of(role):
        signer = other if role == untrusted else authority
        certificate, key, _ = signer.files(role, f"emporium:{role}")
        return credentials_of([SECRET], (certificate, key, str(authority.ca)))

    def warned():
        return any(r.levelname == "WARNING" and reason in r.getMessage() for r in caplog.records)

    with listening(of("catalog")) as listener, dialling(listener.server.port, of("frontend")):
        eventually(warned, "a warning")


def test_replaced_certificates_are_used_without_a_restart(
    authority: Authority, tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    """The old files apply until all of them are replaced. After that, only certificates from the
    new authority are accepted."""
    files = [tmp_path / name for name in ("tls.crt", "tls.key", "ca.crt")]

    def write(made: tuple[str, ...]) -> None:
        for path, source in zip(files, made, strict=False):
            shutil.copy(source, path)

    write(authority.files("catalog", "emporium:catalog"))
    catalog = credentials_of([SECRET], (str(files[0]), str(files[1]), str(files[2])))
    before = credentials(authority, "emporium:frontend")
    other = Authority(tmp_path / "other")
    after = credentials(other, "emporium:frontend")
    renewed = other.files("catalog", "emporium:catalog")
    with listening(catalog) as listener:
        write(renewed[:1])  # a certificate without its key
        with dialling(listener.server.port, before) as connections:
            eventually(lambda: connections.connected("catalog", 0), "the old ones")
            assert "KEY_VALUES_MISMATCH" in caplog.text
            write(renewed)
            with dialling(listener.server.port, after) as newer:
                eventually(lambda: newer.connected("catalog", 0), "the new ones")
            assert connections.connected("catalog", 0)  # a stream that is up stays
        with dialling(listener.server.port, before) as connections:
            never(lambda: connections.connected("catalog", 0), "the old ones", for_s=0.2)


@pytest.mark.parametrize("steps", [("", "accept", "prefer"), ("accept", "prefer", "require")])
def test_peers_at_most_two_steps_apart_in_enabling_tls_connect_in_both_directions(
    authority, steps, caplog
):
    """A rollback may skip a step. Peers that connected only one way would lose their leader."""
    files = authority.files("both", "emporium:catalog", "emporium:frontend")

    def at(mode):
        names = (f"EMPORIUM_TLS_{name}" for name in ("CERT_FILE", "KEY_FILE", "CA_FILE", "MODE"))
        environ = dict(zip(names, (*files, mode), strict=True)) if mode else {}
        return credentials_from(read(environ, "frontend"))

    for acceptor, connector in product(steps, steps):
        with listening(at(acceptor)) as listener, dialling(listener.server.port, at(connector)):
            (stream,) = eventually(listener.server.streams, "a stream")
            encrypted = isinstance(stream._socket._socket, ssl.SSLSocket)
            if "require" in (acceptor, connector) or "" in (acceptor, connector):
                assert encrypted == ("require" in steps)
            if connector == "prefer" and not encrypted:
                eventually(lambda: "without TLS" in caplog.text, "a warning")


@pytest.mark.parametrize("days", [-1, 3], ids=["not yet valid", "expired"])
def test_an_expired_or_not_yet_valid_certificate_is_reported_and_its_replacement_waits_until_valid(
    authority, monkeypatch, days
):
    """The replacement applies once it is valid, without another change of its files."""
    watched = credentials(authority, "emporium:catalog").certificates
    before, now = watched.context(connecting=True), time.time_ns()
    with monkeypatch.context() as patch:
        patch.setattr(time, "time_ns", lambda: now + days * 86_400 * 10**9)
        watched.context(connecting=True)
        assert "emporium-catalog.pem" in problems()["internal"]
        authority.files("emporium-catalog", "emporium:catalog")
        assert watched.context(connecting=True) is before
    assert watched.context(connecting=True) is not before
    assert not problems()["internal"]


@pytest.mark.parametrize(
    ("old", "new", "is_used"),
    [((), (1,), False), ((), (2, 1), False), ((2, 1), (2, 1), True), ((), (2,), True)],
)
def test_a_new_chain_with_an_expired_issuer_is_loaded_only_if_that_issuer_is_a_root_already_in_use(
    authority, tmp_path, monkeypatch, old, new, is_used
):
    """Clients ignore an expired cross-signature at the end, so that must not block a renewal."""
    issuers = {days: Authority(tmp_path / str(days), days).ca.read_text() for days in (1, 2)}

    def issue(lifetimes):
        files = authority.files("catalog", "emporium:catalog")
        with Path(files[0]).open("a") as chain:
            chain.writelines(map(issuers.get, lifetimes))
        return files

    watched = credentials_of([SECRET], issue(old)).certificates
    before, later = watched.context(connecting=True), time.time_ns() + 36 * 3600 * 10**9
    issue(new)
    monkeypatch.setattr(time, "time_ns", lambda: later)
    assert (watched.context(connecting=True) is not before) == is_used
    assert bool(problems()["internal"]) != is_used
