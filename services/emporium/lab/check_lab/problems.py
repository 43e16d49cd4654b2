"""The exceptions that end a check without a pass."""

from typing import Final

from emporium.client.orders import BUY, READ, SELL
from emporium.lab.check_lab.client import Call
from emporium.lab.check_lab.responses import ORDER, UNCLEAR
from emporium.lab.checkers.history import UNKNOWN

STOPPED: Final = "stopped_serving"
"""The rule that a store violates if a request that worked keeps failing without any fault."""
ORDER_RULES: Final = ("reused_number", "lost_order", "changed_order")
_REQUEST_SETTINGS: Final = {
    READ: "items and api.lookup",
    BUY: "api.buy, api.body, api.fields and api.first_order",
    SELL: "api.types",
    ORDER: 'api.order (in a lab without order lookups, set lab = "microservices")',
}
_NUMBER_SETTINGS: Final = "api.number_field (api.accepted if there are no order numbers)"
_RESPONSE_SETTINGS: Final = {
    READ: "api.stock_field",
    BUY: _NUMBER_SETTINGS,
    SELL: _NUMBER_SETTINGS,
    ORDER: "api.item_field and api.quantity_field",
}


class Problem(Exception):
    """The reason why a check did not pass. `calls` are the requests that demonstrate it."""

    def __init__(self, message: str, *calls: Call) -> None:
        super().__init__(message)
        self.calls = calls


class NotChecked(Problem):
    """The check cannot reach a verdict."""


class Inconclusive(NotChecked):
    """The check ran to its end without a violation, but could have missed one."""


class Failure(Problem):
    """The store violated a rule, which is a key of `advice.ADVICE`."""

    def __init__(self, rule: str, message: str, *calls: Call) -> None:
        super().__init__(message, *calls)
        self.rule = rule


def unusable(call: Call, *, worked: bool = False) -> NotChecked:
    """Build the NotChecked for a failed call. It names the settings that could fix the request,
    unless such a request has `worked`."""
    request = _REQUEST_SETTINGS[call.kind]
    if call.meaning.outcome == UNCLEAR:
        message = (
            f"A response was not understood. For a success, set {_RESPONSE_SETTINGS[call.kind]}."
            " For an error, add a phrase to api.rejected."
        )
        message += "" if worked else f" If the request is wrong, set {request}."
    elif call.reply.gave_up:
        message = (
            "A response did not end. Look for a deadlock, such as a full thread pool that waits"
            " for an invalidation. If the store is only slow, raise timeout_seconds."
        )
    else:
        also = "" if call.reply.status else "url, "
        message = "A request did not succeed. Check the store's output"
        message += "." if worked else f", and {also}{request}."
        if call.reply.status and call.meaning.outcome == UNKNOWN:
            message += " If this is how the store says no, add a phrase to api.rejected."
    return NotChecked(message, call)
