"""The books of the two bookstore designs, which scenarios 1 to 8 buy and expect in their logs."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Final

from emporium.client.http_client import Client, ReadItem
from emporium.contracts.activity import InitialItem
from emporium.editions.files import parse_items
from emporium.lab.scenarios.items import SEED_ITEMS

TOPICS: Final = ("distributed systems", "graduate school")
"""The topics that scenario 1 searches."""


@dataclass(frozen=True, slots=True)
class Shelf:
    """The books with which a design starts."""

    books: tuple[InitialItem, ...]
    golden: str = ""  # the suffix of its golden logs for the scenarios that read every book

    def changed(self, found: Mapping[str, ReadItem], items: Iterable[str]) -> str:
        """Describe the first of these `items` that is not in its initial state, if any."""
        for book in (each for each in self.books if each.item in items):
            now = found[book.item]
            if now.stock != book.stock:
                return f"book {book.item} has a stock of {now.stock} instead of {book.stock}"
            if not now.on_sale:
                return f"book {book.item} is not on sale"
        return ""


SEVEN: Final = Shelf(tuple(parse_items(SEED_ITEMS)))
FOUR: Final = Shelf(tuple(replace(book, stock=3) for book in SEVEN.books[:4]), "-four-books")
ALL: Final = tuple(book.item for book in SEVEN.books)


def read_books(store: Client) -> dict[str, ReadItem]:
    """Read the items that scenarios 1 to 8 would see, bypassing the cache. Raises StoreError."""
    topics = dict.fromkeys(book.topic for book in SEVEN.books)
    found = (book for topic in topics for book in store.items(topic, read="primary"))
    return {book.item: book for book in found if book.topic in TOPICS or book.item in ALL}


def shelf_of(found: Mapping[str, ReadItem]) -> Shelf | None:
    """The design that has exactly these books, whatever their stock."""
    for shelf in (SEVEN, FOUR):
        if _described(shelf.books) == _described(found.values()):
            return shelf
    return None


def _described(books: Iterable[InitialItem | ReadItem]) -> set[tuple[str, str, str, int]]:
    return {(book.item, book.title, book.topic, book.price) for book in books}
