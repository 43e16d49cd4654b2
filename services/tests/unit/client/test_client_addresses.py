"""Forms of a store's address, and which of them use the environment's proxy and .netrc."""

import re
import socket
from collections.abc import Iterator
from pathlib import Path

import pytest
from werkzeug import Request, Response

from emporium import Client, NoAnswerError, Recorded
from emporium.admin import smoke
from emporium.client.addresses import direct_request, frontends, is_local
from tests.support.fakes.gateway import Step, forward, gateway
from tests.support.in_memory.frontend import OPERATOR, TOKEN, Frontend
from tests.support.repository import package_modules

IMPORT = re.compile(r"(import|from) (requests|urllib)")


@pytest.fixture(params=["http_proxy", "all_proxy"])
def proxied(
    request: pytest.FixtureRequest, shop: Frontend, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> Iterator[list[str]]:
    """Set a proxy and a .netrc. Yields the Authorization header of each request at the proxy."""
    seen: list[str] = []

    def proxy(received: Request) -> Response:
        seen.append(received.headers.get("Authorization", ""))
        return forward(shop)(received)

    (tmp_path / "netrc").write_text("default login a password b\n")
    monkeypatch.setenv("NETRC", str(tmp_path / "netrc"))
    for name in ("no_proxy", "NO_PROXY", "http_proxy", "HTTP_PROXY"):
        monkeypatch.delenv(name, raising=False)
    with gateway(proxy) as address:
        monkeypatch.setenv(request.param, f"http://{address}")
        yield seen


def test_a_local_store_is_reached_directly(shop: Frontend, proxied: list[str]) -> None:
    """The token arrives, and the proxy sees nothing."""
    with gateway(forward(shop)) as address, Client(address, token=TOKEN) as client:
        assert client.orders() == []
        assert smoke.getter(f"http://{address}")("/v1/items")["items"]
        assert direct_request("GET", f"http://{address}/v1/orders", headers=OPERATOR, timeout=30).ok
    assert proxied == []


def test_a_direct_request_does_not_scan_the_environment(
    shop: Frontend, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The scan for proxies decodes every variable."""
    monkeypatch.delattr("requests.utils.should_bypass_proxies")
    with gateway(forward(shop)) as address, Client(address) as client:
        assert isinstance(client.buy("1"), Recorded)


def test_a_remote_store_is_reached_through_the_proxy(proxied: list[str]) -> None:
    """The login in .netrc applies only without a token."""
    for token in (TOKEN, ""):
        with Client("http://shop.invalid", token=token) as client:
            client.lookup("1")
    assert proxied == [f"Bearer {TOKEN}", "Basic YTpi"]


@pytest.mark.usefixtures("proxied")
def test_an_unreachable_proxy_has_seen_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    """So there is no key to repeat."""
    with socket.socket() as closed, Client("http://shop.invalid", deadline_s=0) as client:
        closed.bind(("127.0.0.1", 0))
        monkeypatch.setenv("http_proxy", f"127.0.0.1:{closed.getsockname()[1]}")
        with pytest.raises(NoAnswerError, match="refused") as raised:
            client.change("1", price=1)
    assert not raised.value.request_id


def test_redirects_keep_the_token_on_the_same_host(shop: Frontend, proxied: list[str]) -> None:
    """Neither .netrc nor the proxy comes back in, and another host does not get the token."""

    def moved(status: int, base: str = "") -> Step:
        return lambda request: Response("", status, {"Location": base + request.full_path})

    steps = (moved(308), forward(shop), moved(301), forward(shop), moved(302, "http://a.invalid"))
    with gateway(*steps) as address, Client(address, token=TOKEN, deadline_s=0) as client:
        assert isinstance(client.buy("1"), Recorded)
        assert client.get("/v1/orders")["watermark"] == 1
        assert client.get("/v1/orders")["status"] == 401
    assert proxied == ["Basic YTpi"]


def test_local_addresses(monkeypatch: pytest.MonkeyPatch) -> None:
    """A custom cluster domain is recognized inside a pod only."""
    monkeypatch.delenv("KUBERNETES_SERVICE_HOST", raising=False)
    local = ["LOCALHOST.", "a.localhost", "127.1.2.3", "[::1]", "[::ffff:127.0.0.1]", "a.b.svc"]
    remote = ["localhost.example", "127.0.0.1.example", "192.0.2.1", "a.b.svc.example"]
    assert [host for host in local + remote if is_local(f"http://{host}:8000")] == local
    monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "set")
    assert is_local("http://a.b.svc.example")


def test_no_module_sends_requests_with_the_default_environment() -> None:
    """Use `addresses.direct_request` or `Client`."""
    verbs = ("get", "head", "post", "put", "patch", "delete", "request", "Session")
    names = {"urllib.request.urlopen", *(f"requests.{verb}" for verb in verbs)}
    importers = [each for each in package_modules() if IMPORT.search(each.path.read_text("utf-8"))]
    users = {each.name for each in importers for call in each.calls() if call.name in names}
    allowed = ("addresses", "http_session", "_transports.blocking_transport")
    assert users == {f"emporium.client.{name}" for name in allowed}


@pytest.mark.parametrize("host", ["127.0.0.1", "[::1]"])
def test_a_store_under_a_sub_path(shop: Frontend, host: str) -> None:
    """The command line takes the same addresses as the client."""
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        if ":" in host:
            pytest.skip("this machine has no IPv6 loopback")
    with (
        gateway(forward(shop, "/shop"), host=host) as address,
        Client(frontends(f"{address}/shop/")) as client,
    ):
        assert isinstance(client.purchase(client.buy("1").request_id), Recorded)


@pytest.mark.parametrize("address", ["", "a b", "::1:8000", "[::1", "a:99999", "ftp://a", "a/?b"])
def test_an_invalid_address_is_rejected_at_once(address: str) -> None:
    """Otherwise each call would fail only at its deadline."""
    with pytest.raises(ValueError, match="HOST:PORT"):
        Client(address)
