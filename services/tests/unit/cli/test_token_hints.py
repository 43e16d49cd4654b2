"""Commands choose their advice by a response's status, whatever its message says."""

import pytest

from emporium.core.http.web.documents import problem_document
from tests.support.fakes.gateway import gateway, respond

CLUSTER = {"edition": "shop", "price_decimals": 2}


@pytest.mark.parametrize(
    "command",
    ["items", "orders", "orders 1", "restock mug 1", "buy mug", f"buy mug --key {'k' * 20}"],
)
@pytest.mark.parametrize(
    ("status", "slug", "detail"),
    [(401, "unauthorized", "sign in first"), (400, "bad-request", "no item is named token")],
)
def test_only_status_401_asks_for_a_token(run, command, status, slug, detail):
    """The message may lack the word, or quote it from the user's input."""
    rejection = respond(status, problem_document(status, slug, "", detail, definite=True))

    def store(request):
        return (respond(200, CLUSTER) if request.path == "/v1/cluster" else rejection)(request)

    with gateway(store) as address:
        shown = run(*command.split(), "--url", f"http://{address}", code=1).err
    assert detail in shown
    assert ("--token-file" in shown) == (status == 401)
