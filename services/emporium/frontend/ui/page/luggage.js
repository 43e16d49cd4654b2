// Purchases and the cart go along when the page moves to another frontend, which has its own storage.
// They travel in the fragment, which isn't sent. A cookie proves that this page wrote it; another
// site's link could otherwise buy here. Without the proof the page only asks for the outcome.
// Tokens stay behind, because the browser may record the URL in its history.

import { cart, isLocked, saveCart } from "./cart.js";
import { isBehind } from "./holds.js";
import { keep, newKey, purchaseOf, purchases } from "./purchases.js";

const PROOF = "emporium-moved";

const proofInCookie = () => document.cookie.match(`(?:^|; )${PROOF}=([0-9a-f]{32})`)?.[1];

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
  const proof = proofInCookie() || newKey(); // several tabs may move at once
  document.cookie = `${PROOF}=${proof}; Max-Age=60; Path=/; SameSite=Strict`;
  addEventListener("pagehide", leaveCart);
  const open = purchases().filter(({ state }) => state === "open");
  const closed = purchases().filter(({ state }) => state !== "open");
  return `moved=${encodeURIComponent(JSON.stringify({ proof, open, closed, cart }))}`;
}

/** Only what a retry must repeat, and no title that the link's author chose. */
function unproven({ key, side, at, lines, customer, holdSeconds, ...plain }) {
  const line = ({ item, quantity, price }) => ({ item, quantity, price, title: `item ${item}` });
  const wanted = lines?.length ? { lines: lines.map(line), customer, holdSeconds } : line(plain);
  return { ...wanted, key, side, at, foreign: true };
}

export function unpack() {
  const fragment = location.hash.slice(1);
  if (!fragment.startsWith("moved=")) return;
  history.replaceState(null, "", location.pathname);
  try {
    const moved = JSON.parse(decodeURIComponent(fragment.slice(6)));
    const { proof, open, closed = [] } = moved;
    const proven = Boolean(proof) && proof === proofInCookie();
    const ordered = purchases().some(({ cartId }) => cartId === moved.cart?.id);
    if (proven) closed.filter(isNews).forEach(keep);
    for (const each of open) {
      if (!/^[0-9a-f]{32}$/.test(each.key) || purchaseOf(each.key)) continue;
      keep({ ...(proven ? each : unproven(each)), tries: 0, state: "open" });
    }
    if (proven && moved.cart?.lines.length && !ordered) saveCart(moved.cart);
  } catch (error) {
    // Not written by this page.
  }
}
