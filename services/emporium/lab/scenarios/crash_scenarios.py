"""Scenarios 5-8, 48 and 50, from the bookstores: kill a replica with SIGKILL, and restart it.

Each replica records its operations in an activity log. The scenarios compare these logs with golden
logs, which are files of the expected lines (see `golden.py`).
"""

from emporium.client.catalog import stock_of
from emporium.client.http_client import Recorded
from emporium.core.contracts.roles import GROUPS
from emporium.lab.checkers.history import now_ns
from emporium.lab.cluster.port import MemberStatus
from emporium.lab.faults import kinds
from emporium.lab.faults.runner import DETECTED
from emporium.lab.scenarios import golden, log_marks, own_items
from emporium.lab.scenarios.context import ScenarioContext
from emporium.lab.scenarios.purchase_scenarios import check_even_load, check_stock_everywhere
from emporium.lab.scenarios.timed_faults import longest_gap_s
from emporium.lab.scenarios.transcript import ELECTION, FRONTEND, SHOWN

BOOK = "4"
SPARE_BOOK = "3"  # no other scenario buys it
COPIES = 3
FAILBACK_S = 60.0
"""How long to wait for a failback. It is long, because the preferred replica waits longer to take
over each time it has lost leadership."""


def _buy_copies(
    context: ScenarioContext, book: str, before: int, number: int, marks: golden.Marks
) -> None:
    """Try three purchases of a book, whose stock is `before`, and check the resulting stock. If
    there was enough stock, also compare the activity logs with the golden logs of scenario
    `number`."""
    store = context.store()
    results = [store.buy_book(book) for _ in range(COPIES)]
    expected = min(before, COPIES)
    bought = sum(isinstance(result, Recorded) for result in results)
    context.check(
        f"{expected} of {COPIES} purchases succeed",
        bought == expected,
        f"stock was {before}",
        untouched=[book],
    )
    if expected == COPIES:
        golden.compare(context, number, marks, words={})
    after = stock_of(store.lookup_book(book))
    context.check(
        "a lookup shows the sales",
        after == before - bought,
        f"{before} → {after}",
        untouched=[book],
    )
    check_stock_everywhere(context, store, book, after)
    store.close()


def _healthy_primary(context: ScenarioContext) -> MemberStatus:
    """Wait until all replicas are healthy, so that the next kill leaves a majority. Returns the
    catalog leader, after any pending failback."""
    context.wait_healthy()
    return context.settled_primary("catalog")


def _kill(context: ScenarioContext, victim: MemberStatus) -> None:
    context.transcript.watch()
    context.cluster.kill(victim.name)
    context.transcript.say(f"{victim.name} is killed.")
    context.all_gone([victim])


def _check_detected(context: ScenarioContext, victim: MemberStatus) -> None:
    name = f"the frontend detects the crash of {victim.name}"
    context.transcript.expect_event(name, FRONTEND, f"message=silent of={victim.name} ")
    context.transcript.show_events(victim.role, ELECTION)


def check_no_handover(context: ScenarioContext, leader: MemberStatus) -> None:
    """Check the cause that a killed leader's successor has logged, unless the log hides it."""
    check = f"the other replicas detect the crash of {leader.name}"
    if cause := context.takeover_cause(leader):
        context.check(check, cause in DETECTED, f"cause of the new leader: {cause}")
    else:
        context.result.skipped[check] = "the logs do not show the cause of the takeover"


def _crash(context: ScenarioContext, victim: MemberStatus, number: int) -> None:
    """Kill one catalog replica. Check that purchases and lookups still work, and that the other
    replicas' activity logs match the golden logs of scenario `number`."""
    book = own_items.book(context, BOOK)
    context.wait_equal("catalog")
    stock = stock_of(context.store(logged=False, recorded=False).lookup_book(book))
    marks = golden.without(golden.mark(context), victim.name)
    killed = now_ns()
    _kill(context, victim)
    context.memory[victim.name] = victim
    _buy_copies(context, book, stock, number, marks)
    context.result.figures["longest_gap_s"] = longest_gap_s(context.recorder.operations(), killed)
    _check_detected(context, victim)


def _say_when_checked(context: ScenarioContext, victim: MemberStatus) -> None:
    """End the transcript of a scenario that does not restart its victim."""
    context.transcript.say(
        'The checks from "replicas equal" onward run after these steps, on the replicas that are'
        f" running by then. On Kubernetes these can include {victim.name}, because a killed pod"
        " restarts by itself."
    )


def _killed(context: ScenarioContext, *, leader: bool) -> MemberStatus | None:
    """The catalog replica that is dead, or the leader or follower that an earlier scenario killed
    and the platform has restarted. Returns its status from before the kill, if that was saved."""
    for replica in context.replicas("catalog"):
        if not replica.pid and not replica.process:
            return context.memory.get(replica.name, replica)
    return next((each for each in context.memory.values() if each.leading == leader), None)


def _recover(context: ScenarioContext, before: MemberStatus, number: int) -> None:
    """Restart the dead replica, and check that it catches up on the sales that it missed.

    The activity logs must match the golden logs of scenario `number`, unless the platform restarts
    the replica by itself. In that case it may have missed fewer sales, and may have logged them
    before `golden.mark` sets the starting point of the comparison.
    """
    book = context.books.items.get(BOOK, BOOK)
    stock = stock_of(context.store(logged=False, recorded=False).lookup_book(book))
    marks = golden.mark(context, before.name)
    started = context.cluster.start(before.name)
    how = "starts again" if started else "restarts by itself, possibly before this test begins"
    context.transcript.say(f"{before.name} {how}.")
    (after,) = context.wait_healthy(before.name)
    context.new_process(before, after)
    context.wait_healthy()
    store = context.store()
    check_stock_everywhere(context, store, book, stock)
    if started:
        golden.compare(context, number, marks, words={"STOCK": str(stock)})
    else:
        context.transcript.add("Log of the clients", context.log.lines()[marks.client :])
        lines = log_marks.without(context.cluster.logs(before.name))
        context.transcript.add(f"Activity log of {before.name} since its start", lines[:SHOWN])
    context.transcript.show_restart(before.name)
    context.check("the replica is a voter and has caught up", after.voter and after.caught_up)
    context.check(
        "the replica kept its journal",
        before.incarnation in ("", after.incarnation),
        f"incarnation {after.incarnation}",
    )
    store.close()


def _check_failback(context: ScenarioContext) -> None:
    """Check that the preferred replica leads again, if the group's mode has failback."""
    if not context.fails_back("catalog"):
        return
    text = "the preferred replica is the leader again"
    try:
        preferred = context.wait_for_failback("catalog", FAILBACK_S)
    except AssertionError as error:
        context.check(text, passed=False, detail=str(error))
    else:
        context.check(text, passed=True, detail=preferred)


def primary_crashes(context: ScenarioContext) -> None:
    """Kill the catalog leader; a follower takes over."""
    before = _healthy_primary(context)
    _crash(context, before, 5)
    after = context.wait_leader("catalog", before.epoch)
    context.new_epoch("catalog", before, after)
    check_no_handover(context, before)
    check_even_load(context)
    _say_when_checked(context, before)


def primary_recovers(context: ScenarioContext) -> None:
    """Restart the killed leader; it catches up and, with failback, leads again."""
    victim = _killed(context, leader=True)
    if victim is None:
        victim = _healthy_primary(context)
        _crash(context, victim, 5)
        context.wait_leader("catalog", victim.epoch)
    _recover(context, victim, 6)
    _check_failback(context)


def backup_crashes(context: ScenarioContext) -> None:
    """Kill a catalog follower; clients are unaffected."""
    before = _healthy_primary(context)
    victim = context.backups("catalog")[0]
    _crash(context, victim, 7)
    after = context.primary("catalog")
    context.check("the leader is unchanged", after.name == before.name, after.name)
    check_even_load(context)
    _say_when_checked(context, victim)


def backup_recovers(context: ScenarioContext) -> None:
    """Restart the killed follower; it catches up."""
    victim = _killed(context, leader=False)
    if victim is None:
        _healthy_primary(context)
        victim = context.backups("catalog")[0]
        _crash(context, victim, 7)
    _recover(context, victim, 8)


def order_replica_crashes(context: ScenarioContext) -> None:
    """Kill the order and catalog leaders together; the other replicas sell, and both resync."""
    transcript, book = context.transcript, own_items.book(context, SPARE_BOOK)
    victims = [context.settled_primary(role) for role in GROUPS]
    transcript.watch()
    first = len(context.log.lines())
    with context.outage(kinds.kill(context.cluster), *victims) as outage, context.store() as store:
        transcript.say(f"{' and '.join(outage.names)} are killed.")
        context.all_gone(victims)
        bought = sum(isinstance(store.buy_book(book), Recorded) for _ in range(COPIES))
        context.check(f"all {COPIES} purchases succeed", bought == COPIES, untouched=[book])
        transcript.add("Log of the clients", context.log.lines()[first:])
        context.expect_failover(outage)
        for victim in victims:
            _check_detected(context, victim)
            check_no_handover(context, victim)
        for role in GROUPS:
            for name in (each.name for each in context.replicas(role)):
                if name not in outage.names:
                    transcript.add(f"Activity log of {name}", transcript.activity(name, book))
    transcript.say("Both start again, and resynchronize.")
    context.all_restarted(outage)
    for name in outage.names:
        transcript.show_restart(name)
    with context.store(logged=False) as store:
        check_stock_everywhere(context, store, book, 0)


def restart_sole_catalog(context: ScenarioContext) -> None:
    """Kill the only catalog replica, check that the frontend notices, and restart the replica."""
    victim = context.primary("catalog")
    _kill(context, victim)
    _check_detected(context, victim)
    context.transcript.say(f"{victim.name} starts again.")
    context.new_process(victim, *context.start_again(victim.name))
    context.transcript.show_restart(victim.name)


def sole_catalog_restarts(context: ScenarioContext) -> None:
    """Kill the only catalog replica; the crash is detected, and the replica recovers its stock."""
    book, first = own_items.book(context, BOOK), len(context.log.lines())
    with context.store() as store:
        bought = store.buy_book(book)
        context.check("a purchase succeeds", isinstance(bought, Recorded), untouched=[book])
        before = stock_of(store.lookup_book(book))
        context.transcript.add("Log of the clients", context.log.lines()[first:])
        restart_sole_catalog(context)
        first = len(context.log.lines())
        after = stock_of(store.lookup_book(book))
        context.check("the stock is kept", after == before, f"{before} → {after}", untouched=[book])
        bought = store.buy_book(book)
        context.check("purchases resume", isinstance(bought, Recorded), untouched=[book])
    context.transcript.add("Log of the clients", context.log.lines()[first:])
