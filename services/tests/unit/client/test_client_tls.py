"""The SDK, the commands and the archiver verify a server, and never fall back to plain HTTP."""

import contextlib
import json
import shutil
import ssl
import threading
from functools import partial
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
import requests

import emporium
from emporium import Client, StoreError, Unknown
from emporium.admin.archive.source import CatalogLeader, NoLeader
from emporium.admin.public_ports import PublicPorts
from emporium.cli.main import main
from emporium.client.addresses import direct_request
from emporium.core.contracts.messages.archive import ReadRows
from emporium.core.ops.config.settings import Address
from emporium.core.ops.config.token_files import archive_token
from tests.support.certificates import Authority, needs_openssl
from tests.support.sampling import sampled

pytestmark = needs_openssl
FOREVER = 3600


class Handler(BaseHTTPRequestHandler):
    """Records each request, and responds with the server's next status."""

    protocol_version = "HTTP/1.1"

    def do_GET(self):
        server = self.server
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        server.tokens.append(self.headers.get("Authorization", "").removeprefix("Bearer "))
        server.peers.add(self.client_address)
        body = json.dumps(
            {"detail": server.detail} if server.detail else {"edition": "shop"}
        ).encode()
        self.send_response(server.statuses.pop(0) if server.statuses else 200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Location", server.detail)
        self.send_header("X-Request-Id", "1")
        self.close_connection = server.detail == "hang up"
        self.end_headers()
        self.wfile.write(body)

    def do_POST(self):
        self.do_GET()

    def log_message(self, *_):
        pass


@pytest.fixture
def ours(tmp_path):
    """The trusted CA."""
    return Authority(tmp_path / "ours")


@pytest.fixture
def other(tmp_path):
    """An untrusted CA."""
    return Authority(tmp_path / "other")


@pytest.fixture
def serve():
    """Starts a server, with HTTPS if it is given a CA."""

    def start(authority, *statuses, detail=""):
        server = stack.enter_context(ThreadingHTTPServer(("127.0.0.1", 0), Handler))
        if authority:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*authority.certificate("server"))
            server.socket = context.wrap_socket(server.socket, server_side=True)
        server.address = Address(*server.server_address)
        server.url = f"{'https' if authority else 'http'}://{server.address}"
        server.statuses, server.detail = list(statuses), detail
        server.tokens, server.peers = [], set()
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        stack.callback(server.shutdown)
        return server

    with contextlib.ExitStack() as stack:
        yield start


def test_only_the_given_file_is_trusted(serve, ours, other, monkeypatch):
    """No variable adds a CA, and the call does not wait for its deadline."""
    for name in ("REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE", "SSL_CERT_FILE", "EMPORIUM_HTTPS_CA_FILE"):
        monkeypatch.setenv(name, str(other.ca))
    server = serve(other)
    with Client(server.url, ca_file=ours.ca, deadline_s=FOREVER) as shop:
        for call in (shop.buy, shop.lookup, shop.change, shop.confirm):
            with pytest.raises(emporium.CertificateError, match=str(server.address)):
                call("1")
    assert not server.tokens


def test_the_callers_exception_does_not_hide_a_bad_certificate(serve, ours, other):
    """Python makes it the context of the client's own errors."""
    with Client(serve(other).url, ca_file=ours.ca, deadline_s=0) as shop:
        try:
            raise FileNotFoundError(2, "the caller's problem")
        except OSError:
            with pytest.raises(emporium.CertificateError):
                shop.lookup("1")


def test_a_client_follows_its_ca_file_or_else_the_bundle(serve, tmp_path, other, monkeypatch):
    """It keeps its connection while the file is unchanged."""
    ours = Authority(tmp_path / "ours", strict=True)
    server = serve(ours)
    with Client(server.url, ca_file=other.ca) as shop:
        with pytest.raises(emporium.CertificateError):
            shop.get("/anything")
        shutil.copy(ours.ca, other.ca)
        assert shop.get("/anything") == shop.get("/anything")
    assert len(server.peers) == 1
    with Client(server.url, deadline_s=FOREVER) as shop:
        assert isinstance(shop.buy("1"), Unknown)
        monkeypatch.setenv("REQUESTS_CA_BUNDLE", str(ours.ca))
        assert shop.get("/anything")


def test_the_trusted_frontend_is_still_retried(serve, ours, other):
    """One bad certificate does not end the retries at another frontend."""
    addresses = [str(each.address) for each in (serve(other), serve(ours, 503, 503))]
    with Client(addresses, first=0, ca_file=ours.ca) as shop:
        assert shop.get("/v1/anything") == {"edition": "shop"}


def test_an_order_that_a_server_has_seen_stays_unknown(serve, ours, other):
    """The error would claim that nothing has changed."""
    server = serve(ours, 307, detail=serve(other).url)
    with Client(server.url, ca_file=ours.ca, deadline_s=FOREVER) as shop:
        assert isinstance(shop.buy("1"), Unknown)


def test_nothing_is_sent_in_plain_text(serve, ours):
    """Neither failover nor a redirect leaves HTTPS."""
    plain = serve(None)
    secure = serve(ours, 307, detail=plain.url)
    with pytest.raises(ValueError, match="https://"):
        Client([secure.url, plain.url], ca_file=ours.ca)
    with Client(secure.url, ca_file=ours.ca) as shop, pytest.raises(StoreError):
        shop.get("/anything")
    assert not plain.tokens


@pytest.mark.parametrize("damage", [lambda path: path.unlink(), lambda path: path.write_text("x")])
def test_an_unusable_ca_file_is_an_error_also_later(serve, ours, damage):
    """The error names the file."""
    url = serve(ours).url
    with Client(url, ca_file=ours.ca, deadline_s=FOREVER) as shop:
        damage(ours.ca)
        with pytest.raises(emporium.CertificateError, match=ours.ca.name):
            shop.buy("1")
    with pytest.raises(ValueError, match=ours.ca.name):
        Client(url, ca_file=ours.ca)


@pytest.mark.parametrize(
    "command",
    sampled(
        [f"{name} --url" for name in ("buy 1", "events --follow", "status", "upgrade finalize")]
        + [f"{name} --frontends" for name in ("client", "load", "sweep")],
        2,
    ),
)
def test_commands_verify(command, serve, ours, other, monkeypatch, capsys):
    """The option overrides the variable, and misuse is a usage error."""
    words, plain, secure = command.split(), serve(None), serve(ours)
    monkeypatch.chdir(ours.ca.parent)
    monkeypatch.setenv("EMPORIUM_HTTPS_CA_FILE", str(ours.ca))
    assert main([*words, str(secure.address), "--ca-file", str(other.ca)]) == 1
    assert "--ca-file" in capsys.readouterr().err
    assert main([*words, plain.url]) == 2
    assert main([*words, secure.url, "--ca-file", "missing"]) == 2
    assert main([*words[:-1], "--ca-file", str(ours.ca)]) == 2
    assert plain.tokens == secure.tokens == []


def ask(source):
    """Why a poll fails."""
    with pytest.raises(NoLeader) as raised:
        source(ReadRows(0, 0))
    return str(raised.value)


@pytest.mark.parametrize("https", [False, True])
def test_the_archiver_never_sends_the_operator_token(serve, ours, https):
    """A catalog gets only the archive token, even if it rejects it."""
    server = serve(https and ours, 401, 503, detail="this route requires the operator token")
    ports = PublicPorts(str(ours.ca) if https else "")
    ask(CatalogLeader(lambda: [server.address], lambda: "secret", ports=ports))
    assert server.tokens == [archive_token("secret")]


@pytest.mark.parametrize(("detail", "connections"), [("stay", 1), ("hang up", 3)])
def test_the_archiver_follows_its_ca_file_and_keeps_its_connection(
    serve, ours, other, detail, connections
):
    """A connection that the server has closed costs no poll."""
    server, ports = serve(ours, 503, 503, 503, detail=detail), PublicPorts(str(other.ca))
    source = CatalogLeader(lambda: [server.address], lambda: "own", ports=ports, derive=False)
    assert "--ca-file" in ask(source)
    shutil.copy(ours.ca, other.ca)
    assert all(detail in ask(source) for _ in range(3))
    assert (server.tokens, len(server.peers)) == (["own"] * 3, connections)


def test_all_connections_and_clients_share_one_parsed_bundle(serve, tmp_path, monkeypatch):
    """The public bundle takes longer to parse than many requests."""
    ours = Authority(tmp_path / "ours", strict=True)
    server, loads, load = serve(ours, detail="hang up"), [], ssl.SSLContext.load_verify_locations
    monkeypatch.setenv("REQUESTS_CA_BUNDLE", str(ours.ca))
    monkeypatch.setattr(ssl.SSLContext, "load_verify_locations", lambda *a: loads.append(load(*a)))
    for _ in range(2):
        with Client(server.url) as shop:
            assert shop.get("/anything") == shop.get("/anything")
    assert (len(server.peers), len(loads)) == (4, 1)


def test_a_client_certificate_stays_out_of_the_shared_context(serve, ours):
    """Other requests of the process would present it."""
    server = serve(ours)
    server.socket.context.verify_mode = ssl.CERT_REQUIRED
    server.socket.context.load_verify_locations(ours.ca)
    get = partial(direct_request, "GET", server.url, timeout=60, ca_file=str(ours.ca))
    assert get(cert=ours.files("caller")[:2]).ok
    with pytest.raises(requests.ConnectionError):
        get()
