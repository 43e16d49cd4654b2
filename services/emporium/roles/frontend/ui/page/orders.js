// Orders: the ledger from its newest entry, and a search by number or key.

import { callAs, mayReadOrders, settingsKnown } from "./access.js";
import { having, noSuchOrder, pathTo, withQuery } from "./api.js";
import { arrange, capitalized, count, dateTime, make, pause, report } from "./dom.js";
import { on } from "./model.js";
import { money, totalOf } from "./money.js";
import { addView, isShown } from "./panel.js";
import { purchases } from "./purchases.js";
import { signInPrompt } from "./signin.js";

const PAGE = 25;
const PERIOD_MS = 3000;
const COLUMNS = ["Order", "Items", "Total"];
const FIRST_LINES = 3;

function lineList(lines) {
  const line = ({ item, quantity, price }) => make("li", {}, `${count(quantity)} × #${item} at ${money(price)}`);
  return make("ul", {}, ...lines.map(line));
}

/** An order can have 2,000 lines, so the rest is built when it is opened. */
function furtherLines(lines) {
  if (!lines.length) return [];
  const details = make("details", {}, make("summary", {}, `${count(lines.length)} more`));
  details.addEventListener("toggle", () => details.append(lineList(lines)), { once: true });
  return [details];
}

function makeRow(order) {
  const { number, customer, committed_at: at, lines } = order;
  const facts = [dateTime(at, true), customer].filter(Boolean).join(" · ");
  const items = [lineList(lines.slice(0, FIRST_LINES)), ...furtherLines(lines.slice(FIRST_LINES))];
  const cells = [
    [number],
    [...items, make("p", { class: "soft" }, facts)],
    [make("p", { class: "total" }, money(totalOf(lines))), make("p", { class: "state" })],
  ];
  return make("tr", { "data-order": number }, ...cells.map((parts) => make("td", {}, ...parts)));
}

/** Returns a function that shows orders in `body`. Rows stay in place, so they keep the focus. */
function rowsIn(body) {
  let rows = new Map();
  const idOf = ({ number, committed_at: at, customer }) => `${number} ${at} ${customer}`;
  return (orders) => {
    rows = new Map(orders.map((order) => [idOf(order), rows.get(idOf(order)) ?? makeRow(order)]));
    for (const order of orders) {
      const state = order.side === "sell" ? "sold back" : order.state;
      report(rows.get(idOf(order)).querySelector(".state"), state, state);
    }
    arrange(body, [...rows.values()]);
  };
}

/** An order by its number, or what became of a key: a page of one. */
async function find(text) {
  const only = async (number, key) => {
    const order = await callAs("read", pathTo`v1/orders/${number}`, having("number", "committed_at"), { key });
    return { orders: [order], next: null };
  };
  if (/^\d{1,15}$/.test(text)) {
    if (mayReadOrders()) return only(text).catch(noSuchOrder(text));
    const own = purchases().find(({ number }) => number === Number(text));
    if (own) return only(text, own.key);
    throw new Error("Orders are private. Sign in to find one by its number.");
  }
  if (!/^[\w.:-]{16,128}$/.test(text)) throw new Error("Enter an order number or an idempotency key.");
  const isOwn = (data) => data.request_id === text && data.state;
  const found = await callAs("read", pathTo`v1/purchases/${text}`, isOwn);
  if (found.state === "recorded") return only(found.number, text);
  if (found.state === "unknown") throw new Error("No purchase with this key was found.");
  const state = found.state === "refused" ? "was rejected" : `is ${found.state}`;
  const reason = found.reason ? `: ${found.reason.replaceAll("_", " ")}` : "";
  throw new Error(`The purchase with this key ${state}${reason}.`);
}

export async function startOrders() {
  const rows = make("tbody");
  const showRows = rowsIn(rows);
  const said = make("p", { class: "said", role: "status" });
  const older = make("button", { type: "button", id: "older", class: "quiet", hidden: "" }, "Older orders");
  const newest = make("button", { type: "button", id: "newest", class: "quiet", hidden: "" }, "Latest orders");
  const field = make("input", { type: "search", id: "order", placeholder: "Order number or key" });
  let before = null; // null: the newest orders, shown as they come
  let next = null;
  let last = 0; // the question that was asked last; an answer to an older one is left out

  const show = async (load) => {
    last += 1;
    const own = last;
    try {
      await settingsKnown;
      const found = await load();
      if (own !== last) return;
      next = found.next;
      showRows(found.orders);
      report(said, null, found.orders.length || !mayReadOrders() ? "" : "There are no orders yet.");
    } catch (error) {
      if (own !== last) return;
      if (before === 0) showRows([]); // nothing was found
      report(said, error.state || "error", capitalized(error.message));
    }
    older.hidden = !next;
    newest.hidden = before === null;
  };
  const page = () => {
    if (!mayReadOrders()) return { orders: [], next: null };
    const path = withQuery("v1/ledger", { limit: PAGE, before });
    return callAs("read", path, having("orders", "next"));
  };
  const turn = (to) => {
    before = to;
    show(page);
  };
  older.addEventListener("click", () => turn(next));
  newest.addEventListener("click", () => turn(null));
  const submit = (event) => {
    event.preventDefault();
    const text = field.value.trim();
    if (!text) return turn(null);
    [before, next] = [0, null];
    return show(() => find(text));
  };
  const button = make("button", { type: "submit", class: "quiet" }, "Search");
  const label = make("label", { for: "order", class: "hidden" }, "Order number or idempotency key");
  const heads = COLUMNS.map((name) => make("th", { scope: "col" }, name));
  const head = make("thead", {}, make("tr", {}, ...heads));
  const form = make("form", { class: "fields", submit }, label, field, button);
  const buttons = make("div", { class: "buttons" }, newest, older);
  const prompt = "Orders are private. Sign in with any token to list them.";
  const signIn = signInPrompt("read", prompt, mayReadOrders, () => turn(null));
  on("access", () => mayReadOrders() || turn(null)); // after a sign-out, no order stays on display
  const view = make("div", {}, signIn, form, said, make("table", {}, head, rows), buttons);
  addView("orders", "Ledger", view, () => before === null && show(page));
  for (;;) {
    await pause(PERIOD_MS);
    if (isShown("orders") && before === null) await show(page);
  }
}
