// My orders: the purchases of this browser, each with its state.

import { make, plural, report } from "./dom.js";
import { refreshOrders } from "./holds.js";
import { on } from "./model.js";
import { addView } from "./panel.js";
import { findRestored, isUnfinished, otherPurchases, purchases } from "./purchases.js";
import { receiptsIn } from "./receipt.js";

/** Offers to look for the orders from before a restore, which the page cannot tell from another store's. */
function restoredOrders() {
  const said = make("p", { class: "said", role: "status" });
  const click = async () => {
    try {
      report(said, "done", `Found ${plural(await findRestored(), "order")}.`);
      refreshOrders();
    } catch (error) {
      report(said, "error", `Could not look for the orders: ${error.message}.`);
    }
  };
  const text = "Purchases from an earlier store at this address are not shown or sent here. If it was restored or upgraded, its orders may still exist.";
  const button = make("button", { type: "button", name: "restored", class: "quiet", click }, "Look for them here");
  const offer = make("div", { hidden: "" }, make("p", { class: "soft" }, text), button);
  on("purchases", () => { offer.hidden = otherPurchases().every(({ state }) => state === "refused"); });
  return make("div", { class: "restored" }, offer, said);
}

export function startMine() {
  const empty = make("p", { class: "soft" }, "No orders yet. This browser keeps your last 50.");
  const list = make("ul", { class: "purchases" });
  const showReceipts = receiptsIn(list);
  const show = () => {
    const all = purchases();
    showReceipts(all);
    empty.hidden = all.length > 0;
    badge(all.filter(isUnfinished).length);
  };
  const badge = addView("mine", "My orders", make("div", {}, empty, list, restoredOrders()), () => {
    show();
    refreshOrders();
  });
  on("purchases", show);
  on("access", show);
}
