"""Tests of the order replicas' crashes: the election of the highest ID, catch-up, and a database
failure."""

import contextlib
from collections.abc import Iterator

from emporium.admin.inspect.digests import Digest
from emporium.lab.cluster.port import DeadlinePassedError, MemberStatus
from emporium.lab.faults import kinds
from emporium.lab.scenarios.context import ScenarioContext
from emporium.lab.scenarios.crash_scenarios import FAILBACK_S, check_no_handover
from emporium.lab.scenarios.market.customer import LARGE, MEDIUM, SMALL, STOCK, Customer
from emporium.lab.scenarios.transcript import ELECTION, FRONTEND


def others(context: ScenarioContext, replica: MemberStatus) -> list[str]:
    """The names of the other order replicas."""
    return [each.name for each in context.replicas("order") if each.name != replica.name]


def _newest_order(context: ScenarioContext, name: str) -> int:
    """The number of orders in a replica's own database."""
    return Digest.of(name, "order", context.cluster.digest(name)).length


def check_caught_up(context: ScenarioContext, name: str, number: int | None) -> None:
    """Check that a replica's own database reaches order `number`, and show all databases."""

    def caught_up() -> bool:
        return number is not None and _newest_order(context, name) >= number

    with contextlib.suppress(DeadlinePassedError):  # the check fails below
        context.cluster.wait_until(caught_up, context.options.settle_s, f"{name} has caught up")
    context.check(f"the database of {name} has caught up", caught_up())
    _show_databases(context)


def _show_databases(context: ScenarioContext) -> None:
    digests = [
        Digest.of(each.name, "order", context.cluster.digest(each.name))
        for each in context.replicas("order")
    ]
    lines = [f"{each.name}: {each.length} orders, hash {each.chain[:16]}" for each in digests]
    context.transcript.add("The replicas' databases, from GET /v1/digest", lines)


@contextlib.contextmanager
def _crashed(context: ScenarioContext, victim: MemberStatus) -> Iterator[None]:
    """Keep a replica out of its group during the block. Kubernetes restarts it at once, so its
    peers also drop their messages to it."""
    peers = others(context, victim)
    context.cluster.kill(victim.name)
    context.all_gone([victim])
    unreachable = kinds.partition(context.cluster, peers, outgoing=False)
    with context.outage(unreachable, victim) as outage:
        try:
            yield
        finally:
            # Healing needs a response from each running replica.
            context.cluster.start(victim.name)
            context.cluster.wait_until(
                lambda: context.replica(victim.name).incarnation,
                context.options.healthy_s,
                f"{victim.name} has restarted",
            )
        context.transcript.say(f"{victim.name} starts again, but does not hear its peers yet.")
        _show_databases(context)
        behind = _newest_order(context, victim.name) < _newest_order(context, peers[-1])
        context.evidence(f"{victim.name} has missed orders", behind)
    context.all_restarted(outage)


def _check_leader(context: ScenarioContext, customer: Customer, check: str, name: str) -> None:
    with contextlib.suppress(DeadlinePassedError):  # the check fails below
        context.cluster.wait_until(
            lambda: _leader_at_frontend(context) == name, context.options.takeover_s, check
        )
    wanted = context.replica(name)
    port = _port(wanted)
    told = customer.send("GET", "/leader").parsed(lambda body: body["leader"])
    found = _leader_at_frontend(context)
    context.transcript.write(f"→ {FRONTEND}: GET /v1/cluster", f"← the order leader is {found}")
    context.check(check, found == name and told in (wanted.replica, port), found)
    if told == port and all(_port(each) == port for each in context.replicas("order")):
        context.transcript.write(
            "(All order pods have the same port, so /leader's value never changes, and the name"
            " below it identifies the leader.)"
        )


def _port(replica: MemberStatus) -> str:
    return replica.address.rpartition(":")[2]


def _leader_at_frontend(context: ScenarioContext) -> str:
    with context.operator() as operator:
        leader = operator.get("/v1/cluster")["leaders"]["order"]
    return f"order-{leader['id']}" if leader else "no leader"


def highest_id(context: ScenarioContext) -> None:
    """Kill the order leader; the highest remaining ID takes over, unnoticed by clients."""
    customer, transcript = Customer(context), context.transcript
    *_, second, highest = context.replicas("order")
    context.wait_for_failback("order", FAILBACK_S)
    (item,) = customer.items(1)
    transcript.say(f"{highest.name} has the highest ID, and leads.")
    _check_leader(context, customer, "the highest ID leads", highest.name)
    orders = [customer.order(item, SMALL)]
    context.wait_equal("order")
    highest = context.replica(highest.name)  # with its epoch as the leader
    with _crashed(context, highest):
        transcript.say(f"{highest.name} is killed. The client goes on, without retries.")
        orders.append(customer.order(item, MEDIUM))
        _check_leader(context, customer, "the highest remaining ID takes over", second.name)
        customer.check_orders("orders from before and after the crash are correct", orders)
        check_no_handover(context, highest)
        check = "the frontend detects the crash"
        transcript.expect_event(check, FRONTEND, f"message=silent of={highest.name} ")
        transcript.show_events("order", ELECTION)
    transcript.say(f"{highest.name} hears its peers, catches up, and takes the leadership back.")
    context.wait_for_failback("order", FAILBACK_S)
    _check_leader(context, customer, "the highest ID leads again", highest.name)
    customer.check_orders("it has the order that it missed", orders[1:], highest.name)
    customer.check_stock("each order was deducted once", item, STOCK - SMALL - MEDIUM)
    transcript.show_restart(highest.name)


def catch_up(context: ScenarioContext) -> None:
    """Kill an order follower; after its restart, it fetches the orders that it has missed."""
    customer, transcript = Customer(context), context.transcript
    context.settled_primary("order")
    victim = context.backups("order")[0]
    (item,) = customer.items(1)
    with _crashed(context, victim):
        transcript.say(f"The follower {victim.name} is killed, and misses three orders.")
        orders = [customer.order(item, quantity) for quantity in (SMALL, MEDIUM, LARGE)]
    transcript.say(f"{victim.name} hears the leader, and catches up.")
    transcript.show_restart(victim.name)
    check_caught_up(context, victim.name, orders[-1].number)
    transcript.say(f"{victim.name} returns the orders.")
    customer.check_orders("it has the orders that it missed", orders, victim.name)


def database_failure(context: ScenarioContext) -> None:
    """Let the order leader's database fail; clients notice nothing, and the replica recovers."""
    customer, transcript = Customer(context), context.transcript
    victim = context.settled_primary("order")
    (item,) = customer.items(1)
    transcript.say(f"The database of the leader, {victim.name}, fails at its next write.")
    customer.send("POST", "/v1/faults", {"disk_fails": True}, to=victim.name, operator=True)
    orders = [customer.order(item, SMALL)]
    context.expect_evidence(
        f"{victim.name} exits", lambda: context.replica(victim.name).process != victim.process
    )
    transcript.say(f"{victim.name} exits. The client goes on, without retries.")
    orders.append(customer.order(item, MEDIUM))
    customer.check_orders("orders during and after the failure are correct", orders)
    customer.check_stock("each order was deducted once", item, STOCK - SMALL - MEDIUM)
    context.new_epoch("order", victim, context.wait_leader("order", victim.epoch))
    transcript.show_events("order", ELECTION)
    transcript.say(f"{victim.name} starts again, verifies its database, and catches up.")
    context.new_process(victim, *context.start_again(victim.name))
    transcript.expect_event("the replica logs the failure", victim.name, "disk I/O error")
    check_caught_up(context, victim.name, orders[-1].number)
