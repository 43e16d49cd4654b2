// Creates, edits, restocks and resizes items. Each asks first, with the store's preview.

import { capacitiesEnabled } from "../access.js";
import { pathTo } from "../api.js";
import { count, make, plural, set, write } from "../dom.js";
import { NO_OWN_LIMIT, hasCapacity, hasOwnLimit, suggestedCapacity, unitsIn } from "./capacity.js";
import { decide } from "./dialog.js";
import { MAX_STOCK, makeFields } from "./item-fields.js";
import { readEntries } from "./loading.js";
import { idFinder } from "./new-id.js";
import { field, integerInput, paragraph, quoted } from "./parts.js";
import { preview } from "./preview.js";

const MAX_RESTOCK = 1000000;
const REAL_SIZE = "The number of seats that really exist, including sold and held ones.";

export const nameOf = (items) => (items.length === 1 ? `“${items[0].title}”` : plural(items.length, "item"));
const sizeInput = (name) => integerInput({ name, required: "", min: 0, max: MAX_STOCK });

export function newsOf(before, now, entries) {
  if (before.revision === now.revision) return "";
  const titleOf = (id) => entries.find((each) => each.item.item === id)?.item.title ?? id;
  const [old, item] = [before.item, now.item];
  const edited = Object.entries(makeFields(false, Boolean(item.uses))).filter(([name, { format }]) => format(old[name]) !== format(item[name]));
  const texts = edited.map(([name, { label, describe }]) => `${label} is now ${describe(item[name], titleOf)}`);
  if (old.stock !== item.stock && ![old, item].some(hasCapacity)) texts.push(`the stock went from ${count(old.stock)} to ${count(item.stock)}`);
  return `“${item.title}” has just been changed${texts.length ? ": " : ""}${texts.join("; ")}.`;
}

/** Its state lists the entries of `items`, and then those that they use now or under `uses`. */
export const subjectOf = (items, uses) => ({
  read: () => readEntries([...items.map(({ item }) => item), ...Object.keys(uses ?? {})]),
  news: (before, now) => items.map((_, place) => newsOf(before[place], now[place], now)).filter(Boolean).join(" "),
});

/** What a change sends to remove a value, which is null in the form. */
const REMOVALS = { uses: {}, limit_per_customer: 0, capacity: "", sale_starts_at: "", sale_ends_at: "" };
const withRemovals = (fields) => Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, value ?? REMOVALS[name]]));
export const editOf = (entry, fields) => ({ item: entry.item.item, ...withRemovals(fields), if_revision: entry.revision ?? undefined });

function requestOf({ create, change }) {
  if (create) return { method: "POST", path: "v1/items", body: create[0] };
  if (change.length > 1) return { method: "PATCH", path: "v1/items", body: { items: change } };
  const { item, ...body } = change[0];
  return { method: "PATCH", path: pathTo`v1/items/${item}`, body };
}

/** The dialog of every action. `propose(entries)` takes the subject's state, and returns the `create` or
 * `change` to preview and write with the notice's `doing` and `done`, or an `obstacle`, or a `prompt` for
 * missing input. It may add `notes` and `risks`, and names the `entered` fields of a new item. */
export function decideAbout(subject, propose, description) {
  const controls = [...(description.inputs ?? []), ...(description.options ?? [])];
  const plan = async (entries) => {
    const { obstacle, prompt, doing, done, notes = [], risks: noted = [], entered, ...proposal } = propose(entries);
    if (obstacle) return { obstacle };
    if (prompt) return { content: [paragraph(prompt)] };
    const invalid = controls.map((each) => each.querySelector("input:invalid")).find(Boolean);
    if (invalid) return { content: [paragraph(`${invalid.labels[0].textContent}: ${invalid.validationMessage}`)] };
    const { content, risks, isEmpty, problem } = await preview(proposal, entries, entered);
    if (problem) return { content, problem };
    if (isEmpty) return description.inputs ? { content: [paragraph("Nothing has changed.")] } : { obstacle: "This change has already been made." };
    return { content: [...notes, ...content], risks: [...noted, ...risks], change: () => ({ scope: "manage", ...requestOf(proposal), doing, done }) };
  };
  return decide({ ...description, subject, plan });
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
  const propose = ([entry]) => {
    if (hasCapacity(entry.item)) return { obstacle: "This item now has a capacity. Resize it instead." };
    const units = Number(amount.value);
    amount.setCustomValidity(restockProblem(entry.item.stock, units));
    const done = units > 0 ? `Added ${plural(units, "unit")} to ${name}.` : `Removed ${plural(-units, "unit")} from ${name}.`;
    return { change: [editOf(entry, { restock: units })], doing: `Restocking ${name}`, done };
  };
  const inputs = [field("Units to add", amount, `Up to ${count(MAX_RESTOCK)} at a time. A negative number removes units.`)];
  return decideAbout(subjectOf([item]), propose, { question: `Restock ${name}`, yes: "Restock", inputs });
}

/** Sets or removes the capacity of a room, or the own limit of an item that uses others. */
export function setCapacity(item) {
  const name = nameOf([item]);
  const [size, remove] = [sizeInput("capacity"), make("input", { type: "checkbox", name: "remove" })];
  const [noun, removed] = item.uses ? ["own limit", NO_OWN_LIMIT] : ["capacity", null];
  const propose = ([entry]) => {
    // The field follows the store, except while it differs from what it was last given.
    if (size.value === size.defaultValue) size.value = size.defaultValue = (hasOwnLimit(entry.item) ? suggestedCapacity(entry) : null) ?? "";
    size.disabled = remove.checked;
    const change = [editOf(entry, { capacity: remove.checked ? removed : Number(size.value) })];
    return { change, doing: `Changing the ${noun} of ${name}`, done: `Changed the ${noun} of ${name}.` };
  };
  const inputs = item.uses
    ? [field("Own limit", size, "The most to sell, including sold and held units."), field("No own limit", remove)]
    : [field("Capacity", size, `${REAL_SIZE} Keep a stock for goods.`), field("Remove the capacity, and keep a stock", remove)];
  inputs[1].hidden = item.uses ? !hasOwnLimit(item) : !hasCapacity(item) || item.uncounted_units > 0;
  return decideAbout(subjectOf([item]), propose, { question: `Set the ${noun} of ${name}`, yes: "Save", inputs });
}

/** Offers a capacity for a used item with a stock, so that it counts the earlier orders of a ticket.
 * `edits(entries)` updates the controls. */
function roomOffer(id, grows) {
  const [box, size] = [make("input", { type: "checkbox", name: `room-${id}` }), sizeInput(`size-${id}`)];
  const [sizing, offer] = [field("", size, REAL_SIZE), field("", box, "For seats, not for goods.")];
  const root = make("div", { class: "stack" }, offer, sizing);
  const edits = (rooms) => {
    const room = rooms.find(({ item }) => item.item === id);
    const name = room ? quoted(room.item) : id;
    write(sizing.querySelector("label"), `Size of ${name}`);
    write(offer.querySelector("label"), `Give ${name} a capacity`);
    root.hidden = !room || hasCapacity(room.item) || !capacitiesEnabled();
    // Never the default for goods, which may have been shipped, or for an item that the ticket leaves.
    box.defaultChecked = grows && !(room?.item.on_sale && room.item.price);
    sizing.hidden = size.disabled = root.hidden || !box.checked;
    if (root.hidden || !box.checked) return [];
    if (!size.value) set(size, "value", suggestedCapacity(room));
    return [editOf(room, { capacity: Number(size.value) })];
  };
  return { root, edits };
}

/** `body` has the values of the changed fields. */
export function saveChanges(item, body) {
  const name = nameOf([item]);
  const { uses } = { ...item, ...body };
  const growth = (id) => unitsIn(uses, id) - unitsIn(item.uses, id);
  const offers = Object.keys({ ...uses, ...item.uses }).filter(growth).map((id) => roomOffer(id, growth(id) > 0));
  const propose = (entries) => {
    const change = [editOf(entries[0], body), ...offers.flatMap(({ edits }) => edits(entries))];
    return { change, doing: `Saving ${name}`, done: `Saved ${name}.` };
  };
  const options = offers.map(({ root }) => root);
  return decideAbout(subjectOf([item], body.uses), propose, { question: `Save these changes to ${name}?`, no: "Keep editing", yes: "Save", options });
}

/** Derives the id from the title, unless `body` has one. The dialog omits the `unseen` fields. */
export function createItem(body, unseen) {
  const name = nameOf([{ title: body.title ?? body.item }]);
  const entered = Object.keys(body).filter((each) => !unseen.includes(each));
  const findId = body.item ? () => ({ id: body.item }) : idFinder(body.title);
  const used = subjectOf([], body.uses);
  let found = null;
  const read = async () => {
    found = await findId();
    return used.read();
  };
  const propose = () => {
    const notes = [found.namesake && make("p", { class: "namesake" }, `Another item is already called ${name}. This adds a second one.`)];
    return { create: [{ ...body, item: found.id }], entered, notes, doing: `Creating ${name}`, done: `Created ${name}.` };
  };
  return decideAbout({ ...used, read }, propose, { question: `Create ${name}?`, no: "Keep editing", yes: "Create item" });
}
