// Purchases and the cart go along when the page moves to another frontend. Anyone can write such a
// link, so the new page only asks for their outcomes. The visitor can repeat each under its key.

import { newKey } from "./api.js";
import { linesOf } from "./attempts.js";
import { cart, isLocked, saveCart } from "./cart.js";
import { isBehind } from "./holds.js";
import { model } from "./model.js";
import { isKey, pack } from "./moving.js";
import { keep, purchaseOf, purchases } from "./purchases.js";
import { readItem } from "./search.js";

/** A copy that stayed here could be ordered again. A locked cart ends with its purchase. */
function leaveCart() {
  if (!isLocked()) saveCart({ lines: [] });
}

/** Another tab may have moved here earlier, and know more. */
function isNews(purchase) {
  const known = purchaseOf(purchase.key);
  if (!known || known.state === "open" || isBehind(known, purchase)) return true;
  return Boolean(purchase.interrupted) && !isBehind(purchase, known);
}

export function luggage() {
  addEventListener("pagehide", leaveCart);
  const open = purchases().filter(({ state }) => state === "open");
  const closed = purchases().filter(({ state }) => state !== "open");
  return pack({ store: model.store, open, closed, cart });
}

const untitled = ({ item, quantity, price, limited }) =>
  ({ item: String(item), quantity: Number(quantity), price, limited, title: `item ${item}` });

/** Only what a retry must repeat, and no title that the link's author chose. */
function requestOf({ key, side, at, lines, customer, holdSeconds, cartId, ...plain }) {
  const wanted = lines?.length ? { lines: lines.map(untitled), customer, holdSeconds, cartId } : untitled(plain);
  return { ...wanted, store: model.store, key, side, at, tries: 0, foreign: true };
}

/** An `intent` would be sent, so it becomes a reminder. `number` is part of URLs. */
function finished(purchase) {
  const { number, status, total, expiresAt, rejection, resumed, intent } = purchase;
  const reason = /^\w{1,32}$/.exec(rejection?.reason ?? "")?.[0] ?? "rejected";
  if (!Number.isInteger(number)) return { ...requestOf(purchase), state: "refused", rejection: { reason }, resumed };
  const interrupted = intent ?? purchase.interrupted;
  return { ...requestOf(purchase), state: "order", number, status, total, expiresAt, interrupted, resumed: Boolean(resumed || intent) };
}

async function readTitles() {
  const arrived = () => purchases().filter(({ foreign }) => foreign);
  for (const id of new Set([...cart.lines, ...arrived().flatMap(linesOf)].map(({ item }) => item))) {
    const { title } = await readItem(id).catch(() => ({}));
    const lacksTitle = (line) => title && line.item === id && line.title !== title;
    const titled = (line) => (lacksTitle(line) ? { ...line, title } : line);
    if (cart.lines.some(lacksTitle)) saveCart({ lines: cart.lines.map(titled) });
    for (const each of arrived()) if (linesOf(each).some(lacksTitle)) keep({ ...titled(each), lines: each.lines?.map(titled) });
  }
}

export function unpack({ open, closed = [], cart: moved, store = model.store }, sameSite) {
  if (store !== model.store) { // another store has taken over that frontend's port, so they are only set aside
    const unknown = [...open, ...closed.filter(({ number }) => number)].filter(({ key }) => isKey(key) && !purchaseOf(key));
    if (sameSite) for (const each of unknown) keep({ ...requestOf(each), store: String(store), state: "open" });
    return;
  }
  const ordered = purchases().some(({ cartId }) => cartId && cartId === moved?.id);
  if (sameSite) closed.filter(({ key }) => isKey(key)).map(finished).filter(isNews).forEach(keep);
  for (const each of open) if (isKey(each.key) && purchaseOf(each.key)?.store !== store) keep({ ...requestOf(each), state: "open" });
  if (sameSite && moved?.lines.length && !ordered) {
    saveCart({ id: isKey(moved.id) ? moved.id : newKey(), customer: String(moved.customer ?? ""), lines: moved.lines.map(untitled) });
  }
  readTitles();
}
