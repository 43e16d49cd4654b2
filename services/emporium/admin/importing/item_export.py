"""Reads the editable export from a running store."""

from collections.abc import Iterator

from emporium.admin.items.responses import require_field
from emporium.client._paths import path_to
from emporium.client.http_client import Client, StoreError


def exported_pages(client: Client) -> Iterator[tuple[str, int]]:
    """Yield the CSV text of the item export page by page, each with its number of items. Raises
    StoreError."""
    after = None
    while True:
        page = client.get(path_to("/v1/item-export", after=after))
        require_field(page, "csv", "cannot export the items")
        yield page["csv"], page["count"]
        if not page["next"]:
            return
        former, after = after, page["next"]
        if after == former:
            raise StoreError("/v1/item-export: received the same page twice")
