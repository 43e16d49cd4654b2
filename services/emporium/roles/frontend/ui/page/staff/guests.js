// A room's guest list: the confirmed orders of its tickets, oldest first, without their other lines.

import { callAs } from "../access.js";
import { having, withQuery } from "../api.js";
import { count, make, patch } from "../dom.js";
import { money, totalOf } from "../money.js";
import { guestExport } from "./export.js";
import { keepLoaded } from "./loading.js";
import { linkTo } from "./navigation.js";
import { customerLink, orderTable } from "./orders.js";
import { button, card } from "./parts.js";

const PAGE_GUESTS = 25;
const MAX_IDS = 25; // in one request or command
const REST_FACTOR = 10; // during a sale, the searches get a tenth of the time
const COLUMNS = [
  ["Order", "main"],
  ["Customer", "wide"],
  ["Tickets", "wide"],
  ["Amount", "number"],
];

/** Splits item ids into lists that fit one request. */
export function inBatches(ids) {
  const starts = [...ids.keys()].filter((place) => place % MAX_IDS === 0);
  return starts.map((start) => ids.slice(start, start + MAX_IDS));
}

/** The store's current instant, for a list that takes several queries. A list of one order has none. */
export const currentInstant = async () => (await callAs("read", "v1/ledger?limit=1", having("next"))).at;

/** The orders that follow the number `after`: at least one more than a page, if there are that many.
 * Only those are in order and complete, because each batch is read that far. */
async function readGuests(ids, after, signal) {
  const found = new Map();
  const at = ids.length > MAX_IDS ? await currentInstant() : undefined;
  for (const batch of inBatches(ids)) {
    const query = { item: batch.join(), state: "confirmed", limit: PAGE_GUESTS + 1, after, at };
    let read = 0;
    do {
      const { orders, next } = await callAs("read", withQuery("v1/orders", query), having("orders", "next"));
      const bought = orders.filter(({ side }) => side === "buy");
      for (const order of bought) found.set(order.number, order);
      read += bought.length;
      query.after = next;
    } while (query.after && read <= PAGE_GUESTS && !signal.aborted);
  }
  return [...found.values()].sort((one, other) => one.number - other.number);
}

function cells({ number, customer, lines }, titles) {
  const own = lines.filter(({ item }) => titles.has(item));
  const tickets = own.map(({ item, quantity }) => `${count(quantity)} × ${titles.get(item)}`);
  const link = linkTo("order", { id: number }, `#${number}`, { "aria-label": `Order #${number}` });
  return [link, customerLink(customer), tickets.join(", "), money(totalOf(own))];
}

/** Returns {root, show}. `show(items)` names the tickets. A search can take long, so the list is read
 * again only if their fields or stock have changed. */
export function guestList(signal) {
  let titles = new Map(); // by item
  let after = 0;
  let last = 0;
  let due = 0;
  const ids = () => [...titles.keys()];
  const list = make("div", {}, make("p", { class: "empty" }, "Loading guests…"));
  const turnTo = (number) => {
    after = number;
    refresh();
  };
  const [first, more] = [button("First page", () => turnTo(0)), button("Next page", () => turnTo(last))];
  const pages = make("footer", { hidden: "" }, first, more);
  const exporting = guestExport(() => inBatches(ids()), signal);
  const { said, refresh } = keepLoaded(signal, async () => {
    const [asked, start] = [titles, after];
    if (!asked.size) return;
    const started = performance.now();
    const found = await readGuests(ids(), start, signal);
    due = started + REST_FACTOR * (performance.now() - started);
    const guests = orderTable(COLUMNS, found.slice(0, PAGE_GUESTS), (order) => cells(order, asked));
    patch(list, found.length ? guests : make("p", { class: "empty" }, "No confirmed guests"));
    last = found[PAGE_GUESTS - 1]?.number;
    first.hidden = !start;
    more.hidden = found.length <= PAGE_GUESTS;
    pages.hidden = first.hidden && more.hidden;
    exporting.hidden = !found.length;
  });
  let shown = "";
  const show = (items) => {
    const now = JSON.stringify(items);
    if (now === shown || performance.now() < due) return;
    shown = now;
    titles = new Map(items.map(({ item, title }) => [item, title]));
    refresh();
  };
  const body = make("div", { class: "guests" }, said, list);
  const root = card("Guest list", body, exporting, button("Refresh", refresh));
  root.append(pages);
  return { root, show };
}
