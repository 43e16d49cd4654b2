// Capacity, and the seats that an item lacks. An item without a capacity knows only its stock, so
// units that were ordered before a change of Uses take no seat in it. Entries are those of stock.js.

import { count, plural } from "../dom.js";

export const UNCHECKED =
  "Units sold before a change of Uses take no seat, so their seats can be sold again. They are not checked until the store's upgrade is finalized.";

/** Whether the store counts such units, which it does from feature level 6 on. */
export const isChecked = ({ revision }) => typeof revision === "string";

export const hasCapacity = ({ capacity }) => Number.isInteger(capacity);
/** The capacity of an item that only the items it uses limit. */
export const NO_OWN_LIMIT = 999000000;
export const hasOwnLimit = ({ capacity }) => capacity !== null && capacity !== NO_OWN_LIMIT;
/** Responses have null for the stock and the capacity of such an item, but the pages compute with both. */
export const withNumbers = (item) => (hasOwnLimit(item) ? item : { ...item, capacity: NO_OWN_LIMIT, stock: NO_OWN_LIMIT - item.occupied });
/** Without a capacity, this is every unit that staff have supplied. */
export const capacityOf = ({ item, sold }) => item.capacity ?? item.stock + item.held + sold + (item.deducted_units ?? 0);
export const excessOf = ({ stock, uncounted_units: units = 0 }) => Math.max(0, units - stock);
export const unitsIn = (uses, id) => (Object.hasOwn(uses ?? {}, id) ? uses[id] : 0);
const seatless = (units) => `${plural(units, "sold or held unit takes", "sold or held units take")} no seat`;

/** Null if it would free the seats of orders that moved out, because staff may have restocked those. */
export function suggestedCapacity(entry) {
  const { stock, uncounted_units: uncounted = 0 } = entry.item;
  return capacityOf(entry) - entry.occupied > stock - uncounted ? null : capacityOf(entry);
}

/** What is wrong with an item's seats, and what to do about it. */
export function shortfall(room) {
  const { uncounted_units: units, stock, title, capacity, occupied } = room;
  if (!units) return "";
  if (hasCapacity(room) && room.uses) {
    return `“${title}” exceeds its own limit by ${count(units)}: ${count(occupied)} sold or held, with a limit of ${count(capacity)}. It sells nothing until it fits. Raise or remove the limit with “Set own limit”, or cancel orders.`;
  }
  if (hasCapacity(room)) {
    return `“${title}” is overfull by ${count(units)}: ${count(occupied)} occupied, with a capacity of ${count(capacity)}. It sells nothing until it fits. Move tickets to a larger room, or cancel orders.`;
  }
  const effect = excessOf(room) ? `It is overfull by ${count(excessOf(room))}` : `Only ${count(stock - units)} of its remaining ${count(stock)} are free`;
  return `${seatless(units)} in “${title}”. ${effect}. For a room, set its capacity, so that the store recounts its seats. For goods, check “Deduct earlier sales” on its page.`;
}
