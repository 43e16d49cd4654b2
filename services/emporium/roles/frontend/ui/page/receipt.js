// A purchase with its lines, total and state, and the buttons that apply in that state.

import { mayOrder } from "./access.js";
import { linesOf } from "./attempts.js";
import { takeOnce } from "./clicks.js";
import { askFirst, mayPlace } from "./confirm.js";
import { makeCountdown, showCountdown } from "./countdown.js";
import { arrange, clockTime, count, make, set, write } from "./dom.js";
import { mayCancel, settle } from "./holds.js";
import { money } from "./money.js";
import { outcomeOf, titleOf } from "./outcomes.js";
import { forget, purchaseOf, repeat, repeats } from "./purchases.js";

const STATES = { open: "pending", order: "placed", refused: "rejected" };

async function cancel(key) {
  const { status, number } = purchaseOf(key);
  const warning = "Its items go back on sale. This cannot be undone.";
  const question = [`Cancel order ${number}?`, warning, "Keep order", "Cancel order"];
  if (status === "held" || (await askFirst(...question))) settle(key, "cancel");
}

async function confirmHold(key) {
  if (await mayPlace(`Confirm order ${purchaseOf(key).number}?`, "Confirm order")) settle(key, "confirm");
}

async function retry(key) {
  if ((await mayPlace(`Order ${titleOf(purchaseOf(key))}?`)) && purchaseOf(key)?.state === "open") repeat(key);
}

async function stopTracking(key) {
  const warning = "It may have been placed. Ordering this cart again could buy it twice.";
  const question = ["Stop tracking this order?", warning, "Keep tracking", "Stop tracking"];
  if (!purchaseOf(key).cartId || (await askFirst(...question))) forget(key);
}

function makeReceipt({ key, side }) {
  const button = (name, text, click, kind) =>
    make("button", { type: "button", name, class: kind, click: () => click(key) }, text);
  const parts = {
    title: make("h3"),
    state: make("span"),
    lines: make("ul", { class: "lines" }),
    said: make("p", { class: "soft" }),
    countdown: makeCountdown(),
  };
  const buttons = {
    confirm: button("confirm", "Confirm", confirmHold),
    cancel: button("cancel", "Cancel order", cancel, "quiet"),
    retry: button("retry", side === "sell" ? "Sell now" : "Buy now", retry),
    forget: button("forget", "Stop tracking", stopTracking, "quiet"),
  };
  const actions = make("div", { class: "buttons" }, ...Object.values(buttons));
  takeOnce(actions);
  // The key of a cart confirms and cancels it, so it is not on display.
  const secret = make("details", {}, make("summary", {}, "Idempotency key"), make("code", {}, key));
  const root = make("li", { "data-key": key, tabindex: -1 }, ...Object.values(parts), actions, secret);
  return { ...parts, buttons, actions, root };
}

function lineNodes(purchase) {
  const row = (text, cents, kind) =>
    make("li", { class: kind }, make("span", {}, text), make("span", {}, money(cents)));
  const lines = linesOf(purchase);
  const listed = lines.length > 1 ? lines : [];
  const nodes = listed.map((line) => row(`${count(line.quantity)} × ${line.title}`, line.price * line.quantity));
  const total = purchase.total ?? lines[0].price * lines[0].quantity;
  const known = purchase.state === "order" && (purchase.total !== undefined || lines.length === 1);
  return known && !Number.isNaN(total) ? [...nodes, row("Total", total, "total")] : nodes;
}

function showButtons({ buttons, actions, root }, purchase) {
  const { state, status, intent, number } = purchase;
  const stalled = state === "open" && !repeats(purchase);
  const shown = {
    confirm: status === "held",
    cancel: mayCancel(purchase),
    retry: stalled && mayOrder(),
    forget: stalled,
  };
  for (const [name, button] of Object.entries(buttons)) {
    if (!shown[name] && button === document.activeElement) root.focus();
    button.hidden = !shown[name];
    set(button, "aria-disabled", intent ? "true" : null);
  }
  set(buttons.confirm, "aria-label", `Confirm order ${number}`);
  set(buttons.cancel, "aria-label", `Cancel order ${number}`);
  actions.hidden = !Object.values(shown).includes(true);
}

function showReceipt(receipt, purchase) {
  const { state, status, side, at, customer, expiresAt, intent, trouble } = purchase;
  const word = state === "order" && side === "sell" ? "sold" : (status ?? STATES[state]);
  write(receipt.title, titleOf(purchase));
  write(receipt.state, word);
  set(receipt.state, "class", `state ${state}`);
  set(receipt.state, "data-state", word);
  set(receipt.root, "data-retrying", intent && trouble ? intent : null);
  receipt.lines.replaceChildren(...lineNodes(purchase));
  const facts = [clockTime(at), customer && `for ${customer}`, outcomeOf(purchase)];
  write(receipt.said, facts.filter(Boolean).join(" · "));
  showCountdown(receipt.countdown, status === "held" ? expiresAt : null);
  showButtons(receipt, purchase);
}

/** Returns a function that shows purchases in `list`, and updates them in place. */
export function receiptsIn(list) {
  let receipts = new Map(); // by key
  return (shown) => {
    receipts = new Map(shown.map((each) => [each.key, receipts.get(each.key) ?? makeReceipt(each)]));
    for (const purchase of shown) showReceipt(receipts.get(purchase.key), purchase);
    arrange(list, [...receipts.values()].map(({ root }) => root));
  };
}
