// Creates, edits, restocks and resizes items, and opens and closes their sales. Each asks first.

import { pathTo } from "../api.js";
import { count, dateTime, make, plural, set } from "../dom.js";
import { money } from "../money.js";
import { REAL_SIZE, capacityOf, hasCapacity, isChecked, seatless, shortfall, suggestedCapacity } from "./capacity.js";
import { submit } from "./changes.js";
import { decide } from "./dialog.js";
import { MAX_STOCK, makeFields } from "./item-fields.js";
import { readEntries } from "./loading.js";
import { movePreview, outlook } from "./moves.js";
import { field, integerInput, paragraph, warning } from "./parts.js";
import { isAfter, isBefore, isOpen } from "./stock.js";

const MAX_RESTOCK = 1000000;
const FREE = "Customers can order an item for free. A shared capacity need not be on sale for its tickets to sell.";
const RETITLED = "Existing orders will show the new title, and still count toward this item's limits. For a new event, add an item with a new id instead.";

const nameOf = (items) => (items.length === 1 ? `“${items[0].title}”` : plural(items.length, "item"));
const list = (lines) => make("ul", { class: "points" }, ...lines.map((each) => make("li", {}, each)));
const facts = (rows) => make("dl", { class: "changes" }, ...rows.flatMap(([label, ...value]) => [make("dt", {}, label), make("dd", {}, ...value)]));
const changeRow = ({ label, describe }, from, to) => [label, make("del", {}, describe(from)), " → ", make("ins", {}, describe(to))];
const shortfalls = (entries) => entries.map(({ item }) => shortfall(item)).filter(Boolean).map(warning);

/** Without revisions, a restock shows only as a change of stock that no order explains. */
function newsOf(before, now) {
  const [old, item] = [before.item, now.item];
  const edited = Object.entries(makeFields(false)).filter(([name, { format }]) => format(old[name]) !== format(item[name]));
  const restocked = old.stock !== item.stock && old.held === item.held && before.sold === now.sold;
  if (isChecked(before) ? before.revision === now.revision : !edited.length && !restocked) return "";
  const texts = edited.map(([name, { label, describe }]) => `${label} is now ${describe(item[name])}`);
  if (old.stock !== item.stock) texts.push(`the stock went from ${count(old.stock)} to ${count(item.stock)}`);
  return `“${item.title}” has just been changed${texts.length ? ": " : ""}${texts.join("; ")}.`;
}

/** Its state lists the entries of `items`, and then those that they use now or under `uses`. */
const subjectOf = (items, uses) => ({
  read: () => readEntries([...items.map(({ item }) => item), ...Object.keys(uses ?? {})]),
  news: (before, now) => items.map((_, place) => newsOf(before[place], now[place])).filter(Boolean).join(" "),
});

const editOf = (entry, fields) => ({ item: entry.item.item, ...fields, ...(isChecked(entry) && { if_revision: entry.revision }) });

/** A plan's `change`. A single edit has its own route, which works at every feature level. */
function editing(edits, doing, done) {
  const { item, ...body } = edits[0];
  const request = edits.length > 1 ? { path: "v1/items", body: { items: edits } } : { path: pathTo`v1/items/${item}`, body };
  return () => ({ scope: "manage", method: "PATCH", ...request, doing, done });
}

/** Also removes the end of a sale window that would keep an item closed. `unsaved` lists the labels
 * of the form's changed fields. */
export function openSale(items, unsaved = []) {
  const name = nameOf(items);
  const about = ({ item }) => {
    const start = isBefore(item) ? `; its start on ${dateTime(item.sale_starts_at)} is removed` : "";
    const end = isAfter(item) ? `; its end on ${dateTime(item.sale_ends_at)} is removed` : "";
    return `${item.title} for ${money(item.price)}${start}${end}`;
  };
  const edit = (entry) => editOf(entry, {
    on_sale: true,
    ...(isBefore(entry.item) && { sale_starts_at: null }),
    ...(isAfter(entry.item) && { sale_ends_at: null }),
  });
  const plan = (entries) => {
    const own = entries.slice(0, items.length);
    if (own.every(({ item }) => isOpen(item))) return { obstacle: "The sale is already open." };
    const content = [
      unsaved.length && warning(`You have unsaved changes: ${unsaved.join(", ")}. The sale opens without them.`),
      paragraph("Customers can order at once:"),
      list(own.map(about)),
      own.some(({ item }) => !item.price) && warning(FREE),
      ...shortfalls(entries),
    ];
    return { content, change: editing(own.map(edit), `Opening the sale of ${name}`, `Opened the sale of ${name}.`) };
  };
  return decide({ question: `Open the sale of ${name}?`, yes: "Open sale", subject: subjectOf(items), plan });
}

const latePayments = () =>
  paragraph("Open holds can still be paid. Your backend decides about a payment that arrives after its hold has expired: the ticket guide's backend refunds it while the item is off sale.");

export function closeSale(items) {
  const name = nameOf(items);
  const plan = (entries) => {
    const own = entries.slice(0, items.length);
    if (own.every(({ item }) => item.on_sale === false)) return { obstacle: "The sale is already closed." };
    const content = [
      paragraph("The store will reject new orders for:"),
      list(own.map(({ item }) => item.title)),
      latePayments(),
      paragraph("Closing a shared capacity does not close the items that use it."),
    ];
    const edits = own.map((entry) => editOf(entry, { on_sale: false }));
    return { content, change: editing(edits, `Closing the sale of ${name}`, `Closed the sale of ${name}.`) };
  };
  return decide({ question: `Close the sale of ${name}?`, yes: "Close sale", kind: "danger", subject: subjectOf(items), plan });
}

function restockProblem(stock, units) {
  if (stock + units < 0) return `You can remove at most the ${plural(stock, "unit")} in stock.`;
  if (stock + units > MAX_STOCK) return `The stock cannot exceed ${count(MAX_STOCK)}.`;
  return units ? "" : "Enter a positive or negative number of units.";
}

/** Sends a difference, so units that are sold meanwhile stay sold. */
export function restock(item) {
  const name = nameOf([item]);
  const amount = integerInput({ name: "restock", required: "", min: -MAX_RESTOCK, max: MAX_RESTOCK });
  const plan = (entries) => {
    const [entry] = entries;
    if (hasCapacity(entry.item)) return { obstacle: "This item now has a capacity. Resize it instead." };
    const { stock, uncounted_units: uncounted = 0, deduct_earlier_sales: deducts } = entry.item;
    const [units, total] = [Number(amount.value), capacityOf(entry)];
    const problem = restockProblem(stock, units);
    const deducted = deducts && !problem ? Math.min(uncounted, stock + units) : 0;
    const step = (from, added) => (problem ? `is ${count(from)}` : `goes from ${count(from)} to ${count(from + added)}`);
    amount.setCustomValidity(problem);
    const content = [
      units && problem && warning(problem),
      paragraph(`The stock ${step(stock, units - deducted)}${deducted ? `, after deducting ${count(deducted)} for earlier sales` : ""}.`),
      total >= 0 && paragraph(`The total, with sold and held units, ${step(total, units)}.`),
      ...shortfalls(entries),
      uncounted && warning("Add only units that really exist. A restock to clear this warning would sell seats twice."),
    ];
    const done = units > 0 ? `Added ${plural(units, "unit")} to ${name}.` : `Removed ${plural(-units, "unit")} from ${name}.`;
    return { content, change: editing([editOf(entry, { restock: units })], `Restocking ${name}`, done) };
  };
  const inputs = [field("Units to add", amount, `Up to ${count(MAX_RESTOCK)} at a time. A negative number removes units.`)];
  return decide({ question: `Restock ${name}`, yes: "Restock", subject: subjectOf([item]), inputs, plan });
}

/** Resizes an item, or converts it between a stock and a capacity. */
export function setCapacity(original) {
  const [name, resizes] = [nameOf([original]), hasCapacity(original)];
  const size = integerInput({ name: "capacity", required: "", min: 0, max: MAX_STOCK });
  const remove = make("input", { type: "checkbox", name: "remove" });
  const plan = ([entry]) => {
    const { item } = entry;
    const setting = (capacity, done) => editing([editOf(entry, { capacity })], `Changing the capacity of ${name}`, done);
    set(size, "value", suggestedCapacity(entry)); // has no effect once the user has typed
    size.disabled = remove.checked;
    if (remove.checked) {
      const content = [warning(`${name} will have a stock of ${count(item.stock)}, and seats will no longer follow a change of Uses.`)];
      return { content, change: setting(null, `Removed the capacity of ${name}.`) };
    }
    if (!size.validity.valid) return { content: [paragraph(size.validationMessage)] };
    const capacity = Number(size.value);
    const content = [
      !hasCapacity(item) && paragraph(`Its first stock and all restocks add up to ${count(capacityOf(entry))}. That is not its size if anyone has adjusted the stock to make up for earlier sales or a move.`),
      capacity !== item.capacity && facts([changeRow(makeFields(false).capacity, item.capacity, capacity)]),
      outlook(item.title, capacity, entry.occupied),
      !hasCapacity(item) && paragraph("Orders of items that no longer use it give their units back, so keep a stock for goods."),
    ];
    return { content, change: setting(capacity, `${name} now has a capacity of ${count(capacity)}.`) };
  };
  const inputs = [field("Capacity", size, REAL_SIZE)];
  const options = resizes && !original.uncounted_units ? [field("Remove the capacity, and keep a stock", remove)] : [];
  const [question, yes] = resizes ? [`Resize ${name}`, "Resize"] : [`Set the capacity of ${name}`, "Set capacity"];
  return decide({ question, yes, subject: subjectOf([original]), inputs, options, plan });
}

/** `body` has the values of the changed fields. */
export function saveChanges(original, body) {
  const [name, fields] = [nameOf([original]), makeFields(false)];
  const move = movePreview(body.uses);
  const plan = (entries) => {
    const { item, sold } = entries[0];
    const changed = Object.keys(body).filter((each) => fields[each].format(item[each]) !== fields[each].format(body[each]));
    if (!changed.length) return { obstacle: "These changes have already been made." };
    const next = { ...item, ...body };
    const [was, will] = [isOpen(item), isOpen(next)];
    const { content: seats = [], remedies = [] } = "uses" in body ? move.plan(entries) : {};
    const content = [
      facts(changed.map((each) => changeRow(fields[each], item[each], body[each]))),
      paragraph(was === will ? "The changes apply at once." : `This ${will ? "opens" : "closes"} the sale at once.`),
      body.on_sale === false && latePayments(),
      next.on_sale && !next.price && (body.on_sale || "price" in body) && warning(FREE),
      changed.includes("title") && (sold !== 0 || item.held) && warning(RETITLED),
      ...seats,
      body.deduct_earlier_sales && paragraph(`The stock goes from ${count(item.stock)} to ${count(Math.max(0, item.stock - (item.uncounted_units ?? 0)))}.`),
      body.deduct_earlier_sales === false && item.deducted_units && warning(`Then ${seatless(item.deducted_units)}, and their seats can be sold again.`),
    ];
    const edits = [[entries[0], body], ...remedies].map((each) => editOf(...each));
    return { content, change: editing(edits, `Saving ${name}`, `Saved ${name}.`) };
  };
  const kind = isOpen(original) && !isOpen({ ...original, ...body }) && "danger";
  const subject = subjectOf([original], body.uses);
  return decide({ question: `Save these changes to ${name}?`, no: "Keep editing", yes: "Save", kind, subject, options: [move.options], plan });
}

/** Asks only if the item is on sale. */
export function createItem(body) {
  const [name, fields] = [nameOf([{ title: body.title ?? body.item }]), makeFields(true)];
  const change = () => ({ scope: "manage", method: "POST", path: "v1/items", body, doing: `Creating ${name}`, done: `Created ${name}.` });
  if (body.on_sale === false) return submit(change());
  const plan = (halls) => {
    const opening = isBefore(body) ? `from ${dateTime(body.sale_starts_at)}` : "at once";
    const content = [
      facts(["price", hasCapacity(body) ? "capacity" : "stock", "uses", "limit_per_customer", "sale_ends_at"].map((each) => [fields[each].label, make("b", {}, fields[each].describe(body[each]))])),
      paragraph(isAfter(body) ? "Its sale has already ended." : `Customers can order ${opening}.`, body.uses || hasCapacity(body) ? "" : " It takes no seat in a shared capacity."),
      !body.price && warning(FREE),
      ...shortfalls(halls),
    ];
    return { content, change };
  };
  return decide({ question: `Create ${name} and put it on sale?`, no: "Keep editing", yes: "Create item", subject: subjectOf([], body.uses), plan });
}
