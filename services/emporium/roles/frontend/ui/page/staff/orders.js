// The Orders page: the newest orders, by number, reference, customer, item and state. It does not
// update by itself, because rows would move away under the pointer during a sale.

import { hasScope } from "../access.js";
import { capitalized, count, dateTime, make, patch } from "../dom.js";
import { money, totalOf } from "../money.js";
import { folded } from "../search.js";
import { commandHint } from "./command.js";
import { orderExport } from "./export.js";
import { itemSuggestions } from "./item-fields.js";
import { keepLoaded } from "./loading.js";
import { go, linkTo, urlOf } from "./navigation.js";
import { findOrders } from "./order-search.js";
import { badge, button, empty, heading, pageHead, paragraph, searchForm, table } from "./parts.js";
import { isId, itemsNamed, MAX_NAMED, titleCache } from "./titles.js";

const FIRST_LINES = 2;
const ITEM_HINT = "Enter a part of an item's title, or ids separated by commas.";
const STATES = ["held", "confirmed", "cancelled", "expired"];
const COLUMNS = [["Order", "main"], ["Status", "status"], ["Placed", "wide"], ["Customer", "wide"], ["Items", "wide"], ["Total", "number"]];

export const customerLink = (customer) => (customer ? linkTo("orders", { q: customer }, customer) : "–");

export function orderBadge({ side, state = "placed", replaced_by: successor }) {
  if (side === "sell") return badge("closed", "Sold back");
  return successor ? badge("closed", "Replaced") : badge(state, capitalized(state));
}

function cells(order, titleOf) {
  const { number, committed_at: at, customer, lines } = order;
  const texts = lines.slice(0, FIRST_LINES).map(({ item, quantity }) => `${count(quantity)} × ${titleOf(item)}`);
  if (lines.length > FIRST_LINES) texts.push(`${count(lines.length - FIRST_LINES)} more`);
  const link = linkTo("order", { id: number }, `#${number}`, { "aria-label": `Order #${number}` });
  return [link, orderBadge(order), dateTime(at, true), customerLink(customer), texts.join(", "), money(totalOf(lines))];
}

/** A row of `cellsOf(order)` for each order. If one has a reference, that column follows Customer. */
export function orderTable(columns, orders, cellsOf) {
  const rows = orders.map(cellsOf);
  if (!orders.some(({ reference }) => reference)) return table(columns, rows);
  const after = columns.findIndex(([name]) => name === "Customer") + 1;
  const withReference = (row, cell) => [...row.slice(0, after), cell, ...row.slice(after)];
  return table(withReference(columns, ["Reference", "wide"]), rows.map((row, place) => withReference(row, orders[place].reference ?? "–")));
}

function nothing({ q, item, title, state, before }) {
  if (before) return empty("No older orders");
  if (!q && !item && !title && !state) return empty("No orders yet", paragraph("Orders appear here when your backend places them."));
  return empty(
    "No orders match",
    q && paragraph("Enter an order number, a whole reference, or a part of a customer."),
    (item || title) && paragraph(ITEM_HINT),
  );
}

/** The filter for the text in the field Item, as {item} or {title}, or else a {problem}. The one item with
 * exactly this id or title wins, and the `title` beside it lets the page offer the others. */
async function itemFilter(text) {
  if (!text) return {};
  const named = await itemsNamed(text);
  const byId = named.filter(({ item }) => item === text);
  const exact = byId.length ? byId : named.filter(({ title }) => folded(title) === folded(text));
  if (named.length > 1 && exact.length === 1) return { item: exact[0].item, title: text };
  if (named.length > MAX_NAMED) return { problem: `More than ${MAX_NAMED} items match. Enter more of the title.` };
  if (named.length > 1) return { title: text };
  const ids = named.length ? [named[0].item] : text.split(/\s*,\s*/).filter(Boolean);
  return ids.every(isId) ? { item: ids.join() } : { problem: ITEM_HINT };
}

/** Returns {root, showItem}. `showItem(title)` names the filter's item, unless the user has typed over it. */
function filterForm({ q: text, item, title, state }) {
  const { list, suggest } = itemSuggestions();
  const typed = () => {
    name.setCustomValidity("");
    suggest(name.value);
  };
  const name = make("input", { type: "search", id: "item", placeholder: "Item", "aria-label": "Item", autocapitalize: "off", value: title || item, list: list.id, input: typed, focus: () => suggest(name.value) });
  const showItem = (shown) => {
    name.defaultValue = shown;
  };
  const options = ["", ...STATES].map((value) => make("option", { value, selected: value === state && "" }, capitalized(value || "any state")));
  const states = make("select", { id: "state", "aria-label": "State", change: () => states.form.requestSubmit() }, ...options);
  const search = async (q) => {
    const failed = (error) => ({ problem: `Could not search the items: ${error.message}.` });
    const { problem = "", ...filter } = name.value === name.defaultValue ? { item, title } : await itemFilter(name.value.trim()).catch(failed);
    name.setCustomValidity(problem);
    if (name.reportValidity()) go(urlOf("orders", { q, ...filter, state: states.value }));
    else name.form.noValidate = true; // so that the same text can be tried again
  };
  return { root: searchForm("Number, reference or customer", text, 128, search, name, list, states), showItem };
}

export function ordersPage({ q = "", part, item = "", title = "", state = "", before, at }, signal) {
  const [list, pages] = [make("div", {}, make("p", { class: "empty" }, "Loading orders…")), make("footer")];
  const filters = { q, part, item, title, state, before };
  const isOneItem = isId(item);
  let search = null;
  const exporting = orderExport(() => search, signal);
  const form = filterForm(filters);
  const { titleOf, read: readTitles } = titleCache();
  const showOrders = async (orders) => {
    await readTitles(orders.flatMap(({ lines }) => lines.slice(0, FIRST_LINES).map((line) => line.item)));
    patch(list, orderTable(COLUMNS, orders, (order) => cells(order, titleOf)));
  };
  const showPart = async (orders, left) => {
    if (orders.length) await showOrders(orders);
    patch(pages, paragraph(`Searching ${count(left)} older orders…`));
    return !signal.aborted;
  };
  const { said, refresh } = keepLoaded(signal, async () => {
    if (isOneItem) await readTitles([item]);
    form.showItem(title || titleOf(item));
    search = await findOrders({ ...filters, at }, showPart);
    const { orders, next, isPart } = search;
    if (orders.length) await showOrders(orders);
    else patch(list, nothing(filters));
    exporting.hidden = !orders.length;
    const link = (text, changes) => linkTo("orders", { ...filters, part: isPart && 1, ...changes }, text, { class: "button quiet" });
    const wider = q && !isPart && link("Search all customers for this text", { part: 1, before: null });
    const similar = item && title && link("Search all items with this text", { item: null, before: null });
    patch(pages, ...[wider, similar, before && link("Newest orders", { before: null }), next && link("Older orders", { before: next, at: search.at })].filter(Boolean));
  });
  const selling = commandHint("Sell at the door", "The command confirms an order at once, and collects no money. The item must be on sale.");
  selling.show(hasScope("sell") ? [`buy ${isOneItem ? item : "ITEM"}:1 --customer NAME`] : []);
  const renew = () => (at ? go(urlOf("orders", filters), { replace: true }) : refresh());
  const head = pageHead(null, [heading("Orders")], exporting, button("Refresh", renew));
  return [head, said, make("div", { class: "card" }, make("header", {}, form.root), list, pages), selling.root];
}
