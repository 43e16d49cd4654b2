"""What clients may do that don't take their answers, say half of it or nonsense, or are many."""

import contextlib
import http.client
import json
import socket
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from pathlib import Path

import pytest

from tests.integration.roles.test_serve import Served, served
from tests.support.waiting import eventually

POST = b"POST /echo HTTP/1.1\r\nHost: a\r\n"
MALFORMED = {
    "identity": POST + b"Content-Length: 5000\r\nTransfer-Encoding: identity\r\n\r\n0\r\n\r\n",
    "two lengths": POST + b"Content-Length: 5000\r\nContent-Length: 5\r\n\r\nhello",
    "both": POST + b"Content-Length: 5000\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
    "stacked": POST + b"Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n",
    "size": POST + b"Transfer-Encoding: chunked\r\n\r\n-2\r\n{}\r\n0\r\n\r\n",
    "extension": POST + b"Transfer-Encoding: chunked\r\n\r\n2;;\r\n{}\r\n0\r\n\r\n",
    "trailer": POST + b"Transfer-Encoding: chunked\r\n\r\n0\r\nno trailer\r\n\r\n",
    "bare LF": b"GET /pid HTTP/1.1\nHost: a\n\n",
    "no version": b"GET /pid\r\n\r\n",
    "folded": b"GET /pid HTTP/1.1\r\nHost: a\r\n folded\r\n\r\n",
    "a NUL": b"GET /pid HTTP/1.1\r\nHost: a\x00\r\n\r\n",
}


@pytest.fixture(scope="module")
def replica(tmp_path_factory):
    """A stub role for the tests that do not change its state."""
    with served(tmp_path_factory.mktemp("role"), "catalog", SCRIPT_NAME="/nope") as role:
        role.worker()
        yield role


@contextmanager
def clients(
    replica: Served, count: int, said: bytes, buffer: int = 0
) -> Iterator[list[socket.socket]]:
    """So many that have said the same, and read nothing yet."""
    with contextlib.ExitStack() as stack:
        made = []
        for _ in range(count):
            connection = stack.enter_context(socket.socket())
            if buffer:
                connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, buffer)
            connection.settimeout(10)
            connection.connect(("127.0.0.1", replica.port))
            connection.sendall(said)
            made.append(connection)
        yield made


def are_answered(replica: Served, times: int = 5) -> bool:
    """Whether others are, each on a connection of its own."""
    for _ in range(times):
        with closing(replica.connect()) as good:
            good.request("GET", "/pid")
            assert good.getresponse().status == 200
    return True


def answer_on(connection: socket.socket) -> tuple[int, dict[str, object], bool]:
    """Status and document of the one answer, and whether the connection was ended after it."""
    response = http.client.HTTPResponse(connection)
    response.begin()
    document = json.loads(response.read())
    return response.status, document, connection.recv(1) == b""


def test_who_does_not_read_holds_no_thread(tmp_path: Path) -> None:
    """Many more of them than threads, with small buffers and a pipeline of requests for a big
    answer; the next request of each isn't begun before the last answer is taken."""
    pipeline = b"GET /big HTTP/1.1\r\nHost: a\r\n\r\n" * 50
    with served(tmp_path, "catalog") as replica:
        replica.worker()
        with clients(replica, 12, pipeline, 2_048) as slow:
            assert are_answered(replica)
            eventually(lambda: replica.get("/begun") == "12", "one answer begun for each")
            assert are_answered(replica)
            assert replica.get("/begun") == "12"
            for connection in slow[:2]:  # who reads after all gets it, and then the next
                response = http.client.HTTPResponse(connection)
                response.begin()
                assert len(response.read()) == 2_000_000
            eventually(lambda: replica.get("/begun") == "14", "the next of those who have read")


def test_an_answer_that_is_not_taken_in_time_ends_its_connection(tmp_path: Path) -> None:
    """Its memory is wanted back."""
    with served(tmp_path, "catalog", STUB_TAKING_MS="300") as replica:
        replica.worker()
        with clients(replica, 1, b"GET /big HTTP/1.1\r\nHost: a\r\n\r\n", 2_048) as (slow,):
            eventually(lambda: replica.logged("client did not read the response"), "its end")
            read = 0
            with contextlib.suppress(ConnectionError):
                while data := slow.recv(65_536):
                    read += len(data)
            assert read < 2_000_000


@pytest.mark.parametrize("said", MALFORMED.values(), ids=MALFORMED)
def test_what_is_malformed_is_refused_and_holds_nothing(replica: Served, said: bytes) -> None:
    """Neither a thread nor the poller, though the client stays; and it surely did nothing."""
    with clients(replica, 20, said) as bad:
        assert are_answered(replica, 3)
        for connection in bad:
            status, document, ended = answer_on(connection)
            assert (status, document["definite"], ended) == (400, True, True)


def test_an_excessive_body_is_refused_before_it_is_sent(tmp_path: Path) -> None:
    """By its length, or as soon as its chunks are too long."""
    with served(tmp_path, "catalog", EMPORIUM_MAX_BODY_BYTES="1000") as replica:
        replica.worker()
        chunk = b"%x\r\n" % 600 + b"x" * 600 + b"\r\n"
        for framing in (
            b"Content-Length: 1001\r\n\r\n",
            b"Content-Length: 1001\r\nExpect: 100-continue\r\n\r\n",
            b"Transfer-Encoding: chunked\r\n\r\n" + chunk + b"%x\r\n" % 600,
        ):
            with clients(replica, 1, POST + framing) as (bad,):
                status, document, ended = answer_on(bad)
                assert (status, document["definite"], ended) == (413, True, True)


def test_tiny_chunks_are_a_body_like_any_other(replica: Served) -> None:
    """Up to the limit of a body."""
    chunks = b"1\r\nx\r\n" * 65_536 + b"0\r\n\r\n"
    with clients(replica, 1, POST + b"Transfer-Encoding: chunked\r\n\r\n" + chunks) as (tiny,):
        response = http.client.HTTPResponse(tiny)
        response.begin()
        assert response.read() == b"x" * 65_536


def test_headers_of_forwarders_change_nothing(replica: Served) -> None:
    """Not even from loopback; nor does SCRIPT_NAME in the fixture's environment."""
    names = ("SCRIPT_NAME", "Script-Name", "PATH_INFO", "X-Forwarded-Proto", "X-Forwarded-Ssl")
    pid = replica.worker()
    for name in names:
        with closing(replica.connect()) as good:
            good.request("GET", "/pid", headers={name: "/nope"})
            answer = good.getresponse()
            assert (answer.status, answer.read()) == (200, str(pid).encode())


def test_what_fails_outside_of_the_application_is_not_definite(replica: Served) -> None:
    """It may have done something; the connection ends."""
    with clients(replica, 1, b"GET /fail HTTP/1.1\r\nHost: a\r\n\r\n") as (bad,):
        status, document, ended = answer_on(bad)
        assert (status, document["definite"], ended) == (500, False, True)


def ask_for_place(replica: Served) -> int:
    """The status of a request that needs a place."""
    with closing(http.client.HTTPConnection("127.0.0.1", replica.port, timeout=20)) as connection:
        connection.request("GET", "/place")
        return connection.getresponse().status


def test_requests_wait_for_a_place_without_a_thread(tmp_path: Path) -> None:
    """Two places, four threads: thirty wait, others are answered, and in the end all are."""
    with (
        served(tmp_path, "catalog", EMPORIUM_REQUEST_TIMEOUT_MS="60000") as replica,
        ThreadPoolExecutor(30) as pool,
    ):
        replica.worker()
        waiting = [pool.submit(ask_for_place, replica) for _ in range(30)]
        assert are_answered(replica)
        assert not any(each.done() for each in waiting)
        replica.get("/open")
        assert {each.result() for each in waiting} == {200}


def test_a_request_waits_for_half_of_its_time(tmp_path: Path) -> None:
    """Then it is refused: nothing was done."""
    with (
        served(tmp_path, "catalog", EMPORIUM_REQUEST_TIMEOUT_MS="1000") as replica,
        ThreadPoolExecutor(5) as pool,
    ):
        replica.worker()
        waiting = [pool.submit(ask_for_place, replica) for _ in range(5)]
        eventually(lambda: sum(each.done() for each in waiting) == 3, "three refusals")
        replica.get("/open")
        assert sorted(each.result() for each in waiting) == [200, 200, 503, 503, 503]
