"""Where the worker's protocol ends a request, and which requests it rejects."""

import random

import pytest

from emporium.core.http.server.request_limits import HEAD_BYTES
from tests.support.framings import LONGEST_BODY, framing, parsed, served
from tests.support.in_memory.loop_server import Server
from tests.support.sampling import sampled

GET = b"GET / HTTP/1.1\r\nHost: a\r\n\r\n"
POST = b"POST / HTTP/1.1\r\nHost: a\r\ncontent-LENGTH: 4\r\n\r\n"
CHUNKED = b"POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n"


@pytest.fixture
def server():
    """An echo server with a body limit of 100 bytes."""
    with Server(max_body_bytes=100) as made:
        yield made


def rejection(server, data):
    """The status of a definite rejection that ends the connection."""
    client = server.connect(data)
    (response,) = client.responses()
    assert response.json["definite"] is True
    assert client.ended
    assert not server.app.requests
    return response.status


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
def test_a_request_is_complete_only_at_its_last_byte(server, whole, body):
    """The following bytes belong to the next request."""
    for length in range(len(whole)):
        assert server.ask(whole[:length]) is None
    client = server.connect(whole + POST)
    assert [each.body for each in client.responses()] == [body]
    client.send(b"next")
    assert [each.body for each in client.responses()] == [body, b"next"]


@pytest.mark.parametrize(
    ("data", "status"),
    [
        (b"GET /" + b"x" * 5_000, 414),
        (GET[:-2] + b"X: " + b"x" * 17_000, 431),
        (GET[:-2] + b"X: y\r\n" * 60, 431),
        (GET[:-2] + (b"X: " + b"x" * 4_000 + b"\r\n") * (HEAD_BYTES // 4_000 + 1), 431),
        (POST.replace(b"4", b"101"), 413),
        (CHUNKED + b"c9\r\n", 413),
        (CHUNKED + b"32\r\n" + b"x" * 50 + b"\r\n33\r\n", 413),
        (CHUNKED + b"1;" + b"a" * 300, 400),
        (CHUNKED + b"1;aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa\r\nx\r\n" * 30, 413),
        (CHUNKED + b"123456789\r\n", 413),
        (CHUNKED + b"0\r\nX: " + b"y" * 5_000, 431),
    ],
)
def test_an_oversized_request_is_rejected_before_its_end(server, data, status):
    """Each part of a request has a limit."""
    assert rejection(server, data) == status


def test_many_short_trailers_are_rejected(server):
    """Trailers have a total limit, because each costs far more memory than its bytes."""
    server.max_body_bytes = 65_536
    assert rejection(server, CHUNKED + b"0\r\n" + b"a:\r\n" * 2_000) == 431


@pytest.mark.parametrize(
    "line",
    [
        *(b"Content-Length: " + each for each in (b"", b"-1", b"+4", b"1x", b"4,4", b"\xb2")),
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
def test_an_ambiguous_length_is_rejected(server, line):
    """Only a single numeric Content-Length or a single chunked encoding is accepted."""
    assert rejection(server, b"POST / HTTP/1.1\r\nHost: a\r\n" + line + b"\r\n\r\n") == 400


def test_cookies_of_8_kb_are_accepted(server):
    """A login proxy sets them, and nginx passes four such lines by default."""
    cookie = b"Cookie: a=" + b"x" * 8_190 + b"\r\n"
    assert server.ask(GET[:-2] + cookie * 4 + b"\r\n").status == 200


def test_a_length_with_leading_zeros_is_decimal(server):
    """RFC 9110 allows any number of digits."""
    assert server.ask(POST.replace(b"4", b"0" * 40 + b"10") + b"0123456789").body == b"0123456789"


@pytest.mark.parametrize(
    "chunks",
    [
        *(b"zz\r\n", b"-2\r\n{}\r\n", b"+2\r\n", b" 2\r\n", b"2 \r\n", b"0x2\r\n", b"\r\n", b"2\n"),
        *(b"2;;\r\n", b'2;a="\r\n', b"2;a\rb\r\n", b"2\r\nabc\r\n"),
        *(b"0\r\nno field\r\n\r\n", b"0\r\nContent-Length: 4\r\n\r\n", b"0\r\nX: y\r\n z\r\n\r\n"),
        *(b"0\r\nAuthorization: x\r\n\r\n", b"0\r\nConnection: close\r\n\r\n"),
        b"0\r\nX: \x00\r\n\r\n",
    ],
)
def test_malformed_chunks_and_trailers_are_rejected(server, chunks):
    """The application never sees the request."""
    assert rejection(server, CHUNKED + chunks) == 400


@pytest.mark.parametrize("lines", [b"Host: b", b"Content-Type: a/b\r\nContent-Type: c/d"])
def test_a_repeated_singleton_header_is_rejected(server, lines):
    """A proxy might use the other value."""
    assert rejection(server, GET[:-2] + lines + b"\r\n\r\n") == 400


def test_unsupported_versions_and_expectations_are_rejected(server):
    """HTTP/1.0 has no chunked encoding."""
    assert rejection(server, CHUNKED.replace(b"1.1", b"1.0")) == 400
    assert rejection(server, GET.replace(b"1.1", b"2.0")) == 400
    assert rejection(server, POST.replace(b"Host: a", b"Expect: soon")) == 417


def test_the_end_of_a_request_is_never_disputed(server):
    """The parser of gunicorn finds the same body and end in every accepted request."""
    server.max_body_bytes, accepted = LONGEST_BODY, 0
    for seed in range(1_500):
        data = framing(random.Random(seed))
        if (ours := served(server, data)) is not None:
            accepted += 1
            # llhttp allows repeated spaces in the request line (RFC 9112, 3).
            assert ours == parsed(data.replace(b"POST  / ", b"POST /a ")), data
    assert accepted > 50


def test_pieces_change_nothing(server):
    """The verdict does not depend on packet boundaries."""
    server.max_body_bytes = LONGEST_BODY
    for chance in map(random.Random, range(500)):
        data = framing(chance)
        cuts = [chance.randrange(len(data)) for _ in range(chance.randrange(8))]
        whole = served(server, data)
        for pieces in (cuts, list(range(len(data)))):
            assert served(server, data, pieces) == whole, data


def test_tiny_chunks_do_not_stall_other_connections(server):
    """Parsing yields to the event loop, and continues after the client's half-close."""
    server.max_body_bytes = 65_536
    client = server.connect(CHUNKED + b"1\r\nx\r\n" * 20_000 + b"0\r\n\r\n")
    assert client.unread
    assert client.paused
    client.half_close()
    assert [each.body for each in client.responses()] == [b"x" * 20_000]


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


def work(server, data, piece):
    """The bytes touched while `data` arrives in packets of this length."""
    client = server.connect()
    client.protocol._unread, Watched.touched = Watched(), 0
    for at in range(0, len(data), piece):
        client.send(data[at : at + piece])
    assert {each.status for each in client.responses()} == {200}
    return Watched.touched


@pytest.mark.full
@pytest.mark.parametrize("piece", sampled([1_000, 1, 16_384]))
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
        lambda n: GET * (n // 50),
        lambda n: GET[:-2] + (b"X: " + b"y" * (n // 40) + b"\r\n") * 40 + b"\r\n",
        lambda n: b"GET /" + b"x" * (n // 10) + b" HTTP/1.1\r\n\r\n",
    ],
    ids=["one-byte chunks", "extensions", "one chunk", "counted", "pipelined", "headers", "line"],
)
def test_parsing_takes_linear_work(server, request_of, piece):
    """Four times the bytes take about four times the work."""
    server.max_body_bytes = 2**20
    small, large = request_of(10_000), request_of(40_000)
    touched = work(server, large, piece)
    assert touched <= 1.2 * work(server, small, piece) * len(large) / len(small)
    assert touched <= 12 * len(large)
