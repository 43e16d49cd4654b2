"""The test of the Raft toy store's start without its database files."""

import contextlib
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from emporium.admin.local_store.design_layout import DesignLayout
from emporium.core.contracts.roles import GROUPS
from emporium.core.ops.config.csv_directory import output_directory
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.cluster.port import DeadlinePassedError
from emporium.lab.scenarios.context import ScenarioContext
from emporium.lab.scenarios.market.customer import Customer
from emporium.lab.scenarios.market.formats import RAFT_TOYS

CREATED: Final = "in an empty data directory"


def missing_files(context: ScenarioContext) -> None:
    """Start without database files; each replica creates its own, with the default toys."""
    customer, transcript = Customer(context), context.transcript
    cluster, edition = context.timeline.source, DesignLayout.of(RAFT_TOYS).edition
    files = {"catalog": edition.items_table.file, "order": edition.orders_table.file}
    for role in GROUPS:
        for replica in context.replicas(role):
            lines = transcript.events(replica.name, CREATED)
            transcript.add(f"Log of {replica.name}", lines)
            context.check(f"{replica.name} has created its database", lines)
            if isinstance(cluster, LocalCluster):
                path = output_directory(cluster.folder.output, replica.name) / files[role]
                toys = [each.item for each in edition.items if role == "catalog"]
                _check_file(context, replica.name, path, toys)
    transcript.say(
        f"{' and '.join(files.values())} are exports of the replicas' databases. A local replica"
        " writes its file to the store's output directory; a pod writes none, and has only the"
        " database on its volume."
    )
    transcript.say("The catalog has the default toys.")
    wrong = [each.item for each in edition.items if customer.look_up(each.item)[0] != each.stock]
    context.check(
        "each default toy has its initial stock",
        not wrong,
        ", ".join(wrong) or f"{len(edition.items)} toys",
        untouched=[each.item for each in edition.items],
    )


def _check_file(context: ScenarioContext, replica: str, path: Path, rows: Sequence[str]) -> None:
    """Check that a CSV file has a header, and a row that begins with each of `rows`."""
    check, lines = f"{replica} writes {path.name}", list[str]()

    def is_complete() -> bool:
        lines[:] = path.read_text("utf-8").splitlines() if path.exists() else []
        return bool(lines) and {*rows} <= {line.partition(",")[0] for line in lines}

    with contextlib.suppress(DeadlinePassedError):  # the check fails below
        context.cluster.wait_until(is_complete, context.options.settle_s, check)
    context.check(check, is_complete())
    context.transcript.add(f"{path.name} of {replica}", lines)
