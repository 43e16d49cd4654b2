// The form that creates or edits an item.

import { capacitiesEnabled, hasScope } from "../access.js";
import { call, having, withQuery } from "../api.js";
import { dateTime, make, report } from "../dom.js";
import { hasCapacity, isRoom } from "./capacity.js";
import { isIdle, isPending } from "./changes.js";
import { makeFields, number, simple } from "./item-fields.js";
import { keepLoaded } from "./loading.js";
import { guardEdits, linkTo, parameters } from "./navigation.js";
import { field } from "./parts.js";
import { explain, fieldOf } from "./results.js";

// `preset` has the values of a new item that the user does not enter.
const KINDS = {
  room: { label: "Room", hint: "Seats that tickets share.", preset: { price: 0, on_sale: false } },
  ticket: { label: "Ticket", hint: "Takes a seat in a room.", preset: { topic: "tickets" } },
  goods: { label: "Goods", hint: "Sold from a stock, alone or as a bundle.", preset: {} },
};

/** The form's groups as [title, about, field names]. An existing item has no `kind`. */
function layoutOf(kind) {
  const [size, limit] = capacitiesEnabled() ? ["capacity", "own_limit"] : ["stock", "stock"];
  if (kind === "room") return [["Details", "Add its tickets next.", ["item", "title", size, "limit_per_customer"]]];
  const first = { ticket: ["room", "item", "title", limit], goods: ["item", "title", "stock"] }[kind] ?? ["title"];
  const zone = Intl.DateTimeFormat().resolvedOptions().timeZone.replaceAll("_", " ");
  const used = kind === "ticket" ? "besides its seat, such as a lunch" : "such as a seat or the parts of a bundle";
  return [
    ["Details", "Existing orders keep their price.", [...first, "price", "limit_per_customer", "topic"]],
    ["Availability", `Times are in your time zone, ${zone}.`, ["on_sale", "sale_starts_at", "sale_ends_at"]],
    ["Uses", `Each unit sold also takes units of these items, ${used}.`, ["uses", "deduct_earlier_sales"]],
  ];
}

function group(title, about, ...inputs) {
  const fieldset = make("fieldset", { class: "fields", "aria-label": title }, ...inputs);
  fieldset.disabled = !hasScope("manage");
  const caption = make("div", {}, make("h2", {}, title), make("p", { class: "soft" }, about));
  return make("div", { class: "group" }, caption, fieldset);
}

function kindChoice(choose) {
  const options = Object.entries(KINDS).map(([kind, { label, hint }]) => {
    const input = make("input", { type: "radio", name: "kind", id: `kind-${kind}`, change: () => choose(kind) });
    input.checked = parameters().kind === kind;
    if (input.checked) choose(kind);
    return field(label, input, hint);
  });
  return group("Kind", "What do you want to add?", ...options);
}

/** The fields that only a new ticket has. The rooms are read one page of the catalog at a time. */
function ticketFields(signal) {
  const select = make("select", { name: "room", required: "" }, new Option("Choose a room", ""));
  const room = simple("Room", select, linkTo("item", { kind: "room" }, "Add a room first, if it is not listed."));
  let after = null;
  const { said, refresh } = keepLoaded(signal, async () => {
    if (!select.isConnected) return false;
    const { items, next } = await call(withQuery("v1/items", { after }), having("items", "next"));
    const rooms = items.filter(isRoom);
    select.append(...rooms.map(({ item, title }) => new Option(title === item ? item : `${title} (${item})`, item)));
    after = next ?? items.at(-1)?.item ?? after;
    return Boolean(next);
  });
  room.root.append(said);
  const hint = "Empty if only the room limits this ticket.";
  return { room: { ...room, refresh }, own_limit: number("Own limit", { name: "own_limit", min: 0 }, hint) };
}

const bodyOf = ({ room, own_limit: capacity, ...body }) =>
  room ? { ...body, capacity, uses: { [room]: 1, ...body.uses } } : body;

const labelsOf = (entries) => entries.map(([, { label }]) => label);

/** A form that passes the values of the changed fields to `save`, which resolves as `submit` does.
 * `follow(item)` takes in the store's current values, except in fields that the user has changed.
 * `unsaved()` lists the labels of those. */
export function itemForm(isNew, signal, save) {
  const fields = { ...makeFields(isNew), ...(isNew && ticketFields(signal)) };
  const stored = Object.fromEntries(Object.entries(fields).map(([name, each]) => [name, each.text()]));
  const [body, said] = [make("div"), make("p", { class: "said", role: "status" })];
  let preset = {};
  let sent = new Map(); // the texts of a save in progress, which continues on other pages
  const isEdited = ([name, each]) => body.contains(each.root) && each.text() !== stored[name];
  const isUnsent = ([, each]) => !isPending() || sent.get(each) !== each.text();
  const edited = () => Object.entries(fields).filter(isEdited);
  const unsaved = () => labelsOf(edited().filter(isUnsent));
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
    const movesWindow = changed.some(([, each]) => each === start || each === end);
    if (movesWindow && Date.parse(end.text()) <= Date.parse(start.text())) {
      return reject(end, `“${end.label}” must be after “${start.label}”, which is ${dateTime(start.text())}.`);
    }
    sent = new Map(changed.map(([, each]) => [each, each.text()]));
    const values = Object.fromEntries(changed.map(([name, each]) => [name, each.parse(each.text())]));
    const { data, problem } = await save(bodyOf({ ...preset, ...values }));
    for (const [name, each] of data ? changed : []) {
      if (each.text() !== sent.get(each)) continue;
      stored[name] = each.format((data.items?.[0] ?? data)[name]);
      each.setText(stored[name]);
    }
    sent.clear();
    if (problem) reject(fields[fieldOf(problem)], explain(problem));
  };
  const saving = make("button", {}, isNew ? "Create item" : "Save changes");
  const footer = make("footer", {}, said, hasScope("manage") ? saving : "Editing requires the manage token.");
  const take = (name, value) => {
    const text = fields[name].format(value);
    if (text !== stored[name] && fields[name].text() === stored[name]) fields[name].setText(text);
    stored[name] = text;
  };
  const show = (kind) => {
    const groupOf = ([title, about, names]) => group(title, about, ...names.map((name) => fields[name].root));
    body.replaceChildren(...layoutOf(kind).map(groupOf), footer);
    preset = KINDS[kind]?.preset;
    take("topic", preset?.topic);
    if (body.isConnected) fields.room?.refresh();
  };
  const deducting = fields.deduct_earlier_sales.root;
  deducting.hidden = true;
  const follow = (item) => {
    deducting.hidden = hasCapacity(item) || !(item.deduct_earlier_sales || item.uncounted_units);
    for (const name of Object.keys(fields)) take(name, item[name]);
  };
  if (!isNew) show();
  const root = make("form", { class: "card", autocomplete: "off", submit: send }, isNew ? kindChoice(show) : "", body);
  guardEdits(signal, unsaved);
  return { root, follow, unsaved };
}
