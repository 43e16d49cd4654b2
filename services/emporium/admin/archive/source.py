"""Reads committed rows from the catalog's leader, an archive object's worth at a time."""

from collections.abc import Callable, Mapping, Sequence
from http import HTTPStatus
from http.client import HTTPSConnection
from typing import Any, Final
from urllib.parse import urlencode

import msgspec
from msgspec.structs import asdict, replace

from emporium.admin.archive.layout import Header, History, is_of_group
from emporium.admin.public_ports import PLAIN, PublicPorts
from emporium.client._transports.tls import handshake, verifying_context
from emporium.core.contracts.messages.archive import MAX_PROBLEM, ROWS_PATH, ReadRows, RowPage
from emporium.core.contracts.rules.text import in_a_line
from emporium.core.ledger.records import order_count
from emporium.core.ledger.sales import decode_row, with_index
from emporium.core.ops.config.setting_kinds import Address
from emporium.core.ops.config.token_files import archive_token
from emporium.core.ops.errors import NotServing
from emporium.core.ops.json_client import ConnectionPool, JsonResponse, ask_json
from emporium.core.ops.watched_files import WatchedFiles
from emporium.local.errors import LocalError
from emporium.local.private_format import fenced

OBJECT_CHARACTERS: Final = 2 * 1024 * 1024
TIMEOUT_S: Final = 1.5
"""The request timeout. Within this time, the group replaces an unresponsive leader."""

Source = Callable[[ReadRows], RowPage]


class NoLeader(LocalError):
    """No catalog replica has returned rows."""


class OtherHistory(LocalError):
    """The store's ledger is not a continuation of the rows in an archived history."""


class CatalogLeader:
    """Reads ledger rows from the catalog's leader over HTTP.

    `known` supplies the fields of `StoreInfo` that the replicas do not know. With `derive`, `token`
    returns the operator token, from which the archive token is derived. Otherwise it returns the
    archive token itself.
    """

    def __init__(
        self,
        addresses: Callable[[], Sequence[Address]],
        token: Callable[[], str],
        known: Mapping[str, Any] | None = None,
        *,
        ports: PublicPorts = PLAIN,
        derive: bool = True,
    ) -> None:
        self._https = _https_pool(ports.ca_file) if ports.ca_file else None
        self._https_offset = ports.offset
        self._derive = derive
        self._addresses, self._token, self._known = addresses, token, known or {}
        self._leader: Address | None = None
        self._counted: dict[str, int] = {}  # failures already reported, by archiver id

    def __call__(self, query: ReadRows) -> RowPage:
        """Send the query to each replica until the leader responds. Raises NoLeader."""
        # Shorten the problem's text, because the leader accepts only one line of limited length.
        problem = in_a_line(query.problem)[:MAX_PROBLEM]
        query = replace(query, problem=problem, counted=self._counted.get(query.archiver, 0))
        reasons = []
        for address in sorted(self._addresses(), key=lambda each: each != self._leader):
            try:
                status, body = self._ask(address, query)
            except NotServing as error:
                reasons.append(str(error))
                continue
            if status == HTTPStatus.OK:
                self._leader, page = address, msgspec.convert(body, RowPage)
                if query.report:
                    self._counted[query.archiver] = query.failures
                known = {"settings": fenced(page.store.settings), **self._known}
                return replace(page, store=replace(page.store, **known))
            unset = status == HTTPStatus.NOT_FOUND
            reasons.append(
                f"{address}: {'EMPORIUM_ARCHIVE is not set' if unset else body.get('detail')}"
            )
        raise NoLeader(f"cannot read the ledger: {'; '.join(reasons)}")

    def _ask(self, address: Address, query: ReadRows) -> JsonResponse:
        path = f"{ROWS_PATH}?{urlencode({k: v for k, v in asdict(query).items() if v})}"
        given = self._token()
        token = archive_token(given) if self._derive else given
        if self._https:
            return self._https.get(address.shifted(self._https_offset), path, token)
        return ask_json(address, "GET", path, token, TIMEOUT_S)


def _https_pool(ca_file: str) -> ConnectionPool:
    """Keep HTTPS connections open, because a handshake costs as much as several polls. Raises
    ValueError for an unusable CA file."""
    ca = WatchedFiles("CA", [ca_file], lambda: verifying_context(ca_file))

    def connect(address: Address) -> HTTPSConnection:
        connection = HTTPSConnection(str(address), timeout=TIMEOUT_S, context=ca.refresh())
        with handshake():
            connection.connect()
        return connection

    return ConnectionPool(connect)


def read_after(source: Source, history: History, row: int, chain: str, last: int = 0) -> RowPage:
    """Read the page of rows after row number `row`. Raises OtherHistory unless the store belongs to
    `history`, and has the hash `chain` at that row."""
    return _continuing(source(ReadRows(row, last)), history, row, chain)


def _continuing(page: RowPage, history: History, row: int, chain: str) -> RowPage:
    if page.previous != chain or not is_of_group(history.name, page.group):
        raise OtherHistory(f"the store does not continue history {history.name} at row {row}")
    return page


def next_object(
    source: Source, history: History, tip: Header, last: int, first_page: RowPage | None = None
) -> tuple[Header, list[str]]:
    """Fetch the header and rows of the next archive object. `tip` is the previous object's header.
    The new object ends at or before row `last`. It never splits the rows of one Raft log entry, so
    that a restore never has half of an item batch or of a replacement. A `first_page` that is
    already read must begin after `tip`. Raises OtherHistory."""
    rows: list[str] = []
    chain, characters = tip.chain, 0
    while True:
        if first_page and not rows:
            page = _continuing(first_page, history, tip.last, chain)
        else:
            page = read_after(source, history, tip.last + len(rows), chain, last)
        if not page.rows:
            raise OtherHistory(f"the store no longer has row {last}")
        rows += page.rows
        chain, characters = decode_row(rows[-1]).chain, characters + sum(map(len, page.rows))
        if tip.last + len(rows) == last:
            break
        if characters >= OBJECT_CHARACTERS and (count := _rows_in_complete_entries(rows)):
            del rows[count:]
            break
    end = decode_row(rows[-1])
    tip = replace(tip, last=end.number, chain=end.chain, orders=order_count(end), stamp=end.stamp)
    header = replace(tip, store=page.store, written=page.log_time)
    return header, [with_index(row, 0) for row in rows]


def _rows_in_complete_entries(rows: Sequence[str]) -> int:
    """Count the `rows`, without those of the last Raft log entry, which may have more rows on the
    next page.

    A row's last field is the index of its entry. The rows of a group's initial state, such as rows
    restored from a backup, all have index 0, and may be split anywhere.
    """
    index = rows[-1][rows[-1].rindex(",") :]
    return len(rows) if index == ",0]" else sum(not row.endswith(index) for row in rows)
