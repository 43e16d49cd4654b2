"""Every error that Emporium raises on purpose, as one tree.

    EmporiumError                 500 internal
    ├── SettingsError             500 settings            a setting can't be used; nothing starts
    ├── RequestError              the caller must change something
    │   ├── BadRequest            400 bad-request         malformed; names the field
    │   ├── Unauthorized          401 unauthorized        no or a wrong operator token
    │   │   └── OrderKeyRequired  401 unauthorized        no sell token and no proof of ownership
    │   ├── Forbidden             403 forbidden           not for this caller, or not on this port
    │   ├── NotFound              404 not-found           no such item, order or route
    │   ├── OutOfStock            409 out-of-stock        refused, for this request id for ever
    │   ├── PriceChanged          409 price-changed       the line names another price
    │   ├── CustomerLimit         409 customer-limit      over the limit per customer
    │   ├── CustomerRequired      409 customer-required   a limited item needs a customer
    │   ├── NotOnSale             409 not-on-sale         the item cannot be ordered
    │   ├── HoldLimit             409 hold-limit          too many open holds
    │   ├── WrongOrderState       409 order-state         cannot be confirmed or cancelled
    │   ├── ItemExists            409 item-exists         the item id is in use
    │   ├── ItemLimit             409 item-limit          the catalog is full
    │   ├── VotersBusy            409 voters-busy         the voters can't be changed yet
    │   ├── FaultRefused          409 fault-refused       an operator's fault can't be made here
    │   ├── SwitchoverRefused     409 switchover-refused  the chosen replica can't lead now
    │   ├── ClocksDisagree        409 clocks-disagree     no majority has the same time
    │   ├── UpgradeBlocked        409 upgrade-blocked     a process is outdated or unreachable
    │   ├── FeatureNotEnabled     409 feature-not-enabled the feature level is too low
    │   ├── TooLarge              413 too-large           the body is over the limit
    │   ├── Misdirected           421 misdirected         forwarded once already; has a hint
    │   ├── Conflict              422 conflict            the request id names another purchase
    │   ├── NoMajority            422 no-majority         too few of the new voters are alive
    │   └── TooMany               429 too-many            this caller asks too often
    ├── ServiceError              the caller may try again
    │   ├── NotServing            503 not-serving         this replica can't answer now
    │   ├── Overloaded            503 overloaded          a bounded queue is full
    │   ├── OutcomeUnknown        503 outcome-unknown     done or not: ask by the request id
    │   └── CallError             a call to another role failed
    │       ├── TimedOut          503 timed-out           no answer within the deadline
    │       ├── Unreachable       503 unreachable         no stream, or it broke
    │       └── Abandoned         503 abandoned           given up in flight for a newer leader
    └── FatalError                the process must exit at once, with `exit_code`
        ├── DataFolderInUse       another process holds the data folder's lock
        └── JournalError          the journal can't be written or trusted
            ├── DiskFull          no space left; the journal is intact (PROTOCOL 1.7)
            └── Corrupt           a record or checksum is broken

Each class says its HTTP `status`, the `slug` of its problem type (RFC 9457) and whether it is
`definite`: True means that this request has surely done nothing. It says nothing about earlier
requests under the same request id: what they left open stays open. `members()` are the further
fields of the problem document.
"""

from __future__ import annotations

from typing import ClassVar, Self

from emporium.contracts._messages import failures
from emporium.contracts._messages.bugs import REQUEST_FAILED


class EmporiumError(Exception):
    """The root. `detail` is one sentence for people."""

    status: ClassVar[int] = 500
    slug: ClassVar[str] = "internal"
    title: ClassVar[str] = "Internal error"
    definite: bool = False

    def __init__(self, detail: str = "") -> None:
        """Keep the sentence; the title stands in for a missing one."""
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
    """The request can't be done as it is; it has surely changed nothing."""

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
        """Mark this rejection as the outcome of an idempotency key, not of one attempt only."""
        self.request_id = request_id
        return self

    def members(self) -> dict[str, str | int]:
        """The idempotency key that the rejection settles, if any, and the additional fields."""
        key = {"request_id": self.request_id} if self.request_id else {}
        return {**key, **dict(self._members)}


class BadRequest(RequestError):
    """The request is malformed; `field` names the wrong part."""

    title = "Invalid request"

    def __init__(self, field: str, detail: str = "") -> None:
        """Name the field, then say what is wrong with it."""
        super().__init__(detail or f"{field} is not valid")
        self.field = field

    def members(self) -> dict[str, str | int]:
        """The field's name, and the members of any rejection."""
        return {"field": self.field, **super().members()}


class Unauthorized(RequestError):
    """The route is for operators and the bearer token is missing or wrong."""

    status = 401
    slug = "unauthorized"
    title = "Operator token required"


class OrderKeyRequired(Unauthorized):
    """The caller has neither the sell token nor the order's secret key."""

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
    """The stock doesn't cover the quantity; recorded as the outcome of this request id."""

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
    """Another change of the voters is under way, or the new voter hasn't caught up: ask again."""

    status = 409
    slug = "voters-busy"
    title = "Membership change not possible yet"


class TooLarge(RequestError):
    """The body, a header or a parameter is longer than the limit."""

    status = 413
    slug = "too-large"
    title = "Request too large"


class Misdirected(RequestError):
    """Another replica leads and the call was forwarded once already; `hint` is its id, or -1."""

    status = 421
    slug = "misdirected"
    title = "Not the leader"

    def __init__(self, hint: int = -1, epoch: int = 0, detail: str = "") -> None:
        """Keep the id of the replica that leads (-1: not known) and its epoch."""
        super().__init__(
            detail or (f"replica {hint} is the leader" if hint >= 0 else "no leader is known")
        )
        self.hint = hint
        self.epoch = epoch

    def members(self) -> dict[str, str | int]:
        """The hint and the epoch that it is from."""
        return {"hint": self.hint, "epoch": self.epoch}


class Conflict(RequestError):
    """The request id was used for another purchase."""

    status = 422
    slug = "conflict"
    title = "Idempotency key already used for a different request"


class FaultRefused(RequestError):
    """A fault or the load that an operator asks for can't be made here."""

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
    """After the change of the voters no majority of them would be alive."""

    status = 422
    slug = "no-majority"
    title = "Membership change would lose the majority"


class TooMany(RequestError):
    """The caller is over its rate; `retry_after_ms` says when to come back."""

    status = 429
    slug = "too-many"
    title = "Too many requests"

    def __init__(self, retry_after_ms: int = failures.RETRY_AFTER_MS, detail: str = "") -> None:
        """Keep the time to wait, in milliseconds."""
        super().__init__(detail)
        self.retry_after_ms = retry_after_ms


# --- errors of the service ---


class ServiceError(EmporiumError):
    """The store can't answer now."""

    status = 503
    slug = "not-serving"
    title = "Service unavailable"
    retry_after_ms: int = failures.RETRY_AFTER_MS


class NotServing(ServiceError):
    """This replica, or the group, can't answer now; surely nothing was done."""

    definite = True


class Overloaded(ServiceError):
    """A bounded queue is full; surely nothing was done."""

    slug = "overloaded"
    title = "Overloaded"
    definite = True

    def __init__(self, retry_after_ms: int = failures.RETRY_AFTER_MS, detail: str = "") -> None:
        """Keep the time after which a retry makes sense, in milliseconds."""
        super().__init__(detail)
        self.retry_after_ms = retry_after_ms


class OutcomeUnknown(ServiceError):
    """The request may or may not have been done: repeat it under the same `request_id`."""

    slug = "outcome-unknown"
    title = "Outcome unknown"

    def __init__(self, request_id: str, detail: str = "") -> None:
        """Keep the request id, the one way to find the outcome."""
        super().__init__(
            detail or f"the outcome of {request_id} is unknown; retry with the same key"
        )
        self.request_id = request_id

    def members(self) -> dict[str, str | int]:
        """The request id to ask with."""
        return {"request_id": self.request_id}


class CallError(ServiceError):
    """A call to another role has no answer. Not definite unless it was surely never sent."""


class TimedOut(CallError):
    """No answer within the deadline."""

    slug = "timed-out"
    title = "Request timed out"


class Unreachable(CallError):
    """No stream to the replica, or the stream broke. Definite when nothing was `sent`."""

    slug = "unreachable"
    title = "Replica unreachable"

    def __init__(self, detail: str = "", *, sent: bool = True) -> None:
        """`sent` is False only when not one byte of the call can have left."""
        super().__init__(detail)
        self.definite = not sent


class Abandoned(CallError):
    """Given up in flight, because there is a newer leader to ask or the process stops."""

    slug = "abandoned"
    title = "Request abandoned"


# --- fatal errors ---


class FatalError(EmporiumError):
    """The process can keep no promise any more: it logs one line and exits with `exit_code`
    (PROTOCOL 5.3)."""

    slug = "fatal"
    title = "Fatal error"
    exit_code: ClassVar[int] = 3  # gunicorn's WORKER_BOOT_ERROR, which halts its master too


class DataFolderInUse(FatalError):
    """Another process holds the lock of the data folder (PROTOCOL 5.4)."""

    slug = "data-folder-in-use"
    title = "Data directory in use"


class JournalError(FatalError):
    """A write or an fsync failed: what is on the disk isn't known (PROTOCOL 1.7)."""

    slug = "journal"
    title = "Journal write failed"


class DiskFull(JournalError):
    """No space left; the journal is intact and the replica comes back as a voter."""

    slug = "disk-full"
    title = "Disk full"


class Corrupt(JournalError):
    """A record, a checksum or the chain is broken, or the format is newer than this version."""

    slug = "corrupt"
    title = "Journal corrupt"


def of_failure(answer: object) -> EmporiumError | None:
    """The error of an answer of `contracts.failures`; None for any other answer."""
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
