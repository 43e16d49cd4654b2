// Follows the state of this browser's orders, and confirms or cancels them.
//
// Only a response of the store changes an order's `status`; the countdown never does. A confirmation
// or cancellation is stored as the purchase's `intent` before it is sent, and is retried until the
// store reports a state. `trouble` is the last error. The status `missing` means that the store no
// longer has the order. `interrupted` is an intent from another frontend, or one whose `author`
// is no longer signed in, which only the visitor can repeat.

import { callAs, cartsEnabled, hasScope, signInId, withToken } from "./access.js";
import { call, isProblem, pathTo, withQuery } from "./api.js";
import { orderFields } from "./attempts.js";
import { announce, pause } from "./dom.js";
import { model, on } from "./model.js";
import { keep, purchaseOf, purchases } from "./purchases.js";

const POLL_MS = 2000;
const PROGRESS = { held: 1, confirmed: 2, cancelled: 3, expired: 3, missing: 3 };
const MISSING = { status: "missing", intent: null, trouble: null };
const settling = new Set(); // keys

/** An order never moves back, so the less advanced of two copies is the older. */
export const isBehind = (one, other) => (PROGRESS[one.status] ?? 0) < (PROGRESS[other.status] ?? 0);

/** The key of a plain purchase is public, so cancelling it requires a token. */
export const mayCancel = ({ status, side, lines }) =>
  ["held", "confirmed"].includes(status) &&
  side === "buy" &&
  (Boolean(lines) || (cartsEnabled() && hasScope("sell")));

export const isInterrupted = ({ interrupted, status }) =>
  interrupted === "cancel" ? ["held", "confirmed"].includes(status) : interrupted === "confirm" && status === "held";

/** Stores changes to an order, except a state that a faster response has already superseded. */
function update(key, changes) {
  const old = purchaseOf(key);
  if (!old) return;
  const next = { ...old, ...changes };
  if (isBehind(next, old)) next.status = old.status;
  if (JSON.stringify(next) === JSON.stringify(old)) return;
  keep(next);
  if (old.status && next.status !== old.status) announce(`Order ${old.number} is ${next.status}.`);
}

const isOrder = ({ key, number }) => (order) => order.number === number && order.request_id === key;

/** The order's current fields. Throws RequestError. */
async function read(purchase) {
  const { key, number, store } = purchase;
  try {
    return orderFields(await callAs("read", pathTo`v1/orders/${number}`, isOrder(purchase), { key, store }));
  } catch (error) {
    if (isProblem(error, "not-found")) return MISSING;
    throw error;
  }
}

async function readAll(wanted) {
  for (const purchase of purchases().filter((each) => each.state === "order" && wanted(each))) {
    update(purchase.key, await read(purchase).catch(() => ({}))); // the next round tries again
  }
}

let refreshing = false;

/** Reads every order that can still change, since the shop's backend may have cancelled it. */
export async function refreshOrders() {
  if (refreshing || !cartsEnabled()) return;
  refreshing = true;
  await readAll(({ status }) => PROGRESS[status] !== PROGRESS.cancelled);
  refreshing = false;
}

/** Sends the intent once, and returns the fields that change. */
async function attempt(purchase) {
  const { key, number, intent, lines, store, author } = purchase;
  // The parameter protects another customer's order that has this number since a restore.
  const path = withQuery(pathTo`v1/orders/${number}/${intent}`, { request_id: key });
  const post = (token) => call(path, isOrder(purchase), { method: "POST", store, token });
  const byKey = () => lines && !model.private && model.cluster && model.cluster.edition !== "shop";
  const done = { intent: null, trouble: null };
  if (!byKey() && author !== signInId()) return { ...done, interrupted: intent };
  // Without this token, the request could wait for the next sign-in (api.js).
  if (model.private && !hasScope("sell")) return { ...done, trouble: "This requires the sell token." };
  try {
    return { ...done, ...orderFields(await (byKey() ? post() : withToken("sell", post))) };
  } catch (error) {
    // A cart's key is never rejected for its own order.
    if (isProblem(error, "not-found") || (byKey() && isProblem(error, "unauthorized"))) return MISSING;
    if (isProblem(error, "order-state")) return { ...done, status: error.problem.state };
    const status = error.problem?.status;
    return { ...(status < 500 && status !== 429 && done), trouble: error.message };
  }
}

async function pursue(key) {
  if (settling.has(key)) return;
  settling.add(key);
  for (let wait = 400; purchaseOf(key)?.intent; wait = Math.min(5000, wait * 1.6)) {
    const sent = purchaseOf(key);
    const changes = await attempt(sent);
    if (purchaseOf(key)?.intent !== sent.intent) continue; // another tab has finished it
    update(key, changes);
    if (purchaseOf(key).intent) await pause(wait);
  }
  settling.delete(key);
}

/** `intent` is "confirm" or "cancel". */
export function settle(key, intent) {
  if (!purchaseOf(key)?.intent) update(key, { intent, author: signInId(), trouble: null, interrupted: null });
}

export async function followHolds() {
  const pursueAll = () => purchases().forEach(({ key, intent }) => intent && pursue(key));
  on("purchases", pursueAll);
  pursueAll();
  for (;;) {
    // A cart that was found by its key has no state yet.
    if (!document.hidden) await readAll((each) => each.status === "held" || (each.lines && !each.status) || isInterrupted(each));
    await pause(POLL_MS);
  }
}
