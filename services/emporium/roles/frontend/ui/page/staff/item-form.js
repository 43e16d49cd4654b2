// The form that creates or edits an item.

import { hasScope } from "../access.js";
import { dateTime, make, report } from "../dom.js";
import { model } from "../model.js";
import { hasCapacity } from "./capacity.js";
import { isIdle, isPending } from "./changes.js";
import { makeFields, ownLimit } from "./item-fields.js";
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

const SALE_FIELDS = ["price", "topic", "uses", "on_sale", "sale_starts_at", "sale_ends_at"];

/** The fields that a room's form omits, because they concern only direct orders and are not set. */
function idleFields(room) {
  if (room.price || room.on_sale) return [];
  const isSet = (name) => room[name] && !(name === "topic" && room.topic === model.cluster.edition);
  return SALE_FIELDS.filter((name) => !isSet(name));
}

/** The form's groups as [title, about, field names]. An existing item has no `kind`. */
function layoutOf(kind) {
  if (kind === "room")
    return [["Details", "Add its tickets next.", ["title", "capacity", "limit_per_customer", "item"]]];
  const first = { ticket: ["title", "own_limit"], goods: ["title", "stock"] }[kind] ?? ["title"];
  const zone = Intl.DateTimeFormat().resolvedOptions().timeZone.replaceAll("_", " ");
  const used =
    kind === "ticket"
      ? "each ticket takes: seats in one or more rooms, and goods such as a lunch"
      : "each unit sold takes, such as seats or the parts of a bundle";
  return [
    [
      "Details",
      "Existing orders keep their price.",
      [...first, "price", "limit_per_customer", "topic", ...(kind ? ["item"] : [])],
    ],
    ["Uses", `What ${used}.`, ["uses", "deduct_earlier_sales"]],
    ["Availability", `Times are in your time zone, ${zone}.`, ["on_sale", "sale_starts_at", "sale_ends_at"]],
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

/** Keeps the choices of the `uses` field loaded. Returns the link that a new ticket shows below it. */
function offerChoices(uses, signal) {
  const { said, refresh } = keepLoaded(signal, () => uses.load(signal, parameters().id));
  const link = make(
    "p",
    { class: "hint", hidden: "" },
    linkTo("item", { kind: "room" }, "Add a room first, if it is not listed."),
  );
  uses.root.addEventListener("outdated", refresh);
  uses.root.append(said, link);
  return link;
}

const bodyOf = ({ own_limit: capacity, ...body }) => (capacity === undefined ? body : { ...body, capacity });

const labelsOf = (entries) => entries.map(([, { label }]) => label);

/** Whether a field has the value of `text`, perhaps in another spelling, such as 12.5 for 12.50. */
const holds = (each, text) =>
  each.text() === text || (each.input.validity.valid && each.parse(each.text()) === each.parse(text));

/** A form that passes the values of the changed fields to `save`, which resolves as `submit` does, with the
 * names of the values that the form never showed. `follow(item, isRoom)` takes in the store's current values,
 * except in fields that the user has changed. `unsaved()` lists the labels of those. */
export function itemForm(isNew, signal, save) {
  const fields = { ...makeFields(isNew), ...(isNew && { own_limit: ownLimit() }) };
  const addingRoom = offerChoices(fields.uses, signal);
  // The text that each field was last given. While a field is edited, this does not follow the store.
  const loaded = Object.fromEntries(Object.entries(fields).map(([name, each]) => [name, each.text()]));
  const [body, said] = [make("div"), make("p", { class: "said", role: "status" })];
  let preset = {};
  let sent = new Map(); // the texts of a save in progress, which continues on other pages
  const isEdited = ([name, each]) => body.contains(each.root) && !holds(each, loaded[name]);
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
    const hasUses = [loaded.uses, fields.uses.text()].some(fields.uses.parse) && body.contains(fields.uses.root);
    const values = Object.fromEntries(changed.map(([name, each]) => [name, each.parse(each.text())]));
    const unseen = Object.keys(preset ?? {}).filter((name) => !body.contains(fields[name].root));
    const { data, problem } = await save(bodyOf({ ...preset, ...values }), unseen);
    for (const [name, each] of data ? changed : []) {
      loaded[name] = each.format((data.items?.[0] ?? data)[name]);
      if (each.text() === sent.get(each)) each.setText(loaded[name]);
    }
    sent.clear();
    if (problem) reject(fields[fieldOf(problem)], explain(problem, hasUses));
  };
  const saving = make("button", {}, isNew ? "Create item" : "Save changes");
  const footer = make("footer", {}, said, hasScope("manage") ? saving : "Editing requires the manage token.");
  const take = (name, value) => {
    const [each, text] = [fields[name], fields[name].format(value)];
    if (text !== loaded[name] && holds(each, loaded[name])) each.setText(text);
    if (holds(each, text)) loaded[name] = text;
  };
  const show = (kind) => {
    const groupOf = ([title, about, names]) => group(title, about, ...names.map((name) => fields[name].root));
    body.replaceChildren(...layoutOf(kind).map(groupOf), footer);
    preset = KINDS[kind]?.preset;
    const { room } = parameters();
    if (kind === "ticket" && room) preset = { ...preset, uses: { [room]: 1 } };
    for (const name of ["topic", "uses"]) {
      take(name, preset?.[name]);
      loaded[name] = fields[name].format(preset?.[name]); // the preset is sent unless the field differs from it
    }
    fields.uses.requireRoom(kind === "ticket");
    addingRoom.hidden = kind !== "ticket";
  };
  const deducting = fields.deduct_earlier_sales.root;
  deducting.hidden = true;
  const follow = (item, isRoom) => {
    deducting.hidden = hasCapacity(item) || !(item.deduct_earlier_sales || item.uncounted_units);
    for (const name of Object.keys(fields)) take(name, item[name]);
    const idle = isRoom ? idleFields(item) : [];
    for (const name of SALE_FIELDS) fields[name].root.hidden = idle.includes(name) && !isEdited([name, fields[name]]);
    for (const each of body.querySelectorAll(".group")) each.hidden = !each.querySelector("fieldset > :not([hidden])");
    body.querySelector(".soft").hidden = fields.price.root.hidden; // the note about the price
  };
  if (isNew) {
    fields.item.input.addEventListener("input", ({ target }) => {
      fields.title.input.required = !target.value; // the id is the default title
    });
  } else show();
  const root = make("form", { class: "card", autocomplete: "off", submit: send }, isNew ? kindChoice(show) : "", body);
  guardEdits(signal, unsaved);
  return { root, follow, unsaved };
}
