// The Orders page: the newest orders, by number, customer, item and state. It does not update
// by itself, because rows would move away under the pointer during a sale.

import { callAs, hasScope } from "../access.js";
import { having, isProblem, noSuchOrder, pathTo, withQuery } from "../api.js";
import { capitalized, count, dateTime, make, patch } from "../dom.js";
import { money, totalOf } from "../money.js";
import { commandHint } from "./command.js";
import { orderExport } from "./export.js";
import { itemSuggestions } from "./item-fields.js";
import { keepLoaded } from "./loading.js";
import { go, linkTo, urlOf } from "./navigation.js";
import { badge, button, empty, heading, pageHead, paragraph, searchForm, table } from "./parts.js";
import { idsNamed, isId, titleCache } from "./titles.js";

const PAGE_ORDERS = 25;
const FIRST_LINES = 2;
const ITEM_HINT = "Enter one item's whole title, or ids separated by commas.";
const STATES = ["held", "confirmed", "cancelled", "expired"];
const COLUMNS = [["Order", "main"], ["Status", "status"], ["Placed", "wide"], ["Customer", "wide"], ["Items", "wide"], ["Total", "number"]];

export const readOrder = (number) => callAs("read", pathTo`v1/orders/${number}`, having("number", "lines")).catch(noSuchOrder(number));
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

/** A filtered request scans a bounded range, so this reads on until the page is full. It passes each
 * incomplete page to `goesOn`, which says whether to continue. */
async function readPage(filters, before, goesOn) {
  const page = { orders: [], next: before };
  do {
    const path = withQuery("v1/ledger", { ...filters, limit: PAGE_ORDERS - page.orders.length, before: page.next });
    const { orders, next } = await callAs("read", path, having("orders", "next"));
    page.orders.push(...orders);
    page.next = next;
  } while (page.next && page.orders.length < PAGE_ORDERS && (await goesOn(page)));
  return page;
}

/** A customer's id can look like an order number, so such a text finds both. A number ignores the other filters. */
async function findOrders(filters, before, goesOn) {
  const number = !before && /^#?0*([1-9]\d{0,14})$/.exec(filters.customer)?.[1];
  const except = (type, instead) => (error) => (number && isProblem(error, type) ? instead : Promise.reject(error));
  const [page, numbered] = await Promise.all([
    readPage(filters, before, goesOn).catch(except("feature-not-enabled", { orders: [] })),
    number && readOrder(number).catch(except("not-found", null)),
  ]);
  const others = page.orders.filter((each) => each.number !== numbered?.number);
  return { ...page, found: numbered ? [numbered, ...others] : others };
}

function nothing({ customer, item, state }, before) {
  if (before) return empty("No older orders");
  if (!customer && !item && !state) return empty("No orders yet", paragraph("Orders appear here when your backend places them."));
  return empty(
    "No orders match",
    customer && paragraph("Enter an order number, or a customer's id exactly as your backend sends it."),
    item && paragraph(`${ITEM_HINT} A room's orders are in the guest list on its page.`),
  );
}

/** Returns {root, showItem}. `showItem(title)` names the filter's item, unless the user has typed over it. */
function filterForm({ customer, item, state }) {
  const { list, suggest } = itemSuggestions();
  const typed = () => {
    name.setCustomValidity("");
    suggest(name.value);
  };
  const name = make("input", { type: "search", id: "item", placeholder: "Item", "aria-label": "Item", autocapitalize: "off", value: item, list: list.id, input: typed, focus: () => suggest(name.value) });
  const showItem = (title) => {
    name.defaultValue = title;
  };
  const options = ["", ...STATES].map((value) => make("option", { value, selected: value === state && "" }, capitalized(value || "any state")));
  const states = make("select", { id: "state", "aria-label": "State", change: () => states.form.requestSubmit() }, ...options);
  const search = async (q) => {
    const ids = name.value === name.defaultValue ? [item] : await idsNamed(name.value.trim());
    name.setCustomValidity(ids ? "" : ITEM_HINT);
    if (name.reportValidity()) go(urlOf("orders", { q, item: ids.join(), state: states.value }));
  };
  return { root: searchForm("Order number or customer", customer, 128, search, name, list, states), showItem };
}

export function ordersPage({ q = "", item = "", state = "", before }, signal) {
  const [list, pages] = [make("div", {}, make("p", { class: "empty" }, "Loading orders…")), make("footer")];
  const filters = { customer: q, item, state };
  const isOneItem = isId(item);
  const exporting = orderExport(filters, signal);
  const form = filterForm(filters);
  const { titleOf, read: readTitles } = titleCache();
  const showOrders = async (orders) => {
    await readTitles(orders.flatMap(({ lines }) => lines.slice(0, FIRST_LINES).map((line) => line.item)));
    patch(list, orderTable(COLUMNS, orders, (order) => cells(order, titleOf)));
  };
  const showPart = async ({ orders, next }) => {
    if (orders.length) await showOrders(orders);
    patch(pages, paragraph(`Searching ${count(next - 1)} older orders…`));
    return !signal.aborted;
  };
  const { said, refresh } = keepLoaded(signal, async () => {
    if (isOneItem) await readTitles([item]);
    form.showItem(titleOf(item));
    const { orders, found, next } = await findOrders(filters, before, showPart);
    if (found.length) await showOrders(found);
    else patch(list, nothing(filters, before));
    exporting.hidden = !orders.length;
    const link = (cursor, text) => linkTo("orders", { q, item, state, before: cursor }, text, { class: "button quiet" });
    patch(pages, ...[before && link(null, "Newest orders"), next && link(next, "Older orders")].filter(Boolean));
  });
  const selling = commandHint("Sell at the door", "The command confirms an order at once, and collects no money. The item must be on sale.");
  selling.show(hasScope("sell") ? [`buy ${isOneItem ? item : "ITEM"}:1 --customer NAME`] : []);
  const head = pageHead(null, [heading("Orders")], exporting, button("Refresh", refresh));
  return [head, said, make("div", { class: "card" }, make("header", {}, form.root), list, pages), selling.root];
}
