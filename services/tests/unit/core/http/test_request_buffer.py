"""Request buffering and error responses of the deprecated threaded worker."""

from __future__ import annotations

import json
import random
from http import HTTPStatus

import pytest

from emporium._core.http.server import batch_bodies
from emporium._core.http.server.malformed import LONGEST_DETAIL, RequestRefused
from emporium.compat import malformed
from emporium.compat.request_buffer import BufferState, RequestBuffer
from tests.support.framings import CFG, CLIENT, framing, gathered, parsed
from tests.unit.core.http.test_framing import CHUNKED, GET, POST


def buffered(data: bytes = b"", longest_body: int = 100) -> RequestBuffer:
    """A request of which so much is there."""
    made = RequestBuffer(lambda head: malformed.parse_head(CFG, CLIENT, head), longest_body)
    made.data += data
    return made


def refused(data: bytes, longest_body: int = 100) -> int:
    """The status with which it is refused; 0 when it isn't."""
    try:
        buffered(data, longest_body).look()
    except RequestRefused as error:
        return error.status
    return 0


@pytest.mark.parametrize(
    ("data", "status"),
    [
        (b"GET /" + b"x" * 5_000, 414),
        (GET[:-2] + b"X: " + b"x" * 17_000, 431),
        (GET[:-2] + b"X: y\r\n" * 60, 431),
        (GET[:-2] + (b"X: " + b"x" * 4_000 + b"\r\n") * 17, 431),
        (POST.replace(b"4", b"101"), 413),
        (CHUNKED + b"c9\r\n", 413),
        (CHUNKED + b"32\r\n" + b"x" * 50 + b"\r\n33\r\n", 413),
        (CHUNKED + b"1;" + b"a" * 300, 400),
        (CHUNKED + b"1;aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa\r\nx\r\n" * 30, 413),
        (CHUNKED + b"0\r\nX: " + b"y" * 5_000, 431),
    ],
)
def test_what_is_too_long_is_refused_at_once(data: bytes, status: int) -> None:
    """Before its end is there."""
    assert refused(data) == status


def test_old_and_wordless_clients() -> None:
    """HTTP/1.0 knows neither chunks nor a word to go on."""
    assert refused(CHUNKED.replace(b"1.1", b"1.0")) == 400
    asks = POST.replace(b"Host: a", b"Expect: 100-Continue")
    assert buffered(asks).look() is BufferState.ASKS
    assert buffered(asks.replace(b"1.1", b"1.0")).look() is BufferState.PART
    assert buffered(asks + b"body").look() is BufferState.WHOLE
    assert refused(POST.replace(b"Host: a", b"Expect: soon")) == 417


def test_the_end_of_a_request_is_never_disputed() -> None:
    """What we take, gunicorn's parser would have ended at the same byte, with the same body."""
    for seed in range(1_500):
        data = framing(random.Random(seed))
        ours = gathered(data)
        if ours is not None:
            assert ours == parsed(data), data


def test_pieces_change_nothing() -> None:
    """However the network cuts it."""
    for chance in map(random.Random, range(500)):
        data = framing(chance)
        cuts = [chance.randrange(len(data)) for _ in range(chance.randrange(8))]
        for pieces in (cuts, list(range(len(data)))):
            assert gathered(data, pieces) == gathered(data), data


@pytest.mark.parametrize("end", [RequestBuffer.next, RequestBuffer.discard])
def test_a_large_body_holds_the_budget_until_its_request_ends(end, monkeypatch):
    """Both a response and a closed connection return the budget."""
    monkeypatch.setattr(batch_bodies, "PROCESS", batch_bodies.Budget(65_536))
    large = b"POST /v1/orders HTTP/1.1\r\nContent-Length: 131072\r\n\r\n" + b" " * 131_072
    first = buffered(large, 65_536)
    assert first.look() is BufferState.WHOLE
    assert refused(large[:-1], 65_536) == 503
    end(first)
    assert refused(large, 65_536) == 0


class Taken:
    """A socket that keeps what it is sent; or that is gone."""

    def __init__(self, *, gone: bool = False) -> None:
        self.gone, self.data, self.attempts = gone, b"", 0

    def sendall(self, data: bytes) -> None:
        """Keep it."""
        self.attempts += 1
        if self.gone:
            raise BrokenPipeError
        self.data += data


@pytest.mark.parametrize(
    ("status", "slug", "retry"),
    [(400, "malformed-request", False), (413, "too-large", False), (503, "overloaded", True)],
)
def test_what_isnt_http_enough_is_refused_as_a_whole_answer(
    status: int, slug: str, retry: bool
) -> None:
    """One that a client can read like any other: its length, its kind, its last newline."""
    taken = Taken()
    malformed.write_problem(taken, HTTPStatus(status), "why " * 100)
    head, body = taken.data.split(b"\r\n\r\n")
    lines = head.decode("latin-1").split("\r\n")
    fields = dict(line.split(": ") for line in lines[1:])
    assert lines[0] == f"HTTP/1.1 {status} {HTTPStatus(status).phrase}"
    assert fields["Content-Length"] == str(len(body))
    assert fields["Content-Type"] == "application/problem+json"
    assert fields["Connection"] == "close"
    assert ("Retry-After" in fields) is retry
    assert body.endswith(b"}\n")
    told = json.loads(body)
    assert (told["status"], told["definite"]) == (status, True)
    assert told["type"].endswith(f":{slug}")
    assert len(told["detail"]) == LONGEST_DETAIL


def test_a_client_that_is_gone_gets_nothing() -> None:
    """The response is attempted once, and its failure is ignored."""
    malformed.write_problem(gone := Taken(gone=True), HTTPStatus.BAD_REQUEST, "")
    assert gone.attempts == 1
