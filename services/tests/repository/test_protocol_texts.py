"""Texts that are part of the protocol, because released processes both send and match them."""

from emporium.core.contracts.messages.bugs import CANNOT_APPLY, REQUEST_FAILED
from emporium.core.contracts.messages.level_preparation import UNFINISHED
from emporium.core.contracts.messages.missing_orders import ORDERS_MISSING
from emporium.core.contracts.messages.no_route import NO_ROUTE
from emporium.core.contracts.messages.replica_gauges import COPYING_LEDGER
from emporium.core.http.web.private_store import SignInRequired
from emporium.core.ops.errors import Corrupt, DiskFull, JournalError
from emporium.core.replication.feature_levels import unsupported
from emporium.core.storage.failing_journal import SIMULATED


def test_texts_in_responses_are_as_released():
    """Rewording one would break a store during a rolling upgrade."""
    assert COPYING_LEDGER == "the order group is still copying the ledger"
    assert ORDERS_MISSING.reason == (
        "the store accepts no writes, because committed orders or changes are missing"
    )
    assert REQUEST_FAILED.reason == "an internal error occurred; see the replica's log"
    assert UNFINISHED == "; retry"
    assert NO_ROUTE == "no such path"
    assert SignInRequired.title == "Private store"


def test_exit_reasons_are_as_released():
    """Another release may read them from the files of a stopped replica."""
    assert CANNOT_APPLY == "cannot apply log entry"
    assert unsupported.TITLE == "Unsupported data"
    assert JournalError.title == "Journal write failed"
    assert DiskFull.title == "Disk full"
    assert Corrupt.title == "Journal corrupt"
    assert SIMULATED == "simulated by EMPORIUM_FAIL_STORE"
