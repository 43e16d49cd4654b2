"""HTTPS in a real process."""

import http.client
import json
import shutil
import ssl
import subprocess
import urllib.request
from contextlib import closing, suppress

import pytest
from prometheus_client.parser import text_string_to_metric_families

from emporium.http import serve
from tests.integration.roles.test_serve import served
from tests.support.certificates import Authority, needs_openssl
from tests.support.waiting import eventually

pytestmark = needs_openssl


def install(folder, files):
    """Put a certificate, key and CA beside an operator token, and return the settings."""
    for name, source in zip(("https.crt", "https.key", "https-ca.crt"), files, strict=False):
        shutil.copy(source, folder / name)
    (folder / "operator-token").write_text("t" * 32)
    return {
        "EMPORIUM_OPERATOR_TOKEN_FILE": str(folder / "operator-token"),
        "EMPORIUM_HTTPS_OFFSET": "3",
    }


def connect(role, authority):
    """A connection that trusts only this authority."""
    context = authority.client_context()
    return http.client.HTTPSConnection("127.0.0.1", role.port + 3, timeout=10, context=context)


def get(connection, path="/v1/access"):
    """The body; empty if the connection fails."""
    with suppress(OSError):
        connection.request("GET", path)
        return connection.getresponse().read()
    connection.close()
    return b""


def not_after(path):
    """The certificate's expiry according to OpenSSL."""
    line = subprocess.check_output(["openssl", "x509", "-noout", "-enddate", "-in", path])
    return ssl.cert_time_to_seconds(line.decode().strip().partition("=")[2])


def health(role, path):
    """A page of the health port."""
    with urllib.request.urlopen(f"http://127.0.0.1:{role.port + 2000}{path}", timeout=10) as page:
        return page.read().decode()


def gauges(role, name, label):
    """A metric's values by label."""
    families = text_string_to_metric_families(health(role, "/metrics"))
    samples = next(each.samples for each in families if each.name == f"emporium_{name}")
    return {each.labels[label]: each.value for each in samples}


def test_a_renewal_applies_once_it_is_complete_and_is_reported(tmp_path):
    """The same files also serve the internal port, which has no connections here."""
    old, new = Authority(tmp_path / "old"), Authority(tmp_path / "new", days=20_000)
    first, second = old.files("a"), new.files("a")
    environ = install(tmp_path, first)
    for name, file in (("CERT", "https.crt"), ("KEY", "https.key"), ("CA", "https-ca.crt")):
        environ[f"EMPORIUM_TLS_{name}_FILE"] = str(tmp_path / file)

    def check(files, *, failed):
        own, ca = not_after(files[0]), not_after(files[2])
        expected = {"https": own, "https-ca": ca, "internal": own, "internal-ca": ca}
        assert gauges(role, "certificate_expiry_timestamp_seconds", "certificate") == expected
        assert {file for file, n in gauges(role, "reload_failed", "file").items() if n} == failed
        assert set(json.loads(health(role, "/status")).get("reload_problems", ())) == failed

    with served(tmp_path, "catalog", module=serve.__name__, **environ) as role:
        eventually(lambda: role.get("/v1/status"), "the plain port")
        check(first, failed=set())
        install(tmp_path, second[:1])
        check(first, failed={"https", "internal"})
        with closing(connect(role, old)) as kept, closing(connect(role, new)) as later:
            assert get(kept)
            install(tmp_path, second)
            eventually(lambda: get(later), "the new certificate")
            assert get(kept)
        check(second, failed=set())


def test_without_the_plain_port_a_kept_connection_is_served_during_shutdown(tmp_path):
    """The process then exits normally."""
    authority = Authority(tmp_path / "ca")
    environ = install(tmp_path, authority.files("a"))
    with served(tmp_path, "catalog", EMPORIUM_PLAIN_HTTP="false", **environ) as role:
        with closing(connect(role, authority)) as kept:
            eventually(lambda: get(kept, "/pid"), "HTTPS")
            with pytest.raises(ConnectionRefusedError):
                role.connect().connect()
            role.process.terminate()
            eventually(lambda: get(kept, "/shutting-down") == b"True", "the shutdown")
            kept.request("GET", "/transfer")
            assert kept.getresponse().status == 200
        assert role.wait() == 0


@pytest.mark.parametrize(
    ("environ", "named"),
    [
        ("PLAIN_HTTP=false", "PLAIN_HTTP"),
        ("TLS_MODE=prefer", "TLS_MODE"),
        ("HTTPS_CERT_FILE=a.pem", "HTTPS_KEY_FILE"),
        ("HTTPS_KEY_FILE=a.key", "HTTPS_CERT_FILE"),
        ("HTTPS_CERT_FILE=a.pem HTTPS_KEY_FILE=ca.key", "ca.key"),
        ("HTTPS_CERT_FILE=ca.key HTTPS_KEY_FILE=a.key", "ca.key"),
        ("HTTPS_CERT_FILE=a.pem HTTPS_KEY_FILE=a.key HTTPS_OFFSET=2000", "HTTPS_OFFSET"),
        ("HTTPS_CERT_FILE=a.pem HTTPS_KEY_FILE=a.key HTTPS_OFFSET=50000 PORT=20000", "PORT"),
    ],
)
def test_bad_settings_stop_the_start(tmp_path, monkeypatch, capsys, environ, named):
    """The error names the setting or the file."""
    Authority(tmp_path / "ca").files("a")
    monkeypatch.chdir(tmp_path / "ca")
    monkeypatch.setattr(serve.RoleServer, "run", lambda _: None)
    settings = dict(f"EMPORIUM_{each}".split("=") for each in environ.split())
    assert serve.main(["frontend"], settings) == 3
    assert named in capsys.readouterr().err
