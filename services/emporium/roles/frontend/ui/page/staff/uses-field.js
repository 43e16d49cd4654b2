// The item form's list of used items. Each row chooses a room or goods, and a number of units.

import { call, having, withQuery } from "../api.js";
import { count, make, patch } from "../dom.js";
import { findItems, readItem } from "../search.js";
import { button, field, hasNamesake, integerInput } from "./parts.js";

const MAX_USES = 8;
const MAX_UNITS = 1000000;
const MAX_CHOICES = 100; // of rooms, and of goods
const MAX_PAGES = 10;

const readPage = (text, after, abandoned) =>
  text ? findItems({ text, after }, abandoned) : call(withQuery("v1/items", { after }), having("items", "next"));

/** The `rooms` and `goods` that match `text`, and whether those are all. An item with uses cannot be used. */
async function findChoices(text, abandoned) {
  const usable = [];
  let after = null;
  for (let pages = 0; pages === 0 || (after && pages < MAX_PAGES && !abandoned()); pages += 1) {
    const page = await readPage(text, after, abandoned);
    usable.push(...page.items.filter((each) => !each.uses));
    after = page.next;
  }
  const [rooms, goods] = [usable.filter((each) => each.is_room), usable.filter((each) => !each.is_room)];
  const isComplete = !after && Math.max(rooms.length, goods.length) <= MAX_CHOICES;
  return { rooms: rooms.slice(-MAX_CHOICES), goods: goods.slice(-MAX_CHOICES), isComplete };
}

/** One text for the same uses, whatever their order. Rows of the same item add up. */
function textOf(pairs) {
  const totals = new Map();
  for (const [item, units] of pairs) if (item) totals.set(item, (totals.get(item) ?? 0) + units);
  return JSON.stringify([...totals].toSorted());
}

function searchHint({ rooms, goods, isComplete }) {
  if (!isComplete) return "The choices below are incomplete. Type words of a title or an id to find others.";
  return `Matches in the choices below: ${count(rooms.length + goods.length)}.`;
}

/** A field as in item-fields.js. `load(signal, own)` reads the choices for the item `own`, once there is
 * a row. The list emits `outdated` when that is due. `requireRoom` is for a new ticket. */
export function usesField() {
  const rows = make("div", { class: "stack" });
  const known = new Map(); // every item that has been a choice, so that a search keeps what is chosen
  let choices = { rooms: [], goods: [] };
  let loaded = null; // the search that `choices` belong to
  let needsRoom = false;
  let made = 0;
  const selects = () => [...rows.querySelectorAll("select")];
  const outdate = () => root.dispatchEvent(new Event("outdated"));

  function offer(select, chosen = select.value) {
    const nameOf = (item) => (hasNamesake(item, [...known.values()]) ? `${item.title} (${item.item})` : item.title);
    const option = (item) => make("option", { value: item.item }, nameOf(item));
    const group = (label, items) => (items.length ? [make("optgroup", { label }, ...items.map(option))] : []);
    const isListed = [...choices.rooms, ...choices.goods].some(({ item }) => item === chosen);
    const kept =
      chosen && !isListed
        ? [option(known.get(chosen) ?? { item: chosen, title: loaded === null ? "Loading…" : chosen })]
        : [];
    patch(
      select,
      make("option", { value: "" }, "Choose…"),
      ...kept,
      ...group("Rooms", choices.rooms),
      ...group("Goods", choices.goods),
    );
    select.value = chosen;
  }

  function update() {
    const all = selects();
    const mayBeRoom = ({ value }) => value && (!known.has(value) || known.get(value).is_room);
    const lacksRoom = needsRoom && !all.some(mayBeRoom);
    for (const select of all) select.setCustomValidity("");
    if (lacksRoom) all[0]?.setCustomValidity("Choose a room for this ticket.");
    for (const remove of rows.querySelectorAll("button")) remove.disabled = needsRoom && all.length === 1;
    add.hidden = all.length >= MAX_USES;
  }

  function addRow([item, units] = ["", 1]) {
    made += 1;
    const select = make("select", { id: `used-${made}`, required: "", change: update });
    const amount = integerInput({ id: `units-${made}`, required: "", min: 1, max: MAX_UNITS, value: units });
    const remove = () => {
      row.remove();
      update();
      add.focus();
    };
    const row = make(
      "div",
      { class: "use" },
      field("Room or goods", select),
      field("Units", amount),
      button("Remove", remove),
    );
    offer(select, item);
    rows.append(row);
    update();
    outdate();
    return select;
  }

  /** Reads the titles of the chosen items, which a large catalog's choices may lack. */
  async function readChosen() {
    for (const { value } of selects()) {
      if (!value || known.has(value)) continue;
      const item = await readItem(value).catch(() => null); // a recovery may have lost it
      if (item) known.set(value, item);
    }
    for (const select of selects()) offer(select);
  }

  async function load(signal, own) {
    const text = search.value.trim();
    await readChosen();
    if (!rows.children.length || text === loaded) return;
    const abandoned = () => signal.aborted || search.value.trim() !== text;
    const found = await findChoices(text, abandoned);
    if (abandoned()) return;
    const others = (items) => items.filter(({ item }) => item !== own);
    choices = { ...found, rooms: others(found.rooms), goods: others(found.goods) };
    loaded = text;
    for (const each of [...choices.rooms, ...choices.goods]) known.set(each.item, each);
    for (const select of selects()) offer(select);
    update();
    finding.hidden &&= found.isComplete;
    finding.querySelector(".hint").textContent = searchHint(choices);
  }

  function requireRoom(required) {
    needsRoom = required;
    for (const select of selects()) if (!select.value) select.closest(".use").remove();
    if (required && !rows.children.length) addRow();
    update();
  }

  const keydown = (event) => event.key === "Enter" && event.preventDefault(); // it would save the form
  const search = make("input", { type: "search", id: "find-used", maxlength: 100, input: outdate, keydown });
  const finding = field("Find a room or goods", search);
  finding.hidden = true;
  const add = button("Add a row", () => {
    loaded = null; // a colleague may have added the wanted item
    addRow().focus();
  });
  const root = make("div", { class: "stack uses" }, finding, rows, add);
  return {
    label: "Uses",
    root,
    load,
    requireRoom,
    get input() {
      return selects()[0] ?? add;
    },
    text: () =>
      textOf(
        [...rows.children].map((row) => [row.querySelector("select").value, Number(row.querySelector("input").value)]),
      ),
    setText: (text) => {
      rows.replaceChildren();
      made = 0;
      for (const pair of JSON.parse(text)) addRow(pair);
      update();
    },
    format: (value) => textOf(Object.entries(value ?? {})),
    parse: (text) => (text === "[]" ? null : Object.fromEntries(JSON.parse(text))),
    describe: (value, titleOf) =>
      Object.entries(value ?? {})
        .map(([item, units]) => `${count(units)} × ${titleOf(item)}`)
        .join(", ") || "nothing",
  };
}
