// A confirmation before simulated customers place real orders.

import { make } from "./dom.js";

const WARNING =
  "Simulated customers place real orders in this store. " +
  "The orders are permanent, and items may sell out.";
let confirmed = false;

/** Resolves to whether the operator accepts real orders. A yes lasts until the page is reloaded. */
export async function confirmOrders(question) {
  if (confirmed) return true;
  const dialog = make("dialog", { "aria-label": question });
  const button = (text, value, kind) =>
    make("button", { type: "button", class: kind, click: () => dialog.close(value) }, text);
  const buttons = [button("Cancel", "no", "quiet"), button("Place real orders", "yes")];
  dialog.append(make("h2", {}, question), make("p", {}, WARNING));
  dialog.append(make("div", { class: "buttons" }, ...buttons));
  document.body.append(dialog);
  dialog.showModal();
  await new Promise((closed) => dialog.addEventListener("close", closed));
  dialog.remove();
  confirmed = dialog.returnValue === "yes";
  return confirmed;
}
