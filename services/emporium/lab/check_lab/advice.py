"""Maps each failure that `check-lab` finds in a student's store to its cause and a lesson."""

from typing import Final, NamedTuple


class Advice(NamedTuple):
    """The usual cause of a violation, and a link to the section of the manual that explains it."""

    cause: str
    lesson: str


_LESSON: Final = "docs/teaching/fix-a-store.md#"
_ATOMIC: Final = f"{_LESSON}4-atomic-updates"
_HANDOUT: Final = f"{_LESSON}the-rest-of-the-handout"
_REPLICATION: Final = Advice(
    "The followers do not receive or store each update, drop or misplace updates that arrive out of"
    " order, or do not advance their order number. If they only lag, raise stale_seconds.",
    f"{_LESSON}6-replication",
)
_NUMBERING: Final = Advice(
    "Choosing an order's number and storing the order are not one locked step, or the number is"
    " used as a position in a list, or a field is not stored.",
    _ATOMIC,
)
ADVICE: Final = {
    "wrong_response": Advice(
        "A missing comparison or an uncaught exception, or the frontend ignores a backend's error."
        ' The labs expect {"error": {"code": …, "message": …}}. For another format, add a phrase'
        " from it to api.rejected.",
        f"{_LESSON}1-error-responses",
    ),
    "stale_stock": Advice(
        "The catalog sends no invalidation, or the frontend removes the wrong cache entry."
        " If invalidation is only late, raise stale_seconds.",
        f"{_LESSON}2-cache-invalidation",
    ),
    "stale_fill": Advice(
        "A lookup reads the catalog before a purchase, and fills the cache after its invalidation."
        " Or concurrent misses add duplicate entries, and an invalidation removes only one.",
        f"{_LESSON}3-late-cache-fills",
    ),
    "no_cache": Advice(
        "The cache is turned off, or the frontend never stores or never finds its entries.",
        _HANDOUT,
    ),
    "no_invalidation": Advice(
        "The catalog sends no invalidation, or the frontend removes the wrong cache entry.",
        _HANDOUT,
    ),
    "no_restock": Advice(
        "The catalog's restock task does not run, or runs only once. If its period is longer,"
        " raise restock_seconds.",
        _HANDOUT,
    ),
    "stale_restock": Advice("The catalog sends no invalidation after a restock.", _HANDOUT),
    "unused_replicas": Advice(
        "The frontend does the replicas' work itself, or reports a failed request as a success."
        " Or the lab file omits a replica.",
        _HANDOUT,
    ),
    "failed_restart": Advice(
        "The process cannot read the files that it wrote, or fails while it catches up. A step"
        " that a restart must not repeat belongs in `setup`.",
        f"{_LESSON}7-catching-up",
    ),
    "oversold": Advice(
        "Comparing and reducing the stock are not one locked step. If the store restocked"
        " instead, set restock_below and restock_to.",
        _ATOMIC,
    ),
    "wrong_stock": Advice(
        "Concurrent updates overwrite each other, a purchase is deducted twice or despite its"
        " rejection, or another client is using the store.",
        _ATOMIC,
    ),
    "wrong_rejection": Advice(
        "The comparison with the stock is wrong, or a conflict is reported as a lack of stock.",
        _ATOMIC,
    ),
    "stopped_serving": Advice(
        "A deadlock, such as a full thread pool that waits for an invalidation, or a lock that is"
        " not released after an error. Or concurrent updates have corrupted shared state, such as"
        " a log index. If the store is only slow, raise timeout_seconds.",
        _ATOMIC,
    ),
    "exited": Advice(
        "Several threads use a map, a file or a connection without a lock.",
        _ATOMIC,
    ),
    "reused_number": _NUMBERING,
    "lost_order": _NUMBERING,
    "changed_order": _NUMBERING,
    "unavailable": Advice(
        "The frontend chooses no new leader for this kind of request, forgets replicas that were"
        " down, or the leader does not handle an unreachable follower. If the store only needs"
        " longer, raise failover_seconds and recovery_seconds.",
        f"{_LESSON}5-failover",
    ),
    # The remaining keys are the names of checks that inject faults. In these checks, the kind of
    # fault says more about the cause than the violated rule does.
    "crash": _REPLICATION,
    "replicas": _REPLICATION,
    "recovery": Advice(
        "A restarted replica does not reload its data, fetch what it missed, or advance its order"
        " number. If it only needs longer, raise recovery_seconds. Wrong stock can also mean that"
        " purchases reach only one catalog.",
        f"{_LESSON}7-catching-up",
    ),
    "load": Advice(
        "The frontend repeats a purchase that had already taken effect, or the leader responds"
        " before it replicates.",
        f"{_LESSON}beyond-the-lab",
    ),
    "pause": Advice(
        "Requests between services have no timeout, or a resumed leader executes old requests.",
        f"{_LESSON}beyond-the-lab",
    ),
    "restart": Advice(
        "Data is not written to disk before the response, or is overwritten at startup.",
        f"{_LESSON}beyond-the-lab",
    ),
}
"""The advice for each violated rule and for each check that injects faults, by name."""


def advice_for(check: str, rule: str) -> Advice:
    """The advice for a rule that was violated in a check."""
    failover = rule == "unavailable" and check in ("crash", "recovery", "load")
    specific = failover or rule in ("failed_restart", "unused_replicas")
    return ADVICE[check if check in ADVICE and not specific else rule]
