// Carries unfinished work to another frontend, whose page has its own storage. It travels in the
// fragment, which isn't sent. Tokens stay behind, because the browser may record the URL in its history.
//
// Nothing that arrives may cause a write without the visitor's consent. The cookie only rules out
// unrelated sites: a page on another port or subdomain can set it too.

import { newKey } from "./api.js";

const PROOF = "emporium-moved";

const proofInCookie = () => document.cookie.match(`(?:^|; )${PROOF}=([0-9a-f]{32})`)?.[1];

export const isKey = (key) => typeof key === "string" && /^[0-9a-f]{32}$/.test(key);

/** The fragment that carries these fields. */
export function pack(fields) {
  const proof = proofInCookie() || newKey(); // several tabs may move at once
  document.cookie = `${PROOF}=${proof}; Max-Age=60; Path=/; SameSite=Strict`;
  return `moved=${encodeURIComponent(JSON.stringify({ proof, ...fields }))}`;
}

/** Calls `take(fields, sameSite)` if this page's URL carries any. */
export function arrive(take) {
  const fragment = location.hash.slice(1);
  if (!fragment.startsWith("moved=")) return;
  history.replaceState(null, "", location.pathname + location.search);
  try {
    const moved = JSON.parse(decodeURIComponent(fragment.slice(6)));
    take(moved, Boolean(moved.proof) && moved.proof === proofInCookie());
  } catch (error) {
    // Not written by this page.
  }
}
