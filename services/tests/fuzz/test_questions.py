"""Questions that nobody would ask, at the application of every role: never a 5xx, always JSON, and
a refusal is definite. A fixed budget; `make fuzz` asks real processes."""

from __future__ import annotations

import io
import json
import random
from typing import Any

import pytest
from flask import Flask
from gunicorn.http.wsgi import create

from emporium.http.malformed import parse_head
from emporium.http.request_buffer import BufferState, RequestBuffer, RequestRefused
from tests.fuzz.questions import question
from tests.support.framings import CFG, CLIENT
from tests.support.frontend import TOKEN, make_frontend
from tests.unit.cache import test_cache_routes as test_cache
from tests.unit.catalog import test_catalog_routes as test_catalog
from tests.unit.order import test_order_routes as test_order

QUESTIONS = 1_500
APPS = {
    "frontend": lambda: make_frontend().client.application,
    "catalog": lambda: test_catalog.make()[0].application,
    "order": lambda: test_order.make()[0].application,
    "cache": lambda: test_cache.Cache().client.application,
}


def ask(app: Flask, asked: bytes, *, operator: bool) -> tuple[int, bytes]:
    """Status and body, as gunicorn would hand the request on; 0 when it isn't whole."""
    request_buffer = RequestBuffer(lambda head: parse_head(CFG, CLIENT, head), 65_536)
    request_buffer.data += asked
    try:
        if request_buffer.look() is not BufferState.WHOLE:
            return 0, b""
    except RequestRefused as refused:
        return refused.status, b""
    request: Any = request_buffer.head
    request.body = io.BytesIO(request_buffer.body)
    request._expected_100_continue = False
    environ = create(request, None, CLIENT, ("127.0.0.1", 80), CFG)[1]
    if operator:
        environ["HTTP_AUTHORIZATION"] = f"Bearer {TOKEN}"
    told: list[int] = []

    def start(line: str, headers: list[tuple[str, str]], *_rest: object) -> Any:
        told.append(int(line[:3]))
        for name, value in headers:
            assert f"{name}{value}".encode("latin-1").isascii()

    body = b"".join(app.wsgi_app(environ, start))
    return told[-1], body


@pytest.mark.parametrize("role", APPS)
def test_no_question_breaks_a_role(role: str) -> None:
    """As a stranger and as an operator."""
    app = APPS[role]()
    for number in range(QUESTIONS):
        chance = random.Random(f"{role}/{number}")
        asked = question(chance, role)
        status, body = ask(app, asked, operator=chance.random() < 0.5)
        assert status < 500, (number, asked, body)
        if status >= 400 and body:
            assert json.loads(body)["definite"] is True, (number, asked, body)
