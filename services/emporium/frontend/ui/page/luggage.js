// Purchases and the cart go along when the page moves to another frontend. Without the proof that
// this page sent them, it only asks for their outcomes.

import { cart, isLocked, saveCart } from "./cart.js";
import { isBehind } from "./holds.js";
import { pack } from "./moving.js";
import { keep, purchaseOf, purchases } from "./purchases.js";

/** A copy that stayed here could be ordered again. A locked cart ends with its purchase. */
function leaveCart() {
  if (!isLocked()) saveCart({ lines: [] });
}

/** Another tab may have moved here earlier, and know more. */
function isNews(purchase) {
  const known = purchaseOf(purchase.key);
  if (!known || known.state === "open" || isBehind(known, purchase)) return true;
  return Boolean(purchase.intent) && !isBehind(purchase, known);
}

export function luggage() {
  addEventListener("pagehide", leaveCart);
  const open = purchases().filter(({ state }) => state === "open");
  const closed = purchases().filter(({ state }) => state !== "open");
  return pack({ open, closed, cart });
}

/** Only what a retry must repeat, and no title that the link's author chose. */
function unproven({ key, side, at, lines, customer, holdSeconds, ...plain }) {
  const line = ({ item, quantity, price }) => ({ item, quantity, price, title: `item ${item}` });
  const wanted = lines?.length ? { lines: lines.map(line), customer, holdSeconds } : line(plain);
  return { ...wanted, key, side, at, foreign: true };
}

export function unpack({ open, closed = [], cart: moved }, proven) {
  const ordered = purchases().some(({ cartId }) => cartId === moved?.id);
  if (proven) closed.filter(isNews).forEach(keep);
  for (const each of open) {
    if (!/^[0-9a-f]{32}$/.test(each.key) || purchaseOf(each.key)) continue;
    keep({ ...(proven ? each : unproven(each)), tries: 0, state: "open" });
  }
  if (proven && moved?.lines.length && !ordered) saveCart(moved);
}
