// What a cancellation or replacement leaves to settle. The store knows the totals and whether an order
// was confirmed, but not whether money has moved.

import { make } from "../dom.js";
import { money } from "../money.js";

const CHECK = "The store does not record refunds. A colleague or your backend may have paid it, so check first.";

/** The note on the end of `order`, which has this `history`. A `successor` has replaced it, if there is one. */
export function owedNote(order, history, successor) {
  const note = (cents, ...parts) => make("div", { class: "owed", "data-owed": cents }, ...parts);
  const cents = order.total - (successor?.total ?? 0);
  const states = history.map(({ state }) => state);
  const dearer = cents < 0 ? `Order ${successor.number} costs ${money(-cents)} more than order ${order.number}.` : "";
  if (!states.includes("confirmed") && !states.includes("placed")) {
    const paid = cents > 0 ? `If it was paid anyway, ${money(cents)} is to refund. ${CHECK}` : dearer;
    return note(0, `Hold ${order.number} was never confirmed. ${paid}`);
  }
  if (cents < 0) return note(cents, make("b", {}, dearer), make("small", {}, "The store does not record payments."));
  if (!cents) return note(0, "Nothing is owed.");
  // An unfinalized store reports only that an order was placed.
  const condition = states.includes("placed") ? ", if it was paid" : "";
  const text = `This left ${money(cents)} to refund for order ${order.number}${condition}.`;
  const once = successor ? `Orders ${order.number} and ${successor.number} show the same refund. ` : "";
  return note(cents, make("b", {}, text), make("small", {}, once, CHECK));
}
