"""The methods of both clients, and the decorators that make them blocking or awaitable."""

import inspect
from annotationlib import Format
from collections.abc import Callable, Coroutine, Iterable, Mapping
from dataclasses import replace
from functools import partial, update_wrapper
from http import HTTPStatus
from typing import Any, Concatenate, Literal, Unpack, cast
from uuid import UUID

import msgspec

from emporium.client import outcomes, responses
from emporium.client._attribute_fields import keywords, sent
from emporium.client._calls import LOGGER, Call
from emporium.client._keys import key_text, rejection
from emporium.client._paths import path_to
from emporium.client._redaction import without_keys
from emporium.client._types import CartKeywords, EditKeywords, ItemKeywords, Reason
from emporium.client.catalog import Availability, ReadItem, item_from, request_change, request_item
from emporium.client.errors import (
    CursorInvalidError,
    ItemNotFoundError,
    NoAnswerError,
    RejectedError,
    StoreError,
)
from emporium.client.feed import EventPage, event_from
from emporium.client.orders import (
    BUY,
    CANCELLED,
    CONFIRMED,
    Cart,
    Order,
    order_from,
    request_lines,
)
from emporium.client.outcomes import (
    REASONS,
    OrderOutcome,
    PurchaseOutcome,
    Refused,
    Unknown,
)
from emporium.client.responses import KEY_HEADER, HttpAnswer
from emporium.core.contracts.rules.attributes import (
    CART_ATTRIBUTES,
    EDIT_ATTRIBUTES,
    ITEM_ATTRIBUTES,
)
from emporium.core.ops.random_ids import new_request_id

ReadLevel = Literal["linearizable", "primary", "local"]
"""The consistency of a read. See "Read levels" in docs/reference/http.md."""


Judge = Callable[[HttpAnswer, str], PurchaseOutcome | None]
"""Maps a response and an idempotency key to the purchase's outcome, or to None for a retry."""
MAX_PAGE_ITEMS = 1_000
_MAX_NAMED_ITEMS = 25
_PURCHASES, _ITEM_WRITES = "/v1/purchases/{}", "/v1/item-writes/{}"
_INVALID_CONTENT = (HTTPStatus.BAD_REQUEST, HTTPStatus.REQUEST_ENTITY_TOO_LARGE)


class Operations(Call):
    """The client's operations as coroutines. Each instance serves one call."""

    generated_key = ""

    def _key(self, request_id: str | UUID | None) -> str:
        self.generated_key = new_request_id() if request_id is None else ""
        return self.generated_key or key_text(request_id)

    # --- purchases ---

    async def buy(
        self,
        item: str,
        quantity: int = 1,
        side: str = BUY,
        request_id: str | UUID | None = None,
        deadline_s: float | None = None,
    ) -> PurchaseOutcome:
        """Buy one item, or sell it with `side="sell"`. Keys and retries work as in
        `place_order`."""
        body = {"item": item, "quantity": quantity, "side": side}
        judge = partial(outcomes.of_purchase, body)
        return await self.buy_at("POST", "/v1/orders", body, judge, request_id, deadline_s)

    async def place_order(
        self,
        lines: Cart,
        customer: str = "",
        hold_seconds: int | None = None,
        request_id: str | UUID | None = None,
        deadline_s: float | None = None,
        **attributes: Unpack[CartKeywords],
    ) -> OrderOutcome:
        """Buy all lines or none, or hold them for `hold_seconds`. `lines` is a dict of quantities,
        such as `{"ticket": 2}`, or a list of `Line`.

        `request_id` is the idempotency key of all attempts: a `UUID`, or 16 to 128 characters from
        `A-Z a-z 0-9 . _ : -`. Any other key gives `malformed`. By default the client generates it,
        and the outcome contains it. A retry returns the order in its current state, which may be
        `expired` or `cancelled`.

        `reference` is your own id for the order. It is stored forever, so it must be opaque. A
        replacement keeps it unless it sets another.

        `replaces=NUMBER` cancels that order in the same step, and needs the sell token. A
        replacement has these options:

        - `replaces_request_id` is the replaced order's key, which the sell token must send. A wrong
          key gives `unknown_order`.
        - `require_on_sale=True` checks `on_sale` for the lines that the new order keeps. The store
          always does so if the replaced hold has expired.
        - `keep_deadline=True` requires the replaced hold to be open, and does not extend it."""
        # Omit only the empty string. Another falsy value, such as 0, is sent so that the store
        # rejects it instead of placing an anonymous order.
        named = None if customer == "" else customer
        body = _given(lines=request_lines(lines), customer=named, hold_seconds=hold_seconds)
        if (replaced := attributes.get("replaces_request_id")) is not None:
            if (refused := rejection(replaced, "replaces_request_id")) is not None:
                return replace(refused, request_id=key_text(request_id))
            attributes["replaces_request_id"] = key_text(replaced)
        body |= sent(keywords(attributes, CART_ATTRIBUTES), CART_ATTRIBUTES)
        judge, key = partial(outcomes.of_cart, body), self._key(request_id)
        return await self._decide(
            "POST", "/v1/orders", body, judge, key, deadline_s, may_be_used=bool(request_id)
        )

    async def confirm(
        self, number: int, request_id: str | UUID | None = None, deadline_s: float | None = None
    ) -> OrderOutcome:
        """Confirm a held order. The call is safe to repeat. The sell token needs the order's
        own key as `request_id`; the manage token may omit it. A wrong key gives `unknown_order`,
        and a replaced order gives `order_state` with `replaced_by`."""
        return await self._transition(number, "confirm", CONFIRMED, request_id, deadline_s)

    async def cancel(
        self,
        number: int,
        request_id: str | UUID | None = None,
        deadline_s: float | None = None,
        *,
        if_state: Literal["held", "confirmed"] | None = None,
    ) -> OrderOutcome:
        """Cancel a held or confirmed order and return its stock. With `if_state="held"` or
        `"confirmed"`, an order in the other state gives `order_state`. Keys and tokens work as in
        `confirm`."""
        return await self._transition(
            number, "cancel", CANCELLED, request_id, deadline_s, if_state=if_state
        )

    async def _transition(
        self,
        number: int,
        action: str,
        state: str,
        request_id: str | UUID | None,
        deadline_s: float | None,
        **body: object,
    ) -> OrderOutcome:
        path = path_to("/v1/orders/{}/{}", number, action, **_naming(request_id))
        judge = partial(outcomes.of_transition, number, state)
        return await self._decide("POST", path, _given(**body), judge, request_id, deadline_s)

    async def buy_at(
        self,
        method: str,
        path: str,
        body: Mapping[str, Any] | None,
        judge: Judge,
        request_id: str | UUID | None,
        deadline_s: float | None,
    ) -> PurchaseOutcome:
        """Send a purchase to `path`, and retry until `judge` finds its outcome in a response."""
        key = self._key(request_id)
        return await self._decide(
            method, path, body, judge, key, deadline_s, may_be_used=bool(request_id)
        )

    async def _decide[Decision](
        self,
        method: str,
        path: str,
        body: Mapping[str, Any] | None,
        judge: Callable[[HttpAnswer, str], Decision | None],
        key: str | UUID | None,
        deadline_s: float | None,
        *,
        may_be_used: bool = False,
    ) -> Decision | Refused | Unknown:
        """Retry an order write until the store decides it. `may_be_used` means that an earlier call
        may have bought with the key."""
        if (refused := rejection(key)) is not None:
            return refused
        request_id = key_text(key)
        in_doubt = False  # whether an attempt of this call may have taken effect

        def settle(answer: HttpAnswer | None) -> Decision | HttpAnswer | None:
            nonlocal in_doubt
            in_doubt = in_doubt or not self.had_no_effect
            if answer is None or responses.is_invalid(answer):
                return answer
            return judge(answer, request_id)

        result: Decision | HttpAnswer | None
        self.limit(deadline_s)
        result, reason = await self.repeat(settle, method, path, request_id, body)
        if not isinstance(result, HttpAnswer):
            return Unknown(request_id, reason) if result is None else result
        # The request is invalid. That settles the key only if the response names it.
        if result.body.get("request_id") != request_id and (
            in_doubt or (may_be_used and not await self._is_unused(_PURCHASES, request_id, result))
        ):
            return Unknown(request_id, responses.describe(result), status=result.status)
        return outcomes.refused(result, request_id)

    async def _is_unused(self, route: str, key: str, invalid: HttpAnswer) -> bool:
        """Whether `invalid` rejects the request's content, and the store reports at `route` that no
        write has succeeded with the key. The same request cannot succeed later, so the rejection
        is then final. That does not hold for a rejected token or a feature that is not enabled.

        The lookup gets one attempt, so that an invalid request never waits out an outage."""
        if invalid.status not in _INVALID_CONTENT:
            return False
        answer, _ = await self._queue("GET", path_to(route, key), "", None)
        if answer is None or answer.status != HTTPStatus.OK:
            return False
        if route == _ITEM_WRITES:
            return answer.body.get("position", 0) is None
        is_about_key = answer.body.get("request_id") == key
        return is_about_key and answer.body.get("state") in ("unknown", "refused")

    async def purchase(
        self, request_id: str | UUID, deadline_s: float | None = None
    ) -> PurchaseOutcome:
        """Look up the outcome of an earlier `buy` or `place_order` by its key. `Unknown` means that
        the store knows no decision yet, so a request in flight may still succeed. Raises
        StoreError."""
        request_id = key_text(request_id)
        if (refused := rejection(request_id)) is not None:
            return refused
        self.limit(deadline_s)
        found = (await self._answer_to(path_to(_PURCHASES, request_id))).body
        if found.get("state") == "refused":
            return Refused(request_id, cast("Reason", str(found.get("reason"))))
        if found.get("state") != "recorded":
            return Unknown(request_id, str(found.get("detail", "no decision is known")))
        order, _ = await self.read(path_to("/v1/orders/{}", found["number"], **_naming(request_id)))
        if order.get("request_id") != request_id:
            raise StoreError(f"order {order['number']} does not belong to {request_id}")
        return outcomes.recorded(order, repeated=True)

    # --- reads ---

    async def lookup(
        self, item: str, read: ReadLevel = "linearizable", deadline_s: float | None = None
    ) -> ReadItem:
        """Read one item. `read` is the read level: `linearizable`, `primary` or `local`. Raises
        ItemNotFoundError and other StoreErrors."""
        self.limit(deadline_s)
        path = path_to("/v1/items/{}", item, read=read)
        fields, cached = await self.read(path, ItemNotFoundError)
        return item_from(fields, cached=cached)

    async def revision(self, item: str, deadline_s: float | None = None) -> str:
        """The item's revision, for `change(if_revision=...)`. Read it before the values that the
        change depends on. It needs a token. Raises ItemNotFoundError and other StoreErrors."""
        self.limit(deadline_s)
        sales, _ = await self.read(path_to("/v1/sales", items=item), ItemNotFoundError)
        try:
            revisions = {each["item"]["item"]: each.get("revision") for each in sales["items"]}
        except (KeyError, TypeError) as error:
            raise StoreError(f"/v1/sales: invalid response: {error}") from None
        if item not in revisions:
            raise ItemNotFoundError(f"there is no item {item!r}")
        if not revisions[item]:
            raise StoreError("revisions need feature level 6; run `emporium upgrade finalize`")
        return str(revisions[item])

    async def availability(
        self, items: str | Iterable[str], deadline_s: float | None = None
    ) -> list[Availability]:
        """How many units of each item can be bought now. Nothing is reserved. Retry an order with
        an unknown outcome even if 0 units are available, because its first attempt may have taken
        the last unit. Raises ItemNotFoundError and other StoreErrors."""
        names = [items] if isinstance(items, str) else list(items)
        found: dict[str, object] = {}
        self.limit(deadline_s)
        for first in range(0, len(names), _MAX_NAMED_ITEMS):
            named = ",".join(names[first : first + _MAX_NAMED_ITEMS])
            page, _ = await self.read(path_to("/v1/availability", items=named), ItemNotFoundError)
            found |= {each["item"]: each for each in page["items"]}
        try:
            return msgspec.convert([found[name] for name in names], list[Availability])
        except KeyError as error:
            raise ItemNotFoundError(f"there is no item {error}") from None
        except msgspec.ValidationError as error:
            raise StoreError(f"invalid availability in the response: {error}") from None

    async def items(
        self, topic: str = "", read: ReadLevel = "linearizable", deadline_s: float | None = None
    ) -> list[ReadItem]:
        """Read all items, or those of a topic. Raises StoreError."""
        self.limit(deadline_s)
        return await self._items(_given(read=read, topic=topic or None))

    async def search(
        self,
        text: str,
        topic: str = "",
        limit: int | None = None,
        read: ReadLevel = "linearizable",
        deadline_s: float | None = None,
    ) -> list[ReadItem]:
        """Up to `limit` items whose id, title or topic contain every word of `text`, ignoring
        case and accents. Raises StoreError."""
        if limit is not None and limit < 0:
            raise ValueError(f"limit must be at least 0, not {limit}")
        page_size = min(limit, MAX_PAGE_ITEMS) if limit else None
        query = _given(read=read, q=text.strip() or None, topic=topic or None, limit=page_size)
        self.limit(deadline_s)
        return await self._items(query, limit)

    async def _items(self, query: dict[str, Any], limit: int | None = None) -> list[ReadItem]:
        found: list[ReadItem] = []
        while limit is None or len(found) < limit:
            page, cached = await self.read(path_to("/v1/items", **query))
            found += (item_from(each, cached=cached) for each in page["items"])
            if not page["next"]:
                break
            if page["next"] == query.get("after"):
                raise StoreError("/v1/items: received the same page twice")
            query["after"] = page["next"]
        return found[:limit]

    async def order(
        self, number: int, deadline_s: float | None = None, request_id: str | UUID | None = None
    ) -> Order | None:
        """Read an order, or return None if it does not exist. A shop's order needs a
        token, and a `request_id` must be the order's key. Raises StoreError."""
        self.limit(deadline_s)
        answer = await self._answer_to(path_to("/v1/orders/{}", number, **_naming(request_id)))
        if answer.status == HTTPStatus.OK:
            return order_from(answer.body)
        if responses.problem_of(answer) == "not-found" or answer.body.get("field") == "number":
            return None
        raise StoreError(f"order {number}: {responses.describe(answer)}", status=answer.status)

    async def orders(
        self,
        deadline_s: float | None = None,
        *,
        customer: str | None = None,
        after: int = 0,
        item: str | Iterable[str] | None = None,
        state: Literal["held", "confirmed", "cancelled", "expired"] | None = None,
        reference: str | None = None,
        q: str | None = None,
    ) -> list[Order]:
        """Read all orders that have a number above `after` and match the filters. `item` is an id
        or a list of up to 25 ids, of which an order must contain or use one. `q` is a whole
        reference, or a part of a customer in any letter case. The list shows one instant, unless
        the store is below feature level 6. The call needs a token. Raises StoreError."""
        items = item if item is None or isinstance(item, str) else ",".join(item)
        filters = _given(customer=customer, item=items, state=state, reference=reference, q=q)
        found: list[Order] = []
        self.limit(deadline_s)
        while True:
            page, _ = await self.read(path_to("/v1/orders", after=after, **filters))
            found += map(order_from, page["orders"])
            if page["next"] is None:
                return found
            if page["next"] == after:
                raise StoreError("/v1/orders: received the same page twice")
            after = page["next"]
            filters |= _given(at=page.get("at"))

    async def read_events(
        self, after: str = "", wait_s: float = 0, deadline_s: float | None = None
    ) -> EventPage:
        """Read the page of the event feed that follows the cursor `after`. The store waits up to
        `wait_s` (at most 30 s) for an event, and this time is added to the timeouts. The call needs
        a token. With `after="end"`, the page is empty and comes at once, and its `next` skips the
        existing events. Raises CursorInvalidError and other StoreErrors."""
        query, answer = _given(after=after or None), None
        self.limit(deadline_s)
        if wait_s:
            path = path_to("/v1/events", **query, wait=wait_s)
            answer, reason = await self.long_poll(path, wait_s)
            if answer is None or _is_transient(answer) or not responses.is_about(answer, path):
                self.log_failure(responses.describe(answer) if answer else reason)
                await self.fail_over(answer)
                answer = None
        # After a failed long poll, retry without `wait`. A second long poll could exceed the
        # deadline even in a healthy store.
        answer = answer or await self._answer_to(path_to("/v1/events", **query))
        if answer.status == HTTPStatus.GONE:
            raise CursorInvalidError(responses.detail_of(answer), status=answer.status)
        if answer.status != HTTPStatus.OK:
            raise StoreError(f"/v1/events: {responses.describe(answer)}", status=answer.status)
        return EventPage(list(map(event_from, answer.body["events"])), answer.body["next"])

    async def get(self, path: str, deadline_s: float | None = None) -> dict[str, Any]:
        """The JSON object at a route, or the store's 4xx error document about it, with retries
        after 5xx. Raises StoreError for any other response. `path` is sent as it is, so never build
        it from unchecked input."""
        self.limit(deadline_s)
        return (await self._answer_to(path, any_route=True)).body

    async def read(
        self, path: str, not_found: type[StoreError] = StoreError
    ) -> tuple[dict[str, Any], bool]:
        """GET the JSON object at `path`, and return it with whether it came from a cache. Raises
        StoreError."""
        answer = await self._answer_to(path)
        if answer.status != HTTPStatus.OK:
            error = not_found if answer.status == HTTPStatus.NOT_FOUND else StoreError
            raise error(f"{without_keys(path)}: {responses.describe(answer)}", status=answer.status)
        return answer.body, answer.cached

    async def _answer_to(self, path: str, *, any_route: bool = False) -> HttpAnswer:
        """GET `path` with retries until the store itself responds, rather than a proxy for example.
        Raises NoAnswerError if time runs out. Raises StoreError as soon as every frontend has sent
        a response that is neither the store's nor a transient failure."""
        unexpected: set[int] = set()

        def take(answer: HttpAnswer | None) -> HttpAnswer | None:
            if answer is None or _is_transient(answer):
                return None
            if responses.is_about(answer, path, any_route=any_route):
                return answer
            unexpected.add(self.current)
            if len(unexpected) == self.frontend_count:
                raise StoreError(
                    f"{without_keys(path)}: unexpected response: {responses.describe(answer)}"
                )
            return None

        answer, reason = await self.repeat(take, "GET", path)
        if answer is None:
            raise NoAnswerError(
                f"the request to {without_keys(path)} timed out; last attempt: {reason}"
            )
        return answer

    # --- item writes, which need the manage or operator token ---

    async def create_item(
        self,
        item: str,
        *,
        price: int | None = None,
        stock: int | None = None,
        title: str | None = None,
        topic: str | None = None,
        on_sale: bool | None = None,
        limit_per_customer: int | None = None,
        request_id: str | UUID | None = None,
        deadline_s: float | None = None,
        **attributes: Unpack[ItemKeywords],
    ) -> ReadItem:
        """Add goods with a `stock`, a room with a `capacity`, or a ticket with `uses`, such as
        `{"hall": 1}`. A ticket needs no number of its own. `price` is in cents, and a room without
        a price is not on sale. A sale time is an RFC 3339 string or a `datetime`, with an offset.
        Tokens, retries and errors work as in `change`."""
        fields = _given(item=item, price=price, stock=stock, title=title, topic=topic)
        named = {**attributes, "on_sale": on_sale, "limit_per_customer": limit_per_customer}
        body = request_item(fields | keywords(named, ITEM_ATTRIBUTES))
        return item_from(
            await self._write("POST", "/v1/items", body, f"item {item}", request_id, deadline_s)
        )

    async def create_items(
        self,
        items: Iterable[Mapping[str, Any]],
        request_id: str | UUID | None = None,
        deadline_s: float | None = None,
    ) -> list[ReadItem]:
        """Add all items or none. Each is a dict of the item fields of `create_item`."""
        return await self._write_batch("POST", map(request_item, items), request_id, deadline_s)

    async def change_items(
        self,
        items: Iterable[Mapping[str, Any]],
        request_id: str | UUID | None = None,
        deadline_s: float | None = None,
    ) -> list[ReadItem]:
        """Change all items or none. Each is a dict with `item` and the fields of `change` to
        set. None in place of a value that the item has, such as `uses`, is rejected."""
        return await self._write_batch("PATCH", map(request_change, items), request_id, deadline_s)

    async def change(
        self,
        item: str,
        price: int | None = None,
        restock: int | None = None,
        request_id: str | UUID | None = None,
        deadline_s: float | None = None,
        *,
        stock: int | None = None,
        title: str | None = None,
        topic: str | None = None,
        on_sale: bool | None = None,
        limit_per_customer: int | None = None,
        **attributes: Unpack[EditKeywords],
    ) -> dict[str, Any]:
        """Change the fields that are not None, and return the changed item as a dict. The call
        needs the manage token, and all attempts use the idempotency key `request_id`.

        - `price` is in cents.
        - `restock` adds to the available stock, and `stock` replaces it. If the item has a
          `capacity`, `restock` changes the capacity.
        - `limit_per_customer=0`, `uses={}`, `capacity=""` and a sale time of `""` remove the value.
        - `if_revision` applies the change only if the item still has that `revision`.

        Raises RejectedError if the store rejects the change, and NoAnswerError, which has the key,
        if the outcome is unknown."""
        fields = _given(price=price, restock=restock, stock=stock, title=title, topic=topic)
        named = {**attributes, "on_sale": on_sale, "limit_per_customer": limit_per_customer}
        body = request_change(fields | keywords(named, EDIT_ATTRIBUTES))
        path = path_to("/v1/items/{}", item)
        return await self._write("PATCH", path, body, f"item {item}", request_id, deadline_s)

    async def _write_batch(
        self,
        method: str,
        items: Iterable[Mapping[str, Any]],
        request_id: str | UUID | None,
        deadline_s: float | None,
    ) -> list[ReadItem]:
        body = {"items": list(items)}
        written = await self._write(
            method, "/v1/items", body, "the batch of items", request_id, deadline_s
        )
        return [item_from(each) for each in written["items"]]

    async def _write(
        self,
        method: str,
        path: str,
        body: Mapping[str, Any],
        subject: str,
        request_id: str | UUID | None,
        deadline_s: float | None,
    ) -> dict[str, Any]:
        key, may_be_used = self._key(request_id), bool(request_id)
        in_doubt = False  # whether an attempt of this call may have taken effect
        verb = "created" if method == "POST" else "changed"
        if (refused := rejection(key)) is not None:
            raise RejectedError(f"{subject} was not {verb}: {refused.detail}", refused.reason)

        def take(answer: HttpAnswer | None) -> HttpAnswer | None:
            nonlocal in_doubt
            in_doubt = in_doubt or not self.had_no_effect
            if answer is None or _is_transient(answer):
                return None
            if responses.is_invalid(answer):
                return answer
            named = answer.headers.get(KEY_HEADER, answer.body.get("request_id"))
            # Require the key in the response. The response to a GET of the item has the same body,
            # so the body alone does not prove that the write was applied.
            if answer.status in responses.SUCCESS:
                return answer if named == key and responses.has_items(answer, path, body) else None
            decided = answer.status in REASONS and responses.is_about(answer, path)
            is_open = in_doubt or may_be_used
            return answer if not is_open or (decided and named in (key, None)) else None

        self.limit(deadline_s)
        answer, reason = await self.repeat(take, method, path, key, body)
        is_open = in_doubt or may_be_used
        if answer is None and not is_open:
            raise NoAnswerError(f"{subject} was not {verb}: {reason}")
        if answer and (not responses.is_invalid(answer) or answer.body.get("request_id") == key):
            is_open = False
        elif answer and is_open and not in_doubt and path == "/v1/items":
            # The lookup does not see a `change` of only price or stock, so that key stays open.
            is_open = not await self._is_unused(_ITEM_WRITES, key, answer)
        if answer is None or is_open:
            reason = responses.describe(answer) if answer else reason
            error = NoAnswerError(
                f"{subject} may or may not have been {verb} (idempotency key {key}): {reason}",
                status=answer.status if answer else 0,
            )
            error.request_id = key
            raise error
        if answer.status not in responses.SUCCESS:
            cause = outcomes.refused(answer, key)
            message = f"{subject} was not {verb}: {cause.detail}"
            raise RejectedError(message, cause.reason, cause.item, answer.status)
        return answer.body


def run[R](coroutine: Coroutine[Any, Any, R]) -> R:
    """Run a coroutine without an event loop. Its transport must block instead of suspending."""
    try:
        coroutine.send(None)
    except StopIteration as end:
        return cast("R", end.value)
    raise RuntimeError("a blocking call was suspended")


def blocking[**P, R](
    operation: Callable[Concatenate[Operations, P], Coroutine[Any, Any, R]],
) -> Callable[Concatenate[Any, P], R]:
    """Wrap a coroutine of `Operations` as a blocking method of `Client`."""

    def method(self: Any, /, *arguments: P.args, **named: P.kwargs) -> R:
        return run(operation(self._new_call(), *arguments, **named))

    _describe(method, operation, "Client")
    return method


def awaitable[**P, R](
    operation: Callable[Concatenate[Operations, P], Coroutine[Any, Any, R]],
) -> Callable[Concatenate[Any, P], Coroutine[Any, Any, R]]:
    """Wrap a coroutine of `Operations` as a method of `AsyncClient`."""

    async def method(self: Any, /, *arguments: P.args, **named: P.kwargs) -> R:
        call = self._new_call()
        try:
            return await operation(call, *arguments, **named)
        except BaseException as error:
            # Log the generated key, which the caller needs for a safe retry. Attaching it to the
            # CancelledError would not work, because `gather` and `TaskGroup` discard that
            # exception.
            if not isinstance(error, Exception) and call.generated_key and call.has_started:
                LOGGER.warning(
                    "a cancelled %s may have taken effect; repeat it only with request_id=%r",
                    operation.__name__,
                    call.generated_key,
                )
            raise

    _describe(method, operation, "AsyncClient")
    return method


def _describe(method: Any, operation: Callable[..., Any], owner: str) -> None:
    """Give `method` the operation's name, docstring and signature, as a member of `owner`."""
    update_wrapper(method, operation)
    # With `__wrapped__`, `Mock(spec=Client)` would take a blocking method for a coroutine function.
    del method.__wrapped__
    vars(method).update(__signature__=inspect.signature(operation, annotation_format=Format.STRING))
    method.__module__, method.__qualname__ = "emporium", f"{owner}.{operation.__name__}"


def _is_transient(answer: HttpAnswer) -> bool:
    busy = (HTTPStatus.REQUEST_TIMEOUT, HTTPStatus.TOO_MANY_REQUESTS)
    return answer.status >= HTTPStatus.INTERNAL_SERVER_ERROR or answer.status in busy


def _naming(request_id: str | UUID | None) -> dict[str, str]:
    """The query parameter with an order's key."""
    return {} if request_id is None else {"request_id": key_text(request_id)}


def _given(**fields: object) -> dict[str, Any]:
    return {name: value for name, value in fields.items() if value is not None}
