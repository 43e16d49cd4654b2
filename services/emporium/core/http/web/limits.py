"""The request limits and access rules of one HTTP application."""

from dataclasses import dataclass, field
from functools import partial

from emporium.core.http.overload.rates import PurchaseRate
from emporium.core.http.web.named_tokens import NamedTokens
from emporium.core.ops.telemetry.audit_log import AuditLog


@dataclass(frozen=True, slots=True)
class Limits:
    """An app's limits and tokens. A token that is left empty authorizes no request. `faults` is the
    setting for fault injection exercises, under which every caller counts as an operator, even
    without a token."""

    max_body_bytes: int = 65_536
    operator_token: str = field(default="", repr=False)
    faults: bool = False
    purchases: PurchaseRate = field(default_factory=partial(PurchaseRate, 0))
    hosts: frozenset[str] | None = None  # allowed `Host` names besides loopback; None allows any
    orders_private: bool = False  # reading an order requires its idempotency key or a token
    request_timeout_ms: int = 5_000
    sell_token: str = field(default="", repr=False)
    read_token: str = field(default="", repr=False)
    ordering_needs_token: bool = False
    # True in a shop, where an idempotency key authorizes nothing, and no order's key is logged or
    # shown to the read token.
    keys_private: bool = False
    controls: bool = True  # whether the fault, load and scenario routes exist
    # While a token is being rotated, both its old and its new value are valid.
    new_operator_token: str = field(default="", repr=False)
    new_sell_token: str = field(default="", repr=False)
    new_read_token: str = field(default="", repr=False)
    manage_token: str = field(default="", repr=False)
    new_manage_token: str = field(default="", repr=False)
    named: NamedTokens | None = field(default=None, compare=False)
    audit: AuditLog | None = field(default=None, compare=False)
    private: bool = False  # nearly every route requires a token (`private_store.py`)
