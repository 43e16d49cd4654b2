// What the visitor reads about a purchase, and the notices about resumed purchases.

import { mayOrder } from "./access.js";
import { linesOf } from "./attempts.js";
import { arrange, clockTime, count, duration, make, plural, set, write } from "./dom.js";
import { isInterrupted } from "./holds.js";
import { on } from "./model.js";
import { money, totalOf } from "./money.js";
import { acknowledge, purchases, repeats } from "./purchases.js";
import { rejectionText } from "./rejections.js";

const PAST = { buy: "bought", sell: "sold" };
const INTENTS = { confirm: "Confirming", cancel: "Cancelling" };
const STATES = {
  held: "is on hold",
  cancelled: "was cancelled",
  expired: "expired, so nothing was bought",
  missing: "is no longer in the store's records",
};

export function titleOf(purchase) {
  const lines = linesOf(purchase);
  if (lines.length > 1) return `Cart with ${lines.length} items`;
  const [{ title, quantity }] = lines;
  return quantity > 1 ? `${count(quantity)} × ${title}` : title;
}

function orderText(purchase) {
  const { number, status, intent, trouble, total, ms } = purchase;
  if (intent) return `${INTENTS[intent]} order ${number}${trouble ? `: ${trouble}. Retrying` : ""}…`;
  if (isInterrupted(purchase)) return `${INTENTS[purchase.interrupted]} order ${number} was interrupted. You can repeat it under “My orders”.`;
  const note = trouble ? ` (${trouble})` : "";
  if (status in STATES) return `Order ${number} ${STATES[status]}${note}`;
  if (purchase.holdSeconds) return `Order ${number} ${status ? "is confirmed" : "placed"}${note}`;
  // The store cannot check the price of a plain purchase.
  const repriced = Math.abs(total - totalOf(linesOf(purchase))) > 0;
  const price = repriced ? `. The price had changed; the total is ${money(total)}` : "";
  return `Order ${number} placed${ms > 0 ? ` in ${duration(ms)}` : ""}${price}${note}`;
}

export function outcomeOf(purchase) {
  const { state, side, tries, why, blocked } = purchase;
  if (state === "order") return orderText(purchase);
  if (state === "refused") return `Not ${PAST[side]}: ${rejectionText(purchase)}`;
  if (!mayOrder()) return "Still pending. Enter a valid sell token to continue.";
  if (!repeats(purchase)) {
    return `Not confirmed: ${blocked || why || "checking"}. You can retry it under “My orders”.`;
  }
  if (!tries) return side === "sell" ? "Selling…" : "Ordering…";
  return `Still pending after ${plural(tries, "attempt")}: ${why}. Retrying…`;
}

/** Shows an outcome in `node`. The start time tells a resumed purchase from a new one. */
export function showOutcome(node, purchase) {
  const started = purchase.resumed ? ` (started at ${clockTime(purchase.at)})` : "";
  write(node, outcomeOf(purchase) + started);
  set(node, "class", `outcome ${purchase.state}`);
  set(node, "data-order", purchase.number);
  set(node, "data-state", purchase.status ?? purchase.rejection?.reason);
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
