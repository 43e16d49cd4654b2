// An item in the shop. It changes in place, and the outcome of a purchase appears beside its button.

import { cartsEnabled, mayOrder } from "./access.js";
import { linesOf } from "./attempts.js";
import { MAX_LINES, addToCart, cart, isLocked, lineOf } from "./cart.js";
import { takeOnce } from "./clicks.js";
import { mayPlace } from "./confirm.js";
import { customerField } from "./customer.js";
import { announce, arrange, count, dateTime, make, report, set, write } from "./dom.js";
import { model } from "./model.js";
import { money } from "./money.js";
import { showOutcome } from "./outcomes.js";
import { show } from "./panel.js";
import { acknowledge, buy, needsAttention, purchases } from "./purchases.js";

const RECENT_MS = 60000; // an order may have completed unseen just before a reload
const loadedAt = Date.now();

const purchasesOf = (card) =>
  purchases().filter((each) => !each.cartId && linesOf(each)[0].item === card.item.item);

/** Replaces the finished purchases at a card with a note, which may be empty. */
function showNote(card, text, state = null) {
  for (const each of purchasesOf(card)) if (!needsAttention(each)) card.outcomes.delete(each.key);
  report(card.note, state, text);
  showOutcomes(card);
}

/** Only a cart can state the price. A sale to the store, or an unfinalized store, needs a plain purchase. */
async function place(card, side) {
  if (!card.field.reportValidity()) return; // it may have changed during the question
  const { item, title, price, limit_per_customer: limit } = card.item;
  const line = { item, title, price, quantity: card.quantity };
  if (!(await mayPlace(`Order ${count(line.quantity)} × ${title} for ${money(line.quantity * price)}?`))) return;
  for (const { key } of purchasesOf(card)) acknowledge(key);
  if (side === "sell" || !cartsEnabled()) buy({ ...line, side, stock: card.item.stock });
  else buy({ lines: [line], side, customer: (limit && cart.customer) || undefined });
  card.said.scrollIntoView({ block: "nearest" });
}

/** Asks first if a purchase of this item is open, or became an order that the visitor may have missed. */
function ask(card, side) {
  const earlier = purchasesOf(card).find((each) => needsAttention(each) && each.state !== "refused");
  if (!earlier) return place(card, side);
  const open = earlier.state === "open";
  const done = (another) => {
    card.question.replaceChildren();
    card[side].focus();
    if (another) place(card, side);
    else acknowledge(earlier.key);
  };
  const decline = open ? "Keep waiting" : "Cancel";
  const wait = make("button", { type: "button", click: () => done(false) }, decline);
  const another = make(
    "button",
    { type: "button", name: "another", class: "quiet", click: () => done(true) },
    side === "sell" ? "Sell another" : "Buy another",
  );
  const text = open
    ? `Your previous order for this item is still pending. Do you want to ${side} another?`
    : `You already have order ${earlier.number} for this item. Do you want to ${side} another?`;
  card.askedAbout = earlier;
  card.question.replaceChildren(make("p", { role: "alert" }, text), wait, another);
  wait.focus();
  return undefined;
}

function add(card) {
  const { item, title } = card.item;
  if (addToCart(card.item, card.quantity)) {
    showNote(card, "");
    announce(`${count(lineOf(item).quantity)} in your cart: ${title}`);
  } else if (isLocked()) showNote(card, "Your cart cannot change while its order is pending.", "locked");
  else showNote(card, `A cart holds at most ${MAX_LINES} different items.`, "full");
}

/** `field` is the input of the quantity, which must be valid for any order. */
export function makeCard(item, field) {
  const card = { item, field, outcomes: new Map(), root: make("li", { "data-item": item.item }) };
  const button = (name, click, kind) => {
    const attributes = { type: "button", name, class: kind, click: () => click(card) };
    card[name] = make("button", attributes);
  };
  button("buy", () => card.available && field.reportValidity() && card.customer.check() && ask(card, "buy"));
  button("add", () => card.available && field.reportValidity() && add(card), "quiet");
  button("sell", () => field.reportValidity() && ask(card, "sell"), "quiet");
  card.edit = make("a", { class: "edit", href: `?view=item&id=${encodeURIComponent(item.item)}` }, "Edit");
  button("cart", () => show("cart", true), "link");
  card.title = make("h3");
  card.about = make("span");
  card.price = make("p", { class: "price" });
  card.stock = make("p", { class: "stock" });
  card.held = make("span", { class: "held" });
  card.customer = customerField();
  card.note = make("p");
  card.said = make("div", { class: "said", role: "status", tabindex: -1 });
  card.question = make("div", { class: "question" });
  const offer = make("div", { class: "offer" }, card.price, card.stock, card.edit);
  const buttons = make("div", { class: "buttons" }, card.sell, card.add, card.buy);
  const deal = make("div", { class: "deal" }, offer, buttons);
  const facts = make("p", { class: "soft facts" }, card.about, card.held);
  card.root.append(card.title, facts, card.customer.root, deal, card.cart, card.said, card.question);
  takeOnce(buttons);
  takeOnce(card.question);
  card.question.addEventListener("keydown", ({ key }) => {
    if (key === "Escape") card.question.querySelector("button")?.click();
  });
  const [last] = purchasesOf(card);
  if (last?.state === "order" && last.at + (last.ms || 0) > loadedAt - RECENT_MS) {
    card.outcomes.set(last.key, make("p"));
  }
  return card;
}

function stockText({ stock, held, on_sale: onSale }) {
  if (onSale === false) return "not on sale";
  if (stock === Infinity) return "no limit";
  if (stock) return `${count(stock)} left`;
  return held ? "none left" : "sold out";
}

/** Only the store decides whether the sale is open, because the browser's clock may differ. */
function conditions({ uses, uncounted_units: uncounted, sale_starts_at: start, sale_ends_at: end }) {
  const used = Object.entries(uses ?? {}).map(([item, units]) => `${count(units)} × #${item}`);
  const period = [start && `from ${dateTime(start)}`, end && `until ${dateTime(end)}`].filter(Boolean);
  const seatless = uncounted && `${count(uncounted)} sold or held without a seat`;
  return [seatless, used.length && `uses ${used.join(", ")}`, period.length && `on sale ${period.join(" ")}`];
}

function showButtons(card) {
  const { item, title, capacity, on_sale: onSale } = card.item;
  const many = card.quantity > 1 ? ` ${card.quantity}` : "";
  const label = (button, text, shown) => {
    write(button, text);
    set(button, "aria-label", `${text}: ${title}`);
    button.hidden = !shown;
  };
  label(card.buy, `Buy${many}`, mayOrder());
  label(card.add, `Add${many} to cart`, cartsEnabled());
  label(card.sell, `Sell${many}`, mayOrder() && onSale !== false && capacity === undefined && model.cluster?.sides?.includes("sell"));
  set(card.edit, "aria-label", `Edit: ${title}`);
  label(card.cart, `${count(lineOf(item)?.quantity ?? 0)} in your cart`, lineOf(item));
  for (const button of [card.buy, card.add]) set(button, "aria-disabled", !card.available && "true");
}

/** Shows the item's latest data, and buttons for `quantity` units. */
export function showCard(card, item = card.item, quantity = card.quantity) {
  const { title, stock, held, limit_per_customer: limit } = item;
  Object.assign(card, { item, quantity, available: stock > 0 && item.on_sale !== false });
  const topic = item.topic !== model.cluster?.edition && item.topic; // the default says nothing
  const id = title !== item.item && `#${item.item}`;
  write(card.title, title);
  const facts = [topic, id, limit && `limit ${count(limit)} per customer`, ...conditions(item)];
  write(card.about, facts.filter(Boolean).join(" · "));
  write(card.price, money(item.price));
  write(card.stock, stockText(item));
  write(card.held, held ? `${count(held)} on hold` : "");
  set(card.root, "data-stock", stock);
  card.customer.show(limit && card.available && mayOrder());
  showButtons(card);
  showOutcomes(card);
}

/** Shows the outcomes of a card's purchases beside its button, and ends an outdated question. */
export function showOutcomes(card) {
  const own = purchasesOf(card);
  const fresh = own.filter((each) => needsAttention(each) && !card.outcomes.has(each.key));
  for (const { key } of fresh) card.outcomes.set(key, make("p"));
  if (fresh.length) return showNote(card, "");
  const shown = own.filter(({ key }) => card.outcomes.has(key));
  const nodes = shown.map((purchase) => showOutcome(card.outcomes.get(purchase.key), purchase));
  arrange(card.said, card.note.textContent ? [...nodes, card.note] : nodes);
  const subject = shown.find(({ key }) => key === card.askedAbout?.key);
  if (subject && needsAttention(subject) && subject.state === card.askedAbout.state) return undefined;
  if (card.question.contains(document.activeElement)) card.said.focus();
  return card.question.replaceChildren();
}
