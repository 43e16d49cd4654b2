"""Invalid bodies and headers: each role answers a definite 4xx."""

from __future__ import annotations

import pytest

from tests.support.in_memory.frontend import OPERATOR, make_frontend

KEY = {"Idempotency-Key": "k" * 16}
JSON = {"Content-Type": "application/json"}


@pytest.mark.parametrize(
    "body",
    [
        *(b'{"\\ud800":1}', b'{"item":"\\udfff","quantity":1}', b'{"item":"1","quantity":1e400}'),
        *(b'{"item":"1","quantity":NaN}', b'{"item":"1","quantity":-Infinity}', b"[" * 2_000),
        *(b'{"item":"1","quantity":' + b"9" * 1_900 + b"}", b'{"item":"1","item":"1"}', b"\xff"),
        *('{"item":"1","quantity":1}'.encode(each) for each in ("utf-16", "utf-32", "utf-16-be")),
        *(b'{"item":"\xed\xa0\x80","quantity":1}', b"\x00", b"", b"null", b'"x"', b"{}x"),
        *(b'{"\\ud800":1,"\\ud800":2}', b'{"item":{"a":[]},"quantity":1}'),
    ],
)
def test_no_body_breaks_a_route(body: bytes) -> None:
    """With a problem document that says that nothing was done."""
    client = make_frontend().client
    for path, method, headers in (("/v1/orders", "POST", KEY), ("/v1/items/1", "PATCH", OPERATOR)):
        answer = client.open(path, method=method, data=body, headers={**JSON, **headers})
        assert answer.status_code == 400
        assert answer.get_json()["definite"] is True


def test_the_name_of_a_field_comes_back_as_it_was_said() -> None:
    """Half a surrogate as the escape that it was."""
    client = make_frontend().client
    answer = client.post("/v1/orders", data=b'{"\\ud800":1}', headers={**JSON, **KEY})
    assert b'"field":"\\ud800"' in answer.get_data()


def test_a_compressed_body_is_not_for_us() -> None:
    """415, not a guess."""
    headers = {**JSON, **KEY, "Content-Encoding": "gzip"}
    answer = make_frontend().client.post("/v1/orders", data=b"\x1f\x8b", headers=headers)
    assert answer.status_code == 415
    assert answer.get_json()["definite"] is True
