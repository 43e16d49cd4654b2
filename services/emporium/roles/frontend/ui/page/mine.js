// My orders: the purchases of this browser, each with its state.

import { make } from "./dom.js";
import { refreshOrders } from "./holds.js";
import { on } from "./model.js";
import { addView } from "./panel.js";
import { isUnfinished, purchases } from "./purchases.js";
import { receiptsIn } from "./receipt.js";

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
  const badge = addView("mine", "My orders", make("div", {}, empty, list), () => {
    show();
    refreshOrders();
  });
  on("purchases", show);
  on("access", show);
}
