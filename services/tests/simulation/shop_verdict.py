"""The final check at feature level 3: every response against the feed, as a client reads it."""

from collections.abc import Iterator
from dataclasses import replace

from emporium.core.contracts.messages.catalog_requests import BUY, QueryTopic
from emporium.core.contracts.messages.events import EXPIRED, ItemBatch
from emporium.core.contracts.messages.shop_requests import ListOrders, ReadFeed
from emporium.core.contracts.rules import shop_limits
from emporium.core.contracts.rules.extended import attributes_of
from emporium.core.contracts.rules.limits import LINEARIZABLE
from emporium.lab.checkers import shop
from emporium.lab.checkers.shop_history import Event, Page, SeenOrder
from emporium.lab.checkers.shop_model import ShopModel
from tests.simulation.clients.shop_recorder import events_of
from tests.simulation.clients.shoppers import answered
from tests.simulation.plan import ITEMS
from tests.simulation.verdict import old_sales, restock_rule
from tests.simulation.world import SimulationFailure


def check_shop(store):
    """Read all items and orders, end the history, and check it against the whole feed."""
    _read(store, QueryTopic("", LINEARIZABLE))
    after = 0
    while (page := _read(store, ListOrders(after, 100, LINEARIZABLE))).more:
        after = page.orders[-1].number
    store.recorder.closed = True
    entries = list(_feed(store))
    catalogs = [each.machine for each in store.replicas["catalog"] if each.alive]
    catalog = max(catalogs, key=lambda machine: machine.ledger.length)
    events = [each for entry in entries for each in events_of(entry, _key(store, catalog, entry))]
    calls = store.recorder.calls()
    if catalog.ledger.shifts.last_row:
        rows = [entry.position for entry in entries for _ in events_of(entry)]
        calls, events = _in_log_time(catalog.ledger, rows, calls, events)
    baseline = len(ITEMS) + len(old_sales(catalog.ledger))
    legacy = 0 if store.plan.starts_with_events else baseline
    model = ShopModel(
        legacy=legacy, max_holds=shop_limits.MAX_OPEN_HOLDS, level_5=store.plan.level == 5
    )
    finding = shop.check(
        calls,
        events,
        model=model,
        complete_after=baseline,
        restock=restock_rule(store),
    )
    if not finding.passed:
        raise SimulationFailure(f"shop checker: {finding.detail}")
    store.world.counts.update(event.type for event in events[baseline:])
    store.world.counts["upgrades_with_sales"] += baseline > len(ITEMS)
    notable = list(_notable(model))
    store.world.counts.update(notable)
    store.world.counts["level_5_after_upgrade"] += bool(notable and store.plan.finalize_ms)


def _in_log_time(ledger, rows, calls, events):
    """Undo the clock resets, because the model has one time scale. A response may show a deadline
    with any shift since its order. Sale windows cannot be converted."""
    converted, deadlines = [], {}
    for row, event in zip(rows, events, strict=True):
        shift, subject = ledger.shifts.at(row), event.subject
        if isinstance(subject, SeenOrder) and subject.expires_at:
            subject = replace(subject, expires_at=(end := subject.expires_at - shift))
            for later in set(map(ledger.shifts.at, range(row, ledger.length + 1))):
                deadlines[subject.number, end + later] = end
        converted.append(replace(event, at=event.at and event.at - shift, subject=subject))
    by_event = dict(zip(events, converted, strict=True))

    def convert(seen):
        match seen:
            case Page():
                return replace(seen, values=tuple(map(convert, seen.values)))
            case Event():
                return by_event.get(seen, seen)
            case SeenOrder(number=number, expires_at=end):
                return replace(seen, expires_at=deadlines.get((number, end), end))
        return seen

    return [replace(call, response=convert(call.response)) for call in calls], converted


def _notable(model: ShopModel) -> Iterator[str]:
    """A name for each use of feature levels 5 to 7 in the feed."""
    for before, event in enumerate(model.events):
        if not isinstance(order := event.subject, SeenOrder):
            yield from _item_changes(model, order, before)
            continue
        if order.used:
            yield f"used_items_{order.state if order.side == BUY else 'sold_back'}"
        if event.previous:
            if order.replaced_by and order.state == EXPIRED:
                yield "replaced_overdue"
            if model._placements[order.number][1] != model._uses(order.lines, None, before):
                yield "settled_after_edit_of_uses"
        elif old := model.orders.get(order.replaces, model.decided_at(before)):
            yield f"replaced_{old.state}"
            if old.customer != order.customer:
                yield "transfers"
            if any(_overfull(model, each.item, before + 1) for each in order.used):
                yield "replaced_in_overfull_room"


def _item_changes(model, item, before):
    old, new = attributes_of(model.items.get(item.item, before)), attributes_of(item)
    occupied = model._occupied.get
    changes = {
        "earlier_sales_deducted": new.deducted_units,
        "rooms_converted": old.capacity is None and new.capacity and occupied(item.item, before),
        "rooms_resized": old.capacity and new.capacity not in (None, old.capacity),
        "rooms_overfull": _overfull(model, item.item, before + 1),
        "capacities_removed": old.capacity and new.capacity is None,
        "seats_moved": old.uses != new.uses and before + 1 in model.miscounted,
    }
    return filter(changes.get, changes)


def _overfull(model, name, position):
    capacity = attributes_of(model.items.get(name, position)).capacity
    return capacity is not None and (model._occupied.get(name, position) or 0) > capacity


def _feed(store):
    cursor = ReadFeed(0, "")
    while (page := _read(store, cursor)).position > cursor.position:
        yield from page.entries
        cursor = ReadFeed(page.position, page.chain)


def _key(store, catalog, entry):
    """The idempotency key behind an entry, which the feed does not show. The rows of an item batch
    share a log index, and only the first row has the key."""
    ledger, change = catalog.ledger, entry.change
    if not isinstance(change, ItemBatch):
        return "" if change.previous else catalog.ordering.book.placement(change.number).request_id
    if change.action == "baseline":
        return ""
    index = ledger.index_of(entry.position)
    first_row = ledger.record(ledger.visible(index - 1) + 1)
    return store.recorder.change_keys.get(index, first_row.request_id)


def _read(store, request):
    world, responses = store.world, []
    deadline = world.now + store.plan.heal_ms
    while not (responses and answered(responses[0])):
        if world.now > deadline:
            raise SimulationFailure(f"no response to {request} after the faults")
        responses.clear()
        frontend = store.clients[0].any_frontend()
        frontend.send(request, store.plan.heal_ms, lambda answer, **_: responses.append(answer))
        world.run_until(world.now + 5.0)
        while not responses:
            world.run_until(world.now + 5.0)
    return responses[0]
