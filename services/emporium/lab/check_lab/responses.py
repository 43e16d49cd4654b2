"""Interprets a store's response, in any of the formats that students use."""

import json
import re
from collections import deque
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass
from http import HTTPStatus
from typing import Any, Final

from emporium.client.orders import BUY, READ, SELL
from emporium.lab.check_lab.lab_file import Api
from emporium.lab.check_lab.transport import Reply
from emporium.lab.checkers.history import OK, REFUSED, UNKNOWN

ORDER: Final = "order"
"""The kind of request that looks up an order."""
ERROR: Final = "error"
"""The outcome of a response whose body reports an error with code 500. Some stores use that code
for rejections and others for failures. The response therefore counts as a valid rejection, but the
purchase may have taken effect."""
UNCLEAR: Final = "unclear"
"""The outcome of a response that was not understood."""

_STOCK: Final = ("quantity", "stock", "qty", "count", "in_stock")
_NUMBER: Final = ("order_number", "transaction_number", "order_no", "order_id", "number")
_ITEM: Final = ("name", "stock_name", "product_name", "toy_name", "item", "item_number")
_ACCEPTED: Final = re.compile(r"success|succeed|bought|^ok$", re.IGNORECASE)
_REJECTED: Final = re.compile(
    r"fail|unsuccess|out.of.stock|sold.out|insufficient|invalid|no such"
    r"|(not|n't) (be )?(found|enough|exist|available|in stock|bought|succe)",
    re.IGNORECASE,
)
_LABELLED: Final = re.compile(
    r"(\b\w{1,40}(?: \w{1,40})?)['\"]? ?[:=] *['\"]?((?:[^\n,;'\"<{}]|,(?=\d{3}))+)"
)


@dataclass(frozen=True, slots=True)
class Meaning:
    """An interpreted response: its outcome, such as OK or REFUSED, and the data of a success."""

    outcome: str
    number: str = ""  # a purchase's order number; empty if the store has none
    quantity: int = 0  # the stock of an item, or the units of an order
    names: tuple[str, ...] = ()  # the fields that may be an order's item name, in lowercase
    numbers: tuple[int, ...] = ()  # the fields that may be an order's number
    side: str = ""  # BUY or SELL, if the order states it


def _key(name: str) -> str:
    return re.sub(r"[\W_]", "", name.rpartition(".")[2]).casefold()


def integer(value: object) -> int | None:
    """Parse a value such as 12, "1,200" or "12.0" as an integer. Returns None if it is not one."""
    found = re.fullmatch(r"(-?[0-9]{1,30}(,[0-9]{3}){0,9})(\.0*)?", str(value).strip())
    return int(found[1].replace(",", "")) if found else None


class _Body:
    """A parsed response body. Its fields are the JSON keys at any depth, where the outermost
    duplicate wins, or the `name: value` pairs of a plain text."""

    def __init__(self, text: str) -> None:
        self.value: Any = text
        with suppress(ValueError, RecursionError):
            # Decode repeatedly, because a frontend may wrap its backend's JSON in a JSON string.
            while isinstance(self.value, str):
                self.value = json.loads(self.value)
        self._fields: dict[str, Any] = {}
        queue = deque(
            [dict(_LABELLED.findall(self.value)) if isinstance(self.value, str) else self.value]
        )
        while queue:
            value = queue.popleft()
            if isinstance(value, dict):
                for name, inner in value.items():
                    self._fields.setdefault(_key(name), inner)
                queue.extend(value.values())
            elif isinstance(value, list) and len(value) == 1:
                # Longer lists are skipped, because it is unknown which element is meant.
                queue.extend(value)

    def field(self, setting: str, usual: Iterable[str] = ()) -> Any:
        """The value of the field named `setting` or, if `setting` is empty, of the first field that
        has one of the `usual` names. None if there is no such field."""
        found = (self._fields.get(_key(name)) for name in ([setting] if setting else usual))
        return next((each for each in found if each is not None), None)

    def phrases(self) -> set[str]:
        """The outcomes (OK, REFUSED) that phrases such as "sold out" in the body suggest. Only
        values are searched, and not field names."""
        values = [self.value] if isinstance(self.value, str) else self._fields.values()
        texts = [each for each in values if isinstance(each, str)]
        accepted = {OK for each in texts if _ACCEPTED.search(_REJECTED.sub("", each))}
        return accepted | {REFUSED for each in texts if _REJECTED.search(each)}

    def flag(self) -> bool | None:
        """Return the body's Boolean success indicator, such as a `success` field, or None."""
        for name, value in {"": self.value, **self._fields}.items():
            word = str(value).strip().casefold()
            if _ACCEPTED.search(name) and not _REJECTED.search(name):
                word = {"1": "true", "0": "false", "yes": "true", "no": "false"}.get(word, word)
            elif name not in ("", "status", "result"):
                continue
            if word in ("true", "false"):
                return word == "true"
        return None


def interpret(api: Api, kind: str, reply: Reply) -> Meaning:
    """Extract the outcome and data of a response. `kind` is READ, BUY, SELL or ORDER."""
    body = _Body(reply.text)
    error = body.field("error")
    # Some stores include an error object with empty fields in a successful response.
    if isinstance(error, dict) and not any(error.values()):
        error = None
    status = max(reply.status, min(integer(body.field("code")) or 0, 500) if error else 0)
    rejected = _has(reply.text, api.rejected)
    if reply.status in (0, HTTPStatus.REQUEST_TIMEOUT, HTTPStatus.TOO_MANY_REQUESTS):
        return Meaning(UNKNOWN)
    if status >= HTTPStatus.INTERNAL_SERVER_ERROR:
        reported = error and status == HTTPStatus.INTERNAL_SERVER_ERROR
        return Meaning(ERROR if reported or rejected else UNKNOWN)
    if status >= HTTPStatus.BAD_REQUEST or error or rejected or body.flag() is False:
        return Meaning(REFUSED)
    if status >= HTTPStatus.MULTIPLE_CHOICES:
        return Meaning(UNCLEAR)
    if found := _content(api, kind, body, reply.text):
        return found
    empty = kind in (READ, ORDER) and body.value in ({}, [], None)
    return Meaning(REFUSED if empty or body.phrases() == {REFUSED} else UNCLEAR)


def _has(text: str, phrases: Iterable[str]) -> bool:
    return any(each.casefold() in text.casefold() for each in phrases)


def _content(api: Api, kind: str, body: _Body, text: str) -> Meaning | None:
    if kind == READ:
        stock = integer(body.field(api.stock_field, _STOCK))
        return None if stock is None else Meaning(OK, quantity=stock)
    if kind == ORDER:
        found = (body.field(api.item_field or each) for each in _ITEM)
        names = tuple(str(each).strip().casefold() for each in found if each is not None)
        quantity = integer(body.field(api.quantity_field, _STOCK))
        sides = {str(api.types[0]).casefold(): BUY, str(api.types[1]).casefold(): SELL}
        side = sides.get(str(body.field("", ("type", "trade_type"))).casefold(), "")
        if not names or quantity is None:
            return None
        fields = [each for each in (api.number_field, *_NUMBER) if each != api.quantity_field]
        numbers = tuple(n for each in fields if (n := integer(body.field(each))) is not None)
        return Meaning(OK, quantity=abs(quantity), names=names, numbers=numbers, side=side)
    if not api.numbered:
        if api.accepted:
            return Meaning(OK) if _has(text, api.accepted) else None
        if REFUSED in body.phrases():
            return None
        numbered = integer(body.field("", _NUMBER))
        if numbered is not None:
            return Meaning(OK if numbered >= api.first_order else REFUSED)
        return Meaning(OK) if body.flag() or OK in body.phrases() else None
    value = body.field(api.number_field, _NUMBER)
    if (number := integer(body.value if value is None else value)) is not None:
        shown = value.strip() if isinstance(value, str) else str(number)  # keeps leading zeros
        return Meaning(OK, shown) if number >= api.first_order else Meaning(REFUSED)
    is_id = isinstance(value, str) and re.fullmatch(r"(?=.*\d)[\w-]{1,64}", value)
    return Meaning(OK, value) if is_id else None
