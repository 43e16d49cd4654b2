"""The test of a crash of the toy store's catalog."""

from emporium.lab.scenarios.context import ScenarioContext
from emporium.lab.scenarios.crash_scenarios import restart_sole_catalog
from emporium.lab.scenarios.market.customer import MEDIUM, SMALL, STOCK, Customer


def catalog_failure(context: ScenarioContext) -> None:
    """Kill the only catalog replica; after its restart, it has its stock and sells again."""
    customer, say = Customer(context), context.transcript.say
    (item,) = customer.items(1)
    say(
        "The toy store's original design starts a single catalog, but its list of tests mentions a"
        " replicated catalog. The preset uses a single catalog, so this test restarts it."
    )
    say("A client buys a toy before the crash.")
    orders = [customer.order(item, SMALL)]
    restart_sole_catalog(context)
    say("The catalog has recovered its stock, and the client buys again.")
    customer.check_stock("the stock is kept", item, STOCK - SMALL)
    orders.append(customer.order(item, MEDIUM))
    customer.check_orders("orders from before and after the crash are correct", orders)
    customer.check_stock("each order was deducted once", item, STOCK - SMALL - MEDIUM)
