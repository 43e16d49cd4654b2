// Translates between item ids and titles, for the pages of orders, whose lines have only ids.

import { isProblem } from "../api.js";
import { findItems, folded, readItem } from "../search.js";

export const MAX_NAMED = 500;

export const isId = (text) => /^\w[\w.-]{0,63}$/.test(text);

/** The item, or null if the store has none with this id. */
export const itemOrNull = (id) =>
  readItem(id).catch((error) => (isProblem(error, "not-found") ? null : Promise.reject(error)));

/** Returns {titleOf, read}. `titleOf(id)` is the id until `read(ids)` has found its item. */
export function titleCache() {
  const titles = new Map();
  const read = async (ids) => {
    const unknown = [...new Set(ids)].filter((id) => !titles.has(id));
    for (const item of await Promise.all(unknown.map(itemOrNull))) {
      if (item) titles.set(item.item, item.title);
    }
  };
  return { titleOf: (id) => titles.get(id) ?? id, read };
}

/** The items whose id is this text, or whose title has all its words. It stops after `MAX_NAMED`. */
export async function itemsNamed(text) {
  const words = folded(text).split(/\s+/);
  const isNamed = ({ item, title }) => item === text || words.every((word) => folded(title).includes(word));
  const items = [];
  let after = null;
  do {
    const page = await findItems({ text, after }, () => false);
    items.push(...page.items.filter(isNamed));
    after = page.next;
  } while (after && items.length <= MAX_NAMED);
  return items;
}
