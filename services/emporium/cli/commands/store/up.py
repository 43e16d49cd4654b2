"""`up`: run a store on this machine, in the foreground."""

import argparse
import contextlib
import shlex
import time
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

from emporium.admin.archive.archiver import Archiver
from emporium.admin.archive.local_store import archiving
from emporium.admin.inspect.replay import has_sales
from emporium.admin.local_store.description import store_in
from emporium.cli.shared.console import Console
from emporium.cli.shared.item_files import add_item_options
from emporium.cli.shared.option_groups import COURSE, SHORT_USAGE
from emporium.cli.shared.options import Commands, add_data, folder_of
from emporium.cli.shared.stopping import DATA_STAYS, stop_processes
from emporium.cli.status import health as status_health
from emporium.cli.status import table
from emporium.cli.up.archive_target import ArchiveCheck
from emporium.cli.up.arguments import (
    RequestedStore,
    create_missing_table,
    record_store,
    requested_store,
)
from emporium.cli.up.lossy_output import lossy_output
from emporium.cli.up.settings import add_setting_options, record_settings
from emporium.cli.up.supervisor import Supervisor
from emporium.contracts.edition import SHOP
from emporium.core.contracts.roles import GROUPS
from emporium.core.ops.config.arguments import whole_number
from emporium.core.ops.config.settings import SETTINGS, Address
from emporium.core.ops.random_ids import new_request_id
from emporium.core.ops.terminal import plural
from emporium.core.ops.version import VERSION
from emporium.editions.design_names import PRESETS
from emporium.lab.control import Control, ControlServer
from emporium.local import https, renewal
from emporium.local.failback import wait_for_preferred_leaders
from emporium.local.folder import StoreFolder
from emporium.local.interrupts import stop_signals_interrupt
from emporium.local.launcher import Launcher
from emporium.local.modes import add_mode
from emporium.local.readiness import (
    POLL_S,
    awaits_claim,
    get_json,
    missing_orders,
    wait_until_answers,
)

READY_S = 60.0


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser("up")
    parser.usage = SHORT_USAGE
    add_data(parser)
    stored = parser.add_argument_group("edition, replicas and initial catalog")
    stored.add_argument(
        "--edition",
        metavar="NAME",
        help=f"{SETTINGS['edition'].meaning} (default: the existing store's, or bookstore)",
    )
    for role in GROUPS:
        stored.add_argument(
            f"--{role}",
            type=whole_number(1, 5),
            metavar="N",
            help=f"number of {role} replicas: 1, 3 or 5; 2 is raised to 3 (default: the existing"
            " store's, or 3)",
        )
    add_mode(stored, "the existing store's, or primary-backup")
    stored.add_argument(
        "--items",
        metavar="FILE",
        help="initial catalog: a CSV file, an .xlsx or .ods workbook, or init lines (default: the"
        " edition's items)",
    )
    add_item_options(parser)
    add_setting_options(parser)
    _add_exercises(parser)
    parser.add_argument(
        "--restart",
        action=argparse.BooleanOptionalAction,
        default=True,
        help="restart crashed processes with exponential backoff, except those stopped by"
        " `emporium kill` (default: true)",
    )
    parser.add_argument(renewal.RENEWED, action="store_true", help=argparse.SUPPRESS)
    parser.set_defaults(run=up)


def _add_exercises(parser: argparse.ArgumentParser) -> None:
    course = parser.add_argument_group(COURSE)
    course.add_argument(
        "--like",
        choices=PRESETS,
        help="take the items, processes, ports, cache, dialect and mode from this design"
        " (default: the existing store's, or none)",
    )
    course.add_argument(
        "--dialect",
        metavar="NAME",
        help="response format of the edition's own routes (default: the existing store's, or"
        " course)",
    )
    course.add_argument(
        "--faults",
        action="store_true",
        help=SETTINGS["faults"].meaning,
    )
    course.add_argument(
        "--store-delay-ms",
        type=whole_number(0, 60_000),
        metavar="N",
        help="simulated storage latency in ms (default: 0)",
    )
    course.add_argument(
        "--fail-store",
        metavar="order-ID@order=N",
        help="simulate one disk failure when that order replica writes order N (default: none)",
    )


def up(arguments: argparse.Namespace, console: Console) -> int:
    """Start a store, wait until it is ready, and supervise it until an interrupt stops it."""
    folder = folder_of(arguments)
    if arguments.renewed:
        return _take_over(folder, console)
    check = ArchiveCheck(arguments, folder, console)
    check.restore_lost_store()
    requested = requested_store(arguments, folder)
    check.await_former_owner(requested)
    launcher = Launcher(folder, requested.plan)
    with (
        contextlib.ExitStack() as output,
        stop_signals_interrupt(),
        folder.removed_on_failure(keep=lambda: has_sales(folder)),
    ):
        launcher.prepare(restart=arguments.restart)
        server = ControlServer(Control(launcher), folder.token())
        with _until_stopped(launcher, console, server) as stack:
            folder.archive_result_file.unlink(missing_ok=True)
            launcher.record_setting("SUPERVISOR", server.address)
            server.start()
            for line in (*record_store(folder, requested), *requested.notes):
                console.line(line)
            # The notes above list the settings that changed since the last run. Save the new
            # settings only now, so that if printing fails, the next run lists them again.
            for line in record_settings(folder, requested.remembered, requested.run):
                console.line(line)
            output.enter_context(lossy_output(console))
            check.place_proofs()
            archiver = archiving(launcher, requested.design, console.line, check.watch)
            _start(launcher, console, requested, partial(stack.enter_context, archiver))
            _supervise(launcher, console, server.control)
    return 0


def _take_over(folder: StoreFolder, console: Console) -> int:
    """Supervise and archive the running store that this process had before its renewal."""
    launcher, design = Launcher.running(folder), str(store_in(folder).get("like", ""))
    launcher.take_over()
    port = int(dict(launcher.plan.settings)["SUPERVISOR"].rpartition(":")[2])
    server = ControlServer(Control(launcher), folder.token(), port)
    with (
        stop_signals_interrupt(),
        lossy_output(console),
        _until_stopped(launcher, console, server) as stack,
    ):
        renewal.accept_stop_signals()
        server.start()
        console.line(f"`emporium up` now runs release {VERSION}.", "green")
        stack.enter_context(archiving(launcher, design, console.line, None))
        _supervise(launcher, console, server.control)
    return 0


@contextlib.contextmanager
def _until_stopped(
    launcher: Launcher, console: Console, server: ControlServer
) -> Iterator[contextlib.ExitStack]:
    """Stop the store after the block, which an interrupt ends. Yields a stack for the archiver."""
    ending, stack = ".", contextlib.ExitStack()
    try:
        yield stack
    except KeyboardInterrupt:
        ending = DATA_STAYS
        console.line()
        console.line("Stopping …")
    finally:
        server.stop()
        # Wait for the archiver to finish. A second Ctrl-C skips this wait.
        with contextlib.suppress(KeyboardInterrupt):
            stack.close()
        stop_processes(launcher, console, ending)


def _supervise(launcher: Launcher, console: Console, control: Control) -> None:
    console.line(f"Ctrl-C or {launcher.folder.command('down')} stops the store.")
    Supervisor(
        launcher,
        console,
        restart=launcher.restarts_crashed(),
        on_states=control.update,
        before_renewal=control.stop,
    ).watch()


def _start(
    launcher: Launcher,
    console: Console,
    requested: RequestedStore,
    start_archiver: Callable[[], Archiver | None],
) -> None:
    started = time.monotonic()
    count = plural(len(launcher.plan.endpoints), "process", "processes")
    console.line(f"Starting {count}; data in {launcher.folder.root}")
    launcher.start_all(fork=True)

    def waiting(reason: str) -> None:
        console.line(f"  waiting: {reason}", "dim")

    reopening = requested.existing is not None
    absent = wait_until_answers(launcher, READY_S, waiting, reopening=reopening)
    create_missing_table(requested)
    archiver, until = start_archiver(), time.monotonic() + READY_S
    while archiver and awaits_claim(launcher) and time.monotonic() < until:
        if archiver.problem:  # it cannot claim the archive
            break
        time.sleep(POLL_S)
    if missing_orders(launcher):
        console.line("The store has started, but serves only reads.", "red")
        reports = table.read_reports(launcher)
        problems = status_health.assess(reports, launcher.folder.command).problems
        for each in problems[:1]:
            console.line(f"  - {each.severity}: {each.text}")
            console.line(f"    {each.remedy}", "bold")
        return
    unsettled = wait_for_preferred_leaders(launcher, absent, waiting)
    console.line(f"The store is ready after {time.monotonic() - started:.1f} s.", "green")
    if unsettled:
        console.line(f"{unsettled}; see {launcher.folder.command('status')}.", "yellow")
    for name, how_far in absent.items():
        if how_far:
            console.line(f"{name} is still recovering: {how_far}.", "yellow")
        else:
            see = launcher.folder.command("status")
            console.line(f"{name} is not ready, so the store runs without it; see {see}.", "yellow")
    console.line()
    table.show_short(console, table.read_reports(launcher))
    console.line()
    for endpoint in launcher.plan.of("frontend")[:1]:
        console.line(f"  web UI          {endpoint.url}/")
    if offset := https.offset(launcher.plan, launcher.folder):
        secure = [Address(each.host, each.port + offset) for each in launcher.plan.of("frontend")]
        console.line(f"  HTTPS           {' '.join(f'https://{each}/' for each in secure)}")
        console.line(f"{'':18}commands with --data and the archiver use plain HTTP on loopback")
    for rank, path in launcher.folder.token_files.items():
        console.line(f"  {rank + ' token':<16}{path}")
    console.line(f"  logs            {launcher.folder.root / 'logs'}")
    is_shop = launcher.plan.edition == SHOP
    console.line(f"  {'CSV tables' if is_shop else 'activity logs':<16}{launcher.folder.output}")
    if is_shop and "ARCHIVE" not in dict(launcher.plan.settings):
        console.line(
            "  archive         none, so a lost disk loses the orders; see --archive", "yellow"
        )
    if launcher.plan.faults:
        console.line(
            "  faults          operator and fault routes are open without a token", "yellow"
        )
    console.line()
    for line in first_steps(launcher) if is_shop else ():
        console.line(line)


def first_steps(launcher: Launcher) -> list[str]:
    """The getting-started text for an empty shop: where staff sign in, and commands that add and
    order an item. Returns no lines once the shop has items."""
    folder, frontend = launcher.folder, launcher.plan.of("frontend")[0]
    _, page = get_json(frontend.host, frontend.port, "/v1/items", folder.token())
    if not isinstance(page, dict) or page.get("items") != []:
        return []

    def post(path: str, token_file: Path, key: str, body: str) -> list[str]:
        return [
            f"  curl {shlex.quote(frontend.url + path)} -H 'Content-Type: application/json' \\",
            f'    -H "Authorization: Bearer $(tail -n 1 {shlex.quote(str(token_file))})" \\',
            f"    -H 'Idempotency-Key: {key}' \\",
            f"    -d '{body}'",
        ]

    manage_file = folder.token_files["manage"]
    item = '{"item": "ticket", "price": 2500, "capacity": 100}'
    order = '{"lines": [{"item": "ticket", "quantity": 2}]}'
    return [
        f"The shop is empty. Set up a sale in the web UI at {frontend.url}/",
        f"Staff sign in there with the manage token in {manage_file}",
        f"You can also add items with {folder.command('import FILE')}, or add one:",
        *post("/v1/items", manage_file, new_request_id(), item),
        "Then place an order:",
        *post("/v1/orders", folder.sell_token_file, new_request_id(), order),
        "",
    ]
