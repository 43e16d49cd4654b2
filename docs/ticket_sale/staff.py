"""The staff's actions are commands instead of routes, so the public cannot reach them."""

from collections import Counter, defaultdict
from collections.abc import Iterator
from contextlib import contextmanager

import click
import stripe
from flask import Blueprint

from emporium import Line, Refused, StoreError

import billing
from carts import Cart
from common import CURRENCY, money, store

LIST_SECONDS = 600
commands = Blueprint("staff", __name__, cli_group=None)


@contextmanager
def plain_errors() -> Iterator[None]:
    """Report a failure of the store or of Stripe without a traceback."""
    try:
        yield
    except (StoreError, stripe.StripeError) as error:
        raise click.ClickException(str(error)) from error


@commands.cli.command()
@click.argument("session_id")
@click.option("--keep", type=(str, click.IntRange(1)), multiple=True, metavar="ITEM QUANTITY")
@plain_errors()
def refund(session_id: str, keep: tuple[tuple[str, int], ...]) -> None:
    """Refund all tickets of a payment except those to keep. It is safe to repeat."""
    session, kept = billing.read_session(session_id), Counter()
    for item, quantity in keep:
        kept[item] += quantity
    if not billing.is_ours(session) or session.payment_status != "paid":
        raise click.ClickException("this session has not paid for tickets of this store")
    order, _ = billing.settle(session)
    owned = {line.item: line.quantity for line in order.lines} if order else {}
    if any(quantity > owned.get(item, 0) for item, quantity in kept.items()):
        raise click.ClickException(f"the customer has only {owned}")
    if order and not kept:
        outcome = store.cancel(order.number, order.request_id)
        if not isinstance(outcome, Refused) or not outcome.replaced_by:
            outcome.unwrap()
    elif order and kept != owned:
        billing.replace(order, [Line(*each) for each in kept.items()])
    order, difference = billing.settle(session)
    if kept != ({line.item: line.quantity for line in order.lines} if order else {}):
        raise click.ClickException("the order has changed meanwhile; run the command again")
    if difference:
        raise click.ClickException(difference)
    click.echo(f"refunded {money(session.amount_total - (order.total if order else 0))} in total")


@commands.cli.command()
@plain_errors()
def reconcile() -> None:
    """Settle each payment that differs from its tickets, and list the remaining differences."""
    # Read the orders first, so that an order that is paid during the run does not look unpaid.
    orders = {each.number: each for each in store.orders(LIST_SECONDS)}
    refunds, paid_orders, problems = defaultdict(list), Counter(), []
    for each in billing.payments.refunds.list({"limit": 100}).auto_paging_iter():
        refunds[each.payment_intent].append(each)
    paid = [x for x in billing.sessions(status="complete") if x.payment_status == "paid"]
    ours = list(filter(billing.is_ours, paid))
    click.echo(f"payments: {len(ours)} to check, {len(paid) - len(ours)} of other stores")
    for session in ours:
        refunded, failed = billing.refund_totals(refunds[session.payment_intent])
        kept, problem = session.amount_total - refunded + failed, ""
        if not (order := billing.order_of(session, orders.get)) and not kept:
            click.echo(f"{session.id}: refunded, but no order {session.metadata['emporium_order']}")
        worth = order.total if order and order.state == "confirmed" else 0
        if kept != worth or (kept and session.currency != CURRENCY):
            try:
                order, problem = billing.settle(session)
            except (StoreError, stripe.StripeError) as error:
                problem = f"not settled: {error}"
        paid_orders.update([order.number] if order and kept else [])
        problems += [f"{session.id}: {problem}"] if problem else []
    suspects = [n for n in orders if orders[n].state == "confirmed" and paid_orders[n] != 1]
    problems += [
        f"order {order.number}: {paid_orders[order.number]} payments for {money(order.total)}"
        for order in map(store.order, suspects)
        if order.state == "confirmed" and order.total
    ]
    if problems:
        raise click.ClickException("\n".join(["check these payments and orders", *problems]))


@commands.cli.command()
@plain_errors()
def release_holds() -> None:
    """Close the payment pages of unpaid holds, and release their seats. It is safe to repeat."""
    orders = {each.number: each for each in store.orders(LIST_SECONDS)}
    sessions = billing.sessions()
    found = {order.number: x for x in sessions if (order := billing.order_of(x, orders.get))}
    for hold in (each for each in orders.values() if each.state == "held"):
        if session := found.get(hold.number):
            # Only Stripe knows whether a payment has come first.
            if (session := billing.close(session)).status == "expired":
                billing.release(hold)
        elif hold.customer.startswith(billing.PAGE_PREFIX):
            session = Cart(hold.customer, store.orders(customer=hold.customer)).release()
        if session:
            billing.fulfil(session)
        if (state := store.order(hold.number).state) == "held":
            state += ", because " + ("its payment is pending" if session else "it has no session")
        click.echo(f"order {hold.number}: {state}")
