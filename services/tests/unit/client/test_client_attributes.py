"""The keyword arguments that the SDK takes from the declaration of attributes."""

import pytest

from emporium import Client
from emporium.client._calls import Call


@pytest.mark.parametrize(
    "call",
    [
        lambda client: client.create_item("a", price=1, stock=1, on_sael=None),
        lambda client: client.change("a", on_sael=False),
        lambda client: client.place_order({"a": 1}, on_sale=False),
    ],
)
def test_an_undeclared_attribute_is_an_error_before_any_request(call, monkeypatch):
    """As for any unknown keyword argument."""
    monkeypatch.setattr(Call, "repeat", lambda *_, **__: pytest.fail("a request was sent"))
    with Client(["http://127.0.0.1:1"]) as client, pytest.raises(TypeError, match="'on_sa"):
        call(client)
