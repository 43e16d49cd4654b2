// The form that creates or edits an item.

import { capacitiesEnabled, hasScope } from "../access.js";
import { dateTime, make, report } from "../dom.js";
import { hasCapacity } from "./capacity.js";
import { isIdle, isPending } from "./changes.js";
import { makeFields } from "./item-fields.js";
import { guardEdits } from "./navigation.js";
import { explain, fieldOf } from "./results.js";

/** The names of the fields for a new item's units, of which exactly one must be filled. */
function supplyFields({ stock, capacity }) {
  if (!capacitiesEnabled()) return ["stock"];
  const check = () =>
    stock.input.setCustomValidity(!stock.text() === !capacity.text() ? "Enter either a stock or a capacity." : "");
  for (const { input } of [stock, capacity]) input.addEventListener("input", check);
  stock.input.required = false;
  check();
  return ["stock", "capacity"];
}

/** A form that passes the values of the changed fields to `save`, which resolves as `submit` does.
 * `follow(item)` takes in the store's current values, except in fields that the user has changed.
 * `unsaved()` lists the labels of those. */
export function itemForm(isNew, signal, save) {
  const fields = makeFields(isNew);
  const stored = Object.fromEntries(Object.entries(fields).map(([name, each]) => [name, each.text()]));
  const said = make("p", { class: "said", role: "status" });
  const group = (title, about, ...names) => {
    const roots = names.filter((name) => fields[name]).map((name) => fields[name].root);
    const inputs = make(
      "fieldset",
      { class: "fields", "aria-label": title, disabled: !hasScope("manage") && "" },
      ...roots,
    );
    return make(
      "div",
      { class: "group" },
      make("div", {}, make("h2", {}, title), make("p", { class: "soft" }, about)),
      inputs,
    );
  };
  const edited = () => Object.entries(fields).filter(([name, each]) => each.text() !== stored[name]);
  let sent = new Map(); // the texts of a save in progress, which continues on other pages
  const unsaved = () =>
    edited()
      .filter(([, each]) => !isPending() || sent.get(each) !== each.text())
      .map(([, { label }]) => label);
  const reject = (cause, text) => {
    report(said, "rejected", text);
    cause?.input.focus();
  };
  const send = async (event) => {
    event.preventDefault();
    if (!isIdle()) return;
    const changed = edited();
    report(said, ...(changed.length ? [null, ""] : ["unchanged", "Nothing has changed."]));
    if (!changed.length) return;
    const { sale_starts_at: start, sale_ends_at: end } = fields;
    if (
      changed.some(([, each]) => each === start || each === end) &&
      Date.parse(end.text()) <= Date.parse(start.text())
    ) {
      reject(end, `“${end.label}” must be after “${start.label}”, which is ${dateTime(start.text())}.`);
      return;
    }
    sent = new Map(changed.map(([, each]) => [each, each.text()]));
    const { data, problem } = await save(
      Object.fromEntries(changed.map(([name, each]) => [name, each.parse(each.text())])),
    );
    for (const [name, each] of data ? changed : []) {
      if (each.text() !== sent.get(each)) continue;
      stored[name] = each.format((data.items?.[0] ?? data)[name]);
      each.setText(stored[name]);
    }
    sent.clear();
    if (problem) reject(fields[fieldOf(problem)], explain(problem));
  };
  const zone = Intl.DateTimeFormat().resolvedOptions().timeZone.replaceAll("_", " ");
  const saving = hasScope("manage")
    ? make("button", {}, isNew ? "Create item" : "Save changes")
    : "Editing requires the manage token.";
  const root = make(
    "form",
    { class: "card", autocomplete: "off", submit: send },
    group(
      "Details",
      "Existing orders keep their price.",
      "item",
      "title",
      ...(isNew ? supplyFields(fields) : []),
      "price",
      "limit_per_customer",
      "topic",
    ),
    group("Availability", `Times are in your time zone, ${zone}.`, "on_sale", "sale_starts_at", "sale_ends_at"),
    group(
      "Uses",
      "Each unit sold also takes units of these items, such as a seat in the hall.",
      "uses",
      "deduct_earlier_sales",
    ),
    make("footer", {}, said, saving),
  );
  const deducting = fields.deduct_earlier_sales.root;
  deducting.hidden = true;
  const follow = (item) => {
    deducting.hidden =
      hasCapacity(item) || !(item.deduct_earlier_sales || (item.uncounted_units && !capacitiesEnabled()));
    for (const [name, each] of Object.entries(fields)) {
      const text = each.format(item[name]);
      if (text !== stored[name] && each.text() === stored[name]) each.setText(text);
      stored[name] = text;
    }
  };
  guardEdits(signal, unsaved);
  return { root, follow, unsaved };
}
