"""The fixture `emporium_store`, as a backend's tests use it."""

import asyncio
import os
import re
import signal
import subprocess
import sys
import uuid
from contextlib import ExitStack

import psutil
import pytest
import requests

from emporium import Client, Unknown
from emporium.local import processes
from emporium.local.errors import LocalError
from emporium.testing import TemporaryStore, shop
from tests.support.repository import ROOT

PAGE = (ROOT / "docs/selling/python-client.md").read_text("utf-8")
MANUAL, GUIDE = PAGE.split("## Testing a backend")


@pytest.fixture
def backend(emporium_store):
    """A client with the sell token, in a shop with ten tickets."""
    emporium_store.client.create_item("ticket", price=1, stock=10)
    with Client(emporium_store.url, token=emporium_store.sell_token, deadline_s=60) as client:
        yield client


def start_pytest(directory, code, *arguments, **variables):
    """Run a user's test file, with temporary files in `directory`."""
    (directory / "test_user.py").write_text(code, "utf-8")
    plugin = "emporium.testing.plugin"
    variables |= {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "TMPDIR": str(directory)}
    return subprocess.Popen(
        [sys.executable, "-m", "pytest", "-p", plugin, "-Werror", *arguments],
        cwd=directory,
        env=os.environ | variables | {"PYTHONPATH": str(ROOT / "services")},
        stdout=subprocess.PIPE,
        text=True,
        start_new_session=True,
    )


def assert_passes(run):
    """Wait for pytest to succeed."""
    output, _ = run.communicate()
    assert run.returncode == 0, output


def test_holds_expire_in_order_and_the_shop_keeps_selling(emporium_store, backend):
    """This includes the longest possible hold."""
    store = emporium_store
    holds = [backend.place_order({"ticket": 1}, hold_seconds=s) for s in (600, 2400, 604_800)]
    assert store.expire_hold(holds[1].number).state == "expired"
    assert [each.state for each in store.client.orders()] == ["expired", "expired", "held"]
    for hold in reversed(holds):
        store.expire_hold(hold.number)
    assert backend.lookup("ticket").stock == 10
    assert [each.type for each in store.client.events()].count("order.expired") == 3
    paid = backend.place_order({"ticket": 1}, hold_seconds=600)
    assert backend.confirm(paid.number, paid.request_id).state == "confirmed"
    for number, problem in (paid.number, "confirmed"), (99, "exist"):
        with pytest.raises(ValueError, match=problem):
            store.expire_hold(number)


def test_only_the_chosen_responses_are_lost(emporium_store, backend):
    """Each write takes effect once."""
    store = emporium_store
    with store.lose_responses(2):
        assert backend.place_order({"ticket": 1}).repeated
    with store.lose_responses(path="/confirm"):
        hold = backend.place_order({"ticket": 1}, hold_seconds=600)
        assert isinstance(backend.confirm(hold.number, hold.request_id, deadline_s=0), Unknown)
    assert backend.order(hold.number).state == "confirmed"
    with pytest.raises(AssertionError, match="was lost"), store.lose_responses():
        store.client.change("ticket", restock=backend.lookup("ticket").stock)
    assert backend.lookup("ticket").stock == 16
    with pytest.raises(ValueError, match="count"), store.lose_responses(0):
        pass


@pytest.mark.full
@pytest.mark.usefixtures("backend")
def test_tokens_are_enforced(emporium_store):
    """Each token has its rank."""
    store = emporium_store

    def allowed(token):
        headers = {"Authorization": f"Bearer {token}"} if token else {}
        calls = [
            ("GET", "items", None),
            ("POST", "orders", {"item": "ticket", "quantity": 1}),
            ("PATCH", "items/ticket", {"price": 2}),
        ]
        count = 0
        for method, path, body in calls:
            headers["Idempotency-Key"] = str(uuid.uuid4())
            url = f"{store.url}/v1/{path}"
            count += requests.request(method, url, json=body, headers=headers, timeout=60).ok
        return count

    tokens = "", store.read_token, store.sell_token, store.manage_token
    assert [allowed(each) for each in tokens] == [0, 1, 2, 3]


@pytest.mark.full
def test_the_clients_manual_runs_in_a_private_shop(emporium_store, backend, monkeypatch):
    """Each example ends with a confirmed order."""
    monkeypatch.setenv("SELL_TOKEN", emporium_store.sell_token)
    examples, names = re.findall(r"```python\n(.*?)```", MANUAL, re.DOTALL), {}
    for example in examples:
        exec(re.sub(r"http://[\d.:]+", emporium_store.url, example), names)  # noqa: S102
    asyncio.run(names["buy_ticket"]())
    assert [each.state for each in backend.orders()] == ["confirmed"] * len(examples)


def test_many_workers_get_distinct_ports():
    """Ports are reserved before any process listens on them."""
    with ExitStack() as stack:
        shops = [stack.enter_context(shop._reserved_endpoints()) for _ in range(64)]
    assert len({port for found in shops for each in found for port in each.ports}) == 64 * 9


@pytest.mark.full
def test_a_bad_setting_is_named(tmp_path, monkeypatch):
    """The failed start leaves no data."""
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    with pytest.raises(LocalError, match="EMPORIUM_CURENCY"):
        TemporaryStore(settings={"EMPORIUM_CURENCY": "€"})
    assert not list(tmp_path.iterdir())


@pytest.mark.full
def test_a_hold_expires_without_a_fork_server(monkeypatch, request):
    """Only Linux has a fork server."""
    monkeypatch.setattr("emporium.local.forks.server_for", lambda *_: None)
    hold = request.getfixturevalue("backend").place_order({"ticket": 1}, hold_seconds=2400)
    assert request.getfixturevalue("emporium_store").expire_hold(hold.number).state == "expired"


@pytest.mark.full
def test_the_guide_runs_under_xdist_despite_a_developers_settings(tmp_path):
    """No data remains."""
    example, override = re.findall(r"```python\n(.*?)```", GUIDE, re.DOTALL)
    check = "def test(emporium_store): assert emporium_store.client.get('/v1/cluster')['currency']"
    (tmp_path / "test_override.py").write_text(f"{override}{check} == '€'", "utf-8")
    names = ("EDITION", "THREADS", "HTTPS_CA_FILE", "STORE_DIR", "TOKEN")
    variables = {f"EMPORIUM_{name}": "wrong" for name in names}
    assert_passes(start_pytest(tmp_path, example, "-p", "xdist.plugin", "-n2", **variables))
    assert not list(tmp_path.glob("emporium-*"))


@pytest.mark.full
def test_other_test_runs_import_neither_server_nor_client(tmp_path):
    """The plugin loads only the package's table of aliases."""
    code = """
import sys
def test():
    ours = {name for name in sys.modules if name.startswith("emporium.")}
    assert ours == {"emporium.testing", "emporium.testing.plugin"}
    assert not {"requests", "msgspec", "flask", "psutil"} & sys.modules.keys()
"""
    assert_passes(start_pytest(tmp_path, code))


@pytest.mark.full
def test_nothing_survives_a_sigkill_of_pytest(tmp_path):
    """The shop also ends if a backend that the test forked is still running."""
    code = """
import os, signal
def test(emporium_store):
    if os.fork():
        print("READY", flush=True)
    signal.pause()
"""
    with start_pytest(tmp_path, code, "-s", "-Wignore::DeprecationWarning") as run:
        try:
            assert any("READY" in line for line in run.stdout)
            children = psutil.Process(run.pid).children(recursive=True)
            keys = [processes.key_of(x.pid) for x in children if os.getpgid(x.pid) != run.pid]
            assert len(keys) > 3 and list(tmp_path.glob("emporium-*"))
            run.kill()
            assert not processes.wait_gone(keys, 60)
        finally:
            os.killpg(run.pid, signal.SIGKILL)
    assert not list(tmp_path.glob("emporium-*"))
