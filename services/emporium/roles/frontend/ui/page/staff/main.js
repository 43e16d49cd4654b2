// Starts the staff's pages, and shows the one that the URL names.

import { hasScope, isLocked, revokedName } from "../access.js";
import { startBar } from "../bar.js";
import { follow, watch } from "../connection.js";
import { byId, make, set } from "../dom.js";
import { model, on } from "../model.js";
import { tokenForm } from "../signin.js";
import { clearNotice, luggage, startChanges } from "./changes.js";
import { itemPage } from "./item.js";
import { itemsPage } from "./items.js";
import { onNavigation, parameters } from "./navigation.js";
import { orderPage } from "./order.js";
import { ordersPage } from "./orders.js";
import { heading } from "./parts.js";
import { salePage } from "./sale.js";

// Each takes the URL's parameters and a signal that aborts when it is left, and returns its elements.
const PAGES = { sale: salePage, items: itemsPage, item: itemPage, orders: ordersPage, order: orderPage };

function signInPage() {
  const help = "Ask the store's operator for it. “emporium up” writes it to the file manage-token in its data directory.";
  const form = tokenForm("read", "Manage token");
  const revoked = `The token “${revokedName()}” has been revoked or replaced, so you were signed out. Sign in with a valid token.`;
  const reason = revokedName() ? make("p", { class: "warning", role: "alert", "data-access": "revoked" }, revoked) : "";
  return [make("div", { class: "card gate" }, heading("Sign in"), reason, form, make("p", { class: "soft" }, help))];
}

/** Says why a view has no controls. */
function accessNote(view) {
  const note = (scope, text) => [make("p", { class: "warning", "data-access": scope }, `${text} To do so, sign out, and sign in with a manage token.`)];
  if (!hasScope("sell")) return note("read", "A read token cannot change items or orders.");
  return !hasScope("manage") && view.startsWith("item") ? note("sell", "A sell token cannot change items.") : [];
}

const canShow = () => model.cluster || isLocked();
let shown = new AbortController();

function show({ keepNotice = false } = {}) {
  if (!canShow()) return;
  const { view = "sale", ...state } = parameters();
  const main = byId("page");
  const focused = main.contains(document.activeElement) && document.activeElement.id;
  const isFirst = !main.querySelector("h1");
  document.querySelector("dialog")?.close();
  if (!isFirst && !keepNotice) clearNotice();
  shown.abort();
  shown = new AbortController();
  main.replaceChildren(...(hasScope("read") ? [...accessNote(view), ...PAGES[view](state, shown.signal)] : signInPage()));
  for (const link of document.querySelectorAll("#bar nav a")) {
    set(link, "aria-current", link.search.startsWith(`?view=${view}`) && "page");
  }
  const target = main.querySelector("form.token input") || (focused && byId(focused));
  (target || (!isFirst && main.querySelector("h1")))?.focus?.({ preventScroll: true });
}

let access = null;
on("access", () => {
  const now = String(["read", "sell", "manage"].map(hasScope));
  if (!canShow() || now === access) return; // other settings must not clear a form
  access = now;
  show();
});
onNavigation(show);
startBar();
startChanges();
setInterval(watch, 200, luggage);
follow({ history: false });
