// The fields of the item form. Each is {label, root, input, text, setText, format, parse, describe}:
// `text` is what the field holds, `format` makes that from the API's value, `parse` is the inverse,
// and `describe(value, titleOf)` shows a value to people.
// `parse` runs only on a field that is valid.

import { count, dateTime, make, patch } from "../dom.js";
import { model } from "../model.js";
import { money, parseMoney, plainMoney } from "../money.js";
import { findItems } from "../search.js";
import { NO_OWN_LIMIT } from "./capacity.js";
import { field, integerInput } from "./parts.js";
import { usesField } from "./uses-field.js";

const MAX_PRICE = 100000000;
export const MAX_STOCK = 1000000000;
const TYPING_MS = 200;
const ID = { pattern: "[A-Za-z0-9][A-Za-z0-9._\\-]*", maxlength: 64, autocapitalize: "off", spellcheck: "false" };

/** `problem(text)` says what is wrong with a typed text, if anything. A stored text needs no correction. */
function simple(label, input, hint, { problem = () => "", ...conversions } = {}) {
  let given = "";
  const check = () => input.setCustomValidity(input.value && input.value !== given ? problem(input.value) : "");
  input.addEventListener("input", check);
  return {
    label,
    input,
    root: field(label, input, hint),
    text: () => input.value,
    setText: (text) => {
      input.value = given = text;
      check();
    },
    format: (value) => String(value ?? ""),
    parse: (text) => text,
    describe: (value) => value || "none",
    ...conversions,
  };
}

function price() {
  const { currency } = model.cluster ?? {};
  const input = make("input", { name: "price", required: "", inputmode: "decimal" });
  const rule = `Enter an amount from 0 to ${plainMoney(MAX_PRICE)}, such as ${plainMoney(12500)}, without thousands separators.`;
  const problem = (text) => ((parseMoney(text) ?? Infinity) > MAX_PRICE ? rule : "");
  const conversions = { problem, format: plainMoney, parse: parseMoney, describe: (cents) => money(cents) };
  return { ...simple(currency ? `Price (${currency})` : "Price", input, "", conversions), label: "Price" };
}

const number = (label, attributes, hint) =>
  simple(label, integerInput({ max: MAX_STOCK, ...attributes }), hint, {
    parse: (text) => (text ? Number(text) : null),
    describe: (value) => (value || value === attributes.min ? count(value) : "none"),
  });

/** A time as `datetime-local` holds it: in the viewer's zone, with seconds only if it has any. */
function localTime(at) {
  const date = new Date(at);
  return new Date(date - date.getTimezoneOffset() * 60000).toISOString().slice(0, date.getSeconds() ? 19 : 16);
}

function time(label, name, hint) {
  const input = make("input", { type: "datetime-local", name, min: "1970-01-02T00:00", max: "9999-12-30T00:00" });
  const made = simple(label, input, hint, {
    problem: (text) => (Date.parse(text) && localTime(text) !== text ? "This time is skipped when the clocks go forward." : ""),
    format: (at) => (at ? localTime(at) : ""),
    parse: (text) => (text ? new Date(text).toISOString() : null),
    describe: (at) => (at ? dateTime(at) : "none"),
  });
  const setText = (text) => {
    input.step = text.length > 16 ? 1 : 60;
    made.setText(text);
  };
  return { ...made, setText };
}

function flag(label, name, byDefault, hint) {
  const input = make("input", { type: "checkbox", name, checked: byDefault && "" });
  return {
    ...simple(label, input, hint),
    text: () => String(input.checked),
    setText: (text) => { input.checked = text === "true"; },
    format: (value) => String(value ?? byDefault),
    parse: (text) => text === "true",
    describe: (value) => ((value ?? byDefault) ? "yes" : "no"),
  };
}

/** A `list` of item titles for inputs. `suggest(text)` fills it with the matches. */
export function itemSuggestions() {
  const list = make("datalist", { id: "suggestions" });
  let typing = 0;
  const fill = async (text) => {
    const { items } = await findItems({ text }, () => true).catch(() => ({ items: [] }));
    patch(list, ...[...new Set(items.map(({ title }) => title))].map((value) => make("option", { value })));
  };
  const suggest = (text) => {
    clearTimeout(typing);
    typing = setTimeout(fill, text ? TYPING_MS : 0, text);
  };
  return { list, suggest };
}

/** The capacity of an item that uses others. */
export const ownLimit = () => ({
  ...number("Own limit", { name: "own_limit", min: 0 }, "Empty if only the room limits this ticket."),
  describe: (value) => (value === NO_OWN_LIMIT ? "unlimited" : Number.isInteger(value) ? count(value) : "none"),
});

/** The fields by their names in the API. Only a new item has `item` and `stock`. */
export const makeFields = (isNew, hasUses = false) => ({
  ...(isNew && {
    item: simple("Id", make("input", { ...ID, name: "item" }), "Optional, for scripts; made from the title by default. Letters, digits and . _ - only. It cannot be changed later."),
    stock: number("Stock", { name: "stock", min: 0, required: "" }, "The units available for sale."),
  }),
  capacity: hasUses ? ownLimit() : number("Capacity", { name: "capacity", min: 0, required: "" }, "The seats that its tickets share."),
  title: simple("Title", make("input", { name: "title", required: "" }), "", { problem: (text) => (text.trim() ? "" : "Enter a title that is not only spaces.") }),
  topic: simple("Topic", make("input", { name: "topic" }), "A category. The example shop sells only the topic “tickets”."),
  price: price(),
  limit_per_customer: number("Limit per customer", { name: "limit_per_customer", min: 1 }, "Empty for no limit."),
  on_sale: flag("On sale", "on_sale", true, "A room need not be on sale for its tickets to sell."),
  sale_starts_at: time("Sale starts", "sale_starts_at", "Empty to start at once."),
  sale_ends_at: time("Sale ends", "sale_ends_at", "Empty for no end."),
  uses: usesField(),
  deduct_earlier_sales: flag("Deduct earlier sales", "deduct_earlier_sales", false, "Keeps units out of stock for orders from before their item used this one. Clear it for a gift that only new orders get."),
});
