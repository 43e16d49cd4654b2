"""Recovers as much state as possible from a journal with an entry that cannot be applied."""

import contextlib
from dataclasses import replace
from typing import cast

from emporium.admin.inspect.replay import (
    DamagedState,
    FailedEntry,
    ReplayedState,
    ReplicaLog,
    reading,
    replay,
)
from emporium.core.contracts.messages.ledger_rows import RecordRows
from emporium.core.contracts.messages.order_requests import RecordSales
from emporium.core.ledger.received_rows import rows_in
from emporium.core.replication.feature_levels import levels, unsupported
from emporium.core.replication.messages import COMMAND, SetLevel
from emporium.roles.order.state_machine import OrderState


def salvage(role: str, log: ReplicaLog) -> ReplayedState:
    """Like `replay`, but if an entry cannot be applied, return the state before that entry, with
    the error in its `failure`. That takes a second replay, because the failed entry may have been
    partly applied."""
    try:
        return replay(role, log)
    except FailedEntry as failure:
        if role == "order":
            with contextlib.suppress(DamagedState), reading(log.name):
                state = _with_later_rows(replay(role, log, failure.index - 1), log)
                return replace(state, failure=failure)
        return replace(replay(role, log, failure.index - 1), failure=failure)


def _with_later_rows(state: ReplayedState, log: ReplicaLog) -> ReplayedState:
    """Add the ledger rows of the log entries after `state`. The order group's entries only carry
    rows that the catalog has committed, so the rows can be appended without calling `apply`."""
    machine = cast("OrderState", state.machine)
    for entry in log.contents.entries if log.contents else ():
        if entry.index <= state.index:
            continue
        record = unsupported.decode(entry.command) if entry.kind == COMMAND else None
        if isinstance(record, SetLevel):
            machine.level = max(machine.level, levels.checked(record.level))
        for row, text in rows_in(record) if isinstance(record, RecordRows | RecordSales) else ():
            if machine.orders.fits(row, text):
                machine.orders.append(entry.index, row, text)
                machine.count_records([row])
        state = replace(state, index=entry.index, epoch=entry.epoch, chain=entry.chain)
    return state
