// Opens and closes sales, and restocks. Each asks first.

import { askFirst } from "../confirm.js";
import { count, dateTime, make, plural, write } from "../dom.js";
import { money } from "../money.js";
import { isIdle, submit } from "./changes.js";
import { field, integerInput, paragraph, warning } from "./parts.js";
import { isAfter, isBefore } from "./stock.js";

const MAX_RESTOCK = 1000000;

export const nameOf = (items) => (items.length === 1 ? `“${items[0].title}”` : plural(items.length, "item"));

export const changeItem = (item, body, doing, done) =>
  submit({ scope: "manage", method: "PATCH", path: `v1/items/${encodeURIComponent(item.item)}`, body, doing, done });

const changeItems = (items, doing, done) =>
  submit({ scope: "manage", method: "PATCH", path: "v1/items", body: { items }, doing, done });

const list = (lines) => make("ul", { class: "points" }, ...lines.map((each) => make("li", {}, each)));

/** Also removes the end of a sale window that would keep an item closed. */
export async function openSale(items) {
  const about = (item) => {
    const start = isBefore(item) ? `; its start on ${dateTime(item.sale_starts_at)} is removed` : "";
    const end = isAfter(item) ? `; its end on ${dateTime(item.sale_ends_at)} is removed` : "";
    return `${item.title} for ${money(item.price)}${start}${end}`;
  };
  const content = [paragraph("Customers can order at once:"), list(items.map(about))];
  const edit = (item) => ({
    item: item.item,
    on_sale: true,
    ...(isBefore(item) && { sale_starts_at: null }),
    ...(isAfter(item) && { sale_ends_at: null }),
  });
  const edits = items.map(edit); // as announced, although time passes during the question
  if (items.some(({ price }) => !price)) content.push(warning("A free item is included. A shared capacity need not be on sale for its tickets to sell."));
  if (!isIdle() || !(await askFirst(`Open the sale of ${nameOf(items)}?`, content, "Cancel", "Open sale"))) return {};
  return changeItems(edits, `Opening the sale of ${nameOf(items)}`, `Opened the sale of ${nameOf(items)}.`);
}

export async function closeSale(items) {
  const content = [
    paragraph("The store will reject new orders for:"),
    list(items.map(({ title }) => title)),
    paragraph("Open holds can still be confirmed. Closing a shared capacity does not close the items that use it."),
  ];
  if (!isIdle() || !(await askFirst(`Close the sale of ${nameOf(items)}?`, content, "Cancel", "Close sale", "danger"))) return {};
  const edits = items.map(({ item }) => ({ item, on_sale: false }));
  return changeItems(edits, `Closing the sale of ${nameOf(items)}`, `Closed the sale of ${nameOf(items)}.`);
}

/** Sends a difference, so units that are sold meanwhile stay sold. */
export async function restock(item) {
  const name = nameOf([item]);
  const amount = integerInput({ name: "restock", required: "", min: -MAX_RESTOCK, max: MAX_RESTOCK });
  const result = make("p", { role: "status" });
  const preview = () => {
    const units = Number(amount.value);
    amount.setCustomValidity(units ? "" : "Enter a positive or negative number of units.");
    const after = `The stock goes from ${count(item.stock)} to ${count(item.stock + units)}, less whatever is sold meanwhile.`;
    write(result, units ? after : `The stock is ${count(item.stock)}.`);
  };
  amount.addEventListener("input", preview);
  preview();
  const content = [field("Units to add", amount, `Up to ${count(MAX_RESTOCK)} at a time. A negative number removes units.`), result];
  if (!isIdle() || !(await askFirst(`Restock ${name}`, content, "Cancel", "Restock"))) return;
  const units = Number(amount.value);
  const done = units > 0 ? `Added ${plural(units, "unit")} to ${name}.` : `Removed ${plural(-units, "unit")} from ${name}.`;
  await changeItem(item, { restock: units }, `Restocking ${name}`, done);
}
