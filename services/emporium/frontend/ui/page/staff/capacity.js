// Shared capacity, and the units that take no seat in it: those ordered before a change of Uses.
// Entries are those of stock.js.

import { count, plural } from "../dom.js";
import { paragraph, warning } from "./parts.js";

export const UNCHECKED =
  "Units sold before a change of Uses take no seat. They are not checked, and cannot be deducted, until the store's upgrade is finalized.";

/** Whether the store counts such units, which it does from feature level 6 on. */
export const isChecked = ({ revision }) => typeof revision === "string";

export const capacityOf = ({ item, sold }) => item.stock + item.held + sold + (item.deducted_units ?? 0);
export const excessOf = ({ stock, uncounted_units: units = 0 }) => Math.max(0, units - stock);
export const mayDeduct = (item) => Boolean(item.uncounted_units) && !item.deduct_earlier_sales;
export const seatless = (units) => `${plural(units, "sold or held unit takes", "sold or held units take")} no seat`;

export function shortfall(hall) {
  const { uncounted_units: units, stock, title } = hall;
  if (!units) return "";
  const effect = excessOf(hall) ? `It is overfull by ${count(excessOf(hall))}` : `Only ${count(stock - units)} of its remaining ${count(stock)} are free`;
  return `${seatless(units)} in “${title}”. ${effect}.`;
}

export function deduction({ title, stock, uncounted_units: units = 0 }) {
  const rest = units > stock ? " The rest is deducted as seats become free." : "";
  return `Deducting lowers the stock of “${title}” from ${count(stock)} to ${count(Math.max(0, stock - units))}.${rest}`;
}

const unitsIn = (uses, id) => (Object.hasOwn(uses ?? {}, id) ? uses[id] : 0);

/** What new `uses` of the first entry mean for the others, as {content, deductible}. The latter lists
 * the items to offer a deduction for, even without sales, because an order may precede the save. */
export function usesEffect([entry, ...others], uses, deducts) {
  const ordered = (entry.sold ?? 0) + (entry.item.held ?? 0);
  const [content, deductible] = [[], []];
  for (const { item: hall } of others) {
    const [before, after] = [unitsIn(entry.item.uses, hall.item), unitsIn(uses, hall.item)];
    const taken = entry.taken ? unitsIn(entry.taken, hall.item) : before * ordered;
    const lacking = (units) => Math.max(0, units * ordered - taken);
    if (after < before && ordered) {
      const returned = lacking(before) - lacking(after) - (hall.uncounted_units ?? 0);
      if (taken) content.push(paragraph(`Existing orders keep the ${plural(taken, "unit")} that they took of “${hall.title}”.`));
      if (returned > 0) content.push(warning(`Earlier orders lose ${plural(returned, "deducted seat")} in “${hall.title}”, which can be sold again.`));
    }
    if (after <= before) continue;
    if (isChecked(entry) && !hall.deduct_earlier_sales) deductible.push(hall);
    const next = { ...hall, uncounted_units: (hall.uncounted_units ?? 0) + lacking(after) - lacking(before) };
    if (!next.uncounted_units) continue;
    const deducted = hall.deduct_earlier_sales || (deducts && isChecked(entry));
    content.push(warning(shortfall(next)), paragraph(deducted ? deduction(next) : "Without a deduction, their seats can be sold again."));
  }
  if (uses && !isChecked(entry)) content.push(paragraph(UNCHECKED));
  return { content, deductible };
}
