// The Shop view: one page of the catalog or of a search, kept up to date.

import { mayOrder } from "./access.js";
import { isProblem, oneAtATime } from "./api.js";
import { makeCard, showCard, showOutcomes } from "./card.js";
import { announce, arrange, byId, make, pause, plural, report } from "./dom.js";
import { on } from "./model.js";
import { resumedNotices } from "./outcomes.js";
import { addView, isShown } from "./panel.js";
import { findItems, readItem, rereadItems } from "./search.js";
import { signInPrompt } from "./signin.js";
import { hasOwnLimit } from "./staff/capacity.js";
import { storeKnown } from "./store.js";

const PERIOD_MS = 2500;
const TYPING_MS = 200;
let cards = new Map(); // by item
let query = { text: "", after: null, earlier: [] }; // `earlier` has the `after` of the previous pages
let shown = null; // {query, page}, once a page has been read
let typing = 0;

const pager = (id, text) => make("button", { type: "button", id, class: "quiet", hidden: "" }, text);
const find = make("input", { type: "search", id: "find", maxlength: 200, placeholder: "Title, topic or ID" });
const pieces = make("input", { type: "number", id: "pieces", min: 1, max: 1000, value: 1, required: "" });
const fields = make("div", { class: "fields" });
const list = make("ul", { class: "items" });
const previous = pager("previous", "Previous page");
const more = pager("more", "Next page");
const progress = make("p", { class: "said", id: "progress", role: "status" }, "Loading items…");
const nothing = make("p", { class: "said", id: "nothing", role: "status" });
const view = make("div", { class: "shop" });

const quantity = () => (pieces.validity.valid ? pieces.valueAsNumber : null);

/** Why a page is empty, as [state, text]. */
function emptiness({ text, after }) {
  if (after) return ["end", "There are no more results."];
  if (text) return ["no-match", `Nothing found for “${text}”.`];
  return ["empty", "This store has no items yet. Add some on the Items page."];
}

function showCards() {
  for (const card of cards.values()) showCard(card, card.item, quantity());
}

function showPage() {
  const { items, next } = shown.page;
  cards = new Map(items.map((item) => [item.item, cards.get(item.item) ?? makeCard(item, pieces)]));
  for (const item of items) showCard(cards.get(item.item), item, quantity());
  arrange(list, [...cards.values()].map(({ root }) => root));
  report(nothing, ...(items.length ? [null, ""] : emptiness(query)));
  view.classList.toggle("empty", nothing.dataset.state === "empty");
  previous.hidden = !query.earlier.length;
  more.hidden = !next;
}

/** Gives each item without a limit of its own the stock that its used items allow. */
async function withRoomStock(items) {
  const stocks = new Map(items.map(({ item, stock }) => [item, stock]));
  const used = items.flatMap((item) => (hasOwnLimit(item) ? [] : Object.keys(item.uses ?? {})));
  const lost = (error) => (isProblem(error, "not-found") ? { stock: 0 } : Promise.reject(error)); // in a recovery
  for (const id of used) if (!stocks.has(id)) stocks.set(id, (await readItem(id).catch(lost)).stock);
  const allowed = ({ uses }) => Math.min(...Object.entries(uses ?? {}).map(([id, units]) => Math.floor(stocks.get(id) / units)));
  return items.map((item) => (hasOwnLimit(item) ? item : { ...item, stock: allowed(item) }));
}

async function readItems() {
  const asked = query;
  const abandoned = () => asked !== query;
  const again = shown?.query === asked;
  try {
    const page = await (again ? rereadItems(asked, shown.page, abandoned) : findItems(asked, abandoned));
    page.items = await withRoomStock(page.items);
    await storeKnown; // a purchase needs the store's id
    if (abandoned()) return;
    if (shown && !again && page.items.length) announce(`Showing ${plural(page.items.length, "item")}.`);
    shown = { query, page };
    showPage();
    report(progress, null, "");
  } catch (error) {
    if (!abandoned()) report(progress, "error", `Could not load the items: ${error.message}.`);
  }
}

const refresh = oneAtATime(readItems);

function turnTo(text, cursors) {
  query = { text, after: cursors.at(-1), earlier: cursors.slice(0, -1) };
  report(progress, "pending", text ? "Searching…" : "Loading items…");
  refresh();
}

/** The button may disappear with the page, so the focus moves to the top of the list. */
function turnPage(cursors) {
  if (shown.query !== query) return;
  view.focus({ preventScroll: true });
  fields.scrollIntoView({ block: "nearest" });
  turnTo(query.text, cursors);
}

function search() {
  clearTimeout(typing);
  typing = setTimeout(() => turnTo(find.value.trim(), [null]), TYPING_MS);
}

/** `changed` is null when any purchase may have changed, for example in another tab. */
function showPurchases(changed) {
  for (const card of cards.values()) {
    // A further click must not send the price that the store has just rejected.
    const { item, price } = changed?.rejection ?? {};
    if (item === card.item.item && price !== undefined) showCard(card, { ...card.item, price });
    else showOutcomes(card);
  }
  if (changed && changed.state !== "open") refresh();
}

export async function startShop() {
  fields.append(make("label", { for: "find" }, "Search"), find, make("label", { for: "pieces" }, "Qty"), pieces);
  view.append(
    resumedNotices(() => view.focus()),
    signInPrompt("sell", "Enter the sell token to order from this store.", mayOrder),
    ...[fields, progress, nothing, list, make("div", { class: "buttons pages" }, previous, more)],
  );
  addView("shop", "Shop", view, refresh);
  find.addEventListener("input", search);
  pieces.addEventListener("input", showCards);
  previous.addEventListener("click", () => turnPage(query.earlier));
  more.addEventListener("click", () => turnPage([...query.earlier, query.after, shown.page.next]));
  on("purchases", showPurchases);
  on("cart", showCards);
  on("access", showCards);
  for (;;) {
    await pause(PERIOD_MS);
    if (!refresh.busy && isShown("shop") && byId("panel").offsetParent) await refresh();
  }
}
