// Orders: the ledger from its newest entry, and a search by number or key.

import { having } from "./api.js";
import { clockTime, itemRows, make, money, pause, report } from "./dom.js";
import { model } from "./model.js";
import { operate } from "./operator.js";
import { addView, isShown } from "./panel.js";

const PAGE = 25;
const PERIOD_MS = 3000;
const COLUMNS = ["Order", "Item", "Qty", "Price", "Time"];

function rowsOf({ number, item, quantity, side, price, committed_at: at }) {
  const pieces = side === "sell" ? `+${quantity}` : quantity;
  const time = clockTime(Date.parse(at), true);
  const cost = money(price, model.cluster?.currency);
  return itemRows(item, (id) => [number, id, pieces, cost, time].map((each) => make("td", {}, each)));
}

/** An order by its number, or what became of a key: a page of one. */
async function find(text) {
  const only = async (path) => {
    const order = await operate(path, having("number", "request_id", "committed_at"));
    return { orders: [order], next: null };
  };
  if (/^\d{1,15}$/.test(text)) return only(`v1/orders/${text}`);
  if (!/^[\w.:-]{16,128}$/.test(text)) throw new Error("Enter an order number or an idempotency key.");
  const isOwn = (data) => data.request_id === text && data.state;
  const found = await operate(`v1/purchases/${encodeURIComponent(text)}`, isOwn);
  if (found.state === "recorded") return only(`v1/orders/${found.number}?request_id=${text}`);
  if (found.state === "unknown") throw new Error("No purchase with this key was found.");
  const state = found.state === "refused" ? "was rejected" : `is ${found.state}`;
  const reason = found.reason ? `: ${found.reason.replaceAll("_", " ")}` : "";
  throw new Error(`The purchase with this key ${state}${reason}.`);
}

export async function startOrders() {
  const rows = make("tbody");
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
      const found = await load();
      if (own !== last) return;
      next = found.next;
      rows.replaceChildren(...found.orders.flatMap(rowsOf));
      report(said, null, found.orders.length ? "" : "There are no orders yet.");
    } catch (error) {
      if (own !== last) return;
      if (before === 0) rows.replaceChildren(); // nothing was found
      report(said, error.state || "error", error.message[0].toUpperCase() + error.message.slice(1));
    }
    older.hidden = !next;
    newest.hidden = before === null;
  };
  // A store may show its orders only to the operator.
  const page = () =>
    operate(`v1/ledger?limit=${PAGE}${before ? `&before=${before}` : ""}`, having("orders", "next"));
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
  const view = make("div", {}, form, said, make("table", {}, head, rows), buttons);
  addView("orders", "Ledger", view, () => before === null && show(page));
  for (;;) {
    await pause(PERIOD_MS);
    if (isShown("orders") && before === null) await show(page);
  }
}
