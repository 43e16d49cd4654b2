// The page of one item: its figures and actions, and the form that creates or edits it.

import { hasScope } from "../access.js";
import { count, make, patch, write } from "../dom.js";
import { money } from "../money.js";
import { UNCHECKED, capacityOf, hasCapacity, hasOwnLimit, isChecked, shortfall } from "./capacity.js";
import { commandHint } from "./command.js";
import { inBatches } from "./guests.js";
import { createItem, restock, saveChanges, setCapacity } from "./item-actions.js";
import { itemForm } from "./item-form.js";
import { LIVE_MS, keepLoaded, readEntries } from "./loading.js";
import { go, linkTo, urlOf } from "./navigation.js";
import { button, entitle, heading, pageHead, paragraph, tile, warning } from "./parts.js";
import { roomReport } from "./room.js";
import { closeSale, closeTickets, openSale, openTickets } from "./sale-actions.js";
import { badges, isCurrent, isOpen, orDash } from "./stock.js";
import { typesToClose, typesToOpen } from "./ticket-types.js";

const back = () => linkTo("items", {}, "← Items", { class: "back" });

function newItemPage(signal) {
  const { root } = itemForm(true, signal, async (body, unseen) => {
    const outcome = await createItem(body, unseen);
    if (outcome.data && !signal.aborted) go(urlOf("item", { id: outcome.data.item }), { replace: true, keepNotice: true });
    return outcome;
  });
  return [pageHead(back(), [heading("New item")]), root];
}

const isSized = (item) => hasCapacity(item) && hasOwnLimit(item);

function tiles(entry, revenue) {
  const { item, split, remaining, limitedBy } = entry;
  const total = hasOwnLimit(item) && capacityOf(entry) >= 0 ? `of ${count(capacityOf(entry))} in total` : "";
  const own = hasOwnLimit(item) ? `${count(item.stock)} left of its own limit` : "no own limit";
  const limit = limitedBy ? `limited by ${limitedBy.title}; ${own}` : total;
  const deducted = item.deducted_units && `and ${count(item.deducted_units)} deducted for earlier sales`;
  const sales = [tile("Sold", orDash(split.sold), deducted), tile("Held", orDash(split.held))];
  const parts = "sold" in split ? `${orDash(split.sold)} sold, ${orDash(split.held)} held` : "sold or held";
  const units = isSized(item) ? [tile(item.uses ? "Own limit" : "Capacity", count(item.capacity)), tile("Occupied", count(item.occupied), parts)] : sales;
  return [...units, tile("Remaining", orDash(remaining), limit), tile("Revenue", orDash(revenue, money))];
}

/** Whether the sale's buttons concern a room's ticket types. Without any, they do unless the room is sold itself. */
const runsEvent = (item, types) => item.is_room && (types?.length > 0 || (!item.price && !item.on_sale));

export function itemPage({ id }, signal) {
  if (!id) return newItemPage(signal);
  let item = null;
  const [title, facts, figures] = [heading("Item"), make("p"), make("dl", { class: "tiles" })];
  const form = itemForm(false, signal, (body) => saveChanges(item, body));
  const closesItself = () => (runsEvent(item, room.types()) ? isCurrent(item) : isOpen(item));
  const toggle = button("", () => (closesItself() ? closeSale([item]) : openSale([item], signal, form.unsaved())));
  const [opening, closing] = [button("Open sale", () => openTickets(item, signal, form.unsaved())), button("Close sale", () => closeTickets(item, signal))];
  const [sizing, restocking] = [button("", () => setCapacity(item)), button("Restock", () => restock(item))];
  const seats = make("div", { class: "stack" });
  const actions = make("div", { class: "buttons", hidden: "" }, sizing, restocking, toggle, opening, closing);
  const room = roomReport(id, signal);
  const callingOff = commandHint("Call off", "The command stops the sale of the items that it names, such as a room and its tickets, removes them from all orders, and lists the refunds. It shows the orders and asks first.");
  const forScripts = make("details", { class: "card for-scripts" }, make("summary", {}, "Id for scripts"), paragraph(make("code", {}, id)));
  const showSale = () => {
    const types = room.types();
    const isEvent = runsEvent(item, types);
    const focused = [toggle, opening, closing].find((each) => each === document.activeElement);
    write(toggle, `${closesItself() ? "Close" : "Open"} ${isEvent ? "direct " : ""}sale`);
    toggle.hidden = (item.is_room && !types) || (isEvent && !item.price && !isCurrent(item));
    opening.hidden = !isEvent || !typesToOpen(types ?? []).length;
    closing.hidden = !isEvent || !typesToClose(types ?? []).length;
    if (focused?.hidden) [opening, closing, title].find((each) => !each.hidden).focus();
    form.follow(item, isEvent);
  };
  form.root.hidden = true;
  const { said } = keepLoaded(signal, async () => {
    const [entry] = await readEntries([id]);
    const { lackingSeats } = entry;
    if (signal.aborted) return;
    item = entry.item;
    entitle(title, item.title);
    patch(facts, ...badges(entry), linkTo("orders", { item: id }, "Its orders"));
    const unchecked = !isChecked(entry) && (item.uses || item.on_sale === false) ? [UNCHECKED] : [];
    patch(seats, ...[...lackingSeats.map(shortfall), ...unchecked].map(warning));
    patch(figures, ...tiles(entry, room.revenue(entry)));
    write(sizing, item.uses ? "Set own limit" : isSized(item) ? "Resize" : "Set capacity");
    restocking.hidden = hasCapacity(item);
    showSale();
    form.root.hidden = false;
    actions.hidden = !hasScope("manage");
    await room.load(entry); // last, because it may search a large catalog
    patch(figures, ...tiles(entry, room.revenue(entry)));
    showSale();
    const { ids, caution } = room.callOff(item);
    callingOff.show(hasScope("manage") ? inBatches(ids).map((batch) => `cancel-item ${batch.join(" ")}`) : [], caution);
  }, LIVE_MS);
  return [pageHead(back(), [title, facts], actions), said, seats, figures, room.root, form.root, forScripts, callingOff.root];
}
