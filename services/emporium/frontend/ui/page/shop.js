// The shop: items that change in place, and a purchase whose answer is beside its button.

import { call, having, rejectsKey } from "./api.js";
import { arrange, byId, count, make, money, pause, plural, report, set, write } from "./dom.js";
import { model, on } from "./model.js";
import { isOperator, operate, tokenForm } from "./operator.js";
import { resumedNotices, showOutcome } from "./outcomes.js";
import { addView, isShown } from "./panel.js";
import { acknowledge, buy, needsAttention, newKey, purchases } from "./purchases.js";

const RESTOCK = 10;
const PERIOD_MS = 2500;
const QUICK_MS = 500;
const RECENT_MS = 60000; // an order may have completed unseen just before a reload
const cards = new Map(); // by item: its elements and the latest item
const lines = new Map(); // by key: the outcome of each purchase that is shown at its card
const loadedAt = Date.now();
let items = null; // until the first read
let pages = 1; // so many are shown
let reading = false;
let outdated = false; // something changed during the current read

const find = make("input", { type: "search", id: "find", placeholder: "Title, topic or ID" });
const pieces = make("input", { type: "number", id: "pieces", min: 1, max: 1000, value: 1 });
const list = make("ul", { class: "items" });
const more = make("button", { type: "button", id: "more", class: "quiet", hidden: "" }, "Load more");
const trouble = make("p", { class: "said", role: "status" }, "Loading items…");
const nothing = make("p", { class: "said", id: "nothing", role: "status" });
const operator = make("div", { class: "operator" });

const quantity = () => Math.min(1000, Math.max(1, Math.floor(Number(pieces.value)) || 1));

const purchasesOf = (card) => purchases().filter(({ item }) => item === card.item.item);

let clicked = null;
/** A double click, a double tap and a held key are one wish: the rest of it doesn't buy. */
function takeOnce(buttons) {
  const click = (event) => {
    const { target, timeStamp, detail, pointerType } = event;
    const soon = target === clicked?.target && timeStamp - clicked.timeStamp < QUICK_MS;
    clicked = event;
    const tap = detail && pointerType !== "mouse"; // phones don't count them; a key has no detail
    if (detail > 1 || (tap && soon)) event.stopPropagation();
  };
  buttons.addEventListener("click", click, true);
  buttons.addEventListener("keydown", (event) => {
    if (event.repeat && event.key === "Enter") event.preventDefault();
  });
}

/** Replaces the finished purchases at a card with a note, which may be empty. */
function showNote(card, text, state = null) {
  for (const each of purchasesOf(card)) if (!needsAttention(each)) lines.delete(each.key);
  report(card.note, state, text);
  showOutcomes(card);
}

function place(card, side) {
  const { item, title } = card.item;
  for (const { key } of purchasesOf(card)) acknowledge(key);
  buy({ item, title, side, quantity: quantity() });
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

/** Until the outcome is known a further click repeats the same change. */
async function restock(card) {
  showNote(card, "Restocking…", "pending");
  card.key ||= newKey();
  const { key, item: { item } } = card;
  const isOwn = (data, { headers }) => data.item === item && headers.get("Idempotency-Key") === key;
  const settle = (text, state) => {
    if (card.key === key) card.key = null;
    showNote(card, text, state);
  };
  try {
    const options = { method: "PATCH", body: { restock: RESTOCK }, key };
    showItem(card, await operate(`v1/items/${encodeURIComponent(item)}`, isOwn, options));
    settle(`Added ${RESTOCK} units`, "restocked");
  } catch (error) {
    if (rejectsKey(error, key, item)) settle(`Restock rejected: ${error.message}`, "rejected");
    else if (error.problem?.status === 401) showNote(card, error.message, error.state);
    else showNote(card, `Restock not confirmed: ${error.message}. It is safe to retry.`, "unconfirmed");
  }
}

function makeCard(item) {
  const card = { item, root: make("li", { "data-item": item.item }) };
  const button = (name, click, kind) => {
    const attributes = { type: "button", name, class: kind, click: () => click(card) };
    card[name] = make("button", attributes);
  };
  button("buy", () => card.soldOut || ask(card, "buy"));
  button("sell", () => ask(card, "sell"), "quiet");
  button("restock", restock, "quiet small");
  card.title = make("h3");
  card.about = make("p", { class: "soft" });
  card.price = make("p", { class: "price" });
  card.stock = make("p", { class: "stock" });
  card.note = make("p");
  card.said = make("div", { class: "said", role: "status", tabindex: -1 });
  card.question = make("div", { class: "question" });
  const offer = make("div", { class: "offer" }, card.price, card.stock, card.restock);
  const buttons = make("div", { class: "buttons" }, card.sell, card.buy);
  card.root.append(card.title, card.about, offer, buttons, card.said, card.question);
  takeOnce(buttons);
  takeOnce(card.question);
  card.question.addEventListener("keydown", ({ key }) => {
    if (key === "Escape") card.question.querySelector("button")?.click();
  });
  const [last] = purchasesOf(card);
  if (last?.state === "order" && last.at + (last.ms || 0) > loadedAt - RECENT_MS) {
    lines.set(last.key, make("p"));
  }
  showOutcomes(card);
  return card;
}

function showItem(card, item = card.item) {
  card.item = item;
  card.soldOut = item.stock === 0;
  const left = card.soldOut ? "sold out" : `${count(item.stock)} left`;
  const many = quantity() > 1 ? ` ${quantity()}` : "";
  write(card.title, item.title);
  const topic = item.topic !== model.cluster?.edition && item.topic; // the default says nothing
  const id = item.title !== item.item && `#${item.item}`;
  write(card.about, [topic, id].filter(Boolean).join(" · "));
  write(card.stock, left);
  set(card.root, "data-stock", item.stock);
  write(card.price, money(item.price, model.cluster?.currency));
  write(card.buy, `Buy${many}`);
  write(card.sell, `Sell${many}`);
  write(card.restock, `+${RESTOCK}`);
  set(card.buy, "aria-label", `Buy${many}: ${item.title}`);
  set(card.sell, "aria-label", `Sell${many}: ${item.title}`);
  set(card.restock, "aria-label", `Restock ${RESTOCK}: ${item.title}`);
  set(card.buy, "aria-disabled", card.soldOut ? "true" : null);
  card.sell.hidden = !(model.cluster?.sides || []).includes("sell");
  card.restock.hidden = !isOperator();
}

function showItems() {
  if (!items) return;
  const words = find.value.trim().toLowerCase();
  const fits = (item) => `#${item.item} ${item.title} ${item.topic}`.toLowerCase().includes(words);
  for (const item of items) {
    if (!cards.has(item.item)) cards.set(item.item, makeCard(item));
    showItem(cards.get(item.item), item);
  }
  const matches = items.filter(fits);
  arrange(list, matches.map((item) => cards.get(item.item).root));
  write(nothing, matches.length ? "" : nothingFound());
}

function nothingFound() {
  if (!items.length) return "This store has no items.";
  const text = `No results for “${find.value.trim()}”`;
  if (more.hidden) return `${text}.`;
  return `${text} in the first ${plural(items.length, "item")}. Load more items to search further.`;
}

/** Reads all pages that are shown. */
async function readItems() {
  try {
    const found = [];
    let next = null;
    for (let page = 0; page < pages && (next || !page); page += 1) {
      const path = next ? `v1/items?after=${encodeURIComponent(next)}` : "v1/items";
      const part = await call(path, having("items", "next", "commit_index"));
      found.push(...part.items);
      next = part.next;
    }
    items = found;
    more.hidden = !next;
    showItems();
    write(trouble, "");
  } catch (error) {
    write(trouble, `Could not load the items: ${error.message}.`);
  }
}

/** One read at a time: at a slow store, overlapping reads would use up the browser's connections. */
async function refresh() {
  outdated = true;
  if (reading) return;
  reading = true;
  while (outdated) {
    outdated = false;
    await readItems();
  }
  reading = false;
}

function readMore() {
  pages += 1;
  refresh();
}

/** Shows the outcomes of a card's purchases beside its button, and ends an outdated question. */
function showOutcomes(card) {
  const shown = purchasesOf(card).filter(({ key }) => lines.has(key));
  const nodes = shown.map((purchase) => showOutcome(lines.get(purchase.key), purchase));
  arrange(card.said, card.note.textContent ? [...nodes, card.note] : nodes);
  const subject = shown.find(({ key }) => key === card.askedAbout?.key);
  if (subject && needsAttention(subject) && subject.state === card.askedAbout.state) return;
  if (card.question.contains(document.activeElement)) card.said.focus();
  card.question.replaceChildren();
}

/** `changed` is null when any purchase may have changed, for example in another tab. */
function showPurchases(changed) {
  for (const { key, item } of purchases().filter(needsAttention)) {
    if (lines.has(key)) continue;
    lines.set(key, make("p"));
    if (cards.has(item)) showNote(cards.get(item), "");
  }
  for (const [item, card] of cards) if (!changed || changed.item === item) showOutcomes(card);
  if (changed && changed.state !== "open") refresh();
}

function showOperator() {
  operator.hidden = !model.cluster?.controls;
  const open = isOperator();
  if (operator.dataset.open === String(open)) return;
  operator.dataset.open = String(open);
  const text = "Sign in as operator to restock";
  const form = make("details", {}, make("summary", {}, text), tokenForm(() => {}));
  operator.replaceChildren(...(open ? [] : [form]));
  showItems();
}

export async function startShop() {
  const fields = make(
    "div",
    { class: "fields" },
    ...[make("label", { for: "find" }, "Search"), find, make("label", { for: "pieces" }, "Qty"), pieces],
  );
  const notices = resumedNotices(() => view.focus());
  const view = make("div", { class: "shop" }, notices, fields, trouble, nothing, list, more, operator);
  addView("shop", "Shop", view, refresh);
  find.addEventListener("input", showItems);
  pieces.addEventListener("input", showItems);
  more.addEventListener("click", readMore);
  on("purchases", showPurchases);
  on("cluster", showOperator);
  for (;;) {
    await pause(PERIOD_MS);
    if (!reading && isShown("shop") && byId("panel").offsetParent) await refresh();
  }
}
