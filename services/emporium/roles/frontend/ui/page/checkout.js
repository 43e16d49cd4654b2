// The Cart view: the cart's lines, the checkout buttons, and the orders that came from the cart.

import { cartsEnabled, mayOrder } from "./access.js";
import { MAX_QUANTITY, cart, checkOut, isLocked, lineOf, needsCustomer, setQuantity } from "./cart.js";
import { takeOnce } from "./clicks.js";
import { mayPlace } from "./confirm.js";
import { customerField } from "./customer.js";
import { announce, arrange, make, set, write } from "./dom.js";
import { on } from "./model.js";
import { money, totalOf } from "./money.js";
import { showOutcome } from "./outcomes.js";
import { addView, offerView } from "./panel.js";
import { isUnfinished, purchases } from "./purchases.js";
import { receiptsIn } from "./receipt.js";
import { signInPrompt } from "./signin.js";

const HOLDS = [[60, "1 min"], [600, "10 min"], [3600, "1 hour"]];
const DEFAULT_HOLD_S = 600;

let rows = new Map(); // by item
const seen = new Set(); // keys of the checkouts that were unfinished while this page was open

const view = make("div", { class: "cart" });
const empty = make("p", { class: "soft" }, "Your cart is empty. Add items in the shop.");
const list = make("ul", { class: "cart-lines" });
const total = make("span", { id: "total" });
const customer = customerField();
const outcome = make("p");
const said = make("div", { class: "said", role: "status" }, outcome);
const orders = make("ul", { class: "purchases" });
const showReceipts = receiptsIn(orders);
const duration = make("select", { id: "hold-seconds", "aria-label": "Hold duration" });
const buttons = make("div", { class: "buttons" });
const form = make("div", { class: "checkout" });

function makeRow(item) {
  const row = { title: make("h3"), unit: make("p", { class: "soft" }), sum: make("p", { class: "price" }) };
  const change = () => {
    if (!row.quantity.validity.valid) return; // the checkout reports it
    if (row.quantity.valueAsNumber) setQuantity(item, row.quantity.valueAsNumber);
    else remove();
  };
  const remove = () => {
    if (isLocked() || !lineOf(item)) return;
    announce(`Removed ${lineOf(item).title}.`);
    view.focus();
    setQuantity(item, 0);
  };
  row.quantity = make("input", { type: "number", min: 0, max: MAX_QUANTITY, required: "", change });
  row.remove = make("button", { type: "button", name: "remove", class: "quiet", click: remove }, "Remove");
  const parts = [row.title, row.sum, make("div", {}, row.quantity, row.unit), row.remove];
  row.root = make("li", { "data-item": item }, ...parts);
  return row;
}

function showRow({ item, title, quantity, price }, rejected) {
  const row = rows.get(item);
  write(row.title, title);
  write(row.unit, `× ${money(price)}`);
  write(row.sum, money(price * quantity));
  if (row.shown !== quantity) row.quantity.value = quantity; // leaves a half-typed number alone
  row.shown = quantity;
  row.quantity.readOnly = isLocked();
  set(row.quantity, "aria-label", `Quantity: ${title}`);
  set(row.remove, "aria-label", `Remove: ${title}`);
  set(row.remove, "aria-disabled", isLocked() ? "true" : null);
  row.root.classList.toggle("rejected", item === rejected);
  return row.root;
}

function show() {
  const hadFocus = form.contains(document.activeElement);
  for (const each of purchases()) if (each.cartId && isUnfinished(each)) seen.add(each.key);
  const checkouts = purchases().filter(({ key }) => seen.has(key));
  const [last] = checkouts;
  const { lines } = cart;
  rows = new Map(lines.map(({ item }) => [item, rows.get(item) ?? makeRow(item)]));
  arrange(list, lines.map((line) => showRow(line, last?.rejection?.item)));
  write(total, money(totalOf(lines)));
  customer.show(needsCustomer());
  for (const button of buttons.querySelectorAll("button")) set(button, "aria-disabled", isLocked() && "true");
  buttons.hidden = !mayOrder();
  form.hidden = !lines.length;
  outcome.hidden = !last || last.state === "order" || !lines.length;
  if (last) showOutcome(outcome, last);
  const placed = checkouts.filter((each) => each.state === "order" && (each === last || isUnfinished(each)));
  showReceipts(placed);
  empty.hidden = lines.length > 0 || placed.length > 0;
  if (hadFocus && form.hidden) (orders.firstChild ?? view).focus();
}

export function startCheckout() {
  const button = (name, text, kind, seconds) => {
    const click = async () => {
      const valid = () => [...rows.values()].every(({ quantity }) => quantity.reportValidity());
      if (isLocked() || !cart.lines.length || !valid() || !customer.check()) return;
      const { lines } = cart;
      const agreed = await mayPlace(`${seconds() ? "Hold" : "Order"} this cart for ${money(totalOf(lines))}?`);
      if (agreed && lines === cart.lines) checkOut(seconds()); // another tab may have changed it
    };
    return make("button", { type: "button", name, class: kind, click }, text);
  };
  duration.append(...HOLDS.map(([seconds, text]) => make("option", { value: seconds }, text)));
  duration.value = DEFAULT_HOLD_S;
  const hold = button("hold", "Hold for", "quiet", () => Number(duration.value));
  buttons.append(hold, duration, button("checkout", "Buy now", null, () => undefined));
  const signIn = signInPrompt("sell", "Enter the sell token to order this cart.", mayOrder);
  form.append(list, make("p", { class: "total" }, "Total", total), customer.root, signIn, buttons);
  view.append(empty, form, said, orders);
  takeOnce(view); // the second click could hit a button of the new order
  const badge = addView("cart", "Cart", view);
  const update = () => {
    show();
    badge(cart.lines.length);
    offerView("cart", cartsEnabled() || cart.lines.length > 0);
  };
  for (const topic of ["cart", "purchases", "access"]) on(topic, update);
}
