"""How the worker shares its event loop between requests, and what it does after a pause."""

from emporium.core.http.overload.lanes import COST_BUDGET
from emporium.core.http.server.dispatcher import LARGE_BODY_BYTES, PROMPT_REJECTIONS
from emporium.core.http.web.loop_routes import LOOP_ROUTES
from emporium.core.http.web.replies import Reply
from tests.support.in_memory.loop_server import Server

GET = b"GET / HTTP/1.1\r\n\r\n"


def post(body=b""):
    """A request with a body."""
    return b"POST / HTTP/1.1\r\nContent-Length: %d\r\n\r\n%b" % (len(body), body)


class Routes:
    """An application that answers on the event loop, and records the order of its requests."""

    def __init__(self, status=200, headers=()):
        self.extensions, self.served = {LOOP_ROUTES: self}, []
        self.status, self.headers = status, headers

    def line_for(self, _environ):
        return None

    async def respond(self, environ):
        self.served.append(environ["wsgi.input"].getvalue())
        return Reply(self.status, list(self.headers), b"")


def test_an_order_overtakes_a_backlog_of_reads_and_large_bodies():
    """All of them are served."""
    with Server(Routes()) as server:
        for request in [GET] * 10 * COST_BUDGET + [post(b"x" * 4 * LARGE_BODY_BYTES)] * 5:
            server.connect(request)
        server.connect(post(b"order"))
        server.until(lambda: len(server.app.served) == 10 * COST_BUDGET + 6)
        assert server.app.served.index(b"order") < 3 * COST_BUDGET


def test_writes_start_in_the_order_of_their_arrival():
    """Also across iterations of the loop."""
    bodies = [b"%d" % number for number in range(3 * COST_BUDGET)]
    with Server(Routes()) as server:
        for body in bodies:
            server.connect(post(body))
        server.until(lambda: len(server.app.served) == len(bodies))
        assert server.app.served == bodies


def test_a_request_that_has_waited_too_long_for_its_lane_is_not_started():
    """Its rejection is definite."""
    with Server(Routes()) as server:
        *_, last = [server.connect(post()) for _ in range(COST_BUDGET + 1)]
        server.clock.advance(60_001)
        (response,) = last.responses()
        assert (response.status, response.json["definite"]) == (503, True)
        assert len(server.app.served) == COST_BUDGET


def test_clients_that_ignore_retry_after_cannot_spin():
    """Only a few rejections per second are sent at once."""
    with Server(Routes(503, [("Retry-After", "1")])) as server:
        clients = [server.connect(post()) for _ in range(2 * PROMPT_REJECTIONS)]
        server.until(lambda: len(server.app.served) == len(clients))
        assert sum(bool(each.output) for each in clients) == PROMPT_REJECTIONS
        assert [each.status for each in clients[-1].responses()] == [503]


def test_input_from_before_a_long_pause_is_not_served():
    """Its key may have been rejected and forgotten meanwhile."""
    with Server(Routes()) as server:
        stalls = []
        server.dispatcher.on_stall = [lambda: stalls.append(True)]
        server.dispatcher.tick()
        client = server.connect()
        server.clock.advance(11_000)
        client.send(post(b"old") + post(b"old"))
        assert [each.status for each in client.responses()] == [503]
        assert server.ask(post(b"new")).status == 200
        assert (server.app.served, stalls) == ([b"new"], [True])


def test_a_header_with_a_line_break_is_not_sent():
    """It would split the response."""
    with Server(Routes(200, [("Location", "/a\r\nSet-Cookie: b")])) as server:
        response = server.ask(GET)
        assert response.status == 500
        assert "Set-Cookie" not in response.headers
