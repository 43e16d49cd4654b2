// Reads the catalog one bounded page at a time, optionally filtered by a search.

import { cartsEnabled } from "./access.js";
import { call, having, isProblem, pathTo, withQuery } from "./api.js";

const PAGE_ITEMS = 20;

const list = (parameters) => call(withQuery("v1/items", parameters), having("items", "next", "commit_index"));

export const readItem = (item) => call(pathTo`v1/items/${item}`, (data) => data.item === item);

const PLAIN = { ß: "ss", ø: "o", ł: "l", đ: "d", ð: "d", ħ: "h", ı: "i", æ: "ae", œ: "oe", þ: "th", ς: "σ", ё: "е" };
const ACCENTS = /([\p{sc=Latin}\p{sc=Greek}])[\u0300-\u036f]+/gu;
export const folded = (text) => text.normalize("NFD").toLowerCase().replace(ACCENTS, "$1").normalize().replace(/./g, (each) => PLAIN[each] ?? each);

/** Up to `limit` matches after the item `after`. Until its upgrade is finalized a store cannot
 * search, so the browser applies the same rule to a page of all items. */
async function matchesAfter(words, after, limit) {
  try {
    if (!words.length || cartsEnabled()) return await list({ q: words.join(" "), after, limit });
  } catch (error) {
    if (!isProblem(error, "feature-not-enabled")) throw error;
  }
  const page = await list({ after });
  const matches = page.items.filter(({ item, title, topic }) => {
    const text = folded(`${item} ${title} ${topic}`);
    return words.every((word) => text.includes(folded(word)));
  });
  const next = matches.length > limit ? matches[limit - 1].item : page.next;
  return { items: matches.slice(0, limit), next };
}

/** The page of results that follows the item `after`, as {items, next, requests}. The store may
 * return short or empty pages before the end, so this reads on until the page is full or
 * `abandoned()` is true. */
export async function findItems({ text, after }, abandoned) {
  const words = text.split(/\s+/).filter(Boolean).map((word) => word.replace(/^#(?=.)/, ""));
  const page = { items: [], next: after, requests: 0 };
  do {
    const part = await matchesAfter(words, page.next, PAGE_ITEMS - page.items.length);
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
