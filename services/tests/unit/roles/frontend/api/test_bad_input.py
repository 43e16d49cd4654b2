"""Invalid bodies and headers: each role answers a definite 4xx."""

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
def test_a_malformed_order_or_item_edit_body_returns_a_definite_400(body: bytes) -> None:
    """A definite error guarantees that the request had no effect."""
    client = make_frontend().client
    for path, method, headers in (("/v1/orders", "POST", KEY), ("/v1/items/1", "PATCH", OPERATOR)):
        answer = client.open(path, method=method, data=body, headers={**JSON, **headers})
        assert answer.status_code == 400
        assert answer.get_json()["definite"] is True


def test_a_lone_surrogate_in_a_field_name_stays_escaped_in_the_error() -> None:
    client = make_frontend().client
    answer = client.post("/v1/orders", data=b'{"\\ud800":1}', headers={**JSON, **KEY})
    assert b'"field":"\\ud800"' in answer.get_data()


def test_a_gzip_encoded_body_returns_a_definite_415() -> None:
    headers = {**JSON, **KEY, "Content-Encoding": "gzip"}
    answer = make_frontend().client.post("/v1/orders", data=b"\x1f\x8b", headers=headers)
    assert answer.status_code == 415
    assert answer.get_json()["definite"] is True
