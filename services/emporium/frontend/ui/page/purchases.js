// The purchases of this browser. Each one is stored with its key before it is sent, and repeated
// under that key until the store says what became of it: it can't buy twice.
//
// A purchase: {key, item, title, quantity, side, at, state, tries, number?, price?, reason?, ms?}.
// `state` is `open`, `order` or `refused`. One entry of the browser's storage for each, so that two
// tabs don't overwrite each other's. docs/API.md says which answers close a key.
// `resumed` marks a purchase that outlived the page that started it, until the visitor acknowledges
// its outcome. `blocked` is the reason why the store will not accept the request as it is.

import { call, rejectsKey, request, storageName } from "./api.js";
import { pause } from "./dom.js";
import { emit } from "./model.js";

const PREFIX = storageName("purchase.");
const REPEATED_MS = 10 * 60 * 1000; // after that only the visitor's click buys
const ORPHANED_MS = 15000; // no news of another tab's purchase for so long: it may be closed
const PERMANENT = [400, 401, 403, 405, 413, 415, 431]; // the same request would fail again
const KEPT = 50;

const known = new Map(); // by key; also what the browser refuses to store
const pursued = new Set();

/** A UUID of version 7: the time in ms, then random digits. */
export function newKey() {
  const time = Date.now().toString(16).padStart(12, "0");
  const random = Array.from(crypto.getRandomValues(new Uint8Array(10)), (byte) =>
    byte.toString(16).padStart(2, "0"),
  ).join("");
  return `${time}7${random.slice(1, 4)}8${random.slice(5)}`;
}

/** All purchases, open ones first, then the newest. */
export const purchases = () =>
  [...known.values()].sort(
    (one, other) => (other.state === "open") - (one.state === "open") || other.at - one.at,
  );

/** Whether the visitor may not know the outcome yet. */
export const needsAttention = ({ state, resumed }) => state === "open" || Boolean(resumed);

/** Whether the page repeats it by itself; else it only asks what became of it. */
export const repeats = ({ foreign, blocked, at }) => !foreign && !blocked && Date.now() - at < REPEATED_MS;

function keep(purchase) {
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
  const closed = purchases().filter((each) => !needsAttention(each));
  for (const old of closed.slice(KEPT - 1)) forget(old.key);
  const purchase = { ...wanted, key: newKey(), at: Date.now(), state: "open", tries: 0 };
  keep(purchase);
  pursue(purchase.key);
  emit("placed");
}

/** The visitor has seen the outcome of a resumed purchase. */
export function acknowledge(key) {
  const purchase = known.get(key);
  if (purchase?.resumed && purchase.state !== "open") keep({ ...purchase, resumed: false });
}

/** The visitor wants an old purchase done now, under its key. */
export function repeat(key) {
  keep({ ...known.get(key), at: Date.now(), foreign: false, blocked: null, tries: 0 });
  pursue(key);
  emit("placed");
}

/** `catalog;dur=11.6, order;dur=20.3` as an object. */
function timingsOf(answer) {
  const parts = (answer.headers.get("Server-Timing") || "").split(", ");
  const pairs = parts.map((part) => part.split(";dur="));
  return Object.fromEntries(pairs.map(([tier, ms]) => [tier, Number(ms)]));
}

/** A reason code such as "out_of_stock" as text. */
const plain = (reason) => (reason || "").replaceAll("_", " ");

/** The reason for a final rejection. The problem's detail would repeat the item. */
function reasonOf({ problem, message }, side) {
  const stock = side === "sell" ? "stock limit reached" : "out of stock";
  return { 404: "unknown item", 409: stock }[problem.status] ?? message;
}

/** Sends one attempt and returns the outcome. Throws RequestError if the outcome is unknown. */
async function send({ key, item, quantity, side, at }) {
  const isOwnOrder = (order) =>
    Number.isInteger(order.number) &&
    order.request_id === key && order.item === item && order.quantity === quantity && order.side === side;
  try {
    const options = { method: "POST", body: { item, quantity, side }, key };
    const { data, response } = await request("v1/orders", isOwnOrder, options);
    if (response.status === 201) emit("path", { timings: timingsOf(response) });
    return { state: "order", number: data.number, price: data.price, ms: Date.now() - at };
  } catch (error) {
    if (rejectsKey(error, key, item)) return { state: "refused", reason: reasonOf(error, side) };
    // The key stays open, because an earlier attempt may have bought.
    if (PERMANENT.includes(error.problem?.status)) return { blocked: error.message };
    throw error;
  }
}

/** Asks what became of it, without buying. */
async function lookUp({ key }) {
  const found = await call(`v1/purchases/${key}`, (data) => data.request_id === key && data.state);
  const { number } = found;
  if (found.state === "recorded" && Number.isInteger(number)) return { state: "order", number };
  if (found.state === "refused") return { state: "refused", reason: plain(found.reason) };
  return { why: "the store has no record of this purchase" };
}

/** Asks until the outcome is known. */
async function pursue(key) {
  if (pursued.has(key)) return;
  pursued.add(key);
  for (let wait = 400; known.get(key)?.state === "open"; wait = Math.min(5000, wait * 1.6)) {
    const purchase = known.get(key);
    const attempt = repeats(purchase) ? send(purchase) : lookUp(purchase);
    // After an error the purchase may have happened, so the same key is tried again.
    const outcome = await attempt.catch((error) => ({ why: error.message }));
    if (!known.has(key)) break;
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

/** Reads what earlier pages kept, and goes on asking. */
export function resume() {
  try {
    for (const name of Object.keys(localStorage)) {
      if (name.startsWith(PREFIX)) takeStored(name, localStorage.getItem(name));
    }
  } catch (error) {
    // The browser has no storage.
  }
  unpack();
  for (const { key, state } of known.values()) if (state === "open") takeOver(key);
  emit("purchases", null);
}

addEventListener("storage", ({ key, newValue }) => {
  if (!key?.startsWith(PREFIX)) return;
  const own = key.slice(PREFIX.length);
  if (newValue) takeStored(key, newValue);
  else known.delete(own);
  const taken = known.get(own);
  if (taken?.state === "open") {
    setTimeout(() => known.get(own) === taken && takeOver(own), ORPHANED_MS);
  }
  emit("purchases", null);
});

// Purchases go along when the page moves to another frontend, whose storage is another one.
// They travel in the fragment, which isn't sent. A cookie proves that this page wrote it; another
// site's link could otherwise buy here. Without the proof the page only asks for the outcome.
const PROOF = "emporium-moved";

const proofInCookie = () => document.cookie.match(`(?:^|; )${PROOF}=([0-9a-f]{32})`)?.[1];

export function luggage() {
  const proof = proofInCookie() || newKey(); // several tabs may move at once
  document.cookie = `${PROOF}=${proof}; Max-Age=60; Path=/; SameSite=Strict`;
  const open = purchases().filter(({ state }) => state === "open");
  const closed = purchases().filter(({ state }) => state !== "open");
  return `moved=${encodeURIComponent(JSON.stringify({ proof, open, closed }))}`;
}

function unpack() {
  const fragment = location.hash.slice(1);
  if (!fragment.startsWith("moved=")) return;
  history.replaceState(null, "", location.pathname);
  try {
    const { proof, open, closed = [] } = JSON.parse(decodeURIComponent(fragment.slice(6)));
    const proven = Boolean(proof) && proof === proofInCookie();
    if (proven) closed.forEach(keep); // replaces what an earlier visit here left open
    for (const each of open) {
      const { key, item, quantity, side, at } = each;
      if (!/^[0-9a-f]{32}$/.test(key) || known.has(key)) continue;
      const unproven = { key, item, quantity, side, at, title: `item ${item}`, foreign: true };
      keep({ ...(proven ? each : unproven), tries: 0, state: "open" });
    }
  } catch (error) {
    // Not written by this page.
  }
}
