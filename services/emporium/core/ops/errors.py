"""The exception hierarchy that the services share for request failures and fatal errors.

    EmporiumError                 500 internal
    ├── SettingsError             500 settings            a setting can't be used; nothing starts
    ├── RequestError              the caller must change something
    │   ├── BadRequest            400 bad-request         malformed; names the field
    │   ├── Unauthorized          401 unauthorized        the token is missing or wrong
    │   │   └── OrderKeyRequired  401 unauthorized        no sell token and no proof of ownership
    │   ├── Forbidden             403 forbidden           not for this caller, or not on this port
    │   ├── NotFound              404 not-found           no such item, order or route
    │   ├── OutOfStock            409 out-of-stock        final for this idempotency key
    │   ├── PriceChanged          409 price-changed       the line names another price
    │   ├── CustomerLimit         409 customer-limit      over the limit per customer
    │   ├── CustomerRequired      409 customer-required   a limited item needs a customer
    │   ├── NotOnSale             409 not-on-sale         the item cannot be ordered
    │   ├── HoldLimit             409 hold-limit          too many open holds
    │   ├── WrongOrderState       409 order-state         cannot be confirmed or cancelled
    │   ├── ItemExists            409 item-exists         the item id is in use
    │   ├── ItemLimit             409 item-limit          the catalog is full
    │   ├── VotersBusy            409 voters-busy         the voters can't be changed yet
    │   ├── FaultRefused          409 fault-refused       the fault cannot be injected here
    │   ├── SwitchoverRefused     409 switchover-refused  the chosen replica can't lead now
    │   ├── ClocksDisagree        409 clocks-disagree     no majority has the same time
    │   ├── UpgradeBlocked        409 upgrade-blocked     a process is outdated or unreachable
    │   ├── FeatureNotEnabled     409 feature-not-enabled the feature level is too low
    │   ├── TooLarge              413 too-large           the body is over the limit
    │   ├── Misdirected           421 misdirected         forwarded once already; has a hint
    │   ├── Conflict              422 conflict            the key was used for another request
    │   ├── NoMajority            422 no-majority         too few of the new voters are alive
    │   └── TooMany               429 too-many            the caller exceeds its rate limit
    ├── ServiceError              the caller may try again
    │   ├── NotServing            503 not-serving         this replica cannot serve now
    │   ├── Overloaded            503 overloaded          a bounded queue is full
    │   ├── OutcomeUnknown        503 outcome-unknown     retry with the same idempotency key
    │   └── CallError             a call to another role failed
    │       ├── TimedOut          503 timed-out           no response within the deadline
    │       ├── Unreachable       503 unreachable         no stream, or it broke
    │       └── Abandoned         503 abandoned           given up in flight for a newer leader
    └── FatalError                the process must exit at once, with `exit_code`
        ├── DataFolderInUse       another process holds the data directory's lock
        └── JournalError          the journal can't be written or trusted
            ├── DiskFull          no space left; the journal is intact (PROTOCOL 1.7)
            └── Corrupt           a record or checksum is broken

Each class defines its HTTP `status`, the `slug` of its problem type (RFC 9457) and whether it is
`definite`: True means that this request certainly had no effect. It says nothing about earlier
attempts with the same idempotency key, which may have succeeded. `members()` returns the additional
fields of the problem document. The tree shows only this module: other modules add subclasses, such
as `JournalLost`, and unrelated exceptions, such as `LocalError`, `InvariantError` and the client's
`StoreError`.
"""

from typing import ClassVar, Self

from emporium.core.contracts.messages import failures
from emporium.core.contracts.messages.bugs import REQUEST_FAILED


class EmporiumError(Exception):
    """The base class. `detail` is a human-readable sentence."""

    status: ClassVar[int] = 500
    slug: ClassVar[str] = "internal"
    title: ClassVar[str] = "Internal error"
    definite: bool = False

    def __init__(self, detail: str = "") -> None:
        """`detail` defaults to the title."""
        self.detail = detail or self.title
        super().__init__(self.detail)

    def members(self) -> dict[str, str | int]:
        """Further fields of the problem document, by name."""
        return {}


class SettingsError(EmporiumError):
    """A setting is missing, unknown or out of bounds; the text names it and what is allowed."""

    slug = "settings"
    title = "Invalid setting"
    definite = True


# --- errors of the request ---


class RequestError(EmporiumError):
    """The request was rejected, and certainly had no effect."""

    status = 400
    slug = "bad-request"
    title = "Request rejected"
    definite = True
    request_id = ""
    _members: tuple[tuple[str, str | int], ...] = ()

    def with_members(self, **members: str | int) -> Self:
        """Set additional fields of the problem document."""
        self._members = tuple(members.items())
        return self

    def settling(self, request_id: str) -> Self:
        """Mark this rejection as the final outcome of the idempotency key `request_id`, rather than
        the failure of a single attempt."""
        self.request_id = request_id
        return self

    def members(self) -> dict[str, str | int]:
        """Return the problem document's extra fields: the fields given to `with_members`, and the
        idempotency key if this rejection is that key's final outcome."""
        key = {"request_id": self.request_id} if self.request_id else {}
        return {**key, **dict(self._members)}


class BadRequest(RequestError):
    """The request is malformed; `field` names the wrong part."""

    title = "Invalid request"

    def __init__(self, field: str, detail: str = "") -> None:
        super().__init__(detail or f"{field} is not valid")
        self.field = field

    def members(self) -> dict[str, str | int]:
        """The invalid field's name, in addition to the members of `RequestError`."""
        return {"field": self.field, **super().members()}


class Unauthorized(RequestError):
    """The route requires a bearer token, which is missing or wrong."""

    status = 401
    slug = "unauthorized"
    title = "Operator token required"


class OrderKeyRequired(Unauthorized):
    """The caller has neither the sell token nor the order's idempotency key."""

    title = "Sell token or order key required"


class Forbidden(RequestError):
    """The caller is known and may not do this."""

    status = 403
    slug = "forbidden"
    title = "Forbidden"


class NotFound(RequestError):
    """No such item, order, purchase or route."""

    status = 404
    slug = "not-found"
    title = "Not found"


class OutOfStock(RequestError):
    """The stock does not cover the quantity. This is the idempotency key's recorded outcome."""

    status = 409
    slug = "out-of-stock"
    title = "Out of stock"


class PriceChanged(RequestError):
    """The item's price differs from the price in the order line."""

    status = 409
    slug = "price-changed"
    title = "Price changed"


class CustomerLimit(RequestError):
    """The order would exceed the item's limit per customer."""

    status = 409
    slug = "customer-limit"
    title = "Customer limit reached"


class CustomerRequired(RequestError):
    """The item has a limit per customer, and the order is anonymous."""

    status = 409
    slug = "customer-required"
    title = "Customer required"


class NotOnSale(RequestError):
    """The item exists but cannot be ordered."""

    status = 409
    slug = "not-on-sale"
    title = "Not on sale"


class HoldLimit(RequestError):
    """The store has reached its limit of open holds."""

    status = 409
    slug = "hold-limit"
    title = "Too many open holds"


class WrongOrderState(RequestError):
    """The order's state does not allow confirming or cancelling it."""

    status = 409
    slug = "order-state"
    title = "Order cannot be changed"


class ItemExists(RequestError):
    """The id of a new item is in use."""

    status = 409
    slug = "item-exists"
    title = "Item already exists"


class ItemLimit(RequestError):
    """The catalog would exceed its limit of items."""

    status = 409
    slug = "item-limit"
    title = "Too many items"


class VotersBusy(RequestError):
    """Another membership change is in progress, or the new voter has not caught up. Retry later."""

    status = 409
    slug = "voters-busy"
    title = "Membership change not possible yet"


class TooLarge(RequestError):
    """The body, a header or a parameter is longer than the limit."""

    status = 413
    slug = "too-large"
    title = "Request too large"


class Misdirected(RequestError):
    """This replica is not the leader, and does not forward a call that was already forwarded.
    `hint` is the leader's id, or -1."""

    status = 421
    slug = "misdirected"
    title = "Not the leader"

    def __init__(self, hint: int = -1, epoch: int = 0) -> None:
        """`hint` is the leader's id, or -1 if unknown, and `epoch` is that leader's epoch."""
        super().__init__(f"replica {hint} is the leader" if hint >= 0 else "no leader is known")
        self.hint = hint
        self.epoch = epoch

    def members(self) -> dict[str, str | int]:
        """The leader's id (`hint`) and its epoch."""
        return {"hint": self.hint, "epoch": self.epoch}


class Conflict(RequestError):
    """The idempotency key was already used for a different request."""

    status = 422
    slug = "conflict"
    title = "Idempotency key already used for a different request"


class FaultRefused(RequestError):
    """The fault injection or load generation that an operator requested is not available here."""

    status = 409
    slug = "fault-refused"
    title = "Action not available"


class SwitchoverRefused(RequestError):
    """The replica that an operator has chosen can't lead now, or didn't take over."""

    status = 409
    slug = "switchover-refused"
    title = "Switchover failed"


class ClocksDisagree(RequestError):
    """Cluster time cannot be reset; the detail lists the clocks of the catalog's voters."""

    status = 409
    slug = "clocks-disagree"
    title = "Clocks disagree"


class UpgradeBlocked(RequestError):
    """The feature level cannot be raised; the detail names the processes that prevent it."""

    status = 409
    slug = "upgrade-blocked"
    title = "Upgrade cannot be finalized"


class FeatureNotEnabled(RequestError):
    """The request needs a higher feature level than the store has."""

    status = 409
    slug = "feature-not-enabled"
    title = "Feature not enabled"

    def __init__(self, required: int) -> None:
        """Name the level and the command that enables it."""
        super().__init__(
            f"this request needs feature level {required}; upgrade every process, then run"
            " `emporium upgrade finalize`"
        )


class NoMajority(RequestError):
    """After the membership change, no majority of the voters would be alive."""

    status = 422
    slug = "no-majority"
    title = "Membership change would lose the majority"


class TooMany(RequestError):
    """The caller has exceeded its rate limit, and may retry after `retry_after_ms`."""

    status = 429
    slug = "too-many"
    title = "Too many requests"

    def __init__(self, retry_after_ms: int = failures.RETRY_AFTER_MS, detail: str = "") -> None:
        super().__init__(detail)
        self.retry_after_ms = retry_after_ms


# --- errors of the service ---


class ServiceError(EmporiumError):
    """The store cannot serve the request now. The caller may retry."""

    status = 503
    slug = "not-serving"
    title = "Service unavailable"
    retry_after_ms: int = failures.RETRY_AFTER_MS


class NotServing(ServiceError):
    """This replica or its group cannot serve now. The request certainly had no effect."""

    definite = True


class Overloaded(ServiceError):
    """A bounded queue is full. The request certainly had no effect."""

    slug = "overloaded"
    title = "Overloaded"
    definite = True

    def __init__(self, retry_after_ms: int = failures.RETRY_AFTER_MS, detail: str = "") -> None:
        super().__init__(detail)
        self.retry_after_ms = retry_after_ms


class OutcomeUnknown(ServiceError):
    """The request may have been executed. Retry with the same idempotency key (`request_id`)."""

    slug = "outcome-unknown"
    title = "Outcome unknown"

    def __init__(self, request_id: str, detail: str = "") -> None:
        super().__init__(
            detail or f"the outcome of {request_id} is unknown; retry with the same key"
        )
        self.request_id = request_id

    def members(self) -> dict[str, str | int]:
        """The idempotency key with which to retry or look up the outcome."""
        return {"request_id": self.request_id}


class CallError(ServiceError):
    """An internal call got no response. It is definite only if it was certainly never sent."""


class TimedOut(CallError):
    """No response within the deadline."""

    slug = "timed-out"
    title = "Request timed out"


class Unreachable(CallError):
    """No stream to the replica, or the stream broke. Definite when nothing was `sent`."""

    slug = "unreachable"
    title = "Replica unreachable"

    def __init__(self, detail: str = "", *, sent: bool = True) -> None:
        """`sent` is False only if no byte of the call can have been sent."""
        super().__init__(detail)
        self.definite = not sent


class Abandoned(CallError):
    """The caller stopped waiting, because there is a newer leader or the process is stopping."""

    slug = "abandoned"
    title = "Request abandoned"


# --- fatal errors ---


class FatalError(EmporiumError):
    """The process can no longer keep its guarantees, so it logs one line and exits with `exit_code`
    (PROTOCOL 5.3)."""

    slug = "fatal"
    title = "Fatal error"
    exit_code: ClassVar[int] = 3  # WORKER_BOOT_ERROR, which also halts gunicorn's master process


class DataFolderInUse(FatalError):
    """Another process holds the lock of the data directory (PROTOCOL 5.4)."""

    slug = "data-folder-in-use"
    title = "Data directory in use"


class JournalError(FatalError):
    """The journal cannot be opened, read, written or trusted (PROTOCOL 1.7)."""

    slug = "journal"
    title = "Journal write failed"


class DiskFull(JournalError):
    """No space left; the journal is intact and the replica comes back as a voter."""

    slug = "disk-full"
    title = "Disk full"


class Corrupt(JournalError):
    """A record, checksum or hash chain is invalid, or the journal has lost transactions."""

    slug = "corrupt"
    title = "Journal corrupt"


def of_failure(answer: object) -> EmporiumError | None:
    """Convert a response from `contracts.messages.failures` to its error; otherwise None."""
    if type(answer).__module__ != failures.__name__:
        return None
    match answer:
        case failures.NotLeader(leader=leader, epoch=epoch):
            return Misdirected(leader, epoch)
        case failures.Overloaded(retry_after_ms=retry_after_ms):
            return Overloaded(retry_after_ms)
        case failures.OutcomeUnknown(request_id=request_id):
            return OutcomeUnknown(request_id)
        case failures.Unavailable(reason=reason):
            return EmporiumError(reason) if answer == REQUEST_FAILED else NotServing(reason)
        case failures.Malformed(field=field, reason=reason):
            return BadRequest(field, reason)
        case failures.LevelTooLow(required=required):
            return FeatureNotEnabled(required)
        case _:
            return None
