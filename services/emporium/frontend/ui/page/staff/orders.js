// The Orders page: the newest orders, or those with a number or of a customer. It does not update
// by itself, because rows would move away under the pointer during a sale.

import { callAs } from "../access.js";
import { having, isProblem, noSuchOrder, withQuery } from "../api.js";
import { capitalized, count, dateTime, make, patch } from "../dom.js";
import { money, totalOf } from "../money.js";
import { exportControls } from "./export.js";
import { keepLoaded } from "./loading.js";
import { go, linkTo, urlOf } from "./navigation.js";
import { badge, button, empty, heading, pageHead, paragraph, searchForm, table } from "./parts.js";

const PAGE_ORDERS = 25;
const FIRST_LINES = 2;
const COLUMNS = [["Order", "main"], ["Status", "status"], ["Placed", "wide"], ["Customer", "wide"], ["Items", "wide"], ["Total", "number"]];

export const readOrder = (number) => callAs("read", `v1/orders/${encodeURIComponent(number)}`, having("number", "lines")).catch(noSuchOrder(number));
export const customerLink = (customer) => (customer ? linkTo("orders", { q: customer }, customer) : "–");

export function orderBadge({ side, state = "placed", replaced_by: successor }) {
  if (side === "sell") return badge("closed", "Sold back");
  return successor ? badge("closed", "Replaced") : badge(state, capitalized(state));
}

function cells(order) {
  const { number, committed_at: at, customer, lines } = order;
  const texts = lines.slice(0, FIRST_LINES).map(({ item, quantity }) => `${count(quantity)} × ${item}`);
  if (lines.length > FIRST_LINES) texts.push(`${count(lines.length - FIRST_LINES)} more`);
  const link = linkTo("order", { id: number }, `#${number}`, { "aria-label": `Order #${number}` });
  return [link, orderBadge(order), dateTime(at, true), customerLink(customer), texts.join(", "), money(totalOf(lines))];
}

/** A customer's id can look like an order number, so such a text finds both. */
async function findOrders(text, before) {
  const path = withQuery("v1/ledger", { limit: PAGE_ORDERS, before, customer: text });
  const number = !before && /^#?0*([1-9]\d{0,14})$/.exec(text)?.[1];
  const except = (type, instead) => (error) => (number && isProblem(error, type) ? instead : Promise.reject(error));
  const [page, numbered] = await Promise.all([
    callAs("read", path, having("orders", "next")).catch(except("feature-not-enabled", { orders: [] })),
    number && readOrder(number).catch(except("not-found", null)),
  ]);
  const others = page.orders.filter((each) => each.number !== numbered?.number);
  return { ...page, found: numbered ? [numbered, ...others] : others };
}

function nothing(text) {
  if (text) return empty(`Nothing found for “${text}”`, paragraph("Enter an order number, or a customer's id exactly as your backend sends it."));
  return empty("No orders yet", paragraph("Orders appear here when your backend places them."));
}

export function ordersPage({ q = "", before }, signal) {
  const [list, pages] = [make("div", {}, make("p", { class: "empty" }, "Loading orders…")), make("footer")];
  const exporting = exportControls(q, signal);
  const { said, refresh } = keepLoaded(signal, async () => {
    const { orders, found, next } = await findOrders(q, before);
    exporting.hidden = !orders.length;
    patch(list, found.length ? table(COLUMNS, found.map(cells)) : nothing(q));
    const link = (cursor, text) => linkTo("orders", { q, before: cursor }, text, { class: "button quiet" });
    patch(pages, ...[before && link(null, "Newest orders"), next && link(next, "Older orders")].filter(Boolean));
  });
  const search = searchForm("Order number or customer", q, 128, (text) => go(urlOf("orders", { q: text })));
  const head = pageHead(null, [heading("Orders")], exporting, button("Refresh", refresh));
  return [head, said, make("div", { class: "card" }, make("header", {}, search), list, pages)];
}
