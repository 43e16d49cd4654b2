"""Stops all writes while the ledger lacks a row that is proven to be committed (PROTOCOL 1.18).

This happens if the catalog has lost committed data. A proof (`RowProof`) has the number and hash of
a committed row, and comes from a halted replica or from the archive. An operator can *abandon* the
missing rows with `resume-sales`, and the store then sells without them. Proofs also stop a store
that does not own its archive (PROTOCOL 1.20).

The order leader reports its last ledger row when it registers with the catalog leader. Writes also
stop if the catalog's ledger lacks that row. That evidence is not stored, because the order leader
registers again with every new catalog leader.
"""

from functools import partial
from typing import Final

from msgspec.structs import replace

from emporium.core.contracts.messages.catalog_requests import (
    LedgerMismatch,
    OrdersBehind,
    OrdersRegistered,
    RegisterOrders,
)
from emporium.core.contracts.messages.failures import Overloaded, Unavailable
from emporium.core.contracts.messages.missing_orders import (
    ORDERS_MISSING,
    OWNER,
    AbandonedSources,
    best_source,
    source_text,
)
from emporium.core.contracts.rules.limits import LINEARIZABLE
from emporium.core.node.node import Context
from emporium.core.node.pending_requests import (
    Background,
    HeldReply,
    PendingRequests,
    ReadState,
    Steps,
    not_leader,
    unread,
)
from emporium.core.replication.effects import READY, Answer, Request
from emporium.core.replication.snapshots.proofs import (
    ABANDONED,
    MISSING,
    UNCHECKED,
    HasProofs,
    Proofs,
    RowProof,
)
from emporium.roles.catalog.state_machine import CatalogState

_CHECK_MS: Final = 1_000.0
_NEEDS_RECOVERY: Final = Unavailable(
    "the order group has orders that the catalog lacks, so the store cannot sell without them"
)


class SalesStop:
    """Blocks writes by setting `pending.rejection`. All proposals pass through `pending`."""

    def __init__(self, state: CatalogState, pending: PendingRequests, *, has_archive: bool) -> None:
        self._state, self._pending, self._has_archive = state, pending, has_archive
        self._missing: list[RowProof] = []
        self._checking = False
        self._order_group = ""  # the id of the order group that has registered with this leader
        self._order_rows = 0  # the row count of an order group whose orders this ledger lacks

    def tick(self, context: Context) -> None:
        """Compare the proofs with the ledger, and block or allow writes accordingly. In each step,
        this runs before anything is proposed."""
        if not context.leading:
            self._order_group, self._order_rows = "", 0
        proofs = proofs_of(context)
        if not (proofs.known or self._pending.rejection or self._order_rows):
            return
        outstanding = self._outstanding(context)
        missing = [each for each in outstanding if each.state == MISSING]
        for each in missing:
            if each not in self._missing and each.source != OWNER:
                context.report("orders_missing", f"{source_text(each.source)} has row {each.row}")
        self._missing = missing
        if any(each.group for each in missing) or self._order_rows:
            self._pending.rejection = ORDERS_MISSING
        else:  # before `_check`, and before a new group's claim, writes get a retryable error
            self._pending.rejection = Overloaded() if outstanding else None
        if outstanding != missing and context.leading and not self._checking:
            self._pending.run(context, self._check(context, outstanding), context.now + _CHECK_MS)

    @property
    def source(self) -> str:
        """The replica or archived history from which the most lost rows can be recovered. Empty if
        no row is lost. Also empty if the order group still has all the lost rows, because the order
        leader then reports the problem as a ledger mismatch."""
        return best_source(each for each in self._missing if each.row > self._order_rows)

    def registered(self, request: RegisterOrders, outcome: object) -> None:
        """Record whether the order leader's registration named a row that the ledger lacks, in
        which case the next `tick` blocks writes."""
        if isinstance(outcome, LedgerMismatch) and self._order_group in ("", request.order_group):
            self._order_rows = request.watermark
        elif isinstance(outcome, OrdersRegistered | OrdersBehind):
            self._order_group, self._order_rows = request.order_group, 0

    def take_proof(self, context: Context, request: Request) -> HeldReply:
        """Record a received `RowProof`, unless an operator has abandoned its row. The response
        tells the sender which is the case. A proof of OWNER is abandoned only by an archiver,
        once the store has claimed its archive."""
        proof: RowProof = request.payload
        if (proof.source, proof.state) != (OWNER, ABANDONED):
            proof = replace(proof, state=UNCHECKED)
        proofs = proofs_of(context)
        if proofs.is_abandoned(proof):
            return HeldReply(replace(proof, state=ABANDONED))
        # A proof from the registered order group counts as a proof for this catalog group, because
        # the order group records only rows that the catalog has committed.
        is_order_replica = proof.group and proof.group == self._order_group
        proofs.merge([replace(proof, group=context.group) if is_order_replica else proof])
        self.tick(context)
        return HeldReply(proof)

    def resume(self, context: Context, request: Request) -> Steps:
        """Serve `ResumeSales`: abandon the missing rows, so that writes are accepted again."""
        answer: Answer = yield ReadState(LINEARIZABLE)
        if answer.status != READY:
            return unread(context, answer)
        if not context.leading:
            return not_leader(context)
        if self._order_rows:
            return HeldReply(_NEEDS_RECOVERY)
        missing = [each for each in self._missing if each.source != OWNER]  # see `take_proof`
        sources = tuple(sorted({each.source for each in missing}))
        if sources and not request.payload.dry_run:
            proofs_of(context).merge(replace(each, state=ABANDONED) for each in missing)
            context.report("sales_resumed", f"without the rows of {', '.join(sources)}")
            self.tick(context)
        return HeldReply(AbandonedSources(sources))

    def _check(self, context: Context, received: list[RowProof]) -> Background:
        """Do a linearizable read, then mark each proof as MISSING if the ledger still lacks its
        row. The read begins after the proofs were received, so it sees every row that they name,
        unless the group has lost that row. A deposed leader, whose ledger may merely be stale,
        marks nothing because its read fails."""
        self._checking = True
        answer: Answer = yield ReadState(LINEARIZABLE)
        if answer.status == READY:
            lacking = [each for each in received if not self._is_obsolete(context.group, each)]
            proofs_of(context).merge(replace(each, state=MISSING) for each in lacking)
            self.tick(context)
        self._checking = False

    def _outstanding(self, context: Context) -> list[RowProof]:
        if not context.group:
            return []
        proofs = proofs_of(context)
        proofs.discard(partial(self._is_obsolete, context.group))
        return proofs.outstanding()

    def _is_obsolete(self, group: str, proof: RowProof) -> bool:
        """Whether a proof can be discarded: it belongs to another group, as after a restore or
        `force-new`, or the ledger has its row and it was not abandoned. A proof without a group
        applies until this group writes its first row."""
        if not proof.group:
            ledger = self._state.ledger
            return not self._has_archive or ledger.length > ledger.visible(0)
        if not group.startswith(proof.group) or (proof.source == OWNER and not self._has_archive):
            return True
        return proof.state != ABANDONED and self._state.ledger.holds(proof.row, proof.chain)


def proofs_of(context: Context) -> Proofs:
    """The proofs that a replica keeps."""
    return context.proofs if isinstance(context, HasProofs) else Proofs()
