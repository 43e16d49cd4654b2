"""`X-Forwarded-Prefix` puts a proxy's sub-path into links; `tests/browser` uses a real nginx."""

import pytest

from tests.support.in_memory.frontend import Frontend

IGNORED = ("", "/", "shop", "//other.example", "/\\other.example", "http://other.example", "/a>, <")


@pytest.mark.parametrize(
    ("header", "prefix"), [("/shop", "/shop"), ("/a/b/", "/a/b"), *((each, "") for each in IGNORED)]
)
def test_links_use_the_forwarded_prefix_only_if_it_is_a_plain_absolute_path(
    shop: Frontend, header: str, prefix: str
) -> None:
    headers = {"X-Forwarded-Prefix": header, "Idempotency-Key": "k" * 16}
    order = shop.client.post("/v1/orders", json={"item": "1", "quantity": 1}, headers=headers)
    assert order.headers["Location"] == f"{prefix}/v1/orders/1"
    items = shop.client.get("/v1/items?limit=1", headers=headers)
    assert items.headers["Link"].startswith(f"<{prefix}/v1/items?")
    description = shop.client.get("/v1/openapi.json", headers=headers).get_json()
    assert description.get("servers") == ([{"url": prefix}] if prefix else None)
