"""Whether an HTTP request has arrived whole, and what is refused before it has."""

from __future__ import annotations

import json
import random
from http import HTTPStatus

import pytest

from emporium.http import malformed
from emporium.http.request_buffer import HEAD_BYTES, BufferState, RequestBuffer, RequestRefused
from tests.support.framings import CFG, CLIENT, framing, gathered, parsed

GET = b"GET / HTTP/1.1\r\nHost: a\r\n\r\n"
POST = b"POST / HTTP/1.1\r\nHost: a\r\ncontent-LENGTH: 4\r\n\r\n"
CHUNKED = b"POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n"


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
    ("whole", "body"),
    [
        (GET, b""),
        (b"\r\n" + GET, b""),
        (POST + b"body", b"body"),
        (CHUNKED + b"4\r\nbody\r\n0\r\n\r\n", b"body"),
        (
            CHUNKED + b"5;x=y\r\n0\r\n\r\n\r\nA\r\n0123456789\r\n0\r\nX: trailer\r\n\r\n",
            b"0\r\n\r\n0123456789",
        ),
    ],
)
def test_a_request_is_whole_at_its_last_byte_only(whole: bytes, body: bytes) -> None:
    """Cut anywhere, it is a part; with another request behind it, that one is the next."""
    for length in range(len(whole)):
        assert buffered(whole[:length]).look() is BufferState.PART
    there = buffered(whole + POST)
    assert there.look() is BufferState.WHOLE
    assert there.body == body
    there.next()
    assert there.begun
    assert there.look() is BufferState.PART
    there.data += b"next"
    assert there.look() is BufferState.WHOLE
    assert there.body == b"next"


@pytest.mark.parametrize(
    ("data", "status"),
    [
        (b"GET /" + b"x" * 5_000, 414),
        (GET[:-2] + b"X: " + b"x" * 5_000, 431),
        (GET[:-2] + b"X: y\r\n" * 60, 431),
        (GET[:-2] + (b"X: " + b"x" * 4_000 + b"\r\n") * (HEAD_BYTES // 4_000 + 1), 431),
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


@pytest.mark.parametrize(
    "line",
    [
        *(b"Content-Length: " + each for each in (b"", b"-1", b"+4", b"1x", b"4,4", b"\xb2")),
        b"Content-Length: " + b"0" * 40 + b"5",
        b"Content-Length : 4",
        b"Content-Length: 4\r\nContent-Length: 4",
        b"Content-Length: 4\r\nTransfer-Encoding: chunked",
        b"Content-Length: 4\r\nTransfer-Encoding: identity",
        *(
            b"Transfer-Encoding: " + each
            for each in (
                *(b"", b"identity", b"gzip", b"gzip, chunked", b"chunked, chunked", b"chunked,"),
                *(b"xchunked", b"chunked;q=1", b"chunked\r\nTransfer-Encoding: chunked"),
            )
        ),
        b"Transfer-Encoding:\r\n chunked",
        b"X: y\r\n Content-Length: 4",
        b"X: \x00",
        b"X: y\nContent-Length: 4",
    ],
)
def test_a_length_that_is_not_plain_is_refused_without_a_body(line: bytes) -> None:
    """One Content-Length of digits, or a lone chunked; nothing else is read on."""
    assert refused(b"POST / HTTP/1.1\r\nHost: a\r\n" + line + b"\r\n\r\n") == 400


@pytest.mark.parametrize(
    "chunks",
    [
        *(b"zz\r\n", b"-2\r\n{}\r\n", b"+2\r\n", b" 2\r\n", b"2 \r\n", b"0x2\r\n", b"\r\n", b"2\n"),
        *(b"2;;\r\n", b'2;a="\r\n', b"2;a\rb\r\n", b"2\r\nabc\r\n", b"123456789\r\n"),
        *(b"0\r\nno field\r\n\r\n", b"0\r\nContent-Length: 4\r\n\r\n", b"0\r\nX: y\r\n z\r\n\r\n"),
        b"0\r\nX: \x00\r\n\r\n",
    ],
)
def test_malformed_chunks_and_trailers_are_refused(chunks: bytes) -> None:
    """By us, before the application could be disturbed by them."""
    assert refused(CHUNKED + chunks) == 400


def test_old_and_wordless_clients() -> None:
    """HTTP/1.0 knows neither chunks nor a word to go on."""
    assert refused(CHUNKED.replace(b"1.1", b"1.0")) == 400
    asks = POST.replace(b"Host: a", b"Expect: 100-Continue")
    assert buffered(asks).look() is BufferState.ASKS
    assert buffered(asks.replace(b"1.1", b"1.0")).look() is BufferState.PART
    assert buffered(asks + b"body").look() is BufferState.WHOLE
    assert refused(POST.replace(b"Host: a", b"Expect: soon")) == 417


# --- two parsers ---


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


# --- work ---


class Watched(bytearray):
    """Counts the bytes that are looked at, copied or moved."""

    touched = 0

    def find(self, sub: bytes, start: int = 0, end: int | None = None) -> int:  # type: ignore[override]
        """What lies before the place where it is found."""
        stop = len(self) if end is None else min(end, len(self))
        found = super().find(sub, start, stop)
        Watched.touched += max(0, (found if found >= 0 else stop) - start) + 1
        return found

    def __getitem__(self, key: int | slice) -> int | bytearray:  # type: ignore[override]
        """A copy."""
        copied = super().__getitem__(key)
        Watched.touched += 1 if isinstance(copied, int) else len(copied)
        return copied

    def __delitem__(self, key: int | slice) -> None:  # type: ignore[override]
        """From the front it only moves the beginning; else the rest would be moved."""
        assert isinstance(key, slice)
        assert key.start is None
        Watched.touched += 1
        super().__delitem__(key)


def work(data: bytes, piece: int) -> int:
    """The bytes touched while it arrives in pieces of this length."""
    there = buffered(longest_body=2**20)
    there.data, Watched.touched = Watched(), 0
    at = 0
    while at < len(data):
        there.data += data[at : at + piece]
        at += piece
        while there.look() is BufferState.WHOLE:
            there.next()
    assert not there.begun
    return Watched.touched


@pytest.mark.parametrize("piece", [1, 1_000, 16_384])
@pytest.mark.parametrize(
    "request_of",
    [
        lambda n: CHUNKED + b"1\r\nx\r\n" * n + b"0\r\n\r\n",
        lambda n: (
            CHUNKED + b"1;" + b"a" * 100 + b"\r\nx\r\n" * (n // 50) + b"0\r\n\r\n"
            if n < 50
            else CHUNKED + (b"1;a=b\r\nx\r\n" * (n // 10)) + b"0\r\n\r\n"
        ),
        lambda n: CHUNKED + b"%x\r\n" % n + b"x" * n + b"\r\n0\r\n\r\n",
        lambda n: POST.replace(b"4", b"%d" % n) + b"x" * n,
        lambda n: GET * (n // 20),
        lambda n: GET[:-2] + (b"X: " + b"y" * (n // 40) + b"\r\n") * 40 + b"\r\n",
        lambda n: b"GET /" + b"x" * (n // 10) + b" HTTP/1.1\r\n\r\n",
    ],
    ids=["one-byte chunks", "extensions", "one chunk", "counted", "pipelined", "headers", "line"],
)
def test_gathering_costs_as_much_per_byte_whatever_the_length(
    request_of: object, piece: int
) -> None:
    """Four times the bytes are at most some four times the work."""
    assert callable(request_of)
    small, large = request_of(10_000), request_of(40_000)
    touched = work(large, piece)
    assert touched <= 1.2 * work(small, piece) * len(large) / len(small)
    assert touched <= 12 * len(large)


class Taken:
    """A socket that keeps what it is sent; or that is gone."""

    def __init__(self, *, gone: bool = False) -> None:
        self.gone, self.data = gone, b""

    def sendall(self, data: bytes) -> None:
        """Keep it."""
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
    assert len(told["detail"]) == malformed.LONGEST_DETAIL


def test_a_client_that_is_gone_gets_nothing() -> None:
    """And nobody is the worse for it."""
    malformed.write_problem(Taken(gone=True), HTTPStatus.BAD_REQUEST, "")
