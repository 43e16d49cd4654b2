"""Questions that nobody would ask, at the application of every role: never a 5xx, always JSON, and
a refusal is definite. A fixed budget; `make fuzz` asks real processes."""

import random
import re

import pytest

from tests.fuzz.questions import question
from tests.support.in_memory.frontend import TOKEN, make_frontend
from tests.support.in_memory.loop_server import Server
from tests.support.sampling import sampled
from tests.unit.roles.cache import test_cache_routes as test_cache
from tests.unit.roles.catalog import test_catalog_routes as test_catalog
from tests.unit.roles.order import test_order_routes as test_order

APPS = {
    "frontend": lambda: make_frontend().client.application,
    "catalog": lambda: test_catalog.make()[0].application,
    "order": lambda: test_order.make()[0].application,
    "cache": lambda: test_cache.Cache().client.application,
}


def as_operator(asked: bytes) -> bytes:
    """The request with the operator's token instead of its own."""
    line, end, rest = re.sub(rb"Authorization: .*\n", b"", asked).partition(b" HTTP/1.1\r\n")
    return line + end + (f"Authorization: Bearer {TOKEN}\r\n".encode() if end else b"") + rest


@pytest.mark.parametrize("questions", sampled([250, 1_500]))
@pytest.mark.parametrize("role", APPS)
def test_no_question_breaks_a_role(role: str, questions: int) -> None:
    """As a stranger and as an operator."""
    with Server(APPS[role]()) as server:
        for number in range(questions):
            chance = random.Random(f"{role}/{number}")
            asked = question(chance, role)
            response = server.ask(as_operator(asked) if chance.random() < 0.5 else asked)
            if response is None:
                continue
            assert response.status < 500, (number, asked, response)
            assert all(f"{name}{value}".isascii() for name, value in response.headers.items())
            if response.status >= 400 and response.body:
                assert response.json["definite"] is True, (number, asked, response)
