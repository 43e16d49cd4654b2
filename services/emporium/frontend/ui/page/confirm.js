// Dialogs that ask before an action that cannot be undone.

import { make } from "./dom.js";

const WARNING =
  "Simulated customers place real orders in this store. " +
  "The orders are permanent, and items may sell out.";
let confirmed = false;

/** Resolves to whether the visitor chose the button `yes`. */
export async function askFirst(question, warning, no, yes) {
  const dialog = make("dialog", { "aria-label": question });
  const button = (text, value, kind) =>
    make("button", { type: "button", class: kind, click: () => dialog.close(value) }, text);
  const buttons = [button(no, "no", "quiet"), button(yes, "yes")];
  dialog.append(make("h2", {}, question), make("p", {}, warning));
  dialog.append(make("div", { class: "buttons" }, ...buttons));
  document.body.append(dialog);
  dialog.showModal();
  await new Promise((closed) => dialog.addEventListener("close", closed));
  dialog.remove();
  return dialog.returnValue === "yes";
}

/** Resolves to whether the operator accepts real orders. A yes lasts until the page is reloaded. */
export async function confirmOrders(question) {
  confirmed ||= await askFirst(question, WARNING, "Cancel", "Place real orders");
  return confirmed;
}
