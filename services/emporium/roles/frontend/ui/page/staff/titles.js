// Translates between item ids and titles, for the pages of orders, whose lines have only ids.

import { isProblem } from "../api.js";
import { findItems, folded, readItem } from "../search.js";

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

/** The ids of the items with this title. A text that is an id, or no title, is a list of ids, or else gives null. */
export async function idsNamed(text) {
  if (!text) return [];
  const { items } = await findItems({ text }, () => false).catch(() => ({ items: [] }));
  const titled = items.filter(({ title }) => folded(title) === folded(text)).map(({ item }) => item);
  const isTitle = titled.length && !items.some(({ item }) => item === text);
  if (isTitle) return titled;
  const ids = text.split(/\s*,\s*/).filter(Boolean);
  return ids.every(isId) ? ids : null;
}
