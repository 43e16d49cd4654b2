// What the visitor reads about a purchase, and the notices about resumed purchases.

import { arrange, clockTime, duration, make, plural, set, write } from "./dom.js";
import { on } from "./model.js";
import { acknowledge, purchases, repeats } from "./purchases.js";

const PAST = { buy: "bought", sell: "sold" };

export const titleOf = ({ title, quantity }) => (quantity > 1 ? `${quantity} × ${title}` : title);

export function outcomeOf(purchase) {
  const { state, number, reason, side, tries, why, blocked, ms } = purchase;
  if (state === "order") return `Order ${number} placed${ms > 0 ? ` in ${duration(ms)}` : ""}`;
  if (state === "refused") return `Not ${PAST[side]}: ${reason}`;
  if (!repeats(purchase)) {
    return `Not confirmed: ${blocked || why || "checking"}. You can retry it under “My orders”.`;
  }
  if (!tries) return side === "sell" ? "Selling…" : "Buying…";
  return `Still pending after ${plural(tries, "attempt")}: ${why}. Retrying…`;
}

/** Shows an outcome in `node`. The start time tells a resumed purchase from a new one. */
export function showOutcome(node, purchase) {
  const started = purchase.resumed ? ` (started at ${clockTime(purchase.at)})` : "";
  write(node, outcomeOf(purchase) + started);
  set(node, "class", `outcome ${purchase.state}`);
  set(node, "data-order", purchase.number);
  set(node, "data-attempts", purchase.tries);
  return node;
}

function makeNotice(purchase, dismissed) {
  const click = () => {
    acknowledge(purchase.key);
    dismissed();
  };
  const kind = purchase.side === "sell" ? "sale" : "purchase";
  const title = make("p", {}, `Your earlier ${kind}: ${titleOf(purchase)}`);
  const outcome = make("p");
  const button = make("button", { type: "button", class: "quiet", click }, "OK");
  return { root: make("li", {}, make("div", {}, title, outcome), button), outcome, button };
}

/** The list of resumed purchases above the shop: their cards may be out of view, or not loaded. */
export function resumedNotices(dismissed) {
  const list = make("ul", { class: "resumed", "aria-live": "polite" });
  let notices = new Map(); // by key
  on("purchases", () => {
    const entries = purchases().filter(({ resumed }) => resumed).map((purchase) => {
      const notice = notices.get(purchase.key) || makeNotice(purchase, dismissed);
      showOutcome(notice.outcome, purchase);
      notice.button.hidden = purchase.state === "open";
      return [purchase.key, notice];
    });
    notices = new Map(entries);
    arrange(list, entries.map(([, { root }]) => root));
  });
  return list;
}
