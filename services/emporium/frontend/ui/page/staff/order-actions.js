// Confirms, cancels and reduces an order. Each asks first, and names the order by its key, because
// a restore reuses numbers.

import { askFirst } from "../confirm.js";
import { count, make, plural, write } from "../dom.js";
import { money, totalOf } from "../money.js";
import { isIdle, notify, submit } from "./changes.js";
import { field, integerInput, paragraph, warning } from "./parts.js";
import { clusterNow } from "./stock.js";

const MAX_HOLD_SECONDS = 604800;

export const unitsOf = (lines) => lines.reduce((sum, { quantity }) => sum + quantity, 0);

function settle({ number, request_id: orderKey }, action, body, doing, done) {
  const texts = { doing: `${doing} order ${number}`, done: `${done} order ${number}.` };
  return submit({ scope: "sell", method: "POST", path: `v1/orders/${number}/${action}`, body, orderKey, ...texts });
}

export async function confirmOrder(order) {
  const content = [
    paragraph(`The ${plural(unitsOf(order.lines), "held unit")} will count as sold, and the hold will not expire.`),
    warning(`This collects no money. Confirm only if the customer has paid ${money(order.total)}.`),
  ];
  if (!isIdle() || !(await askFirst(`Confirm order ${order.number}?`, content, "Keep the hold", "Confirm order"))) return {};
  return settle(order, "confirm", {}, "Confirming", "Confirmed");
}

/** A hold that is paid while the question is open stays as it is. */
export async function cancelOrder(order) {
  const owed = order.state === "confirmed" ? `Refund ${money(order.total)}` : "If the customer has paid, refund them";
  const content = [
    paragraph(`This returns ${plural(unitsOf(order.lines), "unit")} to stock, and cannot be undone.`),
    warning(`This refunds no money. ${owed} through your backend or payment provider.`),
  ];
  if (!isIdle() || !(await askFirst(`Cancel order ${order.number}?`, content, "Keep order", "Cancel order", "danger"))) return {};
  const body = order.state === "held" ? { if_state: "held" } : {};
  return settle(order, "cancel", body, "Cancelling", "Cancelled");
}

/** The successor of a hold is a hold with the same deadline. `titleOf` names an item. */
export async function reduceOrder(order, titleOf) {
  const { number, lines, state } = order;
  const inputs = lines.map(({ quantity }, place) => integerInput({ name: `keep-${place}`, required: "", min: 0, max: quantity, value: quantity }));
  const kept = () => lines.map((line, place) => ({ ...line, quantity: Number(inputs[place].value) })).filter(({ quantity }) => quantity);
  const result = make("p", { role: "status" });
  const fields = lines.map(({ item, quantity, price }, place) => field(titleOf(item), inputs[place], `Units to keep, of ${count(quantity)} at ${money(price)}`));
  const preview = () => {
    const [units, total] = [unitsOf(kept()), totalOf(kept())];
    const returned = unitsOf(lines) - units;
    inputs[0].setCustomValidity(!units ? "Keep at least one unit, or cancel the order." : returned ? "" : "Lower at least one quantity.");
    write(result, `This returns ${plural(returned, "unit")} to stock. The total falls by ${money(order.total - total)} to ${money(total)}.`);
  };
  preview();
  const content = [
    paragraph(`A new ${state === "held" ? "hold" : "order"} with the same prices replaces this one. This cannot be undone.`),
    make("div", { class: "stack", input: preview }, ...fields),
    result,
    warning(`This refunds no money. ${state === "held" ? "If the customer pays in full, refund" : "Refund"} the difference through your backend or payment provider.`),
  ];
  if (!isIdle() || !(await askFirst(`Reduce order ${number}?`, content, "Keep order", "Reduce order", "danger"))) return {};
  const body = { lines: kept().map(({ item, quantity }) => ({ item, quantity })), replaces: number, replaces_request_id: order.request_id };
  const leftS = Math.ceil((Date.parse(order.expires_at) - clusterNow()) / 1000);
  if (leftS <= 0) {
    notify("rejected", `Order ${number} was not reduced, because its hold has ended.`);
    return {};
  }
  if (state === "held") body.hold_seconds = Math.min(leftS, MAX_HOLD_SECONDS);
  const done = `Reduced order ${number} by ${money(order.total - totalOf(kept()))}.`;
  return submit({ scope: "sell", method: "POST", path: "v1/orders", body, doing: `Reducing order ${number}`, done });
}
