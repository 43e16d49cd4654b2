// One attempt to place a purchase or to look it up. Each returns the fields that change in the
// purchase, and throws RequestError if the outcome is still unknown.

import { callAs, mayOrder, orderingNeedsToken, withToken } from "./access.js";
import { isProblem, pathTo, rejectsKey, request } from "./api.js";
import { emit } from "./model.js";

const PERMANENT = [400, 401, 403, 405, 413, 415, 431]; // the same request would fail again

/** The lines of a purchase: {item, title, quantity, price?}. */
export const linesOf = ({ lines, item, title, quantity, price }) =>
  lines ?? [{ item, title, quantity, price }];

/** The fields that a purchase copies from its order. */
export const orderFields = ({ number, state, total, expires_at: expiry }) => ({
  number,
  status: state,
  total,
  expiresAt: expiry ? Date.parse(expiry) : null,
});

/** `catalog;dur=11.6, order;dur=20.3` as an object. */
function timingsOf(answer) {
  const parts = (answer.headers.get("Server-Timing") || "").split(", ");
  const pairs = parts.map((part) => part.split(";dur="));
  return Object.fromEntries(pairs.map(([tier, ms]) => [tier, Number(ms)]));
}

function bodyOf({ lines, customer, holdSeconds, ...plain }) {
  if (!lines) return { item: plain.item, quantity: plain.quantity, side: plain.side };
  const priced = lines.map(({ item, quantity, price }) => ({ item, quantity, price }));
  return { lines: priced, customer, hold_seconds: holdSeconds };
}

const contents = (lines) => lines.map((line) => `${line?.quantity} ${line?.item}`).sort().join();

const isOrderOf = (purchase) => (order) =>
  Number.isInteger(order.number) &&
  order.request_id === purchase.key &&
  order.side === purchase.side &&
  Array.isArray(order.lines) &&
  contents(order.lines) === contents(linesOf(purchase));

/** The rejections of a plain purchase have no `reason`. */
function rejectionOf({ status, reason, item, available, price, limit }) {
  const implied = { 404: "unknown_item", 409: "out_of_stock", 422: "conflict" }[status];
  return { reason: reason ?? implied, item, available, price, limit };
}

/** The store's upgrade is not finalized, so no attempt of this cart can have succeeded. */
function withoutCart({ lines, cartId }) {
  if (cartId) return { state: "refused", rejection: { reason: "feature_not_enabled" } };
  return { ...lines[0], lines: undefined, why: "the store is being upgraded" };
}

/** `isFirst` says that no earlier attempt can have bought. */
export async function send(purchase, isFirst) {
  const { key, store, at } = purchase;
  try {
    const options = { method: "POST", body: bodyOf(purchase), key, store };
    const post = (token) => request("v1/orders", isOrderOf(purchase), { ...options, token });
    const { data, response } = await withToken("sell", post);
    if (response.status === 201) emit("path", { timings: timingsOf(response) });
    return { state: "order", ...orderFields(data), ms: Date.now() - at };
  } catch (error) {
    if (rejectsKey(error, key)) return { state: "refused", rejection: rejectionOf(error.problem) };
    if (purchase.lines && isProblem(error, "feature-not-enabled")) return withoutCart(purchase);
    if (isFirst && error.state === "token-invalid" && orderingNeedsToken()) return { state: "refused", rejection: { reason: "token_invalid" } };
    if (error.state === "token-invalid") throw error; // the next attempt has no token
    // The key stays open, because an earlier attempt may have bought.
    if (PERMANENT.includes(error.problem?.status) && mayOrder()) return { blocked: error.message };
    throw error;
  }
}

/** Asks for the outcome without buying. */
export async function lookUp({ key, store }) {
  const found = await callAs("read", pathTo`v1/purchases/${key}`, (data) => data.request_id === key && data.state, { store });
  const { number, reason } = found;
  if (found.state === "recorded" && Number.isInteger(number)) return { state: "order", number };
  if (found.state === "refused") return { state: "refused", rejection: { reason } };
  return { why: "the store has no record of this purchase" };
}
