// The operator's restock button.

import { rejectsKey } from "./api.js";
import { operate } from "./operator.js";
import { newKey } from "./purchases.js";

export const RESTOCK = 10;
const keys = new Map(); // by item: until the outcome is known, a further click repeats the same change

/** Adds units to an item. Returns {state, text} for the visitor, and the `updated` item on success. */
export async function restock(item) {
  if (!keys.has(item)) keys.set(item, newKey());
  const key = keys.get(item);
  const isOwn = (data, { headers }) => data.item === item && headers.get("Idempotency-Key") === key;
  const settled = (outcome) => {
    if (keys.get(item) === key) keys.delete(item);
    return outcome;
  };
  try {
    const options = { method: "PATCH", body: { restock: RESTOCK }, key };
    const updated = await operate(`v1/items/${encodeURIComponent(item)}`, isOwn, options);
    return settled({ state: "restocked", text: `Added ${RESTOCK} units`, updated });
  } catch (error) {
    const { message, problem, state } = error;
    if (rejectsKey(error, key, item)) return settled({ state: "rejected", text: `Restock rejected: ${message}` });
    if (problem?.status === 401) return { state, text: message };
    return { state: "unconfirmed", text: `Restock not confirmed: ${message}. It is safe to retry.` };
  }
}
