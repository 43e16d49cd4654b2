// The store's response to a change, in the staff's words. Only a result asks for a refund,
// because two people can see the same question, but only one of their requests changes the order.

import { capitalized, dateTime } from "../dom.js";
import { money } from "../money.js";
import { makeFields } from "./item-fields.js";

export const AUTOMATIC_REFUND = "Your backend may refund automatically; refund by hand only if you know that it does not.";
const EVENTS = { held: "is on hold", confirmed: "has just been paid", cancelled: "has been cancelled", expired: "has expired" };

/** Takes an order or an `order-state` problem. */
export const orderNews = ({ state, replaced_by: successor }) =>
  `This order ${successor ? `has been replaced by order ${successor}` : EVENTS[state]}.`;

/** The name of the form field that a problem concerns. */
export const fieldOf = ({ reason, field }) => (reason === "item_exists" ? "item" : field?.replace(/^items\W\d+\W+/, "").split(".")[0]);

/** The capacity of an item that `hasUses` is called its own limit. */
export function explain(problem, hasUses = false) {
  const { state, reason, field, detail = problem.title } = problem;
  if (state in EVENTS) return orderNews(problem);
  if (reason === "item_changed") return "A colleague has just changed an item that this concerns.";
  const fields = makeFields(true, hasUses);
  const label = fields[fieldOf(problem)]?.label;
  if (!label || !field) return `${capitalized(detail)}.`;
  const rule = detail.startsWith(`${field} `) ? detail.slice(field.length) : `: ${detail}`;
  const local = rule.replace(/sale_starts_at, which is (\S+Z)/, (_, at) => `“${fields.sale_starts_at.label}”, which is ${dateTime(at)}`);
  return `“${label}”${local}.`;
}

/** The arguments of `notify` after a successful response. */
export function resultOf({ done, path, body, formerTotal }, { data, response }) {
  const { number, state, total, replaces } = data;
  const changed = response.headers.get("Emporium-Changed");
  const cancels = /^v1\/orders\/\d+\/cancel$/.test(path);
  const check = ` Ask your colleagues and check the payment before any refund. ${AUTOMATIC_REFUND}`;
  if (changed === "false") {
    return ["unchanged", `Order ${number} was already ${state}, by someone else or by an earlier attempt of this request.${cancels ? check : ""}`];
  }
  const cents = cancels ? total : formerTotal - total; // a change from a link has no former total
  if (!(cancels || (path === "v1/orders" && replaces)) || cents === 0) return ["done", done];
  const amount = cents ? money(cents) : `the difference between orders ${replaces} and ${number}`;
  const unpaid = (cancels ? body.if_state : state) === "held";
  return ["done", `${done} ${unpaid ? "If the customer pays for the original hold, they are" : "The customer is"} owed ${amount}. ${AUTOMATIC_REFUND}`];
}
