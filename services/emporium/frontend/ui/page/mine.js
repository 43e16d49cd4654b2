// My purchases: each with its state; an open one is asked again by itself.

import { arrange, clockTime, make, money, set, write } from "./dom.js";
import { model, on } from "./model.js";
import { outcomeOf, titleOf } from "./outcomes.js";
import { addView } from "./panel.js";
import { forget, needsAttention, purchases, repeat, repeats } from "./purchases.js";

const rows = new Map(); // by key
const STATES = { open: "pending", order: "bought", refused: "rejected" };

function makeRow({ key, side }) {
  const row = { root: make("li", { "data-key": key }) };
  row.title = make("h3");
  row.state = make("span", { class: "state" });
  row.said = make("p", { class: "soft" });
  const again = () => repeat(key);
  const drop = () => forget(key);
  const text = side === "sell" ? "Sell now" : "Buy now";
  row.again = make("button", { type: "button", name: "retry", click: again }, text);
  row.forget = make("button", { type: "button", class: "quiet", click: drop }, "Stop tracking");
  row.buttons = make("div", { class: "buttons" }, row.again, row.forget);
  const id = make("code", {}, `key ${key}`);
  row.root.append(row.title, row.state, row.said, id, row.buttons);
  return row;
}

function showRow(purchase) {
  const { key, quantity, side, state, price, at } = purchase;
  if (!rows.has(key)) rows.set(key, makeRow(purchase));
  const row = rows.get(key);
  write(row.title, titleOf(purchase));
  write(row.state, state === "order" && side === "sell" ? "sold" : STATES[state]);
  set(row.state, "class", `state ${state}`);
  const cost = price === undefined ? "" : `, total ${money(price * quantity, model.cluster?.currency)}`;
  write(row.said, `${clockTime(at)} · ${outcomeOf(purchase)}${cost}`);
  row.buttons.hidden = state !== "open" || repeats(purchase);
  return row.root;
}

export function startMine() {
  const empty = make("p", { class: "soft" }, "No purchases yet. This browser keeps your last 50.");
  const list = make("ul", { class: "purchases" });
  const badge = addView("mine", "My orders", make("div", {}, empty, list), () => show());
  const show = () => {
    const all = purchases();
    arrange(list, all.map(showRow));
    empty.hidden = all.length > 0;
    badge(all.filter(needsAttention).length);
  };
  on("purchases", show);
}
