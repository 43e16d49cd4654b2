// The purchases of this browser. Each one is stored with its key before it is sent, and repeated
// under that key until the store says what became of it: it can't buy twice.
//
// The page shows and sends only the purchases whose `store` is its own (store.js).
//
// A purchase: {key, store, side, at, state, tries, ...}. A cart has `lines`, and optionally `customer`,
// `holdSeconds` and `cartId` (cart.js). A plain purchase has the fields of its one line instead.
// `state` is `open`, `order` (with `number`, `total` and the order's `status`, see holds.js) or
// `refused` (with `rejection`). One entry of the browser's storage for each, so that two
// tabs don't overwrite each other's. docs/selling/retries.md says which answers close a key.
// `resumed` marks a purchase that outlived the page that started it, until the visitor acknowledges
// its outcome. `blocked` is the reason why the store will not accept the request as it is.
// `author` is the sign-in that asked for it. If ordering needs a token, no other sign-in sends it unasked.

import { mayOrder, orderingNeedsToken, settingsKnown, signInId } from "./access.js";
import { newKey, storageName } from "./api.js";
import { lookUp, send } from "./attempts.js";
import { pause } from "./dom.js";
import { emit, model } from "./model.js";

const PREFIX = storageName("purchase.");
const REPEATED_MS = 10 * 60 * 1000; // after that only the visitor's click buys
const ORPHANED_MS = 15000; // no news of another tab's purchase for so long: it may be closed
const KEPT = 50;

const known = new Map(); // by key; also what the browser refuses to store
const pursued = new Set();

/** The purchases at other stores, or at this store before a restore. */
export const otherPurchases = () => [...known.values()].filter(({ store }) => store !== model.store);

/** All purchases at this store, open ones first, then the newest. */
export const purchases = () =>
  [...known.values()].filter(({ store }) => store === model.store).sort(
    (one, other) => (other.state === "open") - (one.state === "open") || other.at - one.at,
  );

/** Whether the visitor may not know the outcome yet. */
export const needsAttention = ({ state, resumed }) => state === "open" || Boolean(resumed);

/** Whether the visitor still has something to see or to do. */
export const isUnfinished = (purchase) =>
  needsAttention(purchase) || purchase.status === "held" || Boolean(purchase.intent);

/** Whether the page repeats it by itself; else it only asks what became of it. */
export const repeats = ({ foreign, blocked, at, author }) =>
  !foreign && !blocked && Date.now() - at < REPEATED_MS && mayOrder() && (author === signInId() || !orderingNeedsToken());

export const purchaseOf = (key) => known.get(key);

export function keep(purchase) {
  known.set(purchase.key, purchase);
  try {
    localStorage.setItem(PREFIX + purchase.key, JSON.stringify(purchase));
  } catch (error) {
    // The browser refuses to store: the key is kept as long as the page.
  }
  emit("purchases", purchase);
}

export function forget(key) {
  known.delete(key);
  try {
    localStorage.removeItem(PREFIX + key);
  } catch (error) {
    // It was never stored.
  }
  emit("purchases", null);
}

/** A new purchase, which the visitor has asked for. */
export function buy(wanted) {
  const closed = purchases().filter((each) => !isUnfinished(each));
  for (const old of closed.slice(KEPT - 1)) forget(old.key);
  for (const old of otherPurchases().sort((one, other) => other.at - one.at).slice(KEPT)) forget(old.key);
  const purchase = { ...wanted, store: model.store, key: newKey(), at: Date.now(), author: signInId(), state: "open", tries: 0 };
  keep(purchase);
  pursue(purchase.key, true);
  emit("placed");
}

/** The visitor has seen the outcome of a resumed purchase. */
export function acknowledge(key) {
  const purchase = known.get(key);
  if (purchase?.resumed && purchase.state !== "open") keep({ ...purchase, resumed: false });
}

/** The visitor wants an old purchase done now, under its key. */
export function repeat(key) {
  keep({ ...known.get(key), at: Date.now(), author: signInId(), foreign: false, blocked: null, tries: 0 });
  pursue(key);
  emit("placed");
}

/** At the visitor's request, takes over the other purchases that this store has an order for, as a
 * restored store does. Buys nothing. Resolves to their number, and throws RequestError. */
export async function findRestored() {
  const before = purchases().length;
  for (const purchase of otherPurchases().filter(({ state }) => state !== "refused")) {
    const here = { ...purchase, store: model.store, status: undefined, intent: null };
    const outcome = await lookUp(here);
    if (outcome.state === "order") keep({ ...here, ...outcome });
  }
  return purchases().length - before;
}

/** Asks until the outcome is known. */
async function pursue(key, isNew = false) {
  if (pursued.has(key)) return;
  pursued.add(key);
  await settingsKnown;
  for (let wait = 400; known.get(key)?.state === "open"; wait = Math.min(5000, wait * 1.6)) {
    const purchase = known.get(key);
    const attempt = repeats(purchase) ? send(purchase, isNew && !purchase.resumed) : lookUp(purchase);
    isNew = false;
    // After an error the purchase may have happened, so the same key is tried again.
    const outcome = await attempt.catch((error) => ({ why: error.message }));
    if (known.get(key)?.state !== "open") break; // forgotten, or finished by another tab
    keep({ ...known.get(key), ...outcome, tries: purchase.tries + 1 });
    if (!outcome.state) await pause(wait);
  }
  pursued.delete(key);
}

/** Continues a purchase that another page started. */
function takeOver(key) {
  if (pursued.has(key)) return;
  keep({ ...known.get(key), resumed: true });
  pursue(key);
}

function takeStored(name, text) {
  try {
    const purchase = JSON.parse(text);
    if (name === PREFIX + purchase.key) known.set(purchase.key, purchase);
  } catch (error) {
    // Not written by this page.
  }
}

/** Reads what earlier pages kept. */
export function loadPurchases() {
  try {
    for (const name of Object.keys(localStorage)) {
      if (name.startsWith(PREFIX)) takeStored(name, localStorage.getItem(name));
    }
  } catch (error) {
    // The browser has no storage.
  }
}

/** Continues the open purchases. */
export function resume() {
  for (const { key, state } of purchases()) if (state === "open") takeOver(key);
  emit("purchases", null);
}

addEventListener("storage", ({ key, newValue }) => {
  if (!key?.startsWith(PREFIX)) return;
  const own = key.slice(PREFIX.length);
  if (newValue) takeStored(key, newValue);
  else known.delete(own);
  const taken = known.get(own);
  if (taken?.state === "open" && taken.store === model.store) {
    setTimeout(() => known.get(own) === taken && takeOver(own), ORPHANED_MS);
  }
  emit("purchases", null);
});
