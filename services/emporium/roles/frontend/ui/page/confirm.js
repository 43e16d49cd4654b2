// Dialogs that ask before an action that cannot be undone.

import { ignoreHeldEnter } from "./clicks.js";
import { make } from "./dom.js";
import { model } from "./model.js";

const WARNING =
  "Simulated customers place real orders in this store. " +
  "The orders are permanent. An item with fewer than 50 units is restocked with 1,000.";
let confirmed = false;

/** Returns {dialog, buttons, answer}. `answer` resolves to whether the visitor chose the button `yes`,
 * which has the class `kind`. `content` is a text or a list of elements, whose fields must then be valid. */
export function openDialog(question, content, no, yes, kind) {
  const submit = (event) => {
    event.preventDefault();
    dialog.close("yes");
  };
  const buttons = [
    make("button", { type: "button", class: "quiet", click: () => dialog.close() }, no),
    make("button", { type: "submit", class: kind }, yes),
  ];
  const body = make("div", { id: "consequences" }, ...(Array.isArray(content) ? content : [make("p", {}, content)]));
  const form = make("form", { submit }, make("h2", {}, question), body, make("div", { class: "buttons" }, ...buttons));
  const dialog = make("dialog", { "aria-label": question, "aria-describedby": body.id }, form);
  // The second half of a double click, or a held key, must not answer the question.
  dialog.addEventListener("click", (event) => event.detail > 1 && event.preventDefault());
  ignoreHeldEnter(dialog);
  document.body.append(dialog);
  dialog.showModal();
  const answer = new Promise((closed) => dialog.addEventListener("close", closed)).then(() => {
    dialog.remove();
    return dialog.returnValue === "yes";
  });
  return { dialog, buttons, answer };
}

/** Like `openDialog`, but returns only the answer. */
export const askFirst = (...parts) => openDialog(...parts).answer;

/** Resolves to whether to place or confirm an order. Only the course editions do so without asking. */
export async function mayPlace(question, yes = "Place real order") {
  if (model.cluster && model.cluster.edition !== "shop") return true;
  return askFirst(question, "This is a real order. It takes stock from your customers, and collects no money.", "Cancel", yes);
}

/** Resolves to whether the operator accepts real orders. A yes lasts until the page is reloaded. */
export async function confirmOrders(question) {
  confirmed ||= await askFirst(question, WARNING, "Cancel", "Place real orders");
  return confirmed;
}
