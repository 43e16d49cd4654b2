// Reads the catalog one bounded page at a time, optionally filtered by a search.

import { call, having, pathTo, withQuery } from "./api.js";

const PAGE_ITEMS = 20;

const list = (parameters) => call(withQuery("v1/items", parameters), having("items", "next", "commit_index"));

export const readItem = (item) => call(pathTo`v1/items/${item}`, (data) => data.item === item);

const PLAIN = { ß: "ss", ø: "o", ł: "l", đ: "d", ð: "d", ħ: "h", ı: "i", æ: "ae", œ: "oe", þ: "th", ς: "σ", ё: "е" };
const ACCENTS = /([\p{sc=Latin}\p{sc=Greek}])[\u0300-\u036f]+/gu;
export const folded = (text) => text.normalize("NFD").toLowerCase().replace(ACCENTS, "$1").normalize().replace(/./g, (each) => PLAIN[each] ?? each);

/** The page of results that follows the item `after`, as {items, next, requests}. The store may
 * return short or empty pages before the end, so this reads on until the page is full or
 * `abandoned()` is true. */
export async function findItems({ text, after }, abandoned) {
  const words = text.split(/\s+/).filter(Boolean).map((word) => word.replace(/^#(?=.)/, ""));
  const page = { items: [], next: after, requests: 0 };
  do {
    const part = await list({ q: words.join(" "), after: page.next, limit: PAGE_ITEMS - page.items.length });
    page.items.push(...part.items);
    page.next = part.next;
    page.requests += 1;
  } while (page.next && page.items.length < PAGE_ITEMS && !abandoned());
  return page;
}

/** The same page with current prices and stock. A search that took several requests is not repeated. */
export async function rereadItems(query, page, abandoned) {
  if (page.requests === 1) return findItems(query, abandoned);
  const items = [];
  for (const { item } of page.items) {
    if (abandoned()) break;
    items.push(await readItem(item));
  }
  return { ...page, items };
}
