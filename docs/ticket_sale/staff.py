"""The staff's actions are commands instead of routes, so the public cannot reach them."""

from collections import Counter, defaultdict
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace

import click
import stripe
from flask import Blueprint

from emporium import Line, Refused, StoreError

import billing
import purchases
from carts import Cart
from common import money, store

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
    if not purchases.is_ours(session) or session.payment_status != "paid":
        raise click.ClickException("this session has not paid for tickets of this store")
    if not (purchase := purchases.settle_session(session)):
        click.echo("a restore has lost the order, and its payment is already refunded")
        return
    order = purchase.order
    if purchase.state == "transferred" and purchase.worth:
        raise click.ClickException(
            f"the tickets were transferred to {order.customer}; to take them back and refund the"
            f" payer, cancel or reduce order {order.number}, and run reconcile"
        )
    if kept - purchase.tickets:
        owned = ", ".join(f"{count} of {item}" for item, count in purchase.tickets.items())
        raise click.ClickException(f"the customer has only {owned}")
    if purchase.tickets and not kept:
        outcome = store.cancel(order.number, order.request_id)
        if not isinstance(outcome, Refused) or not outcome.replaced_by:
            outcome.unwrap()
    elif kept != purchase.tickets:
        purchases.exchange(order, [Line(*each) for each in kept.items()])
    purchase = purchases.settle(purchases.reread(purchase))
    if purchase.difference:
        raise click.ClickException(purchase.difference)
    if kept != purchase.tickets or (purchase.worth and not kept):
        raise click.ClickException("the order has changed meanwhile; run the command again")
    click.echo(f"refunded {money(purchase.refunded)} in total")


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
    ours = list(filter(purchases.is_ours, paid))
    click.echo(f"payments: {len(ours)} to check, {len(paid) - len(ours)} of other stores")
    for session in ours:
        own_refunds = refunds[session.payment_intent]
        if purchase := purchases.paid_by(session, orders.get):
            purchase = replace(purchase, refunds=own_refunds)
        elif billing.refunded(own_refunds) == session.amount_total:
            click.echo(f"{session.id}: refunded, but no order {session.metadata['emporium_order']}")
            continue
        try:
            if not purchase or purchase.difference:
                purchase = purchases.settle_session(session)
            problem = purchase and purchase.difference
        except (StoreError, stripe.StripeError) as error:
            problem = f"not settled: {error}"
        paid_orders.update([purchase.order.number] if purchase and purchase.kept else [])
        problems += [f"{session.id}: {problem}"] if problem else []
    priced = [n for n in orders if orders[n].state == "confirmed" and orders[n].total]
    problems += [
        f"order {order.number}: {paid_orders[order.number]} payments for {money(order.total)}"
        for order in (store.order(n) for n in priced if paid_orders[n] != 1)
        if order.state == "confirmed"
    ]
    if problems:
        raise click.ClickException("\n".join(["check these payments and orders", *problems]))


@commands.cli.command()
@plain_errors()
def release_holds() -> None:
    """Close the payment pages of unpaid holds, and release their seats. It is safe to repeat."""
    holds = store.orders(LIST_SECONDS, state="held")
    found = {each.order.number: each for each in purchases.with_sessions(holds)}
    for hold in holds:
        if purchase := found.get(hold.number):
            purchases.abandon(purchase)
        elif hold.customer.startswith(billing.PAGE_PREFIX):
            Cart(hold.customer, store.orders(customer=hold.customer)).release()
        else:
            click.echo(f"order {hold.number}: skipped, because it has no session")
            continue
        state = store.order(hold.number).state
        if state == "held":
            state += ", because " + ("its payment is pending" if purchase else "it has no session")
        click.echo(f"order {hold.number}: {state}")
