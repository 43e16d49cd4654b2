// Confirms, cancels and reduces an order. Each asks first, and names the order by its key, because
// a restore reuses numbers.

import { pathTo } from "../api.js";
import { count, plural } from "../dom.js";
import { money, totalOf } from "../money.js";
import { notify } from "./changes.js";
import { decide } from "./dialog.js";
import { readOrder } from "./order-search.js";
import { field, integerInput, paragraph, warning } from "./parts.js";
import { orderNews } from "./results.js";
import { clusterNow } from "./stock.js";

const MAX_HOLD_SECONDS = 604800;
const NO_REFUND = "Do not refund anything yet: the result will say whether money is owed. The store moves no money, but your backend may refund automatically.";

export const unitsOf = (lines) => lines.reduce((sum, { quantity }) => sum + quantity, 0);

/** Like `decide`, for an action that is possible in these `states`. */
function decideAbout(order, states, plan, description) {
  const news = (before, now) => before.state !== now.state && orderNews(now);
  const checked = (now) => {
    if (now.request_id !== order.request_id) return { obstacle: "This number now belongs to another order. Reload the page." };
    return states.includes(now.state) ? plan(now) : { obstacle: orderNews(now) };
  };
  return decide({ ...description, subject: { read: () => readOrder(order.number), news }, plan: checked }, order);
}

function settling({ number, request_id: orderKey }, action, body, doing, done) {
  const texts = { doing: `${doing} order ${number}`, done: `${done} order ${number}.` };
  return () => ({ scope: "sell", method: "POST", path: pathTo`v1/orders/${number}/${action}`, body, orderKey, ...texts });
}

export function confirmOrder(order) {
  const plan = () => ({
    content: [
      paragraph(`The ${plural(unitsOf(order.lines), "held unit")} will count as sold, and the hold will not expire.`),
      warning(`This collects no money. Confirm only if the customer has paid ${money(order.total)}.`),
    ],
    change: settling(order, "confirm", {}, "Confirming", "Confirmed"),
  });
  return decideAbout(order, ["held"], plan, { question: `Confirm order ${order.number}?`, no: "Keep the hold", yes: "Confirm order" });
}

export function cancelOrder(order) {
  const plan = ({ state }) => ({
    content: [
      paragraph(`This releases ${plural(unitsOf(order.lines), state === "held" ? "held unit" : "sold unit")}, and cannot be undone.`),
      warning(NO_REFUND),
    ],
    change: settling(order, "cancel", state === "held" ? { if_state: "held" } : {}, "Cancelling", "Cancelled"),
  });
  return decideAbout(order, ["held", "confirmed"], plan, { question: `Cancel order ${order.number}?`, no: "Keep order", yes: "Cancel order", kind: "danger" });
}

/** The successor of a hold is a hold with the same deadline. */
function reduction({ number, state, total, request_id: key, expires_at: expiry }, kept) {
  const body = { lines: kept.map(({ item, quantity }) => ({ item, quantity })), replaces: number, replaces_request_id: key };
  if (state === "held") body.hold_seconds = Math.min(Math.ceil((Date.parse(expiry) - clusterNow()) / 1000), MAX_HOLD_SECONDS);
  if (state === "held") body.keep_deadline = true;
  if (body.hold_seconds <= 0) {
    notify("rejected", `Order ${number} was not reduced, because its hold has ended.`);
    return null;
  }
  return { scope: "sell", method: "POST", path: "v1/orders", body, formerTotal: total, doing: `Reducing order ${number}`, done: `Reduced order ${number}.` };
}

/** `titleOf` names an item. */
export function reduceOrder(order, titleOf) {
  const { number, lines } = order;
  const amounts = lines.map(({ quantity }, place) => integerInput({ name: `keep-${place}`, required: "", min: 0, max: quantity, value: quantity }));
  const inputs = lines.map(({ item, quantity, price }, place) => field(titleOf(item), amounts[place], `Units to keep, of ${count(quantity)} at ${money(price)}`));
  const plan = (now) => {
    const kept = lines.map((line, place) => ({ ...line, quantity: Number(amounts[place].value) })).filter(({ quantity }) => quantity);
    const returned = unitsOf(lines) - unitsOf(kept);
    amounts[0].setCustomValidity(!kept.length ? "Keep at least one unit, or cancel the order." : returned ? "" : "Lower at least one quantity.");
    const invalid = amounts.find(({ validity }) => !validity.valid);
    const content = [
      paragraph(invalid?.validationMessage ?? `This releases ${plural(returned, "unit")}. The new total is ${money(totalOf(kept))}.`),
      paragraph(`A new ${now.state === "held" ? "hold" : "order"} with the same prices replaces this one. This cannot be undone.`),
      warning(NO_REFUND),
    ];
    return { content, change: () => reduction(now, kept) };
  };
  return decideAbout(order, ["held", "confirmed"], plan, { question: `Reduce order ${number}?`, no: "Keep order", yes: "Reduce order", kind: "danger", inputs });
}
