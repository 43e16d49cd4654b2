"""Users' subclasses, mocks and stored pickles of the client."""

import asyncio
import dataclasses
import pickle
import subprocess
import sys
from unittest import mock

import pytest
from werkzeug import Response

import emporium
from emporium.client._transports.blocking_transport import BlockingTransport
from emporium_tools.releases import checkout
from tests.support.fakes.gateway import forward, gateway, respond

PICKLER = """
import dataclasses, os, pickle, sys
from emporium.client import http_client
assert http_client.__file__.startswith(os.getcwd())
classes = filter(dataclasses.is_dataclass, vars(http_client).values())
names = {each: {field.name: field.name for field in dataclasses.fields(each)} for each in classes}
pickle.dump([(each(**fields), fields) for each, fields in names.items()], sys.stdout.buffer)
"""


def test_the_pickles_of_the_previous_release_load():
    """Each value is the name of its field, so a field that has moved is noticed too."""
    source = checkout("dc1c415c") / "services"
    pickled = subprocess.check_output([sys.executable, "-c", PICKLER], cwd=source)
    records = pickle.loads(pickled)  # noqa: S301
    assert records
    for record, names in records:
        expected = type(record)(**{name: name for name in names})
        assert dataclasses.asdict(record) == dataclasses.asdict(expected)


def test_a_pickled_record_gets_the_defaults_of_later_fields():
    """Release 0.2.0 wrote this pickle."""
    pickled = (
        b"\x80\x02cemporium.client.outcomes\nRefused\nq\x00)\x81q\x01]q"
        b"\x02(X\x07\x00\x00\x00the-keyq\x03X\x0c\x00\x00\x00out_of_stockq\x04X\x00\x00\x00\x00q\x05Nh"
        b"\x05K\x03NNX\x04\x00\x00\x00heldq\x06eb."
    )
    expected = emporium.Refused("the-key", "out_of_stock", available=3, state="held")
    assert dataclasses.asdict(pickle.loads(pickled)) == dataclasses.asdict(expected)  # noqa: S301


class Watching(emporium.Client):
    """Records the status that causes each failover."""

    statuses = ()

    def next_frontend(self, answer):
        self.statuses += (answer.status,)
        super().next_frontend(answer)


def test_a_subclass_sees_each_failover(shop):
    """Its call of the inherited method moves the request on."""

    class AsyncWatching(emporium.AsyncClient):
        async def next_frontend(self, answer):
            self.status = answer.status
            await super().next_frontend(answer)

    async def read(frontends):
        async with AsyncWatching(frontends, first=0) as client:
            return (await client.lookup("1")).item, client.status

    with gateway(respond(502)) as bad, gateway(forward(shop)) as good:
        with Watching([bad, good], first=0) as client:
            assert (client.lookup("1").item, client.statuses) == ("1", (502,))
        with Watching([bad, good], first=0) as client, pytest.raises(emporium.StoreError):
            client.read_events(wait_s=1)  # it has no token
        assert client.statuses == (502,)
        assert asyncio.run(read([bad, good])) == ("1", 502)


def test_an_overridden_failover_keeps_the_deadline_of_its_call(monkeypatch):
    """It does not pause for a `Retry-After` beyond that deadline."""
    monkeypatch.delattr(BlockingTransport, "sleep")
    with (
        gateway(lambda _: Response("", 503, {"Retry-After": "99"})) as busy,
        Watching(busy) as client,
    ):
        assert isinstance(client.buy("1", deadline_s=30), emporium.Unknown)
        assert client.statuses == (503,)


def test_a_mock_of_session_request_sees_the_order():
    """Otherwise a user's test would order from the real store."""
    with (
        gateway(respond(502)) as url,
        mock.patch("requests.Session.request", side_effect=LookupError) as request,
        pytest.raises(LookupError),
    ):
        emporium.Client(url, deadline_s=0).buy("1")
    assert request.call_args.args == ("POST", f"http://{url}/v1/orders")
    assert request.call_args.kwargs["json"]["item"] == "1"
