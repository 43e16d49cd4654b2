"""Requests whose bodies' ends are said in many ways, plain and odd ones, for the fuzz tests."""

import itertools
import random

from gunicorn.http.errors import ParseException
from gunicorn.http.parser import RequestParser

from emporium.core.ops.config.settings import read
from emporium.http import serve
from tests.support.in_memory.loop_server import Server

LONGEST_BODY = 64
CFG = serve.RoleServer(read({"EMPORIUM_DATA_DIR": "x"}, "catalog")).cfg
CLIENT = ("127.0.0.1", 1)
FOLLOWING = b"GET /next HTTP/1.1\r\nHost: a\r\n\r\n"

_LINES = (
    *(b"POST / HTTP/1.1", b"POST / HTTP/1.0", b"GET / HTTP/1.1", b"post / HTTP/1.1"),
    *(b"POST /%zz?\xff HTTP/1.1", b"POST  / HTTP/1.1", b"CONNECT a:1 HTTP/1.1", b"HEAD / HTTP/1.1"),
)
_NAMES = (
    *(
        b"Content-Length",
        b"content-length",
        b"Content-Length ",
        b"Content_Length",
        b"\tContent-Length",
    ),
    *(b"Transfer-Encoding", b"TRANSFER-ENCODING", b"Transfer-Encoding\x0b", b"Transfer_Encoding"),
    *(b"Expect", b"X", b"Host", b"Connection", b"", b"\xff", b" folded", b"TE", b"Trailer"),
)
_VALUES = (
    *(
        b"0",
        b"4",
        b"5",
        b"+5",
        b"-1",
        b"0x4",
        b"4,4",
        b"4 4",
        b"\xb2",
        b"04",
        b"1" * 40,
        b"5000",
        b"",
    ),
    *(
        b"chunked",
        b"Chunked",
        b"identity",
        b"gzip, chunked",
        b"chunked, chunked",
        b"chunked,",
        b"xchunked",
    ),
    *(b"chunked;q=1", b"100-continue", b"soon", b"close", b"a\x00b", b"a\nb", b"a\rb", b"\t4\t"),
)
_SIZES = (
    b"4",
    b"0",
    b"00",
    b"a",
    b"A",
    b"04",
    b"+4",
    b"-4",
    b"0x4",
    b" 4",
    b"4 ",
    b"",
    b"ffffffffff",
)
_EXTENSIONS = (
    b"",
    b"",
    b"",
    b";a",
    b";a=b",
    b' ; a="b"',
    b";",
    b";;",
    b'="',
    b";a\rb",
    b";\xff",
    b" ",
)
_ENDS = (b"\r\n", b"\r\n", b"\r\n", b"\r\n", b"\n", b"\r", b"", b"\r\r\n")
_TRAILERS = (
    b"",
    b"",
    b"X: y\r\n",
    b"Content-Length: 4\r\n",
    b"bad\r\n",
    b" fold\r\n",
    b"a: b\n",
    b"X_Y: z\r\n",
)


def framing(chance: random.Random) -> bytes:
    """A request, with another one behind it. Often plain, often nearly so."""
    end = b"\r\n" if chance.random() < 0.8 else chance.choice(_ENDS)
    head = [chance.choice((b"", b"", b"", b"\r\n")) + chance.choice(_LINES), b"Host: a"]
    head += [
        chance.choice(_NAMES) + chance.choice((b":", b": ", b" :", b"")) + chance.choice(_VALUES)
        for _ in range(chance.randrange(3))
    ]
    plain = chance.random()
    if plain < 0.5:
        head.append(b"Transfer-Encoding: chunked")
    elif plain < 0.8:
        head.append(b"Content-Length: 4")
    return (
        b"".join(line + (end if chance.random() < 0.2 else b"\r\n") for line in head)
        + b"\r\n"
        + (_chunks(chance) if plain < 0.5 else b"body")
        + FOLLOWING
    )


def _chunks(chance: random.Random) -> bytes:
    made = b""
    for _ in range(chance.randrange(4)):
        size = chance.randrange(1, 9)
        line = b"%x" % size if chance.random() < 0.8 else chance.choice(_SIZES)
        extension = chance.choice(_EXTENSIONS) if chance.random() < 0.4 else b""
        end = b"\r\n" if chance.random() < 0.9 else chance.choice(_ENDS)
        made += line + extension + end + b"x" * size + end
    trailer = chance.choice(_TRAILERS) if chance.random() < 0.4 else b""
    return (
        made
        + chance.choice((b"0", b"0", b"0", b"000", b"0;a", b"0 ", b""))
        + b"\r\n"
        + trailer
        + b"\r\n"
    )


def served(server: Server, data: bytes, cuts: list[int] | None = None) -> tuple[bytes, int] | None:
    """The body and end of the first request, or None if it does not reach the application."""
    client = server.connect()
    server.app.requests.clear()
    for start, end in itertools.pairwise([0, *sorted(cuts or []), len(data)]):
        client.send(data[start:end])
    end = len(data) - client.unread
    client.settle()
    client.abort()
    return (server.app.requests[0][1], end) if server.app.requests else None


def parsed(data: bytes) -> tuple[bytes, int] | None:
    """The same by gunicorn's parser alone; None when it refuses the request."""
    parser = RequestParser(CFG, [data], CLIENT)
    try:
        request = next(parser)
        framed = {"CONTENT-LENGTH", "TRANSFER-ENCODING"} & {name for name, _ in request.headers}
        body = request.body.read() if framed else b""  # else it would read to the very end
    except ParseException, OSError, StopIteration, ValueError:
        return None
    return body, len(data) - len(parser.unreader.take_buffered())
